//! The members of a group, and the epoch in which they are members.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::node_id::NodeId;

/// The time between two changes of a group's members, counted from 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Epoch(pub u64);

/// The members of a group in one epoch, as clients learn them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Configuration {
    pub epoch: Epoch,
    /// The members, in order.
    pub members: Vec<NodeId>,
}

impl Epoch {
    /// The first epoch of every group.
    pub const FIRST: Self = Self(0);

    /// The epoch after this one.
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

impl fmt::Display for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}
