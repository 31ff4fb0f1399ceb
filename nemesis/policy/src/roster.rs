//! The nodes of a run.

use std::collections::BTreeSet;

use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::{Layout, Link, Runbook};

/// The nodes of a run. They do not change during the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Roster {
    /// The replicas. If members can change, the members of the first group.
    pub replicas: Vec<NodeId>,
    /// Nodes that may join the group later. Those of a built-in system run from the beginning.
    pub reserve: Vec<NodeId>,
    /// Nodes that the replicas need but that hold no replica themselves, such as a view service.
    pub services: Vec<NodeId>,
    /// The host of all clients.
    pub clients: NodeId,
    /// How many replicas may fail at once, as the system claims.
    pub spares: usize,
    #[serde(default, skip_serializing_if = "Layout::is_empty")]
    pub layout: Layout,
    #[serde(default, skip_serializing_if = "Runbook::is_empty")]
    pub runbook: Runbook,
}

impl Roster {
    /// The replicas, then the services.
    pub fn members(&self) -> Vec<NodeId> {
        self.replicas.iter().chain(&self.services).copied().collect()
    }

    /// All nodes that run: replicas, reserve, services, and those without faults.
    pub fn all_nodes(&self) -> Vec<NodeId> {
        let nodes = self.replicas.iter().chain(&self.reserve).chain(&self.services);
        nodes.chain(&self.layout.excluded).copied().collect()
    }

    /// The links to which the layout gives a latency.
    pub fn slow_links(&self) -> BTreeSet<Link> {
        let hosts = [self.all_nodes(), vec![self.clients]].concat();
        let links = hosts.iter().flat_map(|&from| hosts.iter().map(move |&to| Link { from, to }));
        links.filter(|link| !self.layout.latency(*link).is_zero()).collect()
    }
}
