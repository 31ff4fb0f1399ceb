//! Test suites of courses: dslabs lab 3 (with its numbers) and MIT 6.824 paxos and kvpaxos, with their limits.

use std::collections::BTreeSet;
use std::time::Duration;

use replication::ClientId;
use replication::service::kv::{Answer, Op};
use systems::Slot;
use systems::paxos::{Config, Event};

use super::cluster::{config, proposes_slot};
use super::{Paxos, is_accept, is_heartbeat, is_heartbeat_ack, is_promise, is_snapshot};
use crate::cluster::Cluster;
use crate::kv::{append, get, put, token, tokens, value};
use crate::world::{FaultRates, Packet, World, ms, n};

/// A cluster of five nodes, and this many clients.
fn five_nodes_and(clients: usize) -> (World<Paxos>, Vec<ClientId>) {
    let mut world = World::<Paxos>::formed(1, config(5, None));
    let clients = world.clients(clients);
    (world, clients)
}

impl World<Paxos> {
    /// From now on, only nodes within `group`, and only nodes outside it, reach each other.
    fn partition(&mut self, group: &[usize]) {
        self.end_all_rules();
        let others: Vec<usize> = (1..=5).filter(|node| !group.contains(node)).collect();
        self.separate(group, &others);
    }

    /// Isolates a random group of three nodes.
    fn partition_by_chance(&mut self) {
        let mut group: BTreeSet<usize> = BTreeSet::new();
        while group.len() < 3 {
            group.insert(self.rng.usize(1..=5));
        }
        self.partition(&group.into_iter().collect::<Vec<_>>());
    }

    /// The longest time that a client waited for an answer, or has been waiting.
    fn longest_wait(&self) -> Duration {
        let wait = |call: &crate::world::Call<_>| match &call.ended {
            Some((ended, _)) => ended.since(call.called),
            None => self.now.since(call.called),
        };
        self.calls.iter().map(wait).max().unwrap_or_default()
    }

    /// Checks that all clients are answered, all nodes agree, and all invariants hold.
    fn conclude(&mut self, clients: &[ClientId]) {
        self.chances = FaultRates::default();
        self.end_all_rules();
        self.wait_answered(clients);
        self.settle();
    }
}

#[test]
fn dslabs_04_and_06_a_majority_continues_and_after_the_partition_all_nodes_do() {
    let (mut world, clients) = five_nodes_and(1);
    world.partition(&[1, 3, 4]);
    assert_eq!(world.ask(clients[0], put("a", "1")), Answer::Done);
    world.conclude(&clients);
}

#[test]
fn dslabs_05_a_minority_does_not_continue_until_the_partition_ends() {
    let (mut world, clients) = five_nodes_and(1);
    world.partition(&[1, 2]);
    for node in [3, 4, 5] {
        world.pause(n(node));
    }
    let call = world.invoke(clients[0], put("a", "1"));
    world.run(ms(20_000));
    assert!(world.conclusion(call).is_none());
    for node in [3, 4, 5] {
        world.resume(n(node));
    }
    let healed = world.now;
    world.end_all_rules();
    world.wait("it is answered", |world| world.conclusion(call).is_some());
    assert!(world.now.since(healed) <= ms(3_000), "{:?}", world.now.since(healed));
    world.conclude(&clients);
}

#[test]
fn dslabs_07_a_node_that_moves_to_the_minority_and_back_does_no_harm() {
    let (mut world, clients) = five_nodes_and(1);
    for (round, group) in [[1, 2, 3], [1, 4, 5], [2, 3, 4], [3, 5, 1]].into_iter().enumerate() {
        world.partition(&group);
        assert_eq!(world.ask(clients[0], token(round)), Answer::Done);
        assert_eq!(world.ask(clients[0], get("x")), value(&tokens(round + 1)));
    }
    world.conclude(&clients);
}

#[test]
#[ignore = "long"]
fn dslabs_08_and_09_many_clients_at_a_time() {
    let (mut world, clients) = five_nodes_and(25);
    world.keep_busy(&clients, ms(300));
    world.conclude(&clients);
    assert!(500 < world.calls.len(), "{} calls", world.calls.len());
}

/// Whether a message counts: all messages between nodes except those that are also sent without any agreement.
fn counts(packet: &Packet<systems::paxos::Node>) -> bool {
    packet.is_among_nodes() && !is_heartbeat(packet) && !is_heartbeat_ack(packet)
}

#[test]
fn dslabs_10_and_mit_rpc_counts_an_agreement_takes_at_most_fifteen_messages_per_node() {
    let (mut world, clients) = five_nodes_and(1);
    let all = world.count(Packet::is_among_nodes);
    let without_beats = world.count(counts);
    const AGREEMENTS: usize = 100;
    for _ in 0..AGREEMENTS {
        world.ask(clients[0], append("a", "x"));
    }
    let per_node = world.counted(all) as f64 / (5 * AGREEMENTS) as f64;
    assert!(per_node <= 15.0, "{per_node} messages per node and agreement");
    // One proposal to each other node, and one answer from each.
    assert!(world.counted(without_beats) <= 8 * AGREEMENTS);
}

#[test]
#[ignore = "long"]
fn dslabs_11_and_mit_forgetting_old_commands_are_dropped_even_while_a_node_is_down() {
    let config = Config { kept_bytes_max: 200_000, ..config(3, None) };
    let mut world = World::<Paxos>::formed(1, config);
    let clients = world.clients(1);
    world.kill(n(3));
    let long = "x".repeat(10_000);
    for round in 0..300 {
        assert_eq!(world.ask(clients[0], put(&format!("k{}", round % 4), &long)), Answer::Done);
        for node in world.running() {
            let (_, bytes) = world.node(node).unwrap().kept();
            assert!(bytes < 1_000_000, "{node} keeps {bytes} bytes");
        }
    }
    world.start(n(3));
    world.conclude(&clients);
    assert!(world.events().any(|event| matches!(event, Event::Installed { .. })));
    let (_, bytes) = world.node(n(3)).unwrap().kept();
    assert!(bytes < 1_000_000, "after catching up {bytes} bytes are kept");
}

#[test]
#[ignore = "long"]
fn dslabs_12_and_13_clients_are_served_on_an_unreliable_network() {
    let (mut world, clients) = five_nodes_and(5);
    world.chances = FaultRates::UNRELIABLE;
    world.keep_busy(&clients, ms(10_000));
    world.conclude(&clients);
    assert!(100 < world.calls.len(), "{} calls", world.calls.len());
}

#[test]
#[ignore = "long"]
fn dslabs_16_no_client_waits_three_seconds_during_and_after_a_partition() {
    let (mut world, clients) = five_nodes_and(3);
    world.keep_busy(&clients, ms(500));
    world.partition(&[1, 2]);
    world.keep_busy(&clients, ms(5_000));
    world.end_all_rules();
    world.keep_busy(&clients, ms(5_000));
    assert!(world.longest_wait() < ms(3_000), "{:?}", world.longest_wait());
    world.conclude(&clients);
}

#[test]
#[ignore = "long"]
fn dslabs_17_and_18_no_client_waits_two_seconds_under_partitions_that_change_every_two() {
    for chances in [FaultRates::default(), FaultRates { lose: 0.02, ..FaultRates::default() }] {
        let (mut world, clients) = five_nodes_and(3);
        world.chances = chances;
        for _ in 0..15 {
            world.partition_by_chance();
            world.keep_busy(&clients, ms(2_000));
        }
        assert!(world.longest_wait() < ms(2_000), "{:?}", world.longest_wait());
        world.conclude(&clients);
    }
}

#[test]
#[ignore = "long"]
fn dslabs_19_new_clients_are_served_after_partitions_of_all_lengths() {
    let (mut world, clients) = five_nodes_and(3);
    for _ in 0..5 {
        for span in [5_000, 1_000] {
            world.partition_by_chance();
            world.keep_busy(&clients, ms(span));
        }
        world.end_all_rules();
        world.keep_busy(&clients, ms(4_000));
    }
    let fresh = world.clients(5);
    world.keep_busy(&fresh, ms(5));
    world.run(ms(2_995));
    assert!(fresh.iter().all(|&client| world.is_idle(client)));
    world.conclude(&clients);
}

/// Two leaders, one after the other, each propose a value for slot 1 to a minority. While a third one reads and proposes, its quorums
/// change. One of the two values is chosen, the same for all nodes.
#[test]
fn dslabs_23_two_values_in_slot_1_through_changing_quorums() {
    let (mut world, clients) = five_nodes_and(2);
    // n2 leads, and only n1 receives its value.
    world.lose(|packet| is_accept(packet) && !packet.goes_to(n(1)));
    world.invoke(clients[0], append("a", "x "));
    world.run(ms(200));
    world.partition(&[1, 2]);
    world.lose(|packet| is_accept(packet) && !packet.goes_to(n(4)));
    world.wait_for_leader(3);
    world.invoke(clients[1], append("a", "y "));
    world.run(ms(300));
    for group in [[1, 2, 5], [4, 5, 1], [3, 4, 2]] {
        world.partition(&group);
        world.run(ms(400));
    }
    world.conclude(&clients);
}

#[test]
fn dslabs_24_and_mit_tolerates_holes_a_slot_unknown_to_the_quorum_becomes_a_no_op() {
    let (mut world, clients) = five_nodes_and(2);
    // The first value reaches no other node, the second reaches all.
    world.lose(|packet| proposes_slot(packet, 1));
    world.invoke(clients[0], append("a", "x "));
    world.run(ms(200));
    world.invoke(clients[1], append("a", "y "));
    world.run(ms(230));
    let applied = |world: &World<Paxos>| world.events().any(|event| matches!(event, Event::Applied { .. }));
    assert!(!applied(&world), "nothing is applied after a gap");
    world.kill(n(2));
    world.conclude(&clients);
    let first = world.events().find_map(|event| match event {
        Event::Applied { slot: Slot(1), command, .. } => Some(*command),
        _ => None,
    });
    assert_eq!(first, Some(None), "slot 1 is a no-op");
}

#[test]
fn dslabs_27_a_single_node_serves_alone() {
    let mut world = World::<Paxos>::formed(1, config(1, None));
    let clients = world.clients(3);
    world.keep_busy(&clients, ms(200));
    world.restart(n(1));
    world.keep_busy(&clients, ms(1_000));
    world.conclude(&clients);
}

/// A node that can send but not receive learns nothing and does not stop the others. When it can receive again, it catches up.
#[test]
#[ignore = "long"]
fn mit_deaf_proposer_does_not_disturb_the_others_and_learns_later() {
    let (mut world, clients) = five_nodes_and(2);
    world.lose(|packet| packet.is_among_nodes() && packet.goes_to(n(5)));
    world.keep_busy(&clients, ms(10_000));
    assert_eq!(world.node(n(5)).unwrap().committed(), Slot::ZERO);
    assert!(world.longest_wait() < ms(200), "{:?}", world.longest_wait());
    assert_eq!(world.leader(), Some(n(2)), "the first leader still leads");
    world.conclude(&clients);
}

/// The first chosen value stays: a late proposer adopts it.
#[test]
fn mit_minority_proposal_ignored_a_later_leader_adopts_the_chosen_value() {
    let (mut world, clients) = five_nodes_and(2);
    world.lose(|packet| is_heartbeat(packet) && packet.comes_from(n(2)));
    assert_eq!(world.ask(clients[0], put("a", "111")), Answer::Done);
    world.kill(n(2));
    let held = world.hold_next(2, is_promise);
    let call = world.invoke(clients[1], Op::Cas { key: "a".into(), from: None, to: "222".into() });
    world.run(ms(1_000));
    world.end(held);
    world.wait("it is answered", |world| world.conclusion(call).is_some());
    assert_eq!(world.ask(clients[1], get("a")), value("111"));
    world.start(n(2));
    world.conclude(&clients);
}

#[test]
#[ignore = "long"]
fn one_paused_or_dead_peer_never_stalls_the_others() {
    for stop in [World::<Paxos>::pause, World::<Paxos>::kill] {
        let (mut world, clients) = five_nodes_and(3);
        stop(&mut world, n(4));
        world.keep_busy(&clients, ms(3_000));
        assert!(world.longest_wait() < ms(50), "{:?}", world.longest_wait());
    }
}

#[test]
#[ignore = "long"]
fn after_a_long_outage_clients_are_served_within_three_seconds_even_if_the_next_leaders_are_dead() {
    for nodes in [3, 5, 7] {
        for seed in 0..20 {
            let mut world = World::<Paxos>::formed(seed, config(nodes, None));
            let apart: Vec<_> = (1..=nodes).map(|node| world.isolate(n(node))).collect();
            world.run(ms(20_000 + 100 * seed));
            // They would lead one after another.
            let dead = (1..=nodes / 2).map(|turn| n(1 + (turn + seed as usize) % nodes));
            dead.for_each(|node| world.kill(node));
            apart.into_iter().for_each(|rule| world.end(rule));
            let client = world.new_client_begins(append("a", "x "));
            world.run(ms(3_000));
            assert!(world.is_idle(client), "{nodes} nodes, seed {seed}: no answer within three seconds");
        }
    }
}

#[test]
fn a_node_far_behind_a_slow_link_catches_up_within_three_seconds_after_the_fault() {
    let (mut world, client) = World::<Paxos>::formed(1, config(3, None)).with_client();
    let behind = n(1);
    let cut = world.isolate(behind);
    let long = "x".repeat(1_000);
    for _ in 0..600 {
        assert_eq!(world.ask(client, put("a", &long)), Answer::Done);
    }
    world.end(cut);
    let slow = world.slow(1_000, move |packet| packet.is_among_nodes() && packet.concerns(behind));
    world.run(ms(2_000));
    world.end(slow);
    world.run(ms(3_000));
    assert!(Paxos::agrees(&world), "{world:?}");
    world.check();
}

/// Found by a campaign of 10,000 runs: clients waited until three nodes in a row had received what they lacked.
#[test]
fn a_node_that_needs_a_snapshot_lets_a_complete_one_lead() {
    let small = Config { kept_bytes_max: 10_000, piece_bytes_max: 1_000, ..config(3, None) };
    let (mut world, client) = World::<Paxos>::formed(1, small).with_client();
    let leader = n(2);
    let next = n(3);
    assert_eq!(world.leader(), Some(leader));
    let cut = world.isolate(next);
    for number in 0..50 {
        assert_eq!(world.ask(client, put(&format!("k{number}"), &"x".repeat(1_000))), Answer::Done);
    }
    world.slow(2_000, is_snapshot);
    world.kill(leader);
    world.end(cut);
    world.invoke(client, append("a", "x "));
    world.run(ms(3_000));
    assert!(world.is_idle(client), "{world:?}");
}

#[test]
#[ignore = "long"]
fn a_leader_whose_heartbeats_but_not_proposals_arrive_is_replaced() {
    let (mut world, clients) = five_nodes_and(3);
    world.hold(|packet| is_accept(packet) && packet.comes_from(n(2)));
    world.keep_busy(&clients, ms(5_000));
    assert!(world.longest_wait() < ms(2_000), "{:?}", world.longest_wait());
    world.conclude(&clients);
}

#[test]
#[ignore = "long"]
fn a_paused_leader_is_replaced_within_a_second_and_does_not_disturb_its_successor() {
    let (mut world, clients) = five_nodes_and(3);
    world.pause(n(2));
    world.keep_busy(&clients, ms(3_000));
    assert!(world.longest_wait() < ms(1_000), "{:?}", world.longest_wait());
    world.resume(n(2));
    world.keep_busy(&clients, ms(2_000));
    assert!(world.longest_wait() < ms(1_000), "{:?}", world.longest_wait());
    world.conclude(&clients);
}
