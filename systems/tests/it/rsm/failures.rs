//! The acceptance tests R8 to R16 of yfs lab 7 (`rsm_tester.pl`), in virtual time: nodes fail while clients are at work. Each runs with the lock tester
//! of the lab, and once more with clients that append.

use std::time::Duration;

use replication::Effect;
use replication::service::kv::KeyValue;
use systems::rsm::{Event, Node};

use super::cluster::{config, views};
use super::locks::Tester;
use super::{Rsm, is_executed};
use crate::world::{Moment, System, World, ms, n};

/// What happens to nodes, by their numbers.
#[derive(Debug, Clone, Copy)]
enum Step {
    /// The clients work for this many milliseconds.
    Work(u64),
    Kill(usize),
    Start(usize),
    /// The node dies right after it has executed a request for the primary (breakpoint 1 of a backup).
    DieAfterExecuting(usize),
    /// The node dies when it installs a view (breakpoint 2).
    DieInViewChange(usize),
    /// No answer of this backup arrives. If the primary dies now, it is after the answer of the other one (breakpoint 1 of a primary).
    HoldAnswersOf(usize),
    /// The primary, n1, of three nodes cuts itself off.
    IsolatePrimary,
    /// All links work, and what was held arrives.
    Heal,
}

use Step::{DieAfterExecuting, DieInViewChange, Heal, HoldAnswersOf, IsolatePrimary, Kill, Start, Work};

impl Step {
    /// Does this to `world`. Returns how long the clients work before the next step.
    fn take(self, world: &mut World<impl System<Replica = Node<KeyValue>>>) -> Duration {
        match self {
            Work(span) => return ms(span),
            Kill(node) => world.kill(n(node)),
            Start(node) => world.start(n(node)),
            DieAfterExecuting(node) => world.kill_point(n(node), Moment::AfterEffect, |effect| {
                matches!(effect, Effect::Observe(Event::Executed { .. }))
            }),
            DieInViewChange(node) => world.kill_point(n(node), Moment::AfterEffect, |effect| {
                matches!(effect, Effect::Observe(Event::Installed { .. }))
            }),
            HoldAnswersOf(node) => {
                _ = world.hold(move |packet| is_executed(packet) && packet.comes_from(n(node)))
            }
            IsolatePrimary => _ = world.isolate(n(1)),
            Heal => world.end_all_rules(),
        }
        Duration::ZERO
    }
}

/// After `steps` on `nodes` nodes all clients are served, and after the views in which the nodes joined came the `expected` ones.
fn check_steps(nodes: usize, steps: &[Step], expected: &[&[usize]]) {
    let steps = [&[Work(300)], steps, &[Work(1_000)]].concat();
    let mut world = World::<Rsm>::formed(1, config(nodes, None));
    let clients = world.clients(6);
    for step in &steps {
        let span = step.take(&mut world);
        world.keep_busy(&clients, span);
    }
    world.wait_answered(&clients);
    world.settle();
    assert!(200 < world.calls.len(), "{} operations", world.calls.len());
    assert_eq!(views(&world)[nodes..], *expected);

    let mut tester = Tester::on(nodes, 6);
    for step in &steps {
        let span = step.take(&mut tester.world);
        tester.run(&["a", "b"], ms(5), span);
    }
    assert_eq!(views(&tester.world)[nodes..], *expected);
    let before = tester.check();
    tester.run(&["a", "b"], ms(5), ms(1_000));
    assert!(before + 20 < tester.check(), "the locks are still given out");
}

/// R8.
#[test]
fn clients_are_served_while_no_node_fails() {
    check_steps(3, &[], &[]);
}

/// R9.
#[test]
#[ignore = "long"]
fn the_service_survives_the_death_of_a_backup() {
    check_steps(3, &[Kill(3), Work(1_000)], &[&[1, 2]]);
}

/// R3 and R10.
#[test]
#[ignore = "long"]
fn a_backup_dies_and_joins_again_after_a_restart() {
    check_steps(3, &[Kill(3), Work(1_000), Start(3)], &[&[1, 2], &[1, 2, 3]]);
}

/// R11.
#[test]
#[ignore = "long"]
fn the_service_survives_the_death_of_the_primary() {
    check_steps(3, &[Kill(1), Work(1_000)], &[&[2, 3]]);
}

/// R12.
#[test]
#[ignore = "long"]
fn the_service_survives_a_restart_of_the_primary_when_only_one_backup_has_answered() {
    let steps = [HoldAnswersOf(3), Work(20), Kill(1), Heal, Work(1_000), Start(1)];
    check_steps(3, &steps, &[&[2, 3], &[1, 2, 3]]);
}

/// R13.
#[test]
#[ignore = "long"]
fn the_service_survives_a_restart_of_a_backup_that_has_just_executed() {
    let steps = [DieAfterExecuting(3), Work(1_000), Start(3)];
    check_steps(3, &steps, &[&[1, 2], &[1, 2, 3]]);
}

/// R14.
#[test]
#[ignore = "long"]
fn the_service_survives_the_death_of_a_second_backup_during_the_view_change() {
    let steps = [DieAfterExecuting(4), DieInViewChange(5), Work(2_000)];
    check_steps(5, &steps, &[&[1, 2, 3, 5], &[1, 2, 3]]);
}

/// R15.
#[test]
#[ignore = "long"]
fn the_service_survives_the_death_of_the_primary_during_the_view_change() {
    let steps = [DieAfterExecuting(5), DieInViewChange(1), Work(2_000)];
    check_steps(5, &steps, &[&[1, 2, 3, 4], &[2, 3, 4]]);
}

/// R16.
#[test]
#[ignore = "long"]
fn a_primary_that_was_cut_off_is_replaced_and_joins_again() {
    let steps = [IsolatePrimary, Work(1_500), Heal];
    check_steps(3, &steps, &[&[2, 3], &[1, 2, 3]]);
}
