//! What faults have done to the disks of nodes.

use std::path::PathBuf;

use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::disk::PowerLoss;

/// What the beginning or the end of a fault has done to disks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Damage {
    pub losses: Vec<NodeLoss>,
    /// What was seen instead, if a disk has kept what it should have lost.
    pub seen_instead: Option<String>,
}

/// What a power loss did to the disk of one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeLoss {
    pub node: NodeId,
    #[serde(flatten)]
    pub loss: PowerLoss,
    /// A copy of the node's data as it found it at its next start, relative to the directory of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before_recovery: Option<PathBuf>,
}
