//! Notices the first steps of nodes that were started: the events `ready` and `first-message`.

use std::collections::{BTreeMap, BTreeSet};

use nemesis::lab::Lab;
use nemesis_policy::Link;
use replication::NodeId;

/// How a node shows that it is ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Readiness {
    /// It logs an event of its own for that, which the observer reads.
    Reported,
    /// It serves as soon as it writes to its event log.
    AtFirstLine,
}

/// The nodes that have not taken these steps since their last start.
#[derive(Debug)]
pub(super) struct Starts {
    nodes: Vec<NodeId>,
    readiness: Readiness,
    without_line: BTreeSet<NodeId>,
    /// Each with the number of packets that it had sent before the start.
    without_message: BTreeMap<NodeId, u64>,
}

impl Starts {
    pub(super) fn new(nodes: Vec<NodeId>, readiness: Readiness) -> Self {
        Self { nodes, readiness, without_line: BTreeSet::new(), without_message: BTreeMap::new() }
    }

    pub(super) fn note_start(&mut self, node: NodeId, lab: &Lab) {
        self.without_line.insert(node);
        self.without_message.insert(node, sent(node, &self.nodes, lab));
    }

    /// Takes note of a line in the event log of `node`. Returns whether this line shows that the node is ready.
    pub(super) fn is_ready_by_line(&mut self, node: NodeId) -> bool {
        self.without_line.remove(&node) && self.readiness == Readiness::AtFirstLine
    }

    /// The nodes that have sent their first message since the last call.
    pub(super) fn take_first_messages(&mut self, lab: &Lab) -> Vec<NodeId> {
        let has_sent = |node: &NodeId, before: &mut u64| *before < sent(*node, &self.nodes, lab);
        self.without_message.extract_if(.., has_sent).map(|(node, _)| node).collect()
    }
}

/// Number of packets with data that `from` has sent to other nodes.
fn sent(from: NodeId, nodes: &[NodeId], lab: &Lab) -> u64 {
    nodes
        .iter()
        .filter_map(|&to| lab.sent(Link { from, to }).ok())
        .map(|sent| sent.segments + sent.datagrams)
        .sum()
}
