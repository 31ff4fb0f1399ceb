//! Where two builds that run the same case begin to behave differently.

use std::fmt;
use std::time::Duration;

use replication::NodeId;

/// The first difference between what the programs of two builds send and store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fork {
    /// They have done the same for as long as they were compared.
    None,
    /// They differ before the load begins.
    InStart { node: NodeId },
    InLoad {
        /// Since the load began.
        at: Duration,
        /// The last time before that at which a run can branch.
        branch_at: Duration,
        node: NodeId,
        difference: Difference,
    },
}

/// What a node of the new build does at the fork.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Difference {
    /// Both builds do the same, but at other times or in another order.
    Timing,
    /// The old build never does that.
    Does(SideEffect),
    /// Only the old build does that.
    Omits(SideEffect),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SideEffect {
    Send { to: NodeId },
    Write { file: String },
    Sync { file: String },
}

impl fmt::Display for Difference {
    /// Follows the name of the node.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Timing => write!(f, "did the same at another time"),
            Self::Does(SideEffect::Send { to }) => write!(f, "sent other bytes to {to}"),
            Self::Does(SideEffect::Write { file }) => write!(f, "wrote other bytes to {file}"),
            Self::Does(SideEffect::Sync { file }) => write!(f, "synced {file}"),
            Self::Omits(SideEffect::Send { to }) => write!(f, "left out a message to {to}"),
            Self::Omits(SideEffect::Write { file }) => write!(f, "left out a write to {file}"),
            Self::Omits(SideEffect::Sync { file }) => write!(f, "left out a sync of {file}"),
        }
    }
}
