//! For every flaw, a schedule that shows it: with the flaw an invariant breaks; without it, the same schedule is correct.

use replication::ClientId;
use systems::paxos::{Ballot, Config, Event, Flaw, Round};

use super::cluster::{FIRST, config, proposes_slot};
use super::{Paxos, is_accept, is_accepted, is_answered, is_heartbeat, is_promise};
use crate::flaws::{check_liveness, check_safety};
use crate::kv::{append, get, put};
use crate::timeouts::STUBBORN;
use crate::world::{Endpoint, World, ms, n};

impl World<Paxos> {
    fn wait_for_candidate(&mut self, round: u64) {
        let reads = |event: &Event| matches!(event, Event::Preparing { ballot } if ballot.round.0 == round);
        self.wait("the next leader reads", |world| world.events().any(reads));
    }

    /// Cuts the links from `client` to `nodes`.
    fn mute(&mut self, client: ClientId, nodes: &[usize]) {
        for &node in nodes {
            self.lose(move |packet| packet.from == Endpoint::Client(client) && packet.goes_to(n(node)));
        }
    }

    /// Appends a token. Only the leader learns that it is decided.
    fn append_in_secret(&mut self, leader: usize, token: &str) {
        self.lose(move |packet| is_heartbeat(packet) && packet.comes_from(n(leader)));
        self.new_client_does(append("a", token));
    }
}

fn nodes(count: usize) -> impl Fn(Option<Flaw>) -> World<Paxos> {
    move |flaw| World::<Paxos>::formed(1, config(count, flaw))
}

#[test]
fn the_first_leader_is_the_one_that_the_schedules_assume() {
    let world = World::<Paxos>::formed(1, config(5, None));
    let node = n(FIRST);
    let round = Round(1);
    assert_eq!(world.node(node).unwrap().leading(), Some(Ballot { round, node }));
}

#[test]
fn px_gather_committed_only() {
    check_safety(Flaw::GatherCommittedOnly, nodes(5), |world| {
        world.append_in_secret(FIRST, "x ");
        world.kill(n(FIRST));
        world.read_at_last("a");
    });
}

#[test]
fn px_prefer_remote() {
    check_safety(Flaw::PreferRemote, nodes(5), |world| {
        let one = world.client(STUBBORN);
        world.lose(|packet| is_accept(packet) && packet.comes_from(n(FIRST)));
        world.mute(one, &[3]);
        world.invoke(one, append("a", "minority "));
        world.run(ms(200));
        world.kill(n(FIRST));
        world.wait_for_leader(3);
        world.append_in_secret(3, "chosen ");
        world.kill(n(3));
        world.start(n(FIRST));
        // The next leader hears n1 first and n2 last.
        world.lose(|packet| is_promise(packet) && packet.comes_from(n(5)));
        world.read_at_last("a");
    });
}

#[test]
fn px_own_value_first() {
    check_safety(Flaw::OwnValueFirst, nodes(5), |world| {
        world.append_in_secret(FIRST, "x ");
        let held = world.hold(is_promise);
        world.kill(n(FIRST));
        world.wait_for_candidate(2);
        let client = world.new_client_begins(append("a", "y "));
        world.run(ms(200));
        world.end(held);
        world.wait_answered(&[client]);
        world.read_at_last("a");
    });
}

#[test]
fn px_promise_not_durable() {
    check_safety(Flaw::PromiseNotDurable, nodes(5), |world| {
        let one = world.client(STUBBORN);
        let two = world.client(STUBBORN);
        world.mute(one, &[3, 4, 5]);
        world.mute(two, &[1, FIRST]);
        world.separate(&[1, FIRST], &[3, 4, 5]);
        world.wait_for_leader(3);
        // n4 forgets its promise to n3, and then hears only n2.
        world.restart(n(4));
        world.end_all_rules();
        world.separate(&[1, FIRST, 4], &[3, 5]);
        world.mute(one, &[3, 4, 5]);
        world.mute(two, &[1, FIRST]);
        world.invoke(one, append("a", "x "));
        world.run(ms(150));
        world.end_all_rules();
        world.separate(&[1, FIRST], &[3, 4, 5]);
        world.mute(two, &[1, FIRST]);
        world.invoke(two, append("a", "y "));
        world.run(ms(2_000));
    });
}

#[test]
fn px_accept_not_durable() {
    check_safety(Flaw::AcceptNotDurable, nodes(3), |world| {
        world.new_client_does(append("a", "x "));
        (1..=3).for_each(|number| world.kill(n(number)));
        (1..=3).for_each(|number| world.start(n(number)));
        world.read_at_last("a");
    });
}

#[test]
fn px_accept_below_promise() {
    check_safety(Flaw::AcceptBelowPromise, nodes(5), |world| {
        let one = world.client(STUBBORN);
        let two = world.client(STUBBORN);
        let held = world.hold(|packet| is_accept(packet) && packet.comes_from(n(FIRST)));
        world.mute(one, &[1, 3, 4, 5]);
        world.invoke(one, append("a", "x "));
        world.run(ms(10));
        world.isolate(n(FIRST));
        world.wait_for_leader(3);
        world.ask(two, append("a", "y "));
        world.end(held);
        world.run(ms(100));
    });
}

#[test]
fn px_stale_promise_counted() {
    check_safety(Flaw::StalePromiseCounted, nodes(3), |world| {
        // No read is answered until n2 leads again: n1 answers, but its answer is held.
        (1..=3).for_each(|node| world.restart(n(node)));
        let lost = world.lose(|packet| is_promise(packet) && !packet.goes(n(1), n(2)));
        let held = world.hold(|packet| is_promise(packet) && packet.goes(n(1), n(2)));
        world.wait_for_candidate(4);
        world.run(ms(20));
        world.end_keeping(held);
        world.end(lost);
        world.separate(&[2], &[1, 3]);
        world.wait_for_leader(3);
        world.append_in_secret(3, "chosen ");
        world.kill(n(3));
        // n1 cannot lead. n2 reads once more and n1 answers, but only the old, held answer arrives.
        world.end_all_rules();
        world.lose(is_promise);
        world.wait_for_candidate(7);
        world.new_client_begins(append("a", "y "));
        world.run(ms(60));
        world.release(held);
        world.run(ms(2_000));
    });
}

#[test]
fn px_ack_not_identified() {
    check_safety(Flaw::AckNotIdentified, nodes(5), |world| {
        world.lose(|packet| is_accept(packet) && !packet.goes_to(n(1)));
        world.double(10, is_accepted);
        world.new_client_begins(append("a", "x "));
        world.run(ms(100));
    });
}

#[test]
fn px_commit_without_value() {
    check_safety(Flaw::CommitWithoutValue, nodes(5), |world| {
        let one = world.client(STUBBORN);
        let two = world.client(STUBBORN);
        world.mute(one, &[1, 3, 4, 5]);
        world.lose(|packet| is_accept(packet) && packet.comes_from(n(FIRST)) && !packet.goes_to(n(1)));
        world.invoke(one, append("a", "minority "));
        world.run(ms(200));
        world.kill(n(FIRST));
        world.lose(|packet| is_promise(packet) && packet.comes_from(n(1)));
        world.lose(|packet| is_accept(packet) && packet.goes_to(n(1)));
        world.wait_for_leader(3);
        world.ask(two, append("a", "chosen "));
        world.run(ms(200));
    });
}

#[test]
fn px_hole_skipped() {
    check_safety(Flaw::HoleSkipped, nodes(3), |world| {
        let client = world.client(STUBBORN);
        world.lose(|packet| proposes_slot(packet, 1) && packet.goes_to(n(3)));
        for token in ["x ", "y "] {
            world.ask(client, append("a", token));
            world.run(ms(100));
        }
    });
}

#[test]
fn px_noop_without_read() {
    check_safety(Flaw::NoopWithoutRead, nodes(5), |world| {
        world.lose(|packet| is_accept(packet) && (packet.goes_to(n(3)) || packet.goes_to(n(4))));
        world.append_in_secret(FIRST, "x ");
        world.kill(n(FIRST));
        world.end_all_rules();
        world.read_at_last("a");
    });
}

#[test]
fn px_duplicate_command() {
    check_safety(Flaw::DuplicateCommand, nodes(3), |world| {
        world.lose_next(1, is_answered);
        let client = world.new_client_does(append("a", "x "));
        world.ask(client, get("a"));
    });
}

#[test]
fn px_leader_local_read() {
    check_safety(Flaw::LeaderLocalRead, nodes(3), |world| {
        let one = world.client(STUBBORN);
        let two = world.client(STUBBORN);
        world.ask(one, put("a", "0"));
        world.separate(&[FIRST], &[1, 3]);
        world.mute(two, &[FIRST]);
        world.wait_for_leader(3);
        world.ask(two, put("a", "1"));
        world.invoke(one, get("a"));
        world.run(ms(1_000));
    });
}

#[test]
fn px_quorum_two_of_five() {
    check_safety(Flaw::QuorumTwoOfFive, nodes(5), |world| {
        let one = world.client(STUBBORN);
        let two = world.client(STUBBORN);
        world.separate(&[1, FIRST], &[3, 4, 5]);
        world.mute(one, &[3, 4, 5]);
        world.invoke(one, append("a", "x "));
        world.wait_for_leader(3);
        world.ask(two, append("a", "y "));
    });
}

#[test]
fn px_broadcast_subset() {
    check_liveness(Flaw::BroadcastSubset, nodes(5), |world| {
        world.kill(n(1));
        world.kill(n(2));
    });
}

#[test]
fn px_round_without_quorum() {
    let leaders = |flaw: Option<Flaw>| {
        let mut world = World::<Paxos>::formed(1, config(5, flaw));
        for _ in 0..5 {
            let cut = world.lose(|packet| packet.is_among_nodes() && packet.goes_to(n(5)));
            world.run(ms(600));
            world.end(cut);
            world.run(ms(400));
        }
        world.events().filter(|event| matches!(event, Event::TookOver { .. })).count()
    };
    assert!(4 < leaders(Some(Flaw::RoundWithoutQuorum)), "the lagging node deposed nobody");
    assert_eq!(leaders(None), 1);
}

#[test]
fn px_blocking_send() {
    check_liveness(Flaw::BlockingSend, nodes(5), |world| {
        world.pause(n(5));
        world.new_client_begins(append("a", "x "));
        world.run(ms(100));
    });
}

#[test]
#[ignore = "long"]
fn px_sync_longer_than_timeout() {
    let small = |flaw| World::<Paxos>::formed(1, Config { page_bytes_max: 100, ..config(3, flaw) });
    check_liveness(Flaw::SyncLongerThanTimeout, small, |world| {
        let client = world.client(STUBBORN);
        for _ in 0..1_000 {
            world.ask(client, append("b", "x"));
        }
        world.kill(n(FIRST));
    });
}

#[test]
fn px_start_needs_all_peers() {
    check_liveness(Flaw::StartNeedsAllPeers, nodes(3), |world| {
        world.kill(n(1));
        world.run(ms(10));
        world.restart(n(2));
        world.run(ms(5_000));
    });
}
