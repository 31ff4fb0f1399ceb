//! The members of a group, in the order in which they have their turns as primary.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::node_id::NodeId;
use crate::quorum;

/// The replicas of a group, ordered by name. They become primary in this order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<NodeId>", into = "Vec<NodeId>")]
pub struct Members(Vec<NodeId>);

/// A view of a protocol whose members become primary in turn.
pub trait NumberedView {
    /// Its number, counted from 0 since the last change of members.
    fn number(self) -> u64;
}

impl Members {
    /// The group of `nodes`, named in any order.
    ///
    /// # Panics
    /// When there are none.
    pub fn new(nodes: impl IntoIterator<Item = NodeId>) -> Self {
        Self::of(nodes).expect("a group has a member")
    }

    /// The group of `nodes`, named in any order, if there are any.
    pub fn of(nodes: impl IntoIterator<Item = NodeId>) -> Option<Self> {
        let nodes: Vec<NodeId> = BTreeSet::from_iter(nodes).into_iter().collect();
        (!nodes.is_empty()).then_some(Self(nodes))
    }

    /// The member whose turn it is. Turns are counted from 0 and go round.
    pub fn in_turn(&self, turn: u64) -> NodeId {
        self.0[(turn % self.0.len() as u64) as usize]
    }

    /// The primary of `view`, which must be a view of the epoch with these members.
    pub fn primary_of(&self, view: impl NumberedView) -> NodeId {
        self.in_turn(view.number())
    }

    /// Number of members that must agree: f + 1 of 2f + 1.
    pub const fn majority(&self) -> usize {
        quorum::majority(self.0.len())
    }

    /// Number of members.
    pub const fn count(&self) -> usize {
        self.0.len()
    }

    /// Whether `node` is one of them.
    pub fn contains(&self, node: NodeId) -> bool {
        self.0.contains(&node)
    }

    /// All of them.
    pub fn iter(&self) -> impl Iterator<Item = NodeId> {
        self.0.iter().copied()
    }

    /// All but `me`.
    pub fn others(&self, me: NodeId) -> impl Iterator<Item = NodeId> {
        self.iter().filter(move |&node| node != me)
    }
}

impl TryFrom<Vec<NodeId>> for Members {
    type Error = &'static str;

    fn try_from(nodes: Vec<NodeId>) -> Result<Self, Self::Error> {
        Self::of(nodes).ok_or("a group has a member")
    }
}

impl From<Members> for Vec<NodeId> {
    fn from(Members(nodes): Members) -> Self {
        nodes
    }
}

#[cfg(test)]
mod tests {
    use super::Members;
    use crate::node_id::NodeId;

    #[test]
    fn members_take_turns_in_the_order_of_their_names() {
        let members = Members::new([3, 1, 2].map(NodeId::replica));
        let in_turn = [0, 1, 2, 3].map(|turn| members.in_turn(turn));
        assert_eq!(in_turn, [1, 2, 3, 1].map(NodeId::replica));
    }
}
