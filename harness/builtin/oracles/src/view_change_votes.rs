//! A node leaves its view or round only when a quorum votes for a later one (I16).
//!
//! A node that has entered a view has voted for it, too: it may have died before it could log its vote.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use contract::oracle::Findings;
use histories::AnomalyKind;
use replication::NodeId;
use replication::group::Members;

use super::quorum::shortfall;

/// The votes for later views.
#[derive(Debug, Clone)]
pub(super) struct ViewChangeVotes<V> {
    /// What the protocol calls a `V`: `view`.
    noun: &'static str,
    /// The latest view that each node voted for or entered.
    latest: BTreeMap<NodeId, V>,
    /// The latest view that any node has entered.
    entered: V,
}

impl<V: Copy + Ord + Default + Display> ViewChangeVotes<V> {
    pub(super) fn new(noun: &'static str) -> Self {
        Self { noun, latest: BTreeMap::new(), entered: V::default() }
    }

    /// `node` voted for `view`, or is in it.
    pub(super) fn vote(&mut self, node: NodeId, view: V) {
        let latest = self.latest.entry(node).or_default();
        *latest = view.max(*latest);
    }

    /// `node` left its view and entered `view`. Only the first node to enter a view needs a quorum; the others follow it.
    pub(super) fn enter(&mut self, node: NodeId, view: V, voters: &Members, findings: &mut Findings) {
        let votes = self.latest.iter().filter(|(_, latest)| view <= **latest);
        let votes: BTreeSet<NodeId> = votes.map(|(node, _)| *node).collect();
        if self.entered < view
            && let Some(tally) = shortfall(voters, &votes)
        {
            let noun = self.noun;
            let sentence =
                format!("{node} entered {noun} {view} before a quorum had voted for it: {tally} had");
            findings.add(AnomalyKind::OutOfTurn, votes.into_iter().chain([node]), sentence);
        }
        self.entered = view.max(self.entered);
        self.vote(node, view);
    }
}
