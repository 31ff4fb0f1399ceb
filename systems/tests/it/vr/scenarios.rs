//! The tests of the University of Washington's implementation of viewstamped replication (`vr-test.cc`). Each runs with single commands and
//! with batches, as the original runs with batches of 1 and of 8.

use replication::service::kv::{Answer, KeyValue};
use replication::service::{Outcome, Service};
use replication::{ClientId, Conclusion};
use systems::Slot;
use systems::vr::{Batching, CHECKPOINT_OPS, Config, Event};

use super::cluster::{append_all, config};
use super::{Vr, is_answer};
use crate::kv::{get, put, token, tokens, value};
use crate::timeouts::{HASTY, STUBBORN};
use crate::world::{FaultRates, World, ms, n};

/// Runs the scenario with single commands and with batches.
fn with_and_without_batches(scenario: impl Fn(&mut World<Vr>, ClientId)) {
    for batching in [Batching::Off, Batching::On] {
        let (mut world, client) = World::gathered(Config { batching, ..config(3, None) }).with_client();
        scenario(&mut world, client);
    }
}

/// Ten clients append a token each at the same time, `rounds` times.
fn append_in_rounds(world: &mut World<Vr>, rounds: usize) {
    let clients = world.clients(10);
    for _ in 0..rounds {
        for &client in &clients {
            world.invoke(client, token(world.calls.len()));
        }
        world.wait_answered(&clients);
    }
}

fn check_all_have(world: &mut World<Vr>, text: &str) {
    world.settle();
    for node in world.running() {
        assert_eq!(world.value_at(node, "x").as_deref(), Some(text), "{node}");
    }
}

/// In the original, any replica answers an unlogged request without a slot in the log. Here this exists only for operations that every
/// state refuses.
#[test]
fn uw_unlogged_an_invalid_operation_is_refused_without_a_slot() {
    with_and_without_batches(|world, client| {
        let answer = world.ask(client, get(""));
        assert!(KeyValue::refuse(&get("")) == Some(answer));
        assert_eq!(world.op(n(1)).0, 0);
    });
}

#[test]
fn uw_unlogged_timeout_without_an_answer_the_outcome_is_unknown() {
    with_and_without_batches(|world, _| {
        world.lose(is_answer);
        let client = world.client(HASTY);
        assert_eq!(world.call(client, token(0)), Conclusion::Unknown);
        check_all_have(world, "t0 ");
    });
}

#[test]
fn uw_one_op_and_many_ops_are_executed_in_order_by_all_replicas() {
    for count in [1, 10] {
        with_and_without_batches(|world, client| {
            append_all(world, client, 0..count);
            check_all_have(world, &tokens(count));
        });
    }
}

#[test]
fn uw_failed_replica_does_not_stop_the_others() {
    with_and_without_batches(|world, client| {
        append_all(world, client, 0..5);
        world.kill(n(2));
        append_all(world, client, 5..10);
        assert!(world.is_in(n(1), 0), "a dead backup does not change the view");
        check_all_have(world, &tokens(10));
    });
}

#[test]
fn uw_state_transfer_gives_an_isolated_replica_the_same_log() {
    with_and_without_batches(|world, client| {
        let cut = world.lose(|packet| packet.concerns(n(2)));
        append_all(world, client, 0..6);
        assert_eq!(world.op(n(2)).0, 0);
        world.end(cut);
        append_all(world, client, 6..10);
        check_all_have(world, &tokens(10));
        let logs = [1, 2, 3].map(|number| {
            let log = world.replica(n(number)).log();
            log.prefix(log.op())
        });
        assert!(logs[0] == logs[1] && logs[1] == logs[2], "{logs:?}");
    });
}

#[test]
fn uw_failed_leader_is_replaced() {
    with_and_without_batches(|world, client| {
        append_all(world, client, 0..5);
        world.kill(n(1));
        append_all(world, client, 5..10);
        assert!(world.is_in(n(2), 1));
        check_all_have(world, &tokens(10));
    });
}

#[test]
fn uw_dropped_reply_the_request_is_executed_once() {
    with_and_without_batches(|world, client| {
        world.lose_next(1, is_answer);
        append_all(world, client, 0..1);
        check_all_have(world, "t0 ");
    });
}

#[test]
fn uw_dropped_reply_then_failed_leader_the_others_execute_it_once() {
    with_and_without_batches(|world, client| {
        let lost = world.lose(is_answer);
        let call = world.invoke(client, token(0));
        world.wait("n1 has carried it out", |world| world.replica(n(1)).commit().0 == 1);
        world.kill(n(1));
        world.end(lost);
        world.wait("the client is answered", |world| world.conclusion(call).is_some());
        check_all_have(world, "t0 ");
    });
}

#[test]
#[ignore = "long"]
fn uw_many_clients_all_replicas_have_the_same_order() {
    with_and_without_batches(|world, _| {
        append_in_rounds(world, 100);
        assert!(world.read_at_last("x"));
        let text = world.value_at(n(3), "x").unwrap();
        check_all_have(world, &text);
    });
}

/// In the original, a replica restarts without data. Here that is a flaw, and it restarts with its disk.
#[test]
fn uw_recovery_gives_a_restarted_replica_the_complete_log() {
    with_and_without_batches(|world, client| {
        append_all(world, client, 0..5);
        world.kill(n(1));
        append_all(world, client, 5..8);
        world.start(n(1));
        append_all(world, client, 8..10);
        check_all_have(world, &tokens(10));
    });
}

#[test]
fn uw_stress_with_a_tenth_of_all_packets_lost() {
    with_and_without_batches(|world, _| {
        world.chances = FaultRates { lose: 0.1, ..FaultRates::default() };
        append_in_rounds(world, 30);
        world.chances = FaultRates::default();
        world.settle();
        let is_executed = |event: &&Event| matches!(event, Event::Executed { outcome: Outcome::Now, .. });
        assert_eq!(world.events_of(n(1)).filter(is_executed).count(), 300);
    });
}

#[test]
fn every_replica_leads_a_client_to_the_written_value() {
    let mut world = World::gathered(config(5, None));
    for first in 1..=5 {
        let client = world.client_of(n(first), STUBBORN);
        let text = first.to_string();
        assert_eq!(world.ask(client, put("y", &text)), Answer::Done);
        assert_eq!(world.ask(client, get("y")), value(&text));
    }
    world.run(ms(100));
    world.check();
}

#[test]
#[ignore = "long"]
fn a_long_run_keeps_at_most_the_entries_of_two_snapshot_intervals() {
    let (mut world, client) = World::gathered(config(3, None)).with_client();
    for number in 1..=20_000 {
        world.ask(client, put(&format!("k{}", number % 100), &number.to_string()));
        if number % 500 == 0 {
            let kept = |node| {
                let log = world.replica(n(node)).log();
                log.op().since(log.base().op)
            };
            let most = (1..=3).map(kept).max();
            assert!(most < Some(2 * CHECKPOINT_OPS + 100), "{most:?} after {number}");
        }
    }
    assert!(Slot(10_000) < world.replica(n(1)).log().base().op);
}
