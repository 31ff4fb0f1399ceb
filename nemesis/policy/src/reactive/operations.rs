//! Scenarios in which the operator acts, alone or while another fault strikes. Each returns `None` if it cannot continue.
//!
//! | scenario | what happens | needs |
//! |---|---|---|
//! | restart after actions | Once, early: every action without `undo`, then a total crash. | `action`, and `kill` or `power` |
//! | overlap | Another fault hits a node or the primary during an action, a join, a leave or the restart of an upgrade. | `action`, `membership` or `upgrade`, and another name |
//! | change in elections | While a node joins or leaves, the primary loses its role and wins it again, or three or four primaries are removed in a row. | `membership`, and `partition`, `pause`, `kill` or `power` |
//! | repeated action | After a crash has interrupted an action, in an overlap or a branch: the other actions, that action again on the same node, and a total crash. | `action`, and `kill` or `power` |
//!
//! With `action`, half of all scenarios begin with one. An `upgrade` comes first, and is paced to reach all
//! members in the first 70 % of the run. It is `all-at-once` only from its first step, so most runs have mixed versions for long.

use std::time::Duration;

use rand::seq::SliceRandom;
use replication::NodeId;

use super::observed::Observed;
use super::script::{Injected, Script};
use super::single::{Attacks, await_completion, await_reaction};
use super::{restarts, succession};
use crate::fault::{Fault, FaultFamily, Reconfiguration, Rollout, Shape};
use crate::runbook::Task;
use crate::target::Target;
use crate::trigger::{Event, Trigger};

/// With [`Script::add_latency`].
const ROUND_TRIP: Duration = Duration::from_millis(60);

/// One fault of the operator, without another one. Those that can be undone last for `length_min`.
pub(super) async fn alone(operator: &Attacks, script: &Script, length_min: Duration) -> Option<()> {
    let (fault, injected) = operator.inject(script, None).await?;
    let earliest_end = script.now() + length_min;
    await_completion(script, &injected).await;
    match fault {
        Fault::Upgrade(Rollout::Rolling) => return continue_upgrade(script, injected).await,
        Fault::Upgrade(_) => return Some(()),
        Fault::Action(Some(name)) if !script.config().roster.runbook.action(name)?.has_undo => {
            return Some(());
        }
        Fault::Action(_) => script.sleep(script.failovers(0.1..=2.0)).await,
        _ => script.let_clients_work().await,
    }
    script.sleep(earliest_end.saturating_sub(script.now())).await;
    Some(())
}

/// A fault of `other` strikes while a node performs a task, or right after the operator is done.
pub(super) async fn overlapped(operator: &Attacks, other: &Attacks, script: &Script) -> Option<()> {
    let (task, operation) = operator.inject(script, None).await?;
    let is_upgrade = task.family() == FaultFamily::Upgrade;
    // The tasks of an upgrade come at its end, and so do those that restore the members.
    let restores_members = task.family() == FaultFamily::Membership && 2 <= operation.nodes.len();
    if is_upgrade || (restores_members && script.one_in(4)) {
        await_completion(script, &operation).await;
        script.end([operation.clone()]).await;
    }
    let node = await_task(script, task).await?;
    if script.one_in(4) {
        script.until(script.config().recovery, Observed::is_operator_idle).await;
    } else {
        await_moment_in_task(script).await;
    }
    let victim = match script.number(1..=4) {
        1 | 2 => Some(node),
        3 => script.primary(),
        _ => None,
    };
    let (fault, injected) = match victim.filter(|victim| !script.observed().is_absent(*victim)) {
        Some(victim) => other.inject_at(script, victim).await?,
        None => other.inject(script, None).await?,
    };
    if script.one_in(2) {
        script.sleep(other.brief(script)).await;
    } else {
        await_reaction(script, fault, &injected).await;
    }
    let was_interrupted = fault.is_crash() && injected.nodes.contains(&node);
    script.end([injected]).await;
    await_completion(script, &operation).await;
    if was_interrupted {
        script.end([operation]).await;
        repeat_action(script, task, node).await?;
    }
    Some(())
}

/// Primaries lose their role while the members change. Each may have begun the change, and none has seen its end.
pub(super) async fn change_in_elections(membership: &Attacks, script: &Script) -> Option<()> {
    let (change, operation) = membership.inject(script, None).await?;
    if script.allows(FaultFamily::Partition) && !script.one_in(3) {
        await_first_round_trips(script, change).await?;
        succession::reelect(script).await;
    } else {
        await_task(script, change).await?;
        script.add_latency().await;
        script.sleep(script.failovers(0.0..=0.4)).await;
        succession::remove_primaries(script).await;
    }
    script.end_all().await;
    await_completion(script, &operation).await;
    Some(())
}

/// Waits until a node has talked to the others for a few round trips: the node that joins in this `change`, or else one that leaves.
async fn await_first_round_trips(script: &Script, change: Fault) -> Option<()> {
    let has_join = change != Fault::Membership(Reconfiguration::Shrink);
    let task = if has_join { Task::Join } else { Task::Leave };
    let timeout = script.failover_time().timeout();
    script.event(Trigger { detail: task.to_string(), ..Trigger::next(Event::Task) }, timeout).await?;
    // Latency affects only members, and a new node is one from the beginning of its task.
    script.add_latency().await;
    if has_join {
        script.event(Trigger::next(Event::FirstMessage), timeout).await?;
    }
    script.sleep(script.scaled(ROUND_TRIP, 1.0..=5.0)).await;
    Some(())
}

/// An operator repeats the `action` that a crash of `node` has interrupted. The second attempt may reuse what the first has left
/// behind, although clients and the other actions have changed the data since. Only a restart reads the result.
pub(super) async fn repeat_action(script: &Script, action: Fault, node: NodeId) -> Option<()> {
    let mut actions = actions_without_undo(script);
    if !actions.contains(&action) || !script.restarts_any_replicas() {
        return None;
    }
    script.until(script.config().recovery, |observed| observed.starting.is_empty()).await;
    script.let_clients_work().await;
    actions.retain(|other| *other != action);
    actions.push(action);
    run_actions(script, &actions, &script.target(&[node])).await;
    restarts::total_crash(script).await
}

/// A backup misses so many writes that the others have discarded that part of their logs. Actions such as a compaction help with that.
pub(super) async fn lag(script: &Script) -> Option<()> {
    let backup = script.pick(&script.replicas_except(&Vec::from_iter(script.primary())))?;
    let mut absence = script.remove(&[backup]).await;
    if absence.is_empty() {
        absence.push(script.begin(Fault::Partition(Shape::One), script.target(&[backup])).await?);
    }
    let runbook = &script.config().roster.runbook;
    let time_left = script.window().end.saturating_sub(script.now());
    // Logs are cut in steps, so the oldest entry can be twice as old as the threshold.
    let writes = runbook.snapshot_after.map_or(u32::MAX, |writes| writes.saturating_mul(2));
    script.writes_within(writes, time_left.mul_f64(0.6)).await;
    if script.allows(FaultFamily::Action) {
        run_actions(script, &actions_without_undo(script), &Target::Primaries).await;
    }
    script.end(absence).await;
    script.let_clients_work().await;
    Some(())
}

/// Each action runs once, and then all nodes crash. What an action has written to the disk is often read only by a restart.
pub(super) async fn restart_after_actions(script: &Script) -> Option<()> {
    let mut actions = actions_without_undo(script);
    actions.shuffle(&mut *script.rng());
    run_actions(script, &actions, &Target::One).await;
    restarts::total_crash(script).await
}

pub(super) fn actions_without_undo(script: &Script) -> Vec<Fault> {
    let actions = script.config().roster.runbook.actions.iter();
    actions.filter(|action| !action.has_undo).map(|action| Fault::Action(Some(action.name))).collect()
}

/// One after another. None is awaited for longer than a failover.
async fn run_actions(script: &Script, actions: &[Fault], target: &Target) {
    for action in actions {
        if let Some(injected) = script.begin(*action, target.clone()).await {
            let timeout = script.failovers(1.0..=1.0);
            script.until(timeout, Observed::is_operator_idle).await;
            script.end([injected]).await;
        }
    }
}

/// Ends the upgrade of the `first` node. More nodes may follow, each when the one before it is ready.
async fn continue_upgrade(script: &Script, first: Injected) -> Option<()> {
    script.end([first]).await;
    while script.one_in(2) {
        script.until(script.config().recovery, Observed::is_operator_idle).await;
        script.let_clients_work().await;
        script.await_service().await;
        let next = script.begin(Fault::Upgrade(Rollout::Rolling), Target::One).await?;
        await_completion(script, &next).await;
        script.end([next]).await;
    }
    Some(())
}

/// Waits until a node begins a task of `fault`, and returns it. Most changes of the members have two.
pub(super) async fn await_task(script: &Script, fault: Fault) -> Option<NodeId> {
    let timeout = script.failover_time().timeout();
    let first = script.event(Trigger::next(Event::Task), timeout).await?;
    if fault.family() == FaultFamily::Membership && script.one_in(2) {
        let second = script.event(Trigger::next(Event::Task), script.failovers(1.0..=1.0)).await;
        return second.unwrap_or(first).node;
    }
    first.node
}

/// A task may take a millisecond or several seconds.
async fn await_moment_in_task(script: &Script) {
    let longest = script.failovers(1.0..=1.0);
    if script.allows(FaultFamily::Power) && script.one_in(3) {
        let sync = Trigger { count: script.number(1..=6), ..Trigger::next(Event::FileSync) };
        script.event(sync, longest).await;
    } else {
        script.sleep(script.up_to(longest)).await;
    }
}
