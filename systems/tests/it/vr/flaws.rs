//! For each flaw, a schedule that fails with it and succeeds without it.
//!
//! n1 is primary of view 0, n2 of view 1, and so on in turn. The tests check what clients see: a schedule ends with a read, and all answers
//! must be linearizable. Only flaws that merely cost time are checked in other ways.
//!
//! Three schedules are scripts in `testdata/vr`: `diskless_recovery.txt`, `state_transfer.txt` and `reconfiguration.txt`.

use replication::NodeId;
use systems::Slot;
use systems::vr::{Batching, Config, Event, Flaw, Reads, Role, View};

use super::cluster::config;
use super::{Node, Vr, is_answer, is_beat, is_change, is_prepare, is_report, is_response, is_start_view};
use crate::kv::{append, get, not_linearizable, put};
use crate::timeouts::{HASTY, PATIENT, STUBBORN};
use crate::world::{Endpoint, Packet, RuleId, World, ms, n};

/// Checks that the schedule fails with `flaw` and succeeds without it.
fn check(flaw: Flaw, schedule: impl Fn(Option<Flaw>) -> Option<String>) {
    assert_eq!(schedule(None), None, "the correct system went wrong");
    assert!(schedule(Some(flaw)).is_some(), "{flaw} did not show");
}

/// The same for a schedule on `nodes` replicas after which clients see a violation.
fn check_answers(flaw: Flaw, nodes: usize, schedule: impl Fn(&mut World<Vr>)) {
    check(flaw, |flaw| {
        let mut world = group(nodes, flaw);
        schedule(&mut world);
        violation_seen(world)
    });
}

fn group(nodes: usize, flaw: Option<Flaw>) -> World<Vr> {
    World::gathered(Config { batching: Batching::Off, ..config(nodes, flaw) })
}

/// The violation that clients saw, including a final read.
fn violation_seen(mut world: World<Vr>) -> Option<String> {
    world.end_all_rules();
    let client = world.client(STUBBORN);
    for key in ["x", "y"] {
        let read = world.invoke(client, get(key));
        if !world.run_until(|world| world.conclusion(read).is_some()) {
            return Some(format!("no replica answers\n{world:?}"));
        }
    }
    not_linearizable(&world.calls)
}

fn append_at(world: &mut World<Vr>, node: NodeId, token: &str) {
    let client = world.begin_at(node, STUBBORN, append("x", token));
    world.wait_answered(&[client]);
}

fn wait_op(world: &mut World<Vr>, node: NodeId, op: u64) {
    world.wait("it is in the log", |world| world.op(node) == Slot(op));
}

/// The group starts a view in which a client is answered. The isolated primary does not learn of it.
fn leave_n1_behind(world: &mut World<Vr>) -> RuleId {
    let cut = world.isolate(n(1));
    world.wait_in(n(2), 1);
    world.wait_in(n(3), 1);
    append_at(world, n(2), "b ");
    cut
}

#[test]
fn vr_dvc_longest_log() {
    check_answers(Flaw::DvcLongestLog, 3, |world| {
        let cut = world.isolate(n(1));
        for token in ["l1 ", "l2 ", "l3 "] {
            world.begin_at(n(1), HASTY, append("x", token));
        }
        wait_op(world, n(1), 3);
        world.wait_in(n(3), 1);
        append_at(world, n(2), "kept ");
        world.wait("n3 has it", |world| world.op(n(3)) == Slot(1));
        world.kill(n(2));
        world.end(cut);
        world.wait_in(n(3), 2);
    });
}

#[test]
fn vr_dvc_last_entry_viewstamp() {
    check_answers(Flaw::DvcLastEntryViewstamp, 5, |world| {
        // Only n1 and n2 have x, stamped with view 0.
        world.lose(|packet| is_prepare(packet) && packet.comes_from(n(1)) && !packet.goes_to(n(2)));
        let early = world.client_of(n(1), PATIENT);
        world.lose(move |packet| packet.from == Endpoint::Client(early) && packet.goes_to(n(3)));
        world.invoke(early, append("x", "early "));
        wait_op(world, n(2), 1);
        // The others change to view 2, which starts only at n3; there y is stamped.
        let apart =
            world.lose(|packet| packet.is_among_nodes() && (packet.concerns(n(1)) || packet.concerns(n(2))));
        let alone = world.lose(|packet| {
            packet.comes_from(n(3)) && (is_start_view(packet) || is_prepare(packet) || is_beat(packet))
        });
        world.wait_in(n(3), 2);
        world.begin_at(n(3), HASTY, append("x", "late "));
        wait_op(world, n(3), 1);
        // Then n1, n2 and n4 continue without n3 and n5, and commit x.
        let out = [3, 5].map(|number| world.isolate(n(number)));
        world.end(apart);
        world.end(alone);
        world.wait_in(n(4), 3);
        world.wait_answered(&[early]);
        // n3, n4 and n5 continue without n1 and n2, in a view that n4 does not enter.
        world.lose(|packet| packet.comes_from(n(4)) && (is_beat(packet) || is_start_view(packet)));
        world.kill(n(1));
        world.kill(n(2));
        out.into_iter().for_each(|rule| world.end(rule));
        world.wait_in(n(5), 4);
    });
}

/// Restarts n3 where it can reach only n1, which has missed the last view. Then n1 gets a command.
fn restart_n3_beside_n1(world: &mut World<Vr>, cut: RuleId, late: Option<RuleId>) {
    world.kill(n(3));
    world.cut(n(2), n(3));
    world.cut(n(1), n(2));
    world.end(cut);
    world.start(n(3));
    if let Some(late) = late {
        world.release(late);
    }
    world.run(ms(300));
    append_at(world, n(1), "c ");
}

#[test]
fn vr_recovery_single_response() {
    check_answers(Flaw::RecoverySingleResponse, 3, |world| {
        let cut = leave_n1_behind(world);
        restart_n3_beside_n1(world, cut, None);
    });
}

#[test]
fn vr_recovery_no_nonce() {
    check_answers(Flaw::RecoveryNoNonce, 3, |world| {
        // Answers to an earlier recovery of n3 are still in the network.
        world.kill(n(3));
        let late = world.hold_next(2, is_response);
        world.start(n(3));
        world.wait_in(n(3), 0);
        assert_eq!(world.held(late), 2);
        world.end_keeping(late);
        let cut = leave_n1_behind(world);
        restart_n3_beside_n1(world, cut, Some(late));
    });
}

#[test]
fn vr_recovering_participates() {
    check_answers(Flaw::RecoveringParticipates, 3, |world| {
        world.lose(is_prepare_to_n2);
        append_at(world, n(1), "a ");
        world.kill(n(1));
        world.restart(n(3));
        world.wait_for_primary();
    });
}

#[test]
fn vr_prepare_gap_accepted() {
    check_answers(Flaw::PrepareGapAccepted, 3, |world| {
        let cut = world.isolate(n(3));
        world.lose_next(1, is_prepare_to_n2);
        let clients = ["a ", "b "].map(|token| world.begin_at(n(1), STUBBORN, append("x", token)));
        world.wait_answered(&clients);
        world.kill(n(1));
        world.end(cut);
        world.wait_for_primary();
    });
}

fn is_prepare_to_n2(packet: &Packet<Node>) -> bool {
    is_prepare(packet) && packet.goes(n(1), n(2))
}

#[test]
fn vr_old_view_prepare() {
    check_answers(Flaw::OldViewPrepare, 3, |world| {
        let prepared = world.hold(|packet| is_prepare(packet) && packet.goes(n(1), n(3)));
        world.lose(is_prepare_to_n2);
        let client = world.begin_at(n(1), STUBBORN, append("x", "a "));
        // n2 and n3 leave view 0 without n1; the report of n3 is late.
        let reported = world.hold(move |packet| packet.goes(n(3), n(2)) && is_report(packet));
        world.lose(|packet| is_beat(packet) && packet.comes_from(n(1)));
        world.lose(|packet| is_change(packet) && packet.goes_to(n(1)));
        world.wait("n3 has left", |world| world.replica(n(3)).view() == View::in_first_epoch(1));
        world.wait("n3 has reported", |world| world.held(reported) > 0);
        world.end(prepared);
        world.run(ms(20));
        world.end(reported);
        world.wait_in(n(2), 1);
        world.end_all_rules();
        world.wait_answered(&[client]);
    });
}

#[test]
fn vr_quorum_counts_self_twice() {
    check_answers(Flaw::QuorumCountsSelfTwice, 3, |world| {
        world.isolate(n(1));
        append_at(world, n(1), "a ");
        world.kill(n(1));
        world.wait_for_primary();
    });
}

#[test]
fn vr_client_table_primary_only() {
    check_answers(Flaw::ClientTablePrimaryOnly, 3, |world| {
        let lost = world.lose(is_answer);
        let client = world.begin_at(n(1), STUBBORN, append("x", "a "));
        world.wait("n2 has carried it out", |world| world.replica(n(2)).commit() == Slot(1));
        world.kill(n(1));
        world.end(lost);
        world.wait_answered(&[client]);
    });
}

/// One client writes in the group's new view, another one reads at the isolated replica.
fn read_at_the_one_left_behind(world: &mut World<Vr>) {
    let reader = world.client_of(n(1), STUBBORN);
    world.ask(reader, get("y"));
    world.isolate(n(1));
    world.wait_in(n(2), 1);
    let writer = world.client_of(n(2), STUBBORN);
    world.ask(writer, put("y", "1"));
    world.ask(reader, get("y"));
}

#[test]
fn vr_read_without_lease() {
    check_answers(Flaw::ReadWithoutLease, 3, read_at_the_one_left_behind);
}

#[test]
fn vr_lease_ignores_new_view() {
    check(Flaw::LeaseIgnoresNewView, |flaw| {
        let mut world = World::gathered(Config { reads: Reads::Leased(ms(400)), ..config(3, flaw) });
        read_at_the_one_left_behind(&mut world);
        assert!(world.events().any(|event| matches!(event, Event::ReadLocally { .. })), "no lease was used");
        violation_seen(world)
    });
}

/// Every primary is missed by one backup, and heard by all others.
#[test]
fn vr_no_svc_quorum() {
    check(Flaw::NoSvcQuorum, |flaw| {
        let mut world = group(5, flaw);
        world.lose(|packet| {
            (1..=5).any(|number| packet.goes(n(number), n(if number == 1 { 5 } else { number - 1 })))
        });
        world.run(ms(30_000));
        let views = world.events().filter(|event| matches!(event, Event::ViewEntered { .. })).count();
        (views > 0).then(|| format!("views changed {views} times"))
    });
}

#[test]
fn vr_recovery_strictly_greater() {
    check(Flaw::RecoveryStrictlyGreater, |flaw| {
        let mut world = group(3, flaw);
        world.restart(n(2));
        let back = world.run_until(|world| world.is_in(n(2), 0));
        (!back).then(|| "n2 does not come back".to_owned())
    });
}

#[test]
fn vr_startview_older_view() {
    check_answers(Flaw::StartViewOlderView, 3, |world| {
        // View 1 starts at n2 and n3; the message about that reaches n1 late.
        let late = world.hold(|packet| is_start_view(packet) && packet.goes(n(2), n(1)));
        let cut = world.isolate(n(1));
        world.wait_in(n(2), 1);
        world.wait_in(n(3), 1);
        world.end_keeping(late);
        // View 2 starts at n3 and n1, and a is committed in it.
        let other = world.isolate(n(2));
        world.end(cut);
        world.wait_in(n(1), 2);
        append_at(world, n(3), "a ");
        world.kill(n(3));
        world.end(other);
        world.release(late);
        world.run(ms(2_000));
    });
}

/// The entry of n1 is under way while all five replicas are primary in turn.
#[test]
fn vr_prepare_known_by_sender() {
    check_answers(Flaw::PrepareKnownBySender, 5, |world| {
        let late = world.hold(|packet| is_prepare(packet) && packet.comes_from(n(1)));
        world.begin_at(n(1), STUBBORN, append("x", "a "));
        world.wait("the entry is under way", |world| world.held(late) > 3);
        world.end_keeping(late);
        for (view, [old, new]) in (1..).zip([[1, 2], [2, 3], [3, 4], [4, 5], [5, 1]]) {
            let cut = world.isolate(n(old));
            world.wait_in(n(new), view);
            append_at(world, n(new), &format!("b{view} "));
            world.end(cut);
        }
        (2..=5).for_each(|node| world.wait_in(n(node), 5));
        world.release(late);
        world.run(ms(2));
        world.kill(n(1));
        world.wait_for_primary();
    });
}

#[test]
fn vr_no_svc_quorum_one_link_cut_in_one_direction_does_not_change_the_view() {
    let mut world = group(3, None);
    world.lose(|packet| packet.goes(n(1), n(3)));
    let client = world.client(STUBBORN);
    for number in 0..300 {
        world.ask_within(ms(100), client, append("x", &format!("t{number} ")));
        world.run(ms(100));
    }
    assert_eq!(world.replica(n(1)).normal(), Some(Role::Primary));
    assert!(world.is_in(n(1), 0) && world.is_in(n(2), 0));
}
