//! Derives from the event logs of a cluster which nodes lead, and how far each node is.
//!
//! It does not notice when a process dies; the caller must know that.

use std::collections::BTreeMap;

use replication::node_id::NodeId;

use crate::paxos::ballot::Ballot;
use crate::paxos::event::Event;
use crate::slot::Slot;

/// The state of all nodes of one cluster.
#[derive(Debug, Clone, Default)]
pub struct Observer {
    leaders: BTreeMap<NodeId, Ballot>,
    applied: BTreeMap<NodeId, Slot>,
}

impl Observer {
    /// Receives `event` of `node`. The events of one node must come in order.
    pub fn note(&mut self, node: NodeId, event: &Event) {
        match event {
            Event::TookOver { ballot, .. } => {
                self.leaders.insert(node, *ballot);
            }
            Event::Started { committed, .. } => {
                self.leaders.remove(&node);
                self.applied.insert(node, *committed);
            }
            Event::SteppedDown { .. } | Event::Halted { .. } => {
                self.leaders.remove(&node);
            }
            Event::Applied { slot: through, .. } | Event::Installed { through, .. } => {
                self.applied.insert(node, *through);
            }
            Event::Suspected { .. }
            | Event::Rotated { .. }
            | Event::Promised { .. }
            | Event::Preparing { .. }
            | Event::Proposed { .. }
            | Event::Accepted { .. }
            | Event::Learned { .. }
            | Event::Compacted { .. }
            | Event::ReadAsked { .. }
            | Event::ReadAnswered { .. }
            | Event::Ignored { .. } => (),
        }
    }

    /// The last slot that each node has applied, in its latest incarnation.
    pub const fn applied(&self) -> &BTreeMap<NodeId, Slot> {
        &self.applied
    }

    /// Every node that leads according to its own events, and its ballot. A dead node remains until it is restarted.
    pub const fn leaders(&self) -> &BTreeMap<NodeId, Ballot> {
        &self.leaders
    }
}
