//! When a message was sent, and when it could be read.

use record::Moment;
use traffic::{Packet, Schema};

use crate::wire::{Sender, decode, segment};

/// Each packet has its sequence number, its bytes, the time of its departure and that of its arrival.
fn check(packets: &[(u32, &str, i64, Option<i64>)], expected: &[(&str, i64, Option<i64>)]) {
    let packet = |&(sequence, text, sent, arrived): &(u32, &str, i64, Option<i64>)| Packet {
        sent: Moment(sent),
        arrived: arrived.map(Moment),
        ..segment(Sender::Client, sequence, text.as_bytes())
    };
    let messages = decode(packets.iter().map(packet).collect(), &Schema::default());
    let found = messages
        .iter()
        .map(|message| (message.kind.as_str(), message.sent.0, message.arrived.map(|at| at.0)));
    assert_eq!(Vec::from_iter(found), expected);
}

#[test]
fn a_retransmitted_message_is_one_message_that_arrives_late() {
    check(&[(0, "ping\n", 1, None), (0, "ping\n", 5, Some(6))], &[("ping", 1, Some(6))]);
}

#[test]
fn a_message_cannot_be_read_before_those_that_it_has_overtaken() {
    let packets = [
        (0, "one\n", 1, Some(9)),
        (4, "two\n", 2, Some(3)),
        (8, "lost\n", 10, None),
        (13, "after\n", 11, Some(12)),
    ];
    check(&packets, &[("one", 1, Some(9)), ("two", 2, Some(9)), ("lost", 10, None), ("after", 11, None)]);
}

#[test]
fn a_message_may_span_packets_and_the_wrap_of_sequence_numbers() {
    check(&[(u32::MAX - 1, "pre", 1, Some(2)), (1, "pare\n", 3, Some(4))], &[("prepare", 1, Some(4))]);
}
