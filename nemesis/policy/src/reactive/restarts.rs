//! Scenarios that test what nodes keep across a restart, and how they catch up. Each returns `None` if it cannot continue.
//!
//! | scenario | what happens | needs |
//! |---|---|---|
//! | interrupted changes | Two to four times in a row, the power fails just before a file is fsynced or renamed, and part of the unsynced data survives. The nemesis notes which files the nodes fsync and rename, and prefers the rare ones, so that it hits checkpoints. A single node spends most of the run on this. | `power` |
//! | interrupted reaction | One node is taken out. When the others have noticed that, they lose power, and part of their unsynced data survives. | `power` |
//! | total crash | All nodes crash right after an acknowledged write. Half of the time, the backups restart first. | `kill` or `power` |
//! | service restart | The services, such as a view service, crash and restart. Half of the time, the primary is cut off meanwhile. | a service, and `kill` or `power` |
//! | last copy | All replicas are killed, half of the time after one primary after another. Only for built-in systems that still respond, in the last fifth of nine runs in ten. | `kill` |
//! | lag | A backup misses twice `snapshot-after` writes. The primary runs its actions before the backup returns. | `partition`, `pause`, `kill` or `power` |
//! | catch-up | Backups miss many writes. On their first message after restarting, the primary fails or they crash again. | `partition`, `pause`, `kill` or `power` |
//!
//! With `power`, the nodes that restart after a single fault, a total crash or a catch-up lose power again half
//! of the time, as soon as they are ready. That tests the files that they have repaired or rewritten at their
//! start. If both `kill` and `power` are named, one crash in three is a kill.

use std::time::Duration;

use super::script::Script;
use crate::fault::Fault;
use crate::target::Target;
use crate::trigger::{Event, Trigger};

/// All nodes crash just after a write was acknowledged. Half of the time the backups restart first and elect one of them, so that the
/// primary's disk cannot make up for theirs.
pub(super) async fn total_crash(script: &Script) -> Option<()> {
    script.writes(script.number(1..=5)).await;
    let primary = script.primary();
    let restarts_late = primary.is_some() && script.can_fail_over() && script.one_in(2);
    let crash = script.crash(&script.replicas()).await?;
    if restarts_late && let Some(primary) = primary {
        script.crash(&[primary]).await;
        script.end([crash]).await;
        // A restart takes additional time, so this says nothing about the time of a failover.
        let timeout = script.failover_time().timeout();
        script.until(timeout, |observed| observed.starting.len() <= 1).await;
        if script.primary() == Some(primary) {
            script.new_primary(&[primary], timeout).await?;
        }
        script.let_clients_work().await;
    }
    Some(())
}

/// Backups miss many writes. When they return and begin to catch up, the primary fails, or they crash again.
pub(super) async fn catch_up(script: &Script) -> Option<()> {
    let primary = Vec::from_iter(script.primary());
    let lagging = script.minority_with(script.pick(&script.replicas_except(&primary))?, &primary);
    script.add_disorder().await;
    let removal = script.remove(&lagging).await;
    removal.first()?;
    let absence = if script.one_in(4) { 3.0..=6.0 } else { 1.0..=2.5 };
    script.sleep(script.failovers(absence)).await;
    script.end(removal).await;
    let have_restarted = !script.observed().starting.is_empty();
    if have_restarted {
        let timeout = script.failover_time().timeout();
        script.event(Trigger::next(Event::FirstMessage), timeout).await?;
    } else if script.one_in(2) {
        script.writes(script.number(1..=3)).await;
    }
    if !script.can_fail_over() || script.one_in(3) {
        script.crash(&lagging).await?;
        script.sleep(script.scaled(Duration::from_millis(50), 0.0..=1.0)).await;
        return Some(());
    }
    let deposed = script.minority_with(script.primary()?, &lagging);
    script.remove(&deposed).await.first()?;
    script.failover(&deposed).await?;
    script.let_clients_work().await;
    Some(())
}

/// Backups miss some writes. They return when the other backups are down, so that there is no quorum until they have caught up.
pub(super) async fn bare_quorum(script: &Script) -> Option<()> {
    let mut excluded = Vec::from_iter(script.primary());
    let lagging = script.minority_with(script.pick(&script.replicas_except(&excluded))?, &excluded);
    let absence = script.crash(&lagging).await?;
    let timeout = script.failover_time().timeout();
    script.writes_within(script.number(5..=20), timeout).await;
    excluded.extend(&lagging);
    let others = script.minority_with(script.pick(&script.replicas_except(&excluded))?, &excluded);
    script.crash(&others).await?;
    script.sleep(script.failovers(0.2..=1.0)).await;
    script.end([absence]).await;
    script.until(script.config().recovery, |observed| observed.starting.is_empty()).await;
    script.writes_within(1, timeout).await;
    Some(())
}

/// The services, such as a view service, crash and restart. Half of the time the primary is cut off meanwhile, so that they hear first from
/// nodes that know less.
pub(super) async fn service_restart(script: &Script) -> Option<()> {
    script.writes(script.number(1..=5)).await;
    let crash = script.begin(script.kind_of_crash(), Target::Services).await?;
    let isolates_primary = script.one_in(2);
    if isolates_primary && let Some(primary) = script.primary() {
        script.cut_off(&[primary]).await;
    }
    script.sleep(script.failovers(0.0..=0.5)).await;
    script.end([crash]).await;
    let timeout = script.failover_time().timeout();
    script.until(timeout, |observed| observed.starting.is_empty()).await;
    script.let_clients_work().await;
    Some(())
}

/// Kills every node that holds the data. Half of the time the primaries die first, one after another, so that the last of them is alone. A
/// system that keeps its data in memory must not answer afterwards.
pub(super) async fn last_copy(script: &Script) -> Option<()> {
    // The loss of the data would excuse a system that has already stopped answering.
    let acknowledged = script.observed().counts.acknowledgements;
    script.writes(1).await;
    if script.observed().counts.acknowledgements == acknowledged {
        return None;
    }
    let failovers = if script.one_in(2) { script.config().roster.spares } else { 0 };
    for _ in 0..failovers {
        // The last kill has to come before the time for faults is over.
        let timeout = script.failovers(2.0..=2.0).min(script.window().end.saturating_sub(script.now()) / 2);
        script.begin(Fault::KillLastCopy, Target::Primaries).await;
        script.new_primary(&[], timeout).await;
        script.writes_within(1, timeout / 2).await;
    }
    script.begin(Fault::KillAll, Target::All).await?;
    script.sleep(script.failovers(0.1..=2.0)).await;
    Some(())
}
