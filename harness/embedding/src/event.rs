//! The event log of a node that runs a user's protocol.

use replication::NodeId;
use serde::{Deserialize, Serialize};

/// Reports know these names from the logs of external systems.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Event {
    Started,
    Ready,
    BecamePrimary,
    LostPrimary,
    Said(String),
    /// All nodes must agree on the value of this subject.
    Decided {
        subject: String,
        value: String,
    },
    /// These members are in effect. A later change has a greater epoch.
    Members {
        epoch: u64,
        members: Vec<NodeId>,
    },
}
