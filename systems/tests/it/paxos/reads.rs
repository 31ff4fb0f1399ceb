//! Reads without a slot: a quorum confirms the leader after they arrived.

use replication::service::kv::Answer;
use systems::paxos::{Config, Reads};

use super::cluster::{FIRST, config};
use super::{Paxos, is_accepted, is_confirmed, is_heartbeat};
use crate::kv::{append, get, put, value};
use crate::timeouts::STUBBORN;
use crate::world::{Endpoint, World, ms, n};

fn cluster(nodes: usize) -> World<Paxos> {
    let config = Config { reads: Reads::Confirmed, ..config(nodes, None) };
    World::<Paxos>::formed(1, config)
}

#[test]
fn a_read_takes_no_slot_and_reflects_all_earlier_answers() {
    let mut world = cluster(3);
    let client = world.new_client_does(append("a", "x "));
    let before = world.node(n(FIRST)).expect("it runs").committed();
    let messages = world.count(|packet| packet.is_among_nodes());
    for _ in 0..20 {
        assert_eq!(world.ask(client, get("a")), value("x "));
    }
    assert_eq!(world.node(n(FIRST)).expect("it runs").committed(), before);
    // A question to each other node and its answer, and the heartbeats in that time.
    assert!(world.counted(messages) <= 20 * 4 + 8);
    world.check();
}

#[test]
fn simultaneous_reads_share_questions() {
    let mut world = cluster(5);
    let clients = world.clients(40);
    let messages = world.count(|packet| packet.is_among_nodes());
    for &client in &clients {
        world.invoke(client, get("a"));
    }
    world.run(ms(20));
    assert!(clients.iter().all(|&client| world.is_idle(client)));
    assert!(world.counted(messages) <= 3 * 8);
    world.check();
}

#[test]
fn a_single_node_answers_reads_alone() {
    let mut world = cluster(1);
    let client = world.new_client_does(put("a", "1"));
    assert_eq!(world.ask(client, get("a")), value("1"));
    world.check();
}

#[test]
fn an_isolated_leader_answers_no_read() {
    let mut world = cluster(3);
    let one = world.client(STUBBORN);
    let two = world.client(STUBBORN);
    world.ask(one, put("a", "0"));
    world.separate(&[FIRST], &[1, 3]);
    world.lose(move |packet| packet.from == Endpoint::Client(one) && !packet.goes_to(n(FIRST)));
    let read = world.invoke(one, get("a"));
    world.run(ms(200));
    assert_eq!(world.conclusion(read), None, "it does not know that it still leads");
    world.wait_for_leader(3);
    assert_eq!(world.ask(two, put("a", "1")), Answer::Done);
    world.run(ms(1_000));
    assert_eq!(world.conclusion(read), None);
    world.end_all_rules();
    world.wait("the reader is answered", move |world| world.is_idle(one));
    world.settle();
}

#[test]
fn a_new_leader_answers_reads_after_it_has_committed_earlier_values() {
    let mut world = cluster(5);
    let one = world.client(STUBBORN);
    let two = world.client(STUBBORN);
    // The next leader has the value but does not know that it is decided.
    world.lose(|packet| is_heartbeat(packet) && packet.comes_from(n(FIRST)));
    world.ask(one, append("a", "x "));
    world.kill(n(FIRST));
    let acks = world.hold(|packet| is_accepted(packet) && packet.goes_to(n(3)));
    world.wait_for_leader(3);
    let read = world.invoke(two, get("a"));
    let confirmed = world.count(is_confirmed);
    world.run(ms(200));
    assert!(2 <= world.counted(confirmed), "it knows that it leads");
    assert_eq!(world.conclusion(read), None, "but not yet what is decided");
    world.end(acks);
    world.wait("the reader is answered", move |world| world.is_idle(two));
    assert_eq!(world.conclusion(read), Some(&replication::Conclusion::Answered(value("x "))));
    world.check();
}

#[test]
fn a_leader_whose_heartbeats_but_not_questions_arrive_is_replaced() {
    let mut world = cluster(3);
    let client = world.new_client_does(append("a", "x "));
    world.hold(|packet| is_confirmed(packet) && packet.goes_to(n(FIRST)));
    assert_eq!(world.ask_within(ms(2_000), client, get("a")), value("x "));
    world.check();
}

#[test]
fn a_lost_question_is_repeated_at_the_next_heartbeat() {
    let mut world = cluster(3);
    let client = world.new_client_does(put("a", "1"));
    world.lose_next(2, is_confirmed);
    assert_eq!(world.ask_within(ms(60), client, get("a")), value("1"));
    world.check();
}
