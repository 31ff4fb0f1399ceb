//! No node leads a view or ballot before a quorum has voted for it. A node that votes for a view has left all earlier ones (I6).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use contract::oracle::Findings;
use histories::AnomalyKind;
use replication::NodeId;
use replication::group::Members;

use super::quorum::{names, shortfall};

/// Maximum number of elections to remember.
const ELECTIONS_MAX: usize = 1 << 12;

/// The votes for each view.
#[derive(Debug, Clone)]
pub(super) struct Elections<V> {
    /// What the protocol calls a `V`: `view`.
    noun: &'static str,
    /// What a vote is: `promised it`.
    voted: &'static str,
    elections: BTreeMap<V, Election>,
    /// Elections through this view were removed from memory.
    forgotten: Option<V>,
}

#[derive(Debug, Clone, Default)]
struct Election {
    votes: BTreeSet<NodeId>,
    is_over: bool,
}

impl<V: Copy + Ord + Display> Elections<V> {
    pub(super) const fn new(noun: &'static str, voted: &'static str) -> Self {
        Self { noun, voted, elections: BTreeMap::new(), forgotten: None }
    }

    /// `node` has voted for `view`, durably: it accepts nothing from earlier ones any more.
    pub(super) fn vote(&mut self, view: V, node: NodeId) {
        if let Some(election) = self.election(view) {
            election.votes.insert(node);
        }
        if ELECTIONS_MAX < self.elections.len() {
            self.forgotten = self.elections.pop_first().map(|(view, _)| view);
        }
    }

    /// `node` acts as leader of `view`. The first time it does, a quorum must have voted for it.
    pub(super) fn lead(&mut self, view: V, node: NodeId, voters: &Members, findings: &mut Findings) {
        let noun = self.noun;
        let voted = self.voted;
        let Some(election) = self.election(view).filter(|election| !election.is_over) else {
            return;
        };
        election.is_over = true;
        if let Some(tally) = shortfall(voters, &election.votes) {
            let sentence = format!("{node} led {noun} {view} before a quorum had {voted}: {tally} had");
            findings.add(
                AnomalyKind::BrokenSuccession,
                election.votes.iter().copied().chain([node]),
                sentence,
            );
        }
    }

    /// `node` says that it leads `view` by the votes of `claimed`. Each of them must have voted for this very view.
    pub(super) fn claim(&mut self, view: V, node: NodeId, claimed: &[NodeId], findings: &mut Findings) {
        let noun = self.noun;
        let voted = self.voted;
        let Some(election) = self.election(view) else { return };
        let voters: BTreeSet<NodeId> = claimed.iter().copied().collect();
        let invented: Vec<&NodeId> = voters.difference(&election.votes).collect();
        if !invented.is_empty() {
            let claimed = names(&voters);
            let invented = names(invented);
            let sentence = format!(
                "{node} took over {noun} {view} with the votes of {claimed}, but {invented} had not {voted}"
            );
            findings.add(AnomalyKind::BrokenSuccession, voters.iter().copied().chain([node]), sentence);
        }
    }

    fn election(&mut self, view: V) -> Option<&mut Election> {
        (self.forgotten < Some(view)).then(|| self.elections.entry(view).or_default())
    }
}
