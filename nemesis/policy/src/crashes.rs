//! The crashes that a system promises to survive, and the gate that keeps every fault within that promise.
//!
//! Every fault passes [`admit`] when it is due, whether a schedule, a scenario, a branch or the final kill has
//! asked for it. The gate takes nodes out of the fault, or skips the fault. It leaves out the tasks of the
//! operator, which the manifest itself describes.

use std::collections::BTreeSet;

use rand::seq::SliceRandom;
use replication::NodeId;
use serde::{Deserialize, Serialize};
use strum::{Display, IntoStaticStr};

use crate::action::{Action, Plan};
use crate::episode::Episode;
use crate::fault::{Fault, FaultFamily};
use crate::reactive::LastCopy;
use crate::roster::Roster;
use crate::target::{ChoiceContext, Target, list, one_of};

/// The value of `crashes` in a manifest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, Display, IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Crashes {
    /// Any nodes may crash at any time, and they start again.
    #[default]
    Any,
    /// At most as many nodes as the role can spare are down or recovering at a time.
    Minority,
    /// A node that has crashed never returns, so at most that many crash in a run.
    Permanent,
    /// The nodes may be paused or cut off, but never crash.
    None,
}

/// What the nodes of one role survive. A roster lists only the roles that survive less than the default.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashPromise {
    pub nodes: Vec<NodeId>,
    pub spares: usize,
    pub crashes: Crashes,
    /// Whether a node still has its data after a crash.
    pub is_durable: bool,
}

/// What the earlier crashes of a run mean for the next one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CrashState {
    /// The nodes that have crashed, and are still down or recovering.
    pub unrecovered: BTreeSet<NodeId>,
    /// Whether a fault that names its nodes may destroy the last copy of data in memory.
    pub last_copy: LastCopy,
}

impl Crashes {
    pub const ALL: [Self; 4] = [Self::Any, Self::Minority, Self::Permanent, Self::None];

    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl Roster {
    /// Which crashes of `node` the system survives.
    pub fn crashes_of(&self, node: NodeId) -> Crashes {
        self.promise_of(node).map(|promise| promise.crashes).unwrap_or_default()
    }

    pub fn is_durable(&self, node: NodeId) -> bool {
        self.promise_of(node).is_none_or(|promise| promise.is_durable)
    }

    /// Whether the promises allow any fault of this `family`.
    pub fn allows(&self, family: FaultFamily) -> bool {
        let is_crash = matches!(family, FaultFamily::Kill | FaultFamily::Power);
        !is_crash || self.members().into_iter().any(|node| self.may_ever_crash(node))
    }

    /// Whether faults of this `family` can show anything. Without stored data, a power loss is a kill.
    pub fn is_sensitive_to(&self, family: FaultFamily) -> bool {
        let needs_stored_data = matches!(family, FaultFamily::Power | FaultFamily::Disk);
        self.allows(family)
            && (!needs_stored_data || self.members().into_iter().any(|node| self.recovers_from_disk(node)))
    }

    fn may_ever_crash(&self, node: NodeId) -> bool {
        self.promise_of(node).is_none_or(|promise| promise.failures_max() > 0)
    }

    fn recovers_from_disk(&self, node: NodeId) -> bool {
        self.is_durable(node) && matches!(self.crashes_of(node), Crashes::Any | Crashes::Minority)
    }

    fn promise_of(&self, node: NodeId) -> Option<&CrashPromise> {
        self.layout.crash_promises.iter().find(|promise| promise.nodes.contains(&node))
    }
}

impl CrashPromise {
    /// How many of its nodes may be down or recovering at a time.
    const fn failures_max(&self) -> usize {
        match self.crashes {
            Crashes::Any => self.nodes.len(),
            Crashes::Minority | Crashes::Permanent => self.spares,
            Crashes::None => 0,
        }
    }

    /// The nodes of this role that `plan` must not crash now. A primary is the last to be spared, because its
    /// crash tests the most.
    fn nodes_to_spare(&self, plan: &Plan, now: &mut ChoiceContext<'_>) -> Vec<NodeId> {
        let state = now.cluster_state;
        let unrecovered = &state.crashes.unrecovered;
        let mut victims = self.nodes.clone();
        victims.retain(|node| plan.nodes.contains(node));
        let would_restart = !plan.action.effects().is_down();
        if self.crashes == Crashes::Permanent && would_restart {
            return victims;
        }
        let (again, mut healthy): (Vec<NodeId>, Vec<NodeId>) =
            victims.into_iter().partition(|node| unrecovered.contains(node));
        let failed = self.nodes.iter().filter(|node| unrecovered.contains(node)).count();
        let allowed = self.failures_max().saturating_sub(failed);
        let mut spared = if self.crashes == Crashes::Permanent { again } else { Vec::new() };
        if healthy.len() > allowed {
            healthy.shuffle(now.rng);
            healthy.sort_by_key(|node| !state.primaries.contains_key(node));
            spared.extend(&healthy[allowed..]);
        }
        spared.sort();
        spared
    }
}

/// The part of `plan` that the system promises to survive now. The error says why nothing is left.
pub(crate) fn admit(mut plan: Plan, episode: &Episode, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
    if crashed_nodes(&mut plan.action).is_none() {
        return Ok(plan);
    }
    let roster = now.roster;
    for promise in &roster.layout.crash_promises {
        let spared = promise.nodes_to_spare(&plan, now);
        spare_for_promise(&mut plan, &spared, promise.crashes)?;
    }
    // A fault cannot end for only some of its nodes.
    let (permanent, others): (Vec<NodeId>, Vec<NodeId>) =
        plan.nodes.iter().partition(|node| roster.crashes_of(**node) == Crashes::Permanent);
    if !permanent.is_empty() {
        spare_for_promise(&mut plan, &others, Crashes::Permanent)?;
    }
    if spares_last_copy(episode, now.cluster_state.crashes.last_copy) {
        for copies in copies_by_role(now) {
            spare_last_copy(&mut plan, &copies, now)?;
        }
    }
    Ok(plan)
}

/// For each role that keeps its data in memory, the nodes that have it.
fn copies_by_role(now: &ChoiceContext<'_>) -> Vec<BTreeSet<NodeId>> {
    let state = now.cluster_state;
    let mut all = vec![state.copies.clone()];
    for role in &now.roster.layout.roles {
        let volatile =
            BTreeSet::from_iter(role.nodes.iter().copied().filter(|node| !now.roster.is_durable(*node)));
        let recovered = &volatile - &state.crashes.unrecovered;
        all.push(if recovered.is_empty() { volatile } else { recovered });
    }
    all.retain(|copies| !copies.is_empty());
    all
}

fn spare_for_promise(plan: &mut Plan, spared: &[NodeId], crashes: Crashes) -> Result<(), String> {
    if spared.is_empty() {
        return Ok(());
    }
    remove_nodes(plan, spared);
    plan.words += &format!("; `crashes = \"{crashes}\"` spares {}", list(spared));
    if plan.nodes.is_empty() { Err(plan.words.clone()) } else { Ok(()) }
}

/// Some faults exist to destroy the last copy, and a schedule that was written by hand may name all copies.
fn spares_last_copy(episode: &Episode, last_copy: LastCopy) -> bool {
    match episode.fault {
        Fault::KillLastCopy | Fault::KillAll | Fault::KillExpendable => false,
        _ if last_copy == LastCopy::Spared => true,
        fault => fault.is_crash() && !matches!(episode.target, Target::Named(_)),
    }
}

/// Without a copy, the data would be lost permanently, and the rest of the run would show nothing.
fn spare_last_copy(
    plan: &mut Plan,
    copies: &BTreeSet<NodeId>,
    now: &mut ChoiceContext<'_>,
) -> Result<(), String> {
    if !copies.is_subset(&plan.nodes) {
        return Ok(());
    }
    let spared = one_of(&Vec::from_iter(copies.iter().copied()), now.rng);
    remove_nodes(plan, &[spared]);
    if plan.nodes.is_empty() {
        return Err(format!("{}; {spared} holds the only copy of the data", plan.words));
    }
    plan.words += &format!("; {spared} is spared, because it holds the last copy of the data");
    Ok(())
}

fn remove_nodes(plan: &mut Plan, spared: &[NodeId]) {
    plan.nodes.retain(|node| !spared.contains(node));
    if let Some(nodes) = crashed_nodes(&mut plan.action) {
        nodes.clone_from(&plan.nodes);
    }
}

/// The nodes whose programs `action` may end, unless it is a task of the operator.
fn crashed_nodes(action: &mut Action) -> Option<&mut BTreeSet<NodeId>> {
    let may_end_programs = action.effects().may_end_programs();
    match action {
        Action::Kill(nodes)
        | Action::NewAddress(nodes)
        | Action::Stop(nodes)
        | Action::LosePower { nodes, .. }
        | Action::FailDisk { nodes, .. }
        | Action::Limit { nodes, .. } => may_end_programs.then_some(nodes),
        Action::Cut(_)
        | Action::Pause(_)
        | Action::Freeze { .. }
        | Action::SetClock { .. }
        | Action::Disturb(_)
        | Action::Change(_)
        | Action::Rejoin { .. }
        | Action::Run { .. }
        | Action::Install { .. }
        | Action::Stall { .. } => None,
    }
}
