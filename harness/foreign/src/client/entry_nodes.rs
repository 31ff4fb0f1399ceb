//! The nodes to which clients connect. They follow the members of the group, unless a proxy is in between.

use std::sync::{Arc, Mutex};

use nemesis::Roster;
use replication::NodeId;

use crate::lock;

/// Clones share their nodes.
#[derive(Debug, Clone)]
pub(crate) struct EntryNodes {
    /// Never empty.
    nodes: Arc<Mutex<Vec<NodeId>>>,
    are_members: bool,
}

impl EntryNodes {
    pub(crate) fn new(nodes: Vec<NodeId>, roster: &Roster) -> Self {
        Self { are_members: nodes.iter().all(|node| roster.replicas.contains(node)), ..Self::from(nodes) }
    }

    pub(super) fn current(&self) -> Vec<NodeId> {
        lock(&self.nodes).clone()
    }

    pub(super) fn set_members(&self, members: &[NodeId]) {
        if self.are_members && !members.is_empty() {
            *lock(&self.nodes) = members.to_vec();
        }
    }

    /// The next one, wrapping around.
    pub(super) fn after(&self, node: NodeId) -> NodeId {
        let nodes = lock(&self.nodes);
        let position = nodes.iter().position(|name| *name == node).map_or(0, |index| index + 1);
        nodes[position % nodes.len()]
    }

    /// `node`, or another one if it has left. A server outside the group may accept writes that nobody else gets.
    pub(super) fn unless_gone(&self, node: NodeId) -> NodeId {
        let nodes = lock(&self.nodes);
        if nodes.contains(&node) { node } else { nodes[0] }
    }
}

impl From<Vec<NodeId>> for EntryNodes {
    /// Nodes that never change.
    fn from(nodes: Vec<NodeId>) -> Self {
        Self { nodes: Arc::new(Mutex::new(nodes)), are_members: false }
    }
}
