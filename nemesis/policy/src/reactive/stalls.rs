//! Scenarios in which a thread stalls. The world chooses its place among the code that runs at the time, so these choose the time.
//!
//! Each returns `None` if it cannot continue.
//!
//! Threads stall under load, or during a restart, an election or a task of the operator.

use std::time::Duration;

use replication::NodeId;

use super::operations::await_task;
use super::script::{Injected, Script};
use super::single::{Attacks, await_completion};
use crate::fault::{Fault, FaultFamily};
use crate::trigger::{Event, Trigger};

/// The longest wait for a thread to stall.
const SEARCH_TIME_MAX: Duration = Duration::from_millis(600);

/// One scenario has up to so many stalls.
const STALLS_MAX: u32 = 6;

/// How often a node crashes while its thread is stalled, in percent: if the run has no other faults than those, and otherwise.
const CRASHES_ALONE: u32 = 80;
const CRASHES_AMONG_OTHERS: u32 = 33;

const CRASHES: [FaultFamily; 2] = [FaultFamily::Kill, FaultFamily::Power];

/// How a stall has ended.
#[derive(Debug)]
enum End {
    Released,
    Crashed(Injected),
}

/// The nodes that may get faults, and have code in which a thread can be stalled.
pub(super) fn nodes(script: &Script) -> Vec<NodeId> {
    let roles = &script.config().roster.layout.roles;
    let mut nodes = script.replicas();
    nodes.extend(roles.iter().flat_map(|role| &role.nodes));
    nodes.retain(|node| script.observed().snapshot.nodes_to_stall.contains(node));
    nodes
}

/// One stall after another, while the cluster only serves its clients. A node that crashes restarts at once.
pub(super) async fn under_load(script: &Script) -> Option<()> {
    for _ in 0..STALLS_MAX {
        let node = choose_node(script)?;
        let stall = begin(script, node).await?;
        if let End::Crashed(crash) = hold(script, stall, node).await? {
            if !script.restarts_any_replicas() {
                break;
            }
            script.end([crash]).await;
            script.until(script.config().recovery, |observed| observed.starting.is_empty()).await;
            let timeout = script.failover_time().timeout();
            script.writes_within(1, timeout).await;
        }
    }
    Some(())
}

/// A thread stalls while its node starts again.
pub(super) async fn during_restart(script: &Script) -> Option<()> {
    let node = choose_node(script)?;
    let crash = script.crash(&[node]).await?;
    script.writes(script.number(1..=8)).await;
    script.end([crash]).await;
    script.sleep(script.up_to_a_failover()).await;
    let stall = begin(script, node).await?;
    hold(script, stall, node).await.map(drop)
}

/// A thread stalls in a node that stands for election, has won it, or learns that it is no longer primary.
pub(super) async fn during_election(script: &Script) -> Option<()> {
    let old = script.primary()?;
    let removal = script.remove(&[old]).await;
    removal.first()?;
    let reports_elections = 0 < script.observed().counts.view_changes;
    let event = if reports_elections && script.one_in(2) { Event::ViewChange } else { Event::NewPrimary };
    let timeout = script.failover_time().timeout();
    let mut node = script.event(Trigger::next(event), timeout).await?.node?;
    if script.one_in(3) {
        script.end(removal).await;
        node = old;
    }
    let stall = begin(script, node).await?;
    hold(script, stall, node).await.map(drop)
}

/// A thread stalls in a node that performs a task of the `operator`.
pub(super) async fn during_task(operator: &Attacks, script: &Script) -> Option<()> {
    let (fault, operation) = operator.inject(script, None).await?;
    // The tasks of an upgrade come at its end.
    if fault.family() == FaultFamily::Upgrade {
        await_completion(script, &operation).await;
        script.end([operation.clone()]).await;
    }
    let node = await_task(script, fault).await?;
    let stall = begin(script, node).await?;
    let end = hold(script, stall, node).await;
    if !matches!(end, Some(End::Crashed(_))) {
        await_completion(script, &operation).await;
    }
    Some(())
}

/// Half of the time the primary, which runs most of the code. It gets no preference if most stalls end in a crash, because a backup
/// returns without an election.
fn choose_node(script: &Script) -> Option<NodeId> {
    let nodes = nodes(script);
    let prefers_primary = !has_only_crashes_beside(script);
    match script.primary() {
        Some(primary) if prefers_primary && nodes.contains(&primary) && script.one_in(2) => Some(primary),
        Some(_) | None => script.pick(&nodes),
    }
}

/// Whether the run has kills or power losses beside its stalls, and no other faults.
pub(super) fn has_only_crashes_beside(script: &Script) -> bool {
    let families = script.config().nemeses.nemeses().iter().map(|nemesis| nemesis.family);
    let mut others = families.filter(|family| *family != FaultFamily::Stall);
    script.allows_any(&CRASHES) && others.all(|family| CRASHES.contains(&family))
}

async fn begin(script: &Script, node: NodeId) -> Option<Injected> {
    script.inject(Fault::Stall(None), &[node]).await
}

/// Waits until a thread has stalled, and holds it for a while. The other threads may meanwhile store or confirm what it has not done yet,
/// which only a crash shows.
async fn hold(script: &Script, stall: Injected, node: NodeId) -> Option<End> {
    script.event(Trigger::next(Event::Stalled), SEARCH_TIME_MAX).await?;
    let percent = if has_only_crashes_beside(script) { CRASHES_ALONE } else { CRASHES_AMONG_OTHERS };
    let mut crash = None;
    if script.allows_any(&CRASHES) && script.percent(percent) {
        script.sleep(script.failovers(0.1..=0.5)).await;
        crash = script.crash(&[node]).await;
    } else {
        script.sleep(script.up_to_a_failover()).await;
    }
    script.end([stall]).await;
    Some(crash.map_or(End::Released, End::Crashed))
}
