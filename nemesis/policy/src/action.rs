//! What is done to a cluster. Each world implements every [`Action`] in one place.

use std::collections::BTreeSet;

use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::Impact;
use crate::change::Change;
use crate::clock::Shift;
use crate::disk::{Failure, Loss};
use crate::disturbance::Disturbance;
use crate::fault::Site;
use crate::limit::Limit;
use crate::link::Link;
use crate::runbook::{ActionName, Runbook, Version};

/// A fault with every random choice made: what to do, and later to undo.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// These links drop all packets.
    Cut(BTreeSet<Link>),
    /// These nodes are stopped (SIGSTOP).
    Pause(BTreeSet<NodeId>),
    /// These nodes are stopped, and their links drop all packets, as if the whole host stood still.
    Freeze { nodes: BTreeSet<NodeId>, links: BTreeSet<Link> },
    /// These nodes are killed; to undo it, they are started again with their data.
    Kill(BTreeSet<NodeId>),
    /// These nodes are killed; to undo it, they are started again with their data, at new addresses.
    NewAddress(BTreeSet<NodeId>),
    /// These nodes get SIGTERM; to undo it, those that still run are killed, and all are started again with their data.
    Stop(BTreeSet<NodeId>),
    /// These nodes lose power: all are killed at once, and what they had not synced is gone. To undo it, they are started again.
    LosePower { nodes: BTreeSet<NodeId>, loss: Loss },
    /// The disks of these nodes fail.
    FailDisk { nodes: BTreeSet<NodeId>, failure: Failure },
    /// The wall clocks of these nodes are shifted.
    SetClock { nodes: BTreeSet<NodeId>, shift: Shift },
    /// A resource of these nodes is limited. To undo it, those that have exited are restarted.
    Limit { nodes: BTreeSet<NodeId>, limit: Limit },
    /// Messages are lost, late, duplicated or held. When the fault ends, held messages arrive.
    Disturb(Disturbance),
    /// The group is asked to change its members; to undo it, to change them back.
    Change(Change),
    /// A member leaves the group, and joins it again on `host` without its data. To undo it, one that has moved returns to its own host.
    Rejoin { node: NodeId, host: NodeId },
    /// A node runs an action of its manifest; to undo it, the action's other command, if it has one.
    Run { node: NodeId, name: ActionName },
    /// These nodes get SIGTERM. At the end, those that still run are killed, and all are started with this version.
    Install { nodes: BTreeSet<NodeId>, version: Version },
    /// The next thread of a node that reaches `site` stays there. Without one, `seed` chooses among the sites that run.
    Stall { node: NodeId, site: Option<Site>, seed: u64 },
}

/// What to do for a fault that is due.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// What to do, and later to undo.
    pub action: Action,
    /// The nodes it is aimed at; a partition touches others as well.
    pub nodes: BTreeSet<NodeId>,
    /// Which nodes were hit and why, for the journal: `n1 was primary of view 3: cut off from n2, n3`.
    pub words: String,
    /// The same as data, for partitions and clocks.
    pub impact: Option<Impact>,
}

impl Action {
    /// Whether the operator of a system with this `runbook` performs it, and reports its outcome later.
    pub const fn is_of_operator(&self, runbook: &Runbook) -> bool {
        match self {
            Self::Change(_) => runbook.membership.is_some(),
            other => matches!(other, Self::Rejoin { .. } | Self::Run { .. } | Self::Install { .. }),
        }
    }
}
