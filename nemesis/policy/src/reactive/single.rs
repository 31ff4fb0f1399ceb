//! Scenarios with the faults of one name of `--nemesis`, alone or two at a time.
//!
//! | scenario | what happens | needs |
//! |---|---|---|
//! | single fault | One fault, which ends before the failure detector fires or soon after the system has reacted. Half of all pauses, kills and power losses come right after an acknowledged write. Power also fails just before a file is written, fsynced or renamed. | |
//! | pair | A second fault hits the node that starts or wins the election. | two names |

use std::cell::RefCell;
use std::time::Duration;

use replication::NodeId;

use super::callers;
use super::operations;
use super::script::{Injected, Script};
use crate::fault::{Answers, DataLoss, Fault, FaultFamily, Rollout, Shape};
use crate::profile::{LAG, Nemesis};
use crate::schedule::DrawError;
use crate::shuffle_bag::ShuffleBag;
use crate::target::{Target, sample};
use crate::trigger::{Event, Trigger, Visibility};
use crate::{ConnectionFault, KILL_CALLERS};

/// The longest brief fault.
const BRIEF_MAX: Duration = Duration::from_secs(1);

/// The longest wait for a program to write, sync or rename a file.
const FILE_EVENT_TIMEOUT: Duration = Duration::from_millis(300);

/// In a system with roles, one fault in N is aimed at another role than the replicas.
const OTHER_ROLE_ONE_IN: u32 = 3;

/// How long a fault lasts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Length {
    /// It ends before a failure detector notices it. Nodes that are down may restart at once.
    Brief,
    /// It ends soon after the system has reacted.
    Noticed,
}

/// The faults of one nemesis.
#[derive(Debug)]
pub(super) struct Attacks {
    pub(super) family: FaultFamily,
    name: &'static str,
    bag: RefCell<ShuffleBag<(Fault, Vec<Target>)>>,
    /// The events of files, without those that were awaited in vain.
    file_events: RefCell<Vec<Event>>,
}

impl Attacks {
    pub(super) fn new(nemesis: &'static Nemesis, script: &Script) -> Result<Self, DrawError> {
        let attacks = nemesis.attacks_on(&script.config().roster, Visibility::BlackBox);
        let attacks = attacks.map_err(|reason| DrawError::new(nemesis, reason))?;
        // Only disks that can lose power report what programs do to files.
        let file_events = match nemesis.family {
            FaultFamily::Power => vec![Event::FileWrite, Event::FileSync, Event::FileSync, Event::FileRename],
            _ => Vec::new(),
        };
        let bag = RefCell::new(ShuffleBag::new(attacks));
        let file_events = RefCell::new(file_events);
        Ok(Self { family: nemesis.family, name: nemesis.name, bag, file_events })
    }

    /// One fault. It lasts at least for `length_min`, unless it is a brief pause or crash.
    pub(super) async fn single(&self, script: &Script, length: Length, length_min: Duration) -> Option<()> {
        if self.name == KILL_CALLERS {
            return callers::kill_at_reply(script).await;
        }
        if self.name == LAG {
            return operations::lag(script).await;
        }
        if self.needs_operator(script) {
            return operations::alone(self, script, length_min).await;
        }
        let (fault, injected) = if self.stops_nodes() && script.one_in(2) {
            let that_node = self.await_moment(script).await;
            self.inject(script, that_node).await?
        } else {
            self.inject(script, None).await?
        };
        let earliest_end = script.now() + length_min;
        match length {
            Length::Brief => script.sleep(self.brief(script)).await,
            // Only the first messages break their connections, and only a silence lasts.
            Length::Noticed
                if self.family == FaultFamily::Connection
                    && fault != Fault::Connection(ConnectionFault::Silence) =>
            {
                script.sleep(self.brief(script)).await
            }
            Length::Noticed => await_reaction(script, fault, &injected).await,
        }
        if script.now() < earliest_end && !(self.stops_nodes() && length == Length::Brief) {
            script.sleep(earliest_end - script.now()).await;
        }
        await_completion(script, &injected).await;
        Some(())
    }

    /// A fault, and one of `second` while the system reacts to it.
    pub(super) async fn followed_by(&self, second: &Self, script: &Script) -> Option<()> {
        if self.needs_operator(script) && !second.needs_operator(script) {
            return operations::overlapped(self, second, script).await;
        }
        let (_, first) = self.inject(script, None).await?;
        let reports_elections = 0 < script.observed().counts.view_changes;
        let event = if reports_elections && script.one_in(2) { Event::ViewChange } else { Event::NewPrimary };
        let start_condition = script.event(Trigger::next(event), script.failovers(0.2..=2.0)).await;
        let (_, other) =
            second.inject(script, start_condition.and_then(|start_condition| start_condition.node)).await?;
        script.sleep(second.brief(script)).await;
        let timeout = script.failover_time().timeout();
        if !completes_within(script, &other, timeout).await {
            // The first fault may be what blocks a change of the members.
            script.end([first.clone()]).await;
            await_completion(script, &other).await;
        }
        script.end([other]).await;
        script.writes(1).await;
        await_completion(script, &first).await;
        Some(())
    }

    /// Whether its faults are tasks for the operator of an external system.
    pub(super) fn needs_operator(&self, script: &Script) -> bool {
        self.family.is_of_operator() && script.config().roster.runbook.has_tasks()
    }

    /// Injects the next fault from the shuffle bag that can be aimed at `node` alone.
    pub(super) async fn inject_at(&self, script: &Script, node: NodeId) -> Option<(Fault, Injected)> {
        let cards = self.bag.borrow().len();
        for _ in 0..2 * cards {
            let (fault, _) = self.bag.borrow_mut().deal(&mut script.rng());
            if let Some(injected) = script.begin(fault, script.target(&[node])).await {
                return Some((fault, injected));
            }
        }
        None
    }

    /// Injects the next fault from the shuffle bag that has an effect now. A fault on one node hits `that_node`, the node of the last
    /// event.
    pub(super) async fn inject(
        &self,
        script: &Script,
        that_node: Option<NodeId>,
    ) -> Option<(Fault, Injected)> {
        let cards = self.bag.borrow().len();
        for _ in 0..2 * cards {
            let (fault, targets) = self.bag.borrow_mut().deal(&mut script.rng());
            if self.cuts_upgrade_short(script, fault) {
                continue;
            }
            let target = match script.pick(&targets)? {
                target if self.needs_operator(script) => target,
                Target::One if that_node.is_some() && fault.takes(&Target::ThatNode) => Target::ThatNode,
                target => {
                    in_other_role(script, fault, &target).unwrap_or_else(|| by_role(script, fault, target))
                }
            };
            if let Some(injected) = script.begin(fault, target).await {
                return Some((fault, injected));
            }
        }
        None
    }

    /// Whether `fault` would upgrade all remaining nodes at once, although the user has not asked for that fault by its name.
    fn cuts_upgrade_short(&self, script: &Script, fault: Fault) -> bool {
        let has_begun = !script.observed().snapshot.cluster_state.operator.upgraded.is_empty();
        fault == Fault::Upgrade(Rollout::AllAtOnce) && has_begun && self.name == self.family.name()
    }

    /// Waits for an acknowledgement, or until a program is about to change a file. Returns the node of the event.
    async fn await_moment(&self, script: &Script) -> Option<NodeId> {
        let candidate = script.pick(&self.file_events.borrow());
        let awaits_file = candidate.is_some() && script.one_in(2);
        let file_event = if awaits_file { candidate } else { None };
        let Some(event) = file_event else {
            script.writes(script.number(1..=5)).await;
            return None;
        };
        let start_condition = script.event(Trigger::next(event), FILE_EVENT_TIMEOUT).await;
        if start_condition.is_none() {
            self.file_events.borrow_mut().retain(|other| *other != event);
        }
        start_condition?.node
    }

    pub(super) fn brief(&self, script: &Script) -> Duration {
        let longest = script.failovers(0.6..=0.6).min(BRIEF_MAX);
        match self.family {
            FaultFamily::Kill | FaultFamily::Power if script.one_in(2) => Duration::ZERO,
            FaultFamily::Kill | FaultFamily::Power | FaultFamily::Pause => script.scaled(longest, 0.05..=1.0),
            _ => script.scaled(longest, 0.4..=1.0),
        }
    }

    fn stops_nodes(&self) -> bool {
        matches!(self.family, FaultFamily::Pause | FaultFamily::Kill | FaultFamily::Power)
    }
}

/// Sometimes gives the nodes that `target` would mean in one of the roles beside the replicas.
fn in_other_role(script: &Script, fault: Fault, target: &Target) -> Option<Target> {
    let roles = &script.config().roster.layout.roles;
    if roles.is_empty() || !script.one_in(OTHER_ROLE_ONE_IN) {
        return None;
    }
    let role = script.pick(roles)?;
    let some = |count: usize| sample(&role.nodes, count, &mut script.rng());
    let nodes = match target {
        Target::One | Target::Backups => some(1),
        Target::Minority | Target::MinorityThird => some(role.spares.max(1)),
        Target::Majority => some(role.spares + 1),
        Target::All | Target::Services => role.nodes.clone(),
        Target::Primaries => {
            let primaries = script.observed().snapshot.cluster_state.service_primaries.clone();
            role.nodes.iter().copied().filter(|node| primaries.contains(node)).collect()
        }
        Target::Clients | Target::ThatNode | Target::Named(_) | Target::Relative { .. } => return None,
    };
    if nodes.is_empty() {
        return None;
    }
    let named = Target::Named(nodes);
    fault.takes(&named).then_some(named)
}

/// Replaces a random target by the nodes that it draws, so that a replay hits nodes with the same roles.
fn by_role(script: &Script, fault: Fault, target: Target) -> Target {
    let is_random =
        matches!(target, Target::One | Target::Minority | Target::Majority | Target::MinorityThird);
    if fault.effects().loss == DataLoss::Permanent {
        // Its nodes must stay the same, whatever their roles are.
        return target;
    }
    if !is_random || script.primary().is_none() || fault.family() == FaultFamily::Membership {
        return target;
    }
    match script.plan(fault, &target, script.seed()) {
        Some(plan) => script.target(&Vec::from_iter(plan.nodes)),
        None => target,
    }
}

/// Waits until the system has replaced a primary that the fault has removed, or has had the time to notice another fault.
pub(super) async fn await_reaction(script: &Script, fault: Fault, injected: &Injected) {
    let nodes = Vec::from_iter(injected.nodes.iter().copied());
    let removes_nodes = (fault.effects().stops_node() && !fault.family().is_of_operator())
        || matches!(fault, Fault::Partition(Shape::One | Shape::Primaries));
    let hits_primary = script.primary().is_some_and(|primary| nodes.contains(&primary));
    let leaves_quorum = nodes.len() <= script.config().roster.spares;
    let has_new_primary = if removes_nodes && hits_primary && leaves_quorum && script.can_fail_over() {
        script.failover(&nodes).await.is_some()
    } else if nodes == [script.config().roster.clients] || fault.effects().answers == Answers::WithoutSync {
        // Leases of clients last longer than a failover.
        script.sleep(script.scaled(script.config().detector, 4.0..=8.0)).await;
        false
    } else {
        let is_long = (leaves_quorum || !removes_nodes) && script.one_in(5);
        let factors = if is_long { 3.0..=6.0 } else { 1.2..=2.0 };
        script.new_primary(&[], script.failovers(factors)).await.is_some()
    };
    if has_new_primary {
        script.let_clients_work().await;
        if script.one_in(5) {
            script.sleep(script.failovers(1.0..=3.0)).await;
        }
    }
}

/// Waits until the system has done what the fault asks of it, such as a membership change.
pub(super) async fn await_completion(script: &Script, injected: &Injected) {
    completes_within(script, injected, script.config().recovery).await;
}

async fn completes_within(script: &Script, Injected { id, .. }: &Injected, timeout: Duration) -> bool {
    let is_pending = script.observed().snapshot.pending.contains(id);
    !is_pending || script.until(timeout, |observed| !observed.snapshot.pending.contains(id)).await
}
