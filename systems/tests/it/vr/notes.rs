//! Errors and gaps in published notes on the protocol (N1 to N15). Each test shows that this implementation does not have them. If the rule
//! of the notes is a flaw, its schedule in `flaws` is the test: N2 `vr_client_table_primary_only`, N5 `vr_no_svc_quorum`, N6
//! `vr_dvc_longest_log` and `vr_dvc_last_entry_viewstamp`, N7 `vr_quorum_counts_self_twice`, N8 `vr_prepare_gap_accepted`, N9
//! `vr_startview_older_view`, N10 `vr_recovery_no_nonce`, N11 `vr_recovery_strictly_greater` and `vr_recovery_single_response`, N13
//! `vr_recovering_participates`. N12 concerns only names in the notes. The other tests check what
//! replaces the rule of the notes.

use systems::Slot;
use systems::vr::{Config, Event, Operation};

use super::cluster::{append_all, config};
use super::{is_beat, is_prepare, is_prepare_ok, is_start_view, is_state};
use crate::kv::{append, token};
use crate::timeouts::{PATIENT, STUBBORN};
use crate::world::{World, ms, n};

/// N1.
#[test]
fn a_log_holds_the_requests_themselves() {
    let mut world = World::gathered(config(3, None));
    world.new_client_does(token(1));
    world.settle();
    for number in 1..=3 {
        let log = world.replica(n(number)).log();
        assert_eq!(*log.get(Slot(1)).unwrap().command.op, Operation::Service(token(1)));
    }
}

/// N3.
#[test]
fn an_idle_primary_sends_its_commit_number_as_heartbeat() {
    let mut world = World::gathered(config(3, None));
    world.new_client_does(token(1));
    world.run(ms(200));
    assert!([2, 3].into_iter().all(|number| world.replica(n(number)).commit() == Slot(1)));
    world.run(ms(10_000));
    assert!(world.is_in(n(2), 0), "an idle primary was missed");
}

/// N4.
#[test]
fn a_command_waits_for_the_earlier_ones_and_one_backup_of_two_is_enough() {
    let mut world = World::gathered(config(3, None));
    world.kill(n(3));
    let lost = world.lose(is_prepare);
    let clients = [1, 2].map(|_| world.client(PATIENT));
    let calls = [1, 2].map(|number| world.invoke(clients[number - 1], token(number)));
    world.run(ms(300));
    assert!(calls.iter().all(|&call| world.conclusion(call).is_none()));
    world.end(lost);
    world.run(ms(1_000));
    assert!(calls.iter().all(|&call| world.conclusion(call).is_some()), "two of three have them");
    assert_eq!(world.value_at(n(1), "x").as_deref(), Some("t1 t2 "));
    world.check();
}

/// N7.
#[test]
fn a_backup_that_confirms_twice_counts_once() {
    let mut world = World::gathered(config(5, None));
    world.lose(|packet| is_prepare(packet) && !packet.goes_to(n(2)));
    world.double(usize::MAX, is_prepare_ok);
    let client = world.client(PATIENT);
    let call = world.invoke(client, token(1));
    world.run(ms(400));
    assert_eq!(world.op(n(2)), Slot(1));
    assert!(world.conclusion(call).is_none(), "two of five have it");
}

/// N7.
#[test]
fn a_new_primary_uses_the_greatest_reported_commit_number() {
    let (mut world, client) = World::gathered(config(3, None)).with_client();
    // n3 knows that it is committed, n2 does not.
    world.lose(|packet| is_beat(packet) && packet.goes(n(1), n(2)));
    world.ask(client, token(1));
    world.wait("n3 knows", |world| world.replica(n(3)).commit() == Slot(1));
    assert_eq!(world.replica(n(2)).commit(), Slot::ZERO);
    world.kill(n(1));
    world.lose(is_prepare);
    world.wait_in(n(2), 1);
    assert_eq!(world.replica(n(2)).commit(), Slot(1));
}

/// N8.
#[test]
fn a_replica_that_missed_a_whole_view_catches_up() {
    let mut world = World::gathered(config(3, None));
    let client = world.client_of(n(2), STUBBORN);
    let cut = world.isolate(n(1));
    world.wait_in(n(2), 1);
    append_all(&mut world, client, 0..20);
    world.end(cut);
    world.wait("n1 catches up", |world| world.is_in(n(1), 1) && world.replica(n(1)).commit() == Slot(20));
    world.settle();
}

/// N9.
#[test]
fn a_repeated_start_of_the_current_view_changes_nothing() {
    let mut world = World::gathered(config(3, None));
    world.kill(n(1));
    let again = world.hold(|packet| is_start_view(packet) && packet.goes(n(2), n(3)));
    world.wait_in(n(3), 1);
    let client = world.client_of(n(2), STUBBORN);
    world.ask(client, token(1));
    let before = world.op(n(3));
    world.end(again);
    world.run(ms(20));
    assert_eq!(world.op(n(3)), before);
    world.check();
}

/// N14.
#[test]
fn lost_messages_are_repeated() {
    let mut world = World::gathered(config(3, None));
    world.lose_next(2, is_prepare);
    let client = world.client(PATIENT);
    let call = world.invoke(client, token(1));
    world.run(ms(1_000));
    assert!(world.conclusion(call).is_some());
}

/// N14.
#[test]
fn the_size_of_a_log_is_limited() {
    let (mut world, client) = World::gathered(Config { checkpoint_ops: 10, ..config(3, None) }).with_client();
    for _ in 0..100 {
        world.ask(client, append("x", ""));
    }
    world.settle();
    for number in 1..=3 {
        let log = world.replica(n(number)).log();
        assert!(log.op().since(log.base().op) < 50, "everything is kept");
    }
}

/// N14.
#[test]
fn a_replica_that_lacks_dropped_entries_gets_a_snapshot() {
    let mut world = World::gathered(Config { checkpoint_ops: 10, piece_bytes_max: 100, ..config(3, None) });
    let client = world.client(STUBBORN);
    let cut = world.lose(|packet| packet.concerns(n(3)));
    for number in 0..300 {
        world.ask(client, append("x", if number % 50 == 0 { "mark " } else { "" }));
    }
    let log = world.replica(n(1)).log();
    assert!(Slot::ZERO < log.base().op, "nothing was dropped");
    let pieces = world.count(is_state);
    world.end(cut);
    world.settle();
    assert!(world.counted(pieces) > 1, "the snapshot came in pieces");
    assert_eq!(world.value_at(n(3), "x"), world.value_at(n(1), "x"));
    // It also recovers from its own disk.
    world.restart(n(3));
    world.settle();
}

/// N14.
#[test]
fn newer_snapshots_do_not_interrupt_a_slow_fetch() {
    let mut world = World::gathered(Config { checkpoint_ops: 5, piece_bytes_max: 20, ..config(3, None) });
    let client = world.client(STUBBORN);
    let cut = world.lose(|packet| packet.concerns(n(3)));
    append_all(&mut world, client, 0..100);
    world.end(cut);
    append_all(&mut world, client, 100..400);
    let came = world.events_of(n(3)).any(|event| matches!(event, Event::SnapshotInstalled { .. }));
    assert!(came, "newer snapshots interrupted the fetch");
    world.settle();
}

/// N15.
#[test]
fn the_replicas_become_primary_in_the_order_of_their_names() {
    let mut world = World::gathered(config(3, None));
    for view in 1..=4_u64 {
        let primary = world.wait_for_primary();
        world.pause(primary);
        let next = n(1 + (view % 3) as usize);
        world.wait_in(next, view);
        world.resume(primary);
        world.wait_in(primary, view);
    }
}
