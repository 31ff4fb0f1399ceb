//! A node's process, from its start to its death.

use replication::{EventLine, Incarnation, NodeId};

/// One incarnation of a node. The next one has only what this one stored durably.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Instance {
    pub(super) node: NodeId,
    pub(super) incarnation: Incarnation,
}

impl Instance {
    /// The instance that logged `line`.
    pub(super) const fn of<E>(line: &EventLine<E>) -> Self {
        Self { node: line.node, incarnation: line.incarnation }
    }

    /// Names `other` in a sentence about this instance.
    pub(super) fn refer_to(self, other: Self) -> String {
        if other == self {
            "the same process".to_owned()
        } else if other.node == self.node {
            format!("an earlier incarnation of {}", other.node)
        } else {
            other.node.to_string()
        }
    }
}
