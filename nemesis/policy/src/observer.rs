//! What the nemesis learns about a cluster from the reports of its nodes.

use std::collections::{BTreeMap, BTreeSet};

use replication::NodeId;

use crate::ClusterState;
use crate::runbook::TaskReport;

/// Knows the state of the cluster from what its nodes report.
///
/// It reads files instead of asking over the network, so it knows the primary while the network is cut.
pub trait ClusterObserver: std::fmt::Debug {
    /// Records that `node` was killed, after everything it logged. The next process under this name may already run without having logged
    /// anything, so the reports of the old process no longer count.
    fn note_death(&mut self, _node: NodeId) {}

    /// The names of the values that have changed since the last call, for faults that wait for that. An assertion that has
    /// passed for the first time is among them as `assertion MESSAGE`.
    fn take_changed_values(&mut self) -> Vec<String> {
        Vec::new()
    }

    /// What nodes have reported about the operator's tasks since the last call.
    fn take_task_reports(&mut self) -> Vec<TaskReport> {
        Vec::new()
    }

    /// The nodes that have been ready since their last start, if they report that.
    fn ready(&self) -> BTreeSet<NodeId> {
        BTreeSet::new()
    }

    /// Whether the nodes on which `node` depends have come far enough for its first start.
    fn may_start(&self, _node: NodeId) -> bool {
        true
    }

    /// Whether the cluster is complete and serves requests.
    fn formed(&self) -> bool;

    /// What the cluster still waits for until it is formed, if its nodes report that.
    fn missing(&self) -> Option<String> {
        None
    }

    /// The current primaries, and the nodes that may be killed without breaking the system's claims.
    fn cluster_state(&self, health: &Health) -> ClusterState;

    /// The current members, if members can change.
    fn group(&self) -> Option<Group> {
        None
    }

    /// Number of log positions that each node has applied; empty if nodes do not report it.
    fn applied(&self) -> BTreeMap<NodeId, u64> {
        BTreeMap::new()
    }

    /// The reason why the system's own claims allow it to stop answering forever, given the `running` nodes. `None` while it must answer.
    fn excuse(&self, running: &BTreeSet<NodeId>) -> Option<String>;
}

/// The state of the nodes, as far as the active faults determine it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Health {
    /// Nodes that have not been killed.
    pub running: BTreeSet<NodeId>,
    /// Healthy nodes: they run, and no fault affects them or has done so recently. Only these can be expected to take over.
    pub sound: BTreeSet<NodeId>,
}

/// The current members, as the nodes report them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Group {
    /// Members after the newest change that any node has started to use.
    pub members: BTreeSet<NodeId>,
    /// Whether a majority of them uses it.
    pub begun: bool,
}
