//! What the nodes accepted, and therefore what was chosen. The oracle counts itself and ignores what nodes claim to be chosen.
//!
//! A value is *chosen* in a slot when a quorum has accepted it there in one view or ballot. Three rules follow (I4, I5, I6): a view has one
//! value for a slot; all later views keep a chosen value; and no node uses a slot before its value is chosen.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use contract::oracle::Findings;
use histories::AnomalyKind;
use replication::NodeId;
use replication::group::Members;
use replication::service::Digest;
use systems::Slot;

use super::quorum::{has_quorum, names};

/// The values that were proposed and accepted in each slot. `V` is a view or a ballot.
#[derive(Debug, Clone)]
pub(super) struct Votes<V> {
    /// What the protocol calls a `V`: `view`.
    noun: &'static str,
    slots: BTreeMap<Slot, Contents<V>>,
    /// Slots through this one were removed from memory.
    pub(super) forgotten: Slot,
    /// Everything through this slot was chosen, even where no node has reported the value.
    chosen_through: Slot,
}

/// A value for a slot in a view.
#[derive(Debug, Clone, Copy)]
pub(super) struct Proposal<V> {
    pub(super) view: V,
    pub(super) slot: Slot,
    pub(super) value: Digest,
}

#[derive(Debug, Clone)]
struct Contents<V> {
    /// One for each view, in any order.
    candidates: Vec<Candidate<V>>,
    /// With the first view in which it was chosen.
    chosen: Option<Proposal<V>>,
    /// Whether a conflict was reported. Further ones in the same slot follow from it.
    has_conflict: bool,
}

/// The value of one view.
#[derive(Debug, Clone)]
struct Candidate<V> {
    view: V,
    value: Digest,
    /// The first node that proposed or accepted it.
    from: NodeId,
    /// Whether the event log of the proposing node contains the proposal.
    is_proposed: bool,
    /// In the order in which they accepted it.
    acceptors: Vec<NodeId>,
}

impl<V: Copy + Ord + Display> Votes<V> {
    pub(super) const fn new(noun: &'static str) -> Self {
        Self { noun, slots: BTreeMap::new(), forgotten: Slot::ZERO, chosen_through: Slot::ZERO }
    }

    /// `node` made a proposal.
    pub(super) fn propose(&mut self, node: NodeId, proposal: Proposal<V>, findings: &mut Findings) {
        if let Some(candidate) = self.check(node, proposal, findings) {
            candidate.is_proposed = true;
        }
    }

    /// Whether a node made this proposal. True if the slot was removed from memory.
    pub(super) fn is_proposed(&self, Proposal { view, slot, value }: Proposal<V>) -> bool {
        let candidate = self.slots.get(&slot).and_then(|contents| contents.candidate(view));
        slot <= self.forgotten
            || candidate.is_some_and(|candidate| candidate.is_proposed && candidate.value == value)
    }

    /// `node` accepted a proposal, durably. Returns whether it is a new acceptor, with which a quorum has accepted.
    pub(super) fn accept(
        &mut self,
        node: NodeId,
        proposal: Proposal<V>,
        voters: &Members,
        findings: &mut Findings,
    ) -> bool {
        let candidate = self.check(node, proposal, findings);
        let Some(candidate) = candidate.filter(|one| !one.acceptors.contains(&node)) else { return false };
        candidate.acceptors.push(node);
        let is_chosen = has_quorum(voters, &candidate.acceptors);
        if is_chosen {
            self.choose(proposal, findings);
        }
        is_chosen
    }

    /// A quorum has the same log through `slot`.
    pub(super) fn choose_through(&mut self, slot: Slot) {
        self.chosen_through = self.chosen_through.max(slot);
    }

    /// `node` restarted with everything through `slot` as chosen. It may have died before it logged its own acceptance, so that counts.
    pub(super) fn count_unlogged(&mut self, node: NodeId, slot: Slot, voters: &Members) {
        let completes_quorum = |acceptors: &[NodeId]| {
            has_quorum(voters, acceptors.iter().filter(|acceptor| **acceptor != node).chain([&node]))
        };
        let mut candidates = self.slots.get(&slot).into_iter().flat_map(|contents| &contents.candidates);
        if completes_quorum(&[]) || candidates.any(|candidate| completes_quorum(&candidate.acceptors)) {
            self.choose_through(slot);
        }
    }

    /// `node` used `value` (or an unknown one) as the chosen value of `slot`. `action` continues the sentence "n1 ..": `applied`.
    pub(super) fn use_chosen(
        &self,
        node: NodeId,
        slot: Slot,
        value: Option<Digest>,
        action: &str,
        findings: &mut Findings,
    ) {
        if slot <= self.forgotten {
            return;
        }
        let noun = self.noun;
        match self.slots.get(&slot).and_then(|contents| contents.chosen) {
            None if slot <= self.chosen_through => {}
            None => {
                let candidate = self.most_accepted(slot);
                let acceptors =
                    candidate.into_iter().flat_map(|candidate| candidate.acceptors.iter().copied());
                let most = self.describe_acceptors(candidate);
                let sentence = format!(
                    "{node} {action} slot {slot} although no quorum had accepted it in one {noun}: {most}"
                );
                findings.add(AnomalyKind::NotReplicated, acceptors.chain([node]), sentence);
            }
            Some(chosen) if value.is_some_and(|value| value != chosen.value) => {
                let view = chosen.view;
                let sentence = format!(
                    "{node} {action} slot {slot} with a different value than was chosen there in {noun} {view}"
                );
                findings.add(AnomalyKind::DivergentState, [node], sentence);
            }
            Some(_) => {}
        }
    }

    /// The value of `view` for `slot`, if a node has proposed or accepted one.
    pub(super) fn value(&self, view: V, slot: Slot) -> Option<Digest> {
        Some(self.slots.get(&slot)?.candidate(view)?.value)
    }

    /// Removes the slots through `slot`, which all nodes have applied.
    pub(super) fn remove_through(&mut self, slot: Slot) {
        if self.forgotten < slot {
            self.forgotten = slot;
            self.slots = self.slots.split_off(&slot.next());
        }
    }

    /// Describes the value of `slot` that most nodes have accepted.
    fn most_accepted(&self, slot: Slot) -> Option<&Candidate<V>> {
        let candidates = self.slots.get(&slot).map(|contents| &contents.candidates);
        candidates?.iter().max_by_key(|one| (one.acceptors.len(), one.view))
    }

    fn describe_acceptors(&self, candidate: Option<&Candidate<V>>) -> String {
        match candidate {
            None => "no node had accepted anything there".to_owned(),
            Some(Candidate { view, acceptors, .. }) => {
                let acceptors: BTreeSet<&NodeId> = acceptors.iter().collect();
                format!("in {} {view}, it was accepted by {}", self.noun, names(acceptors))
            }
        }
    }

    /// `node` proposed or accepted a value: it must be the only one of its view, and the one that an earlier view has chosen. Returns the
    /// candidate of the view if it has this value.
    fn check(
        &mut self,
        node: NodeId,
        new: Proposal<V>,
        findings: &mut Findings,
    ) -> Option<&mut Candidate<V>> {
        let noun = self.noun;
        let Proposal { view, slot, value } = new;
        if slot <= self.forgotten {
            return None;
        }
        let empty = Contents { candidates: Vec::new(), chosen: None, has_conflict: false };
        let contents = self.slots.entry(slot).or_insert(empty);
        let own = Candidate { view, value, from: node, is_proposed: false, acceptors: Vec::new() };
        match contents.candidate(view) {
            None => contents.candidates.push(own),
            Some(first) if first.value != value => {
                let from = first.from;
                let sentence = format!(
                    "{noun} {view} has two values for slot {slot}: one was seen first at {from}, another at {node}"
                );
                contents.report([from, node], sentence, findings);
                return None;
            }
            Some(_) => {}
        }
        if let Some(chosen) = contents.chosen.filter(|chosen| chosen.view < view && chosen.value != value) {
            let earlier = chosen.view;
            let sentence = format!(
                "{node} used a different value for slot {slot} in {noun} {view} than was chosen in {noun} {earlier}"
            );
            contents.report([node], sentence, findings);
        }
        contents.candidates.iter_mut().find(|candidate| candidate.view == view)
    }

    fn choose(&mut self, proposal: Proposal<V>, findings: &mut Findings) {
        let noun = self.noun;
        let Proposal { view, slot, value } = proposal;
        let contents = self.slots.get_mut(&slot).expect("a quorum has just accepted it");
        let first = *contents.chosen.get_or_insert(proposal);
        if view < first.view {
            contents.chosen = Some(proposal);
        }
        let other = (first.value != value).then_some(first.view);
        let others = contents.candidates.iter().filter(|other| view <= other.view && other.value != value);
        if let Some(other) = other.or(others.map(|other| other.view).min()) {
            let acceptors =
                contents.candidate(view).map(|chosen| chosen.acceptors.clone()).unwrap_or_default();
            let quorum = names(&acceptors);
            let sentence = format!(
                "{quorum} accepted a value for slot {slot} in {noun} {view} although {noun} {other} has another one"
            );
            contents.report(acceptors, sentence, findings);
        }
    }
}

impl<V: PartialEq> Contents<V> {
    /// The value of `view`.
    fn candidate(&self, view: V) -> Option<&Candidate<V>> {
        self.candidates.iter().find(|candidate| candidate.view == view)
    }

    fn report(&mut self, nodes: impl IntoIterator<Item = NodeId>, sentence: String, findings: &mut Findings) {
        if !self.has_conflict {
            self.has_conflict = true;
            findings.add(AnomalyKind::TwoValues, nodes, sentence);
        }
    }
}

#[cfg(test)]
mod tests {
    use replication::NodeId;
    use replication::service::Digest;
    use systems::Slot;

    use super::{Findings, Members, Proposal, Votes};

    #[test]
    fn slots_that_all_nodes_have_applied_are_removed() {
        let voters = Members::new((1..=3).map(NodeId::replica));
        let mut votes = Votes::new("ballot");
        let mut findings = Findings::default();
        for slot in 1..=1_000 {
            let proposal = Proposal { view: 1, slot: Slot(slot), value: Digest::of(b"a") };
            votes.accept(NodeId::replica(1), proposal, &voters, &mut findings);
            assert!(votes.accept(NodeId::replica(2), proposal, &voters, &mut findings), "it is chosen");
        }
        votes.remove_through(Slot(999));
        assert_eq!(votes.slots.len(), 1);
        votes.use_chosen(NodeId::replica(3), Slot(7), None, "applied", &mut findings);
        assert!(findings.is_empty(), "{findings:?}");
    }
}
