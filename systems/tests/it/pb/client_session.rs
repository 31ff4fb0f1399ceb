//! The client's part of the protocol, alone and with whole clusters.

use std::collections::BTreeSet;

use replication::session::{ClientTimeouts, RetryPolicy};
use replication::{Conclusion, NodeId};
use systems::pb::Observer;

use super::cluster::{config, formed, vs};
use super::{Pb, is_do, is_done, is_question, is_sync};
use crate::kv::{append, get, put, value};
use crate::timeouts::{HASTY, STUBBORN};
use crate::world::{World, ms, n};

const SHORT: ClientTimeouts =
    ClientTimeouts { resend_after: ms(100), give_up_after: ms(1000), persistence: RetryPolicy::Retry };

#[test]
fn an_operation_that_was_never_sent_surely_did_not_take_effect() {
    let mut world = formed(2);
    world.kill(vs());
    let client = world.client(SHORT);
    let before = world.now;
    assert_eq!(world.call(client, put("x", "1")), Conclusion::NeverSent);
    assert_eq!(world.now.since(before), ms(1000) + std::time::Duration::from_nanos(1));
}

#[test]
fn an_operation_that_was_sent_and_not_answered_is_unknown_even_after_refusals() {
    let mut world = formed(2);
    let client = world.client(SHORT);
    world.ask(client, get("x"));
    world.lose(is_do);
    assert_eq!(world.call(client, put("x", "1")), Conclusion::Unknown);

    let mut world = formed(1);
    let client = world.client(SHORT);
    world.ask(client, get("x"));
    world.restart(n(1));
    assert_eq!(world.call(client, put("x", "1")), Conclusion::Unknown, "n1 is not primary, and refuses");
}

#[test]
fn a_client_without_retries_gives_up_after_the_first_timeout() {
    let mut world = formed(2);
    let client = world.client(HASTY);
    world.ask(client, get("x"));
    let sent = world.count(is_do);
    world.lose(is_done);
    let before = world.now;
    assert_eq!(world.call(client, put("x", "1")), Conclusion::Unknown);
    assert!(world.now.since(before) <= HASTY.resend_after + ms(1));
    assert_eq!(world.counted(sent), 1);
}

#[test]
fn a_client_asks_the_view_service_at_most_twice_per_ping_interval() {
    let mut world = formed(1);
    let clients = [(); 4].map(|()| world.new_client_does(get("x")));
    world.restart(n(1));
    for &client in &clients {
        world.invoke(client, get("x"));
    }
    let questions = world.count(is_question);
    world.run(ms(3000));
    let asked = world.counted(questions);
    assert!((4..=4 * 2 * 30 + 4).contains(&asked), "{asked} questions in 30 intervals");
}

#[test]
fn a_client_whose_primary_is_unreachable_moves_to_the_next_one_at_once() {
    let mut world = formed(2);
    let slow = ClientTimeouts { resend_after: ms(10_000), ..STUBBORN };
    let client = world.client(slow);
    world.ask(client, put("x", "1"));
    world.kill(n(1));
    // It does not wait for its own timeout.
    assert_eq!(world.ask_within(ms(900), client, get("x")), value("1"));
}

#[test]
fn a_client_reaches_its_known_primary_without_the_view_service() {
    let mut world = formed(2);
    let client = world.new_client_does(put("x", "1"));
    world.kill(vs());
    let cut = world.lose(is_do);
    let call = world.invoke(client, get("x"));
    world.run(ms(5000));
    world.end(cut);
    world.run(ms(200));
    assert_eq!(world.conclusion(call), Some(&Conclusion::Answered(value("1"))));
}

// Tests of the observer.

fn expendable(world: &World<Pb>) -> Vec<String> {
    world.observer.expendable(&world.running()).iter().map(NodeId::to_string).collect()
}

#[test]
fn the_node_with_the_only_copy_is_not_expendable() {
    let mut world = World::<Pb>::of(1, config(3, None));
    world.start(vs());
    world.start(n(1));
    world.run(ms(100));
    assert_eq!(expendable(&world), ["vs"]);
    assert!(!world.observer.formed());
    let held = world.hold(is_sync);
    world.start(n(2));
    world.start(n(3));
    world.run(ms(300));
    assert_eq!(expendable(&world), ["n3", "vs"], "n2 does not have the complete state yet");
    world.end(held);
    world.wait_formed();
    assert_eq!(expendable(&world), ["n1", "n2", "n3", "vs"]);
    world.restart(n(2));
    assert_eq!(expendable(&world), ["n2", "n3", "vs"], "the incarnation with the complete state has died");
    world.wait_formed_in("3(n1, n2)");
    world.kill(n(1));
    assert_eq!(expendable(&world), ["n3", "vs"]);
}

#[test]
fn primaries_are_the_servers_that_believe_they_are_primary() {
    let mut world = formed(2);
    assert_eq!(world.observer.primaries().keys().copied().collect::<Vec<_>>(), [n(1)]);
    world.cut(n(1), vs());
    world.wait_for_view("3(n2, -)");
    world.run(ms(100));
    let numbers: Vec<u64> = world.observer.primaries().values().map(|number| number.0).collect();
    assert_eq!(numbers, [2, 3]);
}

#[test]
fn a_cluster_is_lost_when_no_server_may_serve_any_more() {
    let mut world = formed(2);
    world.kill(n(1));
    assert!(world.observer.lost(&world.running()).is_none());
    world.kill(n(2));
    assert!(world.observer.lost(&world.running()).is_some());
    world.start(n(1));
    world.start(n(2));
    world.run(ms(1000));
    assert!(world.observer.lost(&world.running()).is_some(), "these are other incarnations");
    assert!(Observer::new(vs()).lost(&BTreeSet::new()).is_none(), "a cluster that never started is not lost");
}

#[test]
fn events_are_read_back_from_an_event_log() {
    let mut world = formed(3);
    world.new_client_does(append("a", "x "));
    world.restart(n(1));
    world.run(ms(2000));
    world.restart(vs());
    world.run(ms(500));
    for logged in &world.log {
        let line = serde_json::to_string(&logged.event).unwrap();
        assert!(line.starts_with("{\"event\":\""), "{line}");
        assert_eq!(serde_json::from_str::<systems::pb::Event>(&line).unwrap(), logged.event);
    }
}
