//! The Paxos layer: the members of a view agree on the next one.
//!
//! Each view is decided once, in a slot of its own, by a majority of the members of the view before. Every member is an acceptor, and any
//! member may propose. What to propose, and when, is decided by the layer above ([`failure_detector`](super::watch)).
//!
//! A promise also contains the last view in which its sender was in sync. From that the proposer chooses the next primary
//! ([`next_primary`]).

use std::collections::{BTreeMap, BTreeSet};

use replication::node_id::NodeId;
use replication::time::Time;

use crate::paxos::{Acceptor, Ballot, Entry, Round};
use crate::rsm::view::{View, ViewNumber};
use crate::rsm::{Config, rules};

/// A node's part in the agreement.
#[derive(Debug, Clone, Default)]
pub(super) struct Agreement {
    pub(super) acceptor: Acceptor<View>,
    /// The highest round that another node mentioned.
    heard: Round,
    attempt: Option<Attempt>,
}

/// An attempt of one node to get its proposal for the next view decided.
#[derive(Debug, Clone)]
struct Attempt {
    ballot: Ballot,
    began: Time,
    /// The members it wants.
    members: Vec<NodeId>,
    /// The nodes that have promised, each with the last view in which it was in sync.
    promises: BTreeMap<NodeId, ViewNumber>,
    /// The entry with the highest ballot among those that they had accepted.
    reported: Option<Entry<View>>,
    /// The proposed view, and the nodes that have accepted it.
    proposal: Option<(View, BTreeSet<NodeId>)>,
}

impl Agreement {
    /// Start of this node's current attempt.
    pub(super) fn attempting(&self) -> Option<Time> {
        self.attempt.as_ref().map(|attempt| attempt.began)
    }

    /// The attempt has failed, or is not needed any more.
    pub(super) fn give_up(&mut self) {
        self.attempt = None;
    }

    /// Another node has promised a later ballot. Returns whether that ends an attempt.
    pub(super) fn refused(&mut self, promised: Ballot) -> bool {
        self.heard = self.heard.max(promised.round);
        self.attempt.as_ref().is_some_and(|attempt| attempt.ballot < promised)
    }

    /// What it has accepted as the view after `view`.
    pub(super) fn accepted(&self, view: &View) -> Option<Entry<View>> {
        self.acceptor.entry(view.number.next().slot()).cloned()
    }

    /// `view` was decided.
    pub(super) fn install(&mut self, view: &View) {
        self.acceptor.forget(view.number.slot());
        self.attempt = None;
    }

    /// Begins an attempt of `me` at a ballot that no other attempt uses. The caller promises it durably before any other node hears of it.
    pub(super) fn begin(&mut self, now: Time, me: NodeId, members: Vec<NodeId>) -> Ballot {
        let promised = self.acceptor.promised().map_or(Round::ZERO, |ballot| ballot.round);
        let ballot = Ballot { round: promised.max(self.heard).next(), node: me };
        let promises = BTreeMap::new();
        let reported = None;
        let proposal = None;
        self.attempt = Some(Attempt { ballot, began: now, members, promises, reported, proposal });
        ballot
    }

    /// `from` has promised `ballot`. Returns the view to propose as soon as a majority has.
    pub(super) fn on_promise(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        accepted: Option<Entry<View>>,
        synced: ViewNumber,
        view: &View,
        config: &Config,
    ) -> Option<View> {
        let attempt = self.attempt.as_mut().filter(|attempt| attempt.ballot == ballot)?;
        attempt.promises.insert(from, synced);
        let known = attempt.reported.as_ref().map(|entry| entry.ballot);
        if let Some(entry) = accepted
            && known < Some(entry.ballot)
        {
            attempt.reported = Some(entry);
        }
        if attempt.proposal.is_some() || attempt.promises.len() < rules::majority(view, config) {
            return None;
        }
        let next = match attempt.reported.take() {
            Some(entry) => entry.value,
            None => attempt.new_view(view, config)?,
        };
        attempt.proposal = Some((next.clone(), BTreeSet::new()));
        Some(next)
    }

    /// `from` has accepted what this node proposes at `ballot`. Returns the next view when that decides it.
    pub(super) fn on_accepted(
        &mut self,
        from: NodeId,
        ballot: Ballot,
        view: &View,
        config: &Config,
    ) -> Option<View> {
        let attempt = self.attempt.as_mut().filter(|attempt| attempt.ballot == ballot)?;
        let (next, voters) = attempt.proposal.as_mut()?;
        voters.insert(from);
        (rules::majority(view, config) <= voters.len()).then(|| next.clone())
    }
}

impl Attempt {
    /// The view that it wants; `None` if no member of it could be primary.
    fn new_view(&self, view: &View, config: &Config) -> Option<View> {
        let members = self.members.clone();
        let primary = rules::next_primary(next_primary(view, &members, &self.promises), &members, config)?;
        Some(View { number: view.number.next(), members, primary })
    }
}

/// The primary of the view that follows `view` and has these `members`: the old primary if it is still a member, else the member of `view`
/// with the lowest name.
///
/// Only nodes that were in sync in the latest view that any promise names qualify, because they have executed every answered request. There
/// is always one among a majority: a view has at most one member that was never in sync, as only a view in which all are in sync takes in
/// another node. If all of them are leaving, no node qualifies, and the attempt ends.
fn next_primary(view: &View, members: &[NodeId], promises: &BTreeMap<NodeId, ViewNumber>) -> Option<NodeId> {
    let newest = promises.values().max()?;
    let qualifies = |node: &NodeId| members.contains(node) && promises.get(node) == Some(newest);
    Some(view.primary).filter(qualifies).or_else(|| promises.keys().copied().find(|node| qualifies(node)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use replication::node_id::NodeId;

    use super::next_primary;
    use crate::rsm::view::{View, ViewNumber};

    fn check(primary: usize, members: &[usize], promises: &[(usize, u64)], expected: Option<usize>) {
        let view = View {
            number: ViewNumber(7),
            members: (1..=4).map(NodeId::replica).collect(),
            primary: NodeId::replica(primary),
        };
        let members: Vec<NodeId> = members.iter().map(|&node| NodeId::replica(node)).collect();
        let promises: BTreeMap<NodeId, ViewNumber> =
            promises.iter().map(|&(node, synced)| (NodeId::replica(node), ViewNumber(synced))).collect();
        assert_eq!(next_primary(&view, &members, &promises), expected.map(NodeId::replica));
    }

    #[test]
    fn the_primary_stays_while_it_is_a_member_and_the_lowest_follows_it() {
        check(3, &[1, 2, 3], &[(1, 7), (2, 7), (3, 7)], Some(3));
        check(3, &[1, 2, 4], &[(1, 7), (2, 7), (4, 7)], Some(1));
    }

    #[test]
    fn a_node_that_lacks_something_is_not_made_primary() {
        check(3, &[1, 2, 4], &[(1, 0), (2, 7), (4, 7)], Some(2));
        check(1, &[2, 3, 4], &[(1, 7), (2, 6), (3, 6)], None);
    }
}
