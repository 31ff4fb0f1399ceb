//! What a branch does to a node in the middle of a [window](super::windows), and the faults that expose the damage.
//!
//! Three in five moments get a crash, and the seed decides which. A power loss at a sync of a restart always
//! tears the unsynced data, and so does one at an unusual write, which it lets happen first. If only a thread
//! is held, the node crashes 200 ms later; before the first fault, already at the next acknowledged write.

use std::time::Duration;

use replication::NodeId;

use super::files::begin_torn_loss;
use super::operations::repeat_action;
use super::script::{Injected, Script};
use super::windows::{Activity, Moment};
use crate::fault::{Fault, FaultFamily};
use crate::runbook::{Runbook, Task};
use crate::schedule::Interruption;
use crate::target::sample;
use crate::trigger::Trigger;

/// A program has rewritten a small file within this time.
const WRITE_TIME: Duration = Duration::from_millis(5);

/// The way in which the node of `moment` is interrupted. The `turn` chooses among those that the user has asked for.
pub(super) fn choose(script: &Script, moment: &Moment, turn: u64) -> Option<Interruption> {
    let crash = kind_of_crash(script);
    let can_stall =
        script.can_fail_over() && script.allows_any(&[FaultFamily::Pause, FaultFamily::Partition]);
    // Nobody waits for a node that restarts.
    let stall = (can_stall && moment.activity != Activity::Restarting).then_some(Interruption::Stall);
    // A stalled thread is a pause of a part of a node, which a system may treat as fatal.
    let thread_stall =
        (crash.is_some() && script.allows(FaultFamily::Pause)).then_some(Interruption::StallThread);
    if moment.activity == Activity::Undisturbed {
        return thread_stall.or(crash);
    }
    if moment.is_unusual_write() {
        return crash;
    }
    match turn % 5 {
        3 => thread_stall.or(crash).or(stall),
        4 => stall.or(crash),
        _ => crash.or(stall),
    }
}

/// A power loss leaves every state that a kill does, and more.
pub(super) fn kind_of_crash(script: &Script) -> Option<Interruption> {
    let is_durable = script.observed().snapshot.cluster_state.copies.is_empty();
    [(FaultFamily::Power, Interruption::Power), (FaultFamily::Kill, Interruption::Kill)]
        .into_iter()
        .find(|(family, _)| is_durable && script.allows(*family))
        .map(|(_, crash)| crash)
}

/// Interrupts the node, and then makes the system rely on it.
pub(super) async fn interrupt(script: Script, moment: Moment, interruption: Interruption) {
    let node = moment.node;
    script.resume_at(moment.start_condition());
    // A scenario that cannot continue ends early. Its faults so far still count.
    let _ = match interruption {
        Interruption::Kill => crash(&script, &moment, Fault::Kill).await,
        Interruption::Power => crash(&script, &moment, Fault::Power).await,
        Interruption::Stall => stall(&script, node).await,
        Interruption::StallThread => crash_with_stalled_thread(&script, &moment).await,
    };
    script.end_all().await;
    if interruption != Interruption::Stall
        && let Some(action) = action_at(&moment, &script.config().roster.runbook)
    {
        script.begin_scenario();
        repeat_action(&script, action, node).await;
        script.end_all().await;
    }
    script.until(script.config().recovery, |observed| observed.starting.is_empty()).await;
    script.let_clients_work().await;
}

/// The action that the node of `moment` performs. Other nodes may have begun other actions since.
fn action_at(moment: &Moment, runbook: &Runbook) -> Option<Fault> {
    let mut names = runbook.actions.iter().map(|action| action.name);
    names.find(|name| moment.is_in(Task::Run(*name))).map(|name| Fault::Action(Some(name)))
}

/// The node crashes, and the nodes that know more than it leave. It then forms a quorum with those that were absent.
async fn crash(script: &Script, moment: &Moment, fault: Fault) -> Option<()> {
    let node = moment.node;
    let earlier = script.active_faults();
    let informed = best_informed(script, node);
    let crash = if fault == Fault::Power && moment.is_sync_of_recovery() {
        // If all unsynced data were lost, the disk would be as in the branch at the write before.
        tear(script, node).await?
    } else if fault == Fault::Power && moment.is_unusual_write() {
        script.sleep(WRITE_TIME).await;
        tear(script, node).await?
    } else {
        script.inject(fault, &[node]).await?
    };
    if !informed.is_empty() {
        script.remove(&informed).await;
    }
    script.end_by_ids(earlier).await;
    script.end([crash]).await;
    let is_back = |starting: &NodeId| informed.contains(starting);
    script.until(script.config().recovery, |observed| observed.starting.iter().all(is_back)).await;
    let timeout = script.failover_time().timeout();
    script.writes_within(1, timeout).await;
    script.let_clients_work().await;
    Some(())
}

/// A branch need not drop all unsynced data first, as its run does. In a system that syncs its log, that first loss would often be the
/// only one that finds unsynced data.
async fn tear(script: &Script, node: NodeId) -> Option<Injected> {
    script.allow_tears();
    begin_torn_loss(script, script.target(&[node])).await
}

/// The world has stalled one thread of the node. Its other threads get ahead, and may confirm what that one has not stored yet.
async fn crash_with_stalled_thread(script: &Script, moment: &Moment) -> Option<()> {
    let lead = Interruption::THREAD_STALL.mul_f64(0.8);
    if moment.activity == Activity::Undisturbed {
        // Later, another thread might store that write in its own way.
        script.event(Trigger::next_write(), lead).await;
    } else {
        script.sleep(lead).await;
    }
    let fault = if script.allows(FaultFamily::Power) { Fault::Power } else { Fault::Kill };
    crash(script, moment, fault).await
}

/// The others go on without the node. It then finishes what it was doing, while their primary is away.
async fn stall(script: &Script, node: NodeId) -> Option<()> {
    let earlier = script.active_faults();
    let stall = match script.inject(Fault::Pause, &[node]).await {
        Some(pause) => pause,
        None => script.cut_off(&[node]).await?,
    };
    script.end_by_ids(earlier).await;
    if script.primary() == Some(node) {
        script.failover(&[node]).await?;
    }
    script.let_clients_work().await;
    let informed = best_informed(script, node);
    let removal: Vec<Injected> = script.remove(&informed).await;
    script.end([stall]).await;
    removal.first()?;
    script.failover(&informed).await?;
    script.let_clients_work().await;
    Some(())
}

/// As many other running nodes as the system can lose, the primary first.
fn best_informed(script: &Script, node: NodeId) -> Vec<NodeId> {
    let mut excluded = script.down_nodes();
    excluded.push(node);
    let running = script.replicas_except(&excluded);
    let primary = script.primary().filter(|primary| running.contains(primary));
    let first = primary.or_else(|| sample(&running, 1, &mut script.rng()).into_iter().next());
    match first {
        Some(first) if 0 < script.config().roster.spares => script.minority_with(first, &excluded),
        Some(_) | None => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reactive::windows::Windows;
    use crate::runbook::{DescribedAction, Place};
    use crate::trigger::{Event, Occurrence};

    /// The action at a rename of the first node, after the nodes with these numbers have begun these tasks.
    fn interrupted_action(tasks: &[(usize, &str)]) -> Option<Fault> {
        let described = |name: &str| DescribedAction {
            name: name.parse().unwrap(),
            has_undo: false,
            place: Place::AnyMember,
        };
        let runbook =
            Runbook { actions: ["back-up", "defragment"].map(described).into(), ..Runbook::default() };
        let mut windows = Windows::default();
        let mut note = |number, event, detail: &str| {
            let occurrence =
                Occurrence { event, detail: detail.to_owned(), node: Some(NodeId::replica(number)) };
            windows.note(&occurrence, Duration::ZERO, Duration::from_secs(1))
        };
        for (number, task) in tasks {
            note(*number, Event::Task, task);
        }
        action_at(&note(1, Event::FileRename, "db").unwrap(), &runbook)
    }

    #[test]
    fn the_action_of_the_interrupted_node_is_repeated_and_not_a_later_one_of_another_node() {
        let defragment = Fault::Action(Some("defragment".parse().unwrap()));
        assert_eq!(interrupted_action(&[(1, "defragment"), (2, "back-up")]), Some(defragment));
        assert_eq!(interrupted_action(&[(2, "back-up"), (1, "join")]), None);
    }
}
