//! The roles of the nodes at one moment.

use std::collections::{BTreeMap, BTreeSet};

use replication::NodeId;

use crate::CrashState;
use crate::runbook::OperatorState;

/// The roles of the nodes at one moment, as far as the world can tell.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClusterState {
    /// The members of the group once the change in progress is done; empty if members cannot change.
    pub members: BTreeSet<NodeId>,
    /// Every node that believes it is a primary, with its role in words: `primary of view 3`.
    pub primaries: BTreeMap<NodeId, String>,
    /// The nodes of which any one may die now without stopping the system, as it claims.
    pub expendable: BTreeSet<NodeId>,
    /// The replicas that run, but have not become ready since their start. Empty if the world cannot tell.
    pub starting: BTreeSet<NodeId>,
    /// The services that consider themselves the primary of their role.
    pub service_primaries: BTreeSet<NodeId>,
    /// In a system that keeps its data in memory: the nodes that hold all data. If they all die, the data is lost permanently.
    pub copies: BTreeSet<NodeId>,
    /// The kinds of messages between members, if the world can tell them apart.
    pub kinds: Vec<&'static str>,
    pub operator: OperatorState,
    /// A world leaves this to whoever injects the faults.
    pub crashes: CrashState,
}
