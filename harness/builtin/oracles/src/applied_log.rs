//! All nodes apply the same commands in the same order: no slot is skipped, every state is the same after a slot, and nothing that was
//! durable is lost (I3, I8, I10, I12).

use std::collections::BTreeMap;
use std::fmt::Display;

use contract::oracle::Findings;
use histories::AnomalyKind;
use replication::NodeId;
use replication::group::Members;
use replication::service::Digest;
use systems::Slot;

use super::catch_up::CatchUp;
use super::instance::Instance;
use super::votes::Votes;

/// Maximum number of slots to remember if a node is far behind. It is compared again when it has caught up: digests are chained, so a
/// difference remains visible.
const SLOTS_MAX: u64 = 1 << 18;

/// Number of events between two removals of slots that are no longer needed.
const EVENTS_BETWEEN_REMOVALS: u64 = 1 << 12;

/// What was applied in each slot, and the progress of each node. `V` is a view or a ballot.
#[derive(Debug, Clone)]
pub(super) struct AppliedLog<V> {
    /// Only what they have chosen may be applied.
    pub(super) votes: Votes<V>,
    /// Slots are remembered until all its members have applied them.
    pub(super) catch_up: CatchUp,
    /// The last slot that any node has applied.
    pub(super) highest: Slot,
    /// Each slot as it was applied first.
    slots: BTreeMap<Slot, Applied>,
    nodes: BTreeMap<NodeId, Progress>,
    events: u64,
}

/// A slot as a node applied it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Applied {
    pub(super) by: Instance,
    pub(super) slot: Slot,
    /// Digest of the value in the slot, if known.
    pub(super) value: Option<Digest>,
    /// Digest of the state after the slot.
    pub(super) state: Digest,
}

#[derive(Debug, Clone, Copy)]
struct Progress {
    instance: Instance,
    applied: Slot,
    /// Everything through this slot is durable.
    durable: Slot,
    /// Whether a difference was reported for this instance. Its state stays different, so further reports would repeat it.
    has_diverged: bool,
}

impl<V: Copy + Ord + Display> AppliedLog<V> {
    /// `noun` is what the protocol calls a `V`.
    pub(super) fn new(noun: &'static str, members: &Members) -> Self {
        Self {
            votes: Votes::new(noun),
            catch_up: CatchUp::new(members.iter()),
            highest: Slot::ZERO,
            slots: BTreeMap::new(),
            nodes: BTreeMap::new(),
            events: 0,
        }
    }

    /// An instance started with the state after `slot`.
    pub(super) fn start(&mut self, by: Instance, slot: Slot, state: Digest, findings: &mut Findings) {
        let node = by.node;
        let durable = self.progress(by).durable;
        if slot < durable {
            let sentence = format!(
                "{node} restarted with its state after slot {slot} although everything through slot {durable} had been durable"
            );
            findings.add(AnomalyKind::Forgotten, [node], sentence);
        }
        self.reach(Applied { by, slot, value: None, state }, findings);
        self.votes.use_chosen(node, slot, None, "restarted with", findings);
    }

    /// An instance replaced its state by a snapshot of another node, taken after `slot`.
    pub(super) fn install(&mut self, by: Instance, slot: Slot, state: Digest, findings: &mut Findings) {
        let node = by.node;
        let before = self.progress(by).applied;
        if slot < before {
            let sentence = format!(
                "{node} installed a snapshot through slot {slot} although it had applied slot {before} already"
            );
            findings.add(AnomalyKind::Forgotten, [node], sentence);
        }
        self.reach(Applied { by, slot, value: None, state }, findings);
        self.persist(by, slot);
        self.votes.use_chosen(node, slot, None, "installed a snapshot through", findings);
    }

    /// Everything through slot `through` is durable at `instance`.
    pub(super) fn persist(&mut self, instance: Instance, through: Slot) {
        let progress = self.progress(instance);
        progress.durable = through.max(progress.durable);
    }

    pub(super) fn apply(&mut self, applied: Applied, findings: &mut Findings) {
        let node = applied.by.node;
        let slot = applied.slot;
        let before = self.progress(applied.by).applied;
        if before.next() < slot {
            let sentence = format!(
                "{node} applied slot {slot} directly after slot {before} and skipped a part of the log"
            );
            findings.add(AnomalyKind::Hole, [node], sentence);
        } else if slot <= before {
            let sentence =
                format!("{node} applied slot {slot} again although it had applied slot {before} already");
            findings.add(AnomalyKind::Forgotten, [node], sentence);
        }
        self.highest = self.highest.max(slot);
        // If the node applied something else than the others, that has already been reported.
        if self.reach(applied, findings) {
            self.votes.use_chosen(node, slot, applied.value, "applied", findings);
        }
    }

    /// An event of `node` at `t` was examined. From time to time this removes old slots from memory, and returns the last removed one.
    pub(super) fn finish_event(&mut self, t: u64, node: NodeId) -> Option<Slot> {
        self.catch_up.note(t, node, self.applied(node), self.highest);
        self.events += 1;
        self.events.is_multiple_of(EVENTS_BETWEEN_REMOVALS).then(|| self.remove())
    }

    /// Removes the slots that all members have passed, and those that exceed the limit.
    fn remove(&mut self) -> Slot {
        let passed = self.catch_up.members().map(|node| self.applied(node)).min().unwrap_or_default();
        // The last slot that all have applied stays: a node that restarts there is compared with it.
        let passed = Slot(passed.0.saturating_sub(1));
        let excess = Slot(self.highest.0.saturating_sub(SLOTS_MAX));
        self.votes.remove_through(passed.max(excess));
        self.slots = self.slots.split_off(&self.votes.forgotten.next());
        self.votes.forgotten
    }

    /// The last slot that `node` has applied.
    fn applied(&self, node: NodeId) -> Slot {
        self.nodes.get(&node).map_or(Slot::ZERO, |progress| progress.applied)
    }

    fn progress(&mut self, instance: Instance) -> &mut Progress {
        let start = |durable| Progress { instance, applied: Slot::ZERO, durable, has_diverged: false };
        let progress = self.nodes.entry(instance.node).or_insert_with(|| start(Slot::ZERO));
        if progress.instance != instance {
            *progress = start(progress.durable);
        }
        progress
    }

    /// An instance has the state after a slot. Returns whether it agrees with the first node that got there.
    fn reach(&mut self, applied: Applied, findings: &mut Findings) -> bool {
        let Applied { by, slot, value, state } = applied;
        self.progress(by).applied = slot;
        let Some(first) = self.first(applied) else { return true };
        let other_value = matches!((first.value, value), (Some(first), Some(value)) if first != value);
        let agrees = first.state == state && !other_value;
        if !agrees && !self.progress(by).has_diverged {
            self.progress(by).has_diverged = true;
            let node = by.node;
            let other = by.refer_to(first.by);
            let sentence = if other_value {
                format!("{node} applied a different command in slot {slot} than {other}")
            } else {
                format!("{node} had a different state after slot {slot} than {other}")
            };
            findings.add(AnomalyKind::DivergentState, [node, first.by.node], sentence);
        }
        agrees
    }

    /// What the first node did in this slot. `None` if that was removed from memory.
    fn first(&mut self, applied: Applied) -> Option<Applied> {
        if applied.slot == Slot::ZERO {
            return Some(Applied { value: None, state: Digest::default(), ..applied });
        }
        (self.votes.forgotten < applied.slot).then(|| {
            let first = self.slots.entry(applied.slot).or_insert(applied);
            first.value = first.value.or(applied.value);
            *first
        })
    }
}

#[cfg(test)]
mod tests {
    use replication::group::Members;
    use replication::service::Digest;
    use replication::{Incarnation, NodeId};
    use systems::Slot;

    use super::{Applied, AppliedLog, Findings, Instance, SLOTS_MAX};

    fn applied(node: usize, slot: u64) -> Applied {
        let by = Instance { node: NodeId::replica(node), incarnation: Incarnation(0) };
        Applied { by, slot: Slot(slot), value: None, state: Digest::of(&slot.to_le_bytes()) }
    }

    /// Nodes 1 to `active` of three have applied everything through `last`.
    fn log(active: usize, last: u64) -> AppliedLog<u64> {
        let members = Members::new((1..=3).map(NodeId::replica));
        let mut log = AppliedLog::new("view", &members);
        let mut findings = Findings::default();
        log.votes.choose_through(Slot(last));
        for slot in 1..=last {
            (1..=active).for_each(|node| log.apply(applied(node, slot), &mut findings));
        }
        log.remove();
        assert!(findings.is_empty(), "{findings:?}");
        log
    }

    #[test]
    fn slots_that_all_nodes_have_passed_are_removed() {
        assert_eq!(log(3, 1_000).slots.len(), 1);
        assert_eq!(log(2, 1_000).slots.len(), 1_000);
    }

    #[test]
    #[ignore = "long"]
    fn memory_is_limited_when_a_node_never_comes_back() {
        let mut log = log(1, SLOTS_MAX + 1_000);
        assert_eq!(log.slots.len() as u64, SLOTS_MAX);
        let mut findings = Findings::default();
        log.apply(applied(2, 1), &mut findings);
        assert!(findings.is_empty(), "a removed slot was compared: {findings:?}");
    }
}
