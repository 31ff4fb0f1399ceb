//! Views: which nodes replicate the service, and which of them is primary.

use std::fmt;

use replication::node_id::NodeId;
use replication::quorum;
use serde::{Deserialize, Serialize};

use crate::paxos::Proposable;
use crate::slot::Slot;

/// The number of a view, from 1. The nodes agree on one view after the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct ViewNumber(pub u64);

/// A group of nodes that replicate the service together. Each member executes every request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct View {
    pub number: ViewNumber,
    /// Its members, in order; at least one.
    pub members: Vec<NodeId>,
    /// The member that takes requests from clients.
    pub primary: NodeId,
}

/// The position of a request: the view in which the primary accepted it, and its number in that view, from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Viewstamp {
    pub view: ViewNumber,
    /// The number in it; zero is before the first request.
    pub number: Slot,
}

impl ViewNumber {
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// The slot in which Paxos decides this view.
    pub const fn slot(self) -> Slot {
        Slot(self.0)
    }
}

impl View {
    /// The first view, in which `founder` is alone.
    pub fn first(founder: NodeId) -> Self {
        Self { number: ViewNumber(1), members: vec![founder], primary: founder }
    }

    /// Whether `node` is a member.
    pub fn has(&self, node: NodeId) -> bool {
        self.members.contains(&node)
    }

    /// The members except `me`.
    pub fn others(&self, me: NodeId) -> impl Iterator<Item = NodeId> {
        self.members.iter().copied().filter(move |&member| member != me)
    }

    /// Number of members that decide on the next view: more than half.
    pub fn majority(&self) -> usize {
        quorum::majority(self.members.len())
    }

    /// Its members without `node`.
    pub fn without(&self, node: NodeId) -> Vec<NodeId> {
        self.others(node).collect()
    }

    /// Its members and `node`.
    pub fn with(&self, node: NodeId) -> Vec<NodeId> {
        let mut members = self.without(node);
        members.push(node);
        members.sort_unstable();
        members
    }

    /// The position before its first request.
    pub const fn beginning(&self) -> Viewstamp {
        Viewstamp { view: self.number, number: Slot::ZERO }
    }
}

impl Proposable for View {
    fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&self.members[..])
    }
}

impl fmt::Display for ViewNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Viewstamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.view, self.number)
    }
}
