//! Builds the packets of one connection from n1 to port 7000 of n2.

use etherparse::PacketBuilder;
use record::Moment;
use record::message::Route;
use replication::NodeId;
use serde_json::Value;
use traffic::{Capture, Decoded, Decoding, KnownMessage, KnownProtocol, Packet, Schema};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sender {
    Client,
    Server,
}

struct Unknown;

impl KnownProtocol for Unknown {
    fn message(&self, _: &[u8], _: Route) -> Option<KnownMessage> {
        None
    }

    fn content(&self, _: &[u8], _: Route) -> Option<Value> {
        None
    }
}

/// A segment that is sent and arrives at time 0.
pub(crate) fn segment(sender: Sender, sequence: u32, payload: &[u8]) -> Packet<'static> {
    let mut ends = [(NodeId::replica(1), 40_000), (NodeId::replica(2), 7_000)];
    if sender == Sender::Server {
        ends.reverse();
    }
    let [(from, source), (to, destination)] = ends;
    let mut bytes = Vec::new();
    let tcp =
        PacketBuilder::ipv4([10, 0, 0, 1], [10, 0, 0, 2], 64).tcp(source, destination, sequence, 99).ack(1);
    tcp.write(&mut bytes, payload).expect("it fits");
    Packet { from, to, sent: Moment(0), arrived: Some(Moment(0)), length: bytes.len(), bytes: bytes.into() }
}

/// The bytes of the client and then those of the server, in segments of at most `size` bytes.
pub(crate) fn conversation(of_client: &[u8], of_server: &[u8], size: usize) -> Vec<Packet<'static>> {
    let mut packets = Vec::new();
    for (sender, bytes) in [(Sender::Client, of_client), (Sender::Server, of_server)] {
        let parts = (0..).step_by(size).zip(bytes.chunks(size));
        packets.extend(parts.map(|(sequence, part)| segment(sender, sequence, part)));
    }
    packets
}

pub(crate) fn decode(packets: Vec<Packet<'_>>, schema: &Schema) -> Vec<Decoded> {
    let hosts = ["n1", "n2", "clients"].map(|name| name.parse().expect("it is a name")).to_vec();
    let periods = &[Moment(i64::MIN)..=Moment(i64::MAX)];
    Capture { hosts, packets }.messages(Decoding { known: &Unknown, schema, periods })
}

/// `kind: text` of each message.
pub(crate) fn lines(messages: &[Decoded]) -> Vec<String> {
    messages
        .iter()
        .map(|message| format!("{}: {}", message.kind, message.text).trim_end().to_owned())
        .collect()
}
