//! The acceptance tests R0 to R7 of yfs lab 7 (`rsm_tester.pl`), in virtual time: views. Its breakpoints are kills at certain effects.
//! [`failures`](super::failures) has R3, and R8 to R16.

use std::time::Duration;

use replication::Effect;
use replication::service::kv::{Answer, KeyValue};
use systems::rsm::{Config, Event, FAILURE_TIMEOUT, Message, Node};

use super::cluster::{config, views};
use super::{Rsm, is_accepted, is_invoke};
use crate::kv::{append, get, put, value};
use crate::timeouts::STUBBORN;
use crate::world::{Moment, World, ms, n};

/// A proposer dies between `Prepare` and `Accept` (breakpoint 3).
fn asks_to_accept(effect: &Effect<Node<KeyValue>>) -> bool {
    matches!(effect, Effect::Send { message: Message::Accept { .. }, .. })
}

/// A proposer dies when its view is accepted, before it informs any other node (breakpoint 4).
fn tells_new_view(effect: &Effect<Node<KeyValue>>) -> bool {
    matches!(effect, Effect::Send { message: Message::NewView(_), .. })
}

fn formed(nodes: usize) -> World<Rsm> {
    World::<Rsm>::formed(1, config(nodes, None))
}

/// The last of `nodes` nodes has died. n1 has proposed a view without it, and has died before the effect `last`.
fn without_proposer(nodes: usize, last: fn(&Effect<Node<KeyValue>>) -> bool) -> World<Rsm> {
    let mut world = formed(nodes);
    world.kill_point(n(1), Moment::BeforeEffect, last);
    world.kill(n(nodes));
    world.wait("n1 is dead", |world| !world.running().contains(&n(1)));
    world
}

impl World<Rsm> {
    /// Checks that no view is formed for this long.
    fn expect_no_view_for(&mut self, span: Duration) {
        let before = self.view().clone();
        self.run(span);
        assert_eq!(*self.view(), before, "a view without a majority");
    }
}

/// A simulated run with `--nemesis all` stopped forever like this: the next view had to be the one that was once proposed, with a node
/// that had died since.
#[test]
fn a_proposal_that_was_not_decided_does_not_outlive_its_members() {
    let mut world = formed(3);
    // n1 misses n2, proposes a view without it, and does not hear the votes.
    world.lose(|packet| packet.goes(n(2), n(1)));
    world.lose(|packet| is_accepted(packet) && packet.goes_to(n(1)));
    let leaves_out = |event: &Event| matches!(event, Event::Accepted { next, .. } if !next.has(n(2)));
    world.wait("n3 has accepted a view without n2", |world| world.events_of(n(3)).any(leaves_out));
    world.end_all_rules();
    world.run(ms(3_000));
    world.kill(n(1));
    world.wait("the others serve", |world| world.primary().is_some());
    world.settle();
}

#[test]
fn after_the_death_of_the_primary_another_one_serves_within_three_times_the_patience() {
    // At any time between two heartbeats.
    for after in (0..50).step_by(5) {
        let (mut world, client) = formed(3).with_client();
        world.keep_busy(&[client], ms(200 + after));
        let died = world.now;
        world.kill(n(1));
        world.wait("another primary serves", |world| world.primary().is_some());
        let took = world.now.since(died);
        assert!(took <= 3 * FAILURE_TIMEOUT, "{took:?}, {after} ms after a heartbeat");
    }
}

/// A group of one needs every new member for the next view, so it takes in none that cannot answer.
#[test]
fn a_node_that_can_send_but_not_receive_does_not_become_a_member() {
    let mut world = World::<Rsm>::of(1, config(2, None));
    let deaf = world.lose(|packet| packet.is_among_nodes() && packet.goes_to(n(2)));
    world.start(n(1));
    world.start(n(2));
    let client = world.client(STUBBORN);
    for _ in 0..20 {
        assert_eq!(world.ask(client, append("a", "x ")), Answer::Done);
        world.run(ms(100));
    }
    assert_eq!(views(&world), [[1]]);
    world.end(deaf);
    world.wait_for_view(&[1, 2]);
    world.check();
}

/// R0.
#[test]
fn nodes_join_one_after_another() {
    let (mut world, client) = formed(3).with_client();
    assert_eq!(views(&world), [vec![1], vec![1, 2], vec![1, 2, 3]]);
    assert_eq!(world.ask(client, append("a", "x ")), Answer::Done);
    assert_eq!(world.ask(client, get("a")), value("x "));
    world.settle();
}

/// R1 and R2.
#[test]
fn a_dead_node_leaves_and_the_lowest_one_follows_a_dead_primary() {
    for (dead, rest) in [(3, [1, 2]), (1, [2, 3])] {
        let mut world = formed(3);
        let died = world.now;
        world.kill(n(dead));
        world.wait_for_view(&rest);
        assert_eq!(world.primary(), Some(n(rest[0])));
        let took = world.now.since(died);
        assert!(took <= 3 * world.config.failure_timeout, "the view change took {took:?}");
        world.check();
    }
}

/// R4.
#[test]
fn a_view_needs_a_majority_of_the_previous_one() {
    let mut world = formed(3);
    world.kill(n(3));
    world.wait_for_view(&[1, 2]);
    world.kill(n(2));
    world.start(n(3));
    world.expect_no_view_for(ms(5_000));
    world.kill(n(3));
    world.start(n(2));
    world.run(ms(1_000));
    world.start(n(3));
    world.wait_for_view(&[1, 2, 3]);
    world.check();
}

/// R5.
#[test]
fn the_next_view_comes_about_although_its_proposer_dies_before_any_node_has_accepted() {
    let mut world = without_proposer(3, asks_to_accept);
    world.expect_no_view_for(ms(5_000));
    world.start(n(3));
    world.wait_for_view(&[2, 3]);
    world.check();
}

/// R6.
#[test]
fn a_view_that_was_accepted_by_a_majority_is_the_next_one() {
    let mut world = without_proposer(4, tells_new_view);
    world.expect_no_view_for(ms(5_000));
    world.start(n(4));
    world.wait_for_view(&[2, 3, 4]);
    assert_eq!(views(&world)[4..], [vec![1, 2, 3], vec![2, 3], vec![2, 3, 4]]);
    world.check();
}

/// R7.
#[test]
fn an_accepted_view_survives_the_death_of_every_acceptor() {
    let mut world = without_proposer(4, tells_new_view);
    for node in [2, 3] {
        world.restart(n(node));
        world.expect_no_view_for(ms(1_000));
    }
    world.start(n(4));
    world.wait_for_view(&[2, 3, 4]);
    assert_eq!(views(&world)[4..], [vec![1, 2, 3], vec![2, 3], vec![2, 3, 4]]);
    world.check();
}

#[test]
fn all_data_survives_the_death_of_all_nodes() {
    formed(3).check_death_of_all();
}

#[test]
fn a_member_that_answers_heartbeats_and_executes_nothing_does_not_stop_the_others() {
    let (mut world, client) = formed(3).with_client();
    world.lose(|packet| is_invoke(packet) && packet.goes_to(n(3)));
    assert_eq!(world.ask_within(ms(2_000), client, append("a", "x ")), Answer::Done);
    world.check();
}

/// Fetching the snapshot takes long. Meanwhile, more is written than the primary keeps for nodes that lag.
#[test]
fn a_node_joins_under_load_even_if_its_snapshot_is_long() {
    let config =
        Config { kept_bytes_max: 4_000, piece_bytes_max: 500, page_bytes_max: 500, ..config(3, None) };
    let mut world = World::<Rsm>::formed(1, config);
    let clients = world.clients(6);
    world.kill(n(3));
    for key in 0..100 {
        world.ask(clients[0], put(&format!("k{key}"), &"x".repeat(1_000)));
    }
    world.start(n(3));
    let back = world.now;
    while !world.serves(3) {
        world.keep_busy(&clients, ms(50));
        assert!(world.now.since(back) < ms(3_000), "{world:?}");
    }
}
