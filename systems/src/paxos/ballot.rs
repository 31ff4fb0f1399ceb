//! Rounds and ballots: which node may propose.

use std::fmt;

use replication::node_id::NodeId;
use serde::{Deserialize, Serialize};

/// One turn in the rotation of leaders, counted from 1. Every node counts by itself and adopts larger numbers of others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Round(pub u64);

/// The right of one node to propose, ordered by round. Only one incarnation of a node uses a ballot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ballot {
    pub round: Round,
    /// The node that uses it.
    pub node: NodeId,
}

impl Round {
    /// The time before the first round.
    pub const ZERO: Self = Self(0);

    pub fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// The next round that `leader` leads. `leader` is one of the `members`.
    pub(crate) fn next_of(self, leader: NodeId, members: &[NodeId]) -> Self {
        let rounds = std::iter::successors(Some(self.next()), |round| Some(round.next()));
        rounds.take(members.len()).find(|round| round.leader(members) == leader).unwrap_or(self.next())
    }

    /// The member that leads this round.
    ///
    /// # Panics
    /// When there are no members; no cluster is that small.
    pub fn leader(self, members: &[NodeId]) -> NodeId {
        let count = members.len() as u64;
        let index = usize::try_from(self.0 % count).expect("less than the number of members");
        members[index]
    }
}

impl fmt::Display for Round {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.round, self.node)
    }
}

#[cfg(test)]
mod tests {
    use replication::node_id::NodeId;

    use super::{Ballot, Round};

    #[test]
    fn every_member_leads_in_turn() {
        let members: Vec<NodeId> = (1..=3).map(NodeId::replica).collect();
        let leaders: Vec<NodeId> = (1..=6).map(|round| Round(round).leader(&members)).collect();
        assert_eq!(leaders, [2, 3, 1, 2, 3, 1].map(NodeId::replica));
    }

    #[test]
    fn the_next_round_of_a_member_is_at_most_one_cycle_away() {
        let members: Vec<NodeId> = (1..=3).map(NodeId::replica).collect();
        for (leader, round) in [(1, 6), (2, 7), (3, 5)] {
            assert_eq!(Round(4).next_of(NodeId::replica(leader), &members), Round(round));
        }
    }

    #[test]
    fn ballots_are_ordered_by_round_before_node() {
        let ballot = |round, node| Ballot { round: Round(round), node: NodeId::replica(node) };
        assert!(ballot(1, 3) < ballot(2, 1));
        assert!(ballot(2, 1) < ballot(2, 2));
    }
}
