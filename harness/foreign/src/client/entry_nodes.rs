//! The nodes to which clients connect. They follow the members of the group, unless a proxy is in between.

use std::sync::{Arc, Mutex};

use nemesis_policy::Roster;
use replication::NodeId;

use crate::lock;

/// Clones share their nodes.
#[derive(Debug, Clone)]
pub(crate) struct EntryNodes {
    /// Never empty.
    nodes: Arc<Mutex<Vec<NodeId>>>,
    /// The first members. `None` if clients talk to other nodes.
    first_members: Option<Vec<NodeId>>,
}

impl EntryNodes {
    pub(crate) fn new(nodes: Vec<NodeId>, roster: &Roster) -> Self {
        let are_members = nodes.iter().all(|node| roster.replicas.contains(node));
        Self { first_members: are_members.then(|| roster.replicas.clone()), ..Self::from(nodes) }
    }

    pub(super) fn current(&self) -> Vec<NodeId> {
        lock(&self.nodes).clone()
    }

    pub(super) fn set_members(&self, members: &[NodeId]) {
        if self.first_members.is_some() && !members.is_empty() {
            *lock(&self.nodes) = members.to_vec();
        }
    }

    /// The node that answers to the `name` of a first member. One that has moved runs on a reserve node.
    pub(super) fn host_of(&self, name: NodeId) -> NodeId {
        let nodes = lock(&self.nodes);
        match &self.first_members {
            Some(first) if first.contains(&name) && !nodes.contains(&name) => {
                nodes.iter().copied().rfind(|node| !first.contains(node)).unwrap_or(name)
            }
            Some(_) | None => name,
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
        Self { nodes: Arc::new(Mutex::new(nodes)), first_members: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_moved_member_leads_to_its_new_host() {
        let [n1, n2, n3] = [1, 2, 3].map(NodeId::replica);
        let nodes = EntryNodes { first_members: Some(vec![n1, n2]), ..EntryNodes::from(vec![n1, n2]) };
        assert_eq!([n1, n2].map(|name| nodes.host_of(name)), [n1, n2]);
        nodes.set_members(&[n2, n3]);
        assert_eq!([n1, n2].map(|name| nodes.host_of(name)), [n3, n2]);
    }
}
