//! Tests of whole clusters: those scenarios of MIT 6.824 lab 2B (PB1 to PB15) and of dslabs lab 2 part 2 (01 to 20) that count or repeat.
//! The others are scripts (`testdata/pb`); 16, 17 and 20 are in `search`.

use replication::NodeId;
use replication::service::kv::Op;

use super::cluster::{formed, vs};
use super::{Pb, is_do, is_done, is_question};
use crate::kv::{append, get, put, token, tokens, value};
use crate::timeouts::STUBBORN;
use crate::world::{FaultRates, World, ms, n};

/// A reliable network, the unreliable one of MIT 6.824, and that of dslabs.
fn networks() -> [FaultRates; 3] {
    [FaultRates::default(), FaultRates::UNRELIABLE, FaultRates { lose: 0.2, ..FaultRates::default() }]
}

/// Three clients do 60 operations each, all at the same time. Then primary and backup are compared by reading from both.
fn concurrently(chances: FaultRates, op: fn(&str, &str) -> Op, keys: &[&str]) {
    let mut world = formed(3);
    world.chances = chances;
    let clients = world.clients(3);
    let mut left = [60; 3];
    while left != [0; 3] {
        for (&client, left) in clients.iter().zip(&mut left) {
            if 0 < *left && world.is_idle(client) {
                let key = keys[world.rng.usize(..keys.len())];
                world.invoke(client, op(key, &format!("c{}i{left} ", client.0)));
                *left -= 1;
            }
        }
        world.run(ms(1));
    }
    world.wait_answered(&clients);
    world.chances = FaultRates::default();
    assert!(keys.iter().all(|key| world.read_at_last(key)));
    world.kill(n(1));
    assert!(keys.iter().all(|key| world.read_at_last(key)));
    world.check();
}

/// Each of a hundred appends takes effect once, in their order.
fn check_hundred_appends(world: World<Pb>) {
    let (mut world, client) = world.with_client();
    for number in 0..100 {
        world.ask(client, token(number));
    }
    assert_eq!(world.ask(client, get("x")), value(&tokens(100)));
    world.check();
}

// MIT 6.824 lab 2B.

/// PB3.
#[test]
fn clients_do_not_ask_the_view_service_for_every_operation() {
    let mut world = formed(2);
    let client = world.new_client_does(put("k", "0"));
    let asked = world.count(is_question);
    for i in 0..100 {
        world.ask(client, put("k", &i.to_string()));
    }
    assert_eq!(world.counted(asked), 0, "without faults, never");
}

/// PB6.
#[test]
fn every_append_takes_effect_once_even_if_requests_and_replies_get_lost() {
    let mut world = formed(2);
    world.lose_some(10, is_do);
    world.lose_some(20, is_done);
    check_hundred_appends(world);
}

/// PB9, PB11, and dslabs 10 and 12.
#[test]
#[ignore = "long"]
fn concurrent_puts_to_the_same_keys_leave_the_same_values_on_both() {
    for chances in networks() {
        concurrently(chances, put, &["a", "b"]);
    }
}

/// PB10, PB11, and dslabs 11 and 13.
#[test]
#[ignore = "long"]
fn concurrent_appends_take_effect_once_and_in_the_order_of_each_client() {
    for chances in networks() {
        concurrently(chances, append, &["a"]);
    }
}

/// One of three servers is killed every second and restarted; each client writes and reads its own key. Checks how long clients wait.
fn repeated_crashes(seconds: u64, chances: FaultRates, op: impl Fn(usize, usize) -> Op) -> World<Pb> {
    let mut world = formed(3);
    world.chances = chances;
    let clients = [world.client(STUBBORN), world.client(STUBBORN)];
    let mut begun = [0; 2];
    let mut dead: Option<NodeId> = None;
    for tick in 0..seconds * 1000 {
        if tick % 1000 == 0 {
            let victim = n(world.rng.usize(1..4));
            if let Some(node) = dead.take() {
                world.start(node);
            } else if world.observer.expendable(&world.running()).contains(&victim) {
                world.kill(victim);
                dead = Some(victim);
            }
        }
        for (i, &client) in clients.iter().enumerate() {
            if world.is_idle(client) {
                world.invoke(client, op(i, begun[i]));
                begun[i] += 1;
            }
        }
        world.run(ms(1));
    }
    world.chances = FaultRates::default();
    dead.into_iter().for_each(|node| world.start(node));
    world.wait_answered(&clients);
    for call in &world.calls {
        let (ended, _) = call.ended.as_ref().unwrap();
        assert!(ended.since(call.called) < ms(5000), "{call:?} took too long");
    }
    world
}

/// Put, then get, on the client's own key.
fn put_then_get(client: usize, i: usize) -> Op {
    let key = ["a", "b"][client];
    if i.is_multiple_of(2) { put(key, &i.to_string()) } else { get(key) }
}

/// PB12.
#[test]
#[ignore = "long"]
fn repeated_crashes_lose_nothing() {
    let mut world = repeated_crashes(20, FaultRates::default(), put_then_get);
    world.check();
    let client = world.new_client_does(put("aaa", "bbb"));
    assert_eq!(world.ask(client, get("aaa")), value("bbb"));
}

/// PB13.
#[test]
fn repeated_crashes_and_an_unreliable_network_lose_no_append() {
    let mut world =
        repeated_crashes(20, FaultRates::UNRELIABLE, |client, i| append("k", &format!("c{client}i{i} ")));
    world.new_client_does(get("k"));
    world.check();
}

// dslabs lab 2 part 2.

#[test]
fn dslabs_05_a_node_exchanges_two_messages_with_the_view_service_per_interval() {
    let (mut world, client) = formed(3).with_client();
    let count = world.count(|packet| packet.comes_from(vs()) || packet.goes_to(vs()));
    for i in 0..200 {
        world.ask(client, put("k", &i.to_string()));
        world.run(ms(6));
    }
    let intervals = 200 * (6 + 4) / 100 + 1;
    assert!(world.counted(count) <= 2 * 3 * intervals + 2, "{} messages", world.counted(count));
}

#[test]
fn dslabs_06_a_backup_takes_over_with_all_data() {
    let (mut world, client) = formed(2).with_client();
    for i in 0..50 {
        world.ask(client, put(&format!("k{i}"), &format!("v{i}")));
    }
    world.kill(n(1));
    for i in 0..50 {
        assert_eq!(world.ask(client, get(&format!("k{i}"))), value(&format!("v{i}")));
    }
}

#[test]
fn dslabs_08_at_most_once_append_with_80_percent_delivery() {
    let mut world = formed(2);
    world.chances.lose = 0.2;
    check_hundred_appends(world);
}

#[test]
#[ignore = "long"]
fn dslabs_14_and_15_repeated_crashes_for_30_seconds() {
    for chances in [FaultRates::default(), FaultRates { lose: 0.2, ..FaultRates::default() }] {
        repeated_crashes(30, chances, put_then_get).check();
    }
}
