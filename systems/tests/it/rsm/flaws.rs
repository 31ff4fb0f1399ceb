//! For every flaw, a schedule that shows it: with the flaw an invariant breaks; without it, the same schedule is correct.

use replication::Effect;
use replication::service::kv::Answer;
use replication::service::lock::{self, Token};
use systems::rsm::{Config, Flaw, Message};

use super::cluster::config;
use super::{Rsm, is_accept, is_invoke, is_transfer};
use crate::flaws::{check_liveness, check_safety};
use crate::kv::{acquire, append, get, put, release};
use crate::timeouts::STUBBORN;
use crate::world::{Body, Moment, Packet, World, ms, n};

fn nodes(count: usize) -> impl Fn(Option<Flaw>) -> World<Rsm> {
    move |flaw| World::<Rsm>::formed(1, config(count, flaw))
}

#[test]
fn rsm_primary_executes_first() {
    check_safety(Flaw::PrimaryExecutesFirst, nodes(3), |world| {
        world.lose(is_invoke);
        world.new_client_begins(append("a", "x "));
        world.run(ms(20));
        world.kill(n(1));
        world.end_all_rules();
        world.run(ms(2_000));
    });
}

#[test]
fn rsm_viewstamp_advanced_before_exec() {
    check_safety(Flaw::ViewstampBeforeExecution, nodes(3), |world| {
        // n2 executes the request; n3 does not receive it and dies.
        world.lose(|packet| is_invoke(packet) && packet.goes_to(n(3)));
        let one = world.client(STUBBORN);
        let two = world.client(STUBBORN);
        world.invoke(one, append("a", "x "));
        world.run(ms(20));
        world.kill(n(3));
        world.invoke(two, append("a", "y "));
        world.run(ms(3_000));
    });
}

#[test]
fn rsm_commands_not_durable() {
    check_safety(Flaw::CommandsNotDurable, nodes(3), |world| {
        let client = world.new_client_begins(append("a", "x "));
        world.run(ms(100));
        (1..=3).for_each(|node| world.kill(n(node)));
        (1..=3).for_each(|node| world.start(n(node)));
        world.invoke(client, get("a"));
        world.run(ms(3_000));
    });
}

#[test]
fn rsm_seqno_gap_stuck() {
    check_liveness(Flaw::SeqnoGapStuck, nodes(3), |world| {
        world.lose_next(1, |packet| is_invoke(packet) && packet.goes_to(n(3)));
        world.new_client_begins(append("a", "x "));
        world.run(ms(1_000));
    });
}

#[test]
fn rsm_serve_before_sync() {
    check_safety(Flaw::ServeBeforeSync, nodes(3), |world| {
        world.lose(|packet| is_transfer(packet) && packet.goes_to(n(2)));
        world.kill(n(3));
        world.new_client_begins(append("a", "x "));
        world.run(ms(600));
    });
}

#[test]
fn rsm_primary_not_from_previous_view() {
    check_safety(Flaw::PrimaryNotFromPreviousView, nodes(3), |world| {
        world.kill(n(1));
        world.run(ms(1_000));
        world.new_client_begins(append("a", "x "));
        world.start(n(1));
        world.run(ms(2_000));
    });
}

#[test]
fn rsm_minority_view() {
    check_safety(Flaw::MinorityView, nodes(3), |world| {
        world.cut(n(1), n(2));
        world.cut(n(1), n(3));
        world.run(ms(2_000));
        world.new_client_begins(append("a", "x "));
        world.run(ms(2_000));
    });
}

#[test]
fn rsm_lock_dedup_not_in_snapshot() {
    let small = |flaw| World::<Rsm>::formed(1, Config { kept_bytes_max: 1_000, ..config(3, flaw) });
    check_safety(Flaw::DedupNotInSnapshot, small, |world| {
        // n1 returns when the commands that it lacks are no longer kept, and gets a snapshot. A client without an answer repeats its
        // request.
        let client = world.client(STUBBORN);
        world.kill(n(1));
        for _ in 0..30 {
            world.ask(client, put("b", &"x".repeat(100)));
        }
        world.lose(|packet| matches!(packet.body, Body::Response(_)));
        world.invoke(client, append("a", "x "));
        world.run(ms(100));
        world.start(n(1));
        world.run(ms(2_000));
    });
}

#[test]
fn rsm_accept_ignores_instance() {
    check_safety(Flaw::AcceptIgnoresInstance, nodes(5), |world| {
        // The proposal of a view without n5 reaches n3 late, after the decision.
        let late = world.hold(|packet| is_accept(packet) && packet.goes_to(n(3)));
        world.kill(n(5));
        world.wait_for_view(&[1, 2, 3, 4]);
        world.end(late);
        world.run(ms(10));
        world.kill(n(1));
        world.run(ms(3_000));
    });
}

/// Two majorities have only n3 in common, and it dies between its answer to the first one and writing that down.
#[test]
fn rsm_accepted_before_written() {
    check_safety(Flaw::AcceptedBeforeWritten, nodes(5), |world| {
        let concerns = |packet: &Packet<_>, nodes: [usize; 2]| {
            packet.is_among_nodes() && nodes.into_iter().any(|node| packet.concerns(n(node)))
        };
        let first = world.lose(move |packet| concerns(packet, [4, 5]));
        world.kill_point(n(3), Moment::AfterEffect, |effect| {
            matches!(effect, Effect::Send { message: Message::Accepted { .. }, .. })
        });
        let before = world.view().number;
        world.wait("n1 and n2 have decided", move |world| before < world.view().number);
        world.lose(move |packet| concerns(packet, [1, 2]));
        world.end(first);
        world.start(n(3));
        world.run(ms(5_000));
    });
}

#[test]
fn rsm_rpc_in_handler() {
    check_liveness(Flaw::RpcInHandler, nodes(3), |world| {
        let one = world.client(STUBBORN);
        let two = world.client(STUBBORN);
        world.ask(one, acquire("a", one));
        world.ask(two, acquire("a", two));
    });
}

#[test]
fn rsm_revoker_null_client() {
    check_liveness(Flaw::RevokerNullClient, nodes(3), |world| {
        let one = world.client(STUBBORN);
        let two = world.client(STUBBORN);
        world.ask(one, acquire("a", one));
        world.kill(n(1));
        world.invoke(two, acquire("a", two));
        world.run(ms(3_000));
    });
}

#[test]
fn rsm_retry_lost_on_failover() {
    // The client that waits does not come again, and a third one asks for the free lock.
    let third = |flaw: Option<Flaw>| {
        let mut world = World::<Rsm>::formed(1, config(3, flaw));
        let one = world.client(STUBBORN);
        let two = world.client(STUBBORN);
        let three = world.client(STUBBORN);
        let granted = world.ask(one, acquire("a", one));
        assert_eq!(granted, Answer::Lock(lock::Answer::Granted(Token(1))));
        world.ask(two, acquire("a", two));
        world.kill(n(1));
        world.ask(one, release("a", one, Token(1)));
        world.ask(three, acquire("a", three))
    };
    assert_eq!(third(Some(Flaw::RetryLostOnFailover)), Answer::Lock(lock::Answer::Taken(Token(2))));
    assert_eq!(third(None), Answer::Lock(lock::Answer::Granted(Token(2))));
}

#[test]
fn rsm_nondeterministic_waiter() {
    check_safety(Flaw::NondeterministicWaiter, nodes(3), |world| {
        let one = world.client(STUBBORN);
        let two = world.client(STUBBORN);
        // So that the primary forwards both requests together.
        world.pause(n(1));
        world.invoke(one, acquire("a", one));
        world.invoke(two, acquire("a", two));
        world.run(ms(5));
        world.resume(n(1));
        world.run(ms(100));
    });
}

#[test]
fn rsm_heartbeat_view_mismatch_kills() {
    check_liveness(Flaw::HeartbeatMismatchKills, nodes(4), |world| {
        world.lose(|packet| matches!(packet.body, Body::Message(Message::NewView(_))));
        world.kill(n(4));
        world.run(ms(1_000));
        world.end_all_rules();
        world.run(ms(1_000));
    });
}

#[test]
fn rsm_members_exhausted() {
    let is_answered = |flaw: Option<Flaw>| {
        let mut world = World::<Rsm>::formed(1, config(3, flaw));
        let client = world.new_client_does(append("a", "x "));
        // n1 is back and primary again before the others miss it.
        world.kill(n(1));
        let read = world.invoke(client, get("a"));
        world.run(ms(100));
        world.start(n(1));
        world.run(ms(10_000));
        world.conclusion(read).is_some()
    };
    assert!(!is_answered(Some(Flaw::MembersExhausted)), "it went unnoticed");
    assert!(is_answered(None), "without the flaw the client is not answered either");
}

#[test]
fn rsm_acquire_after_busy_new_xid() {
    check_safety(Flaw::AcquireAfterBusyNewNumber, nodes(3), |world| {
        // All have executed the request, but the client does not hear of it. It asks again while the view changes.
        world.lose(|packet| matches!(packet.body, Body::Response(_)));
        world.new_client_begins(append("a", "x "));
        world.run(ms(20));
        world.end_all_rules();
        let accept = world.hold(is_accept);
        world.restart(n(1));
        world.run(ms(400));
        world.end(accept);
        world.run(ms(2_000));
        world.new_client_does(get("a"));
    });
}
