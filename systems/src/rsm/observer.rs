//! Derives from the event logs of a cluster its current view, and which nodes serve clients.
//!
//! It does not notice when a process dies; the caller must know that.

use std::collections::BTreeMap;

use replication::node_id::NodeId;

use crate::rsm::event::Event;
use crate::rsm::view::{View, ViewNumber};

/// Follows the events of all nodes of one cluster.
#[derive(Debug, Clone, Default)]
pub struct Observer {
    view: Option<View>,
    serving: BTreeMap<NodeId, ViewNumber>,
    executed: BTreeMap<NodeId, u64>,
}

impl Observer {
    /// Receives `event` of `node`. The events of one node must come in order.
    pub fn note(&mut self, node: NodeId, event: &Event) {
        match event {
            Event::Started { view, state, .. } => {
                self.serving.remove(&node);
                self.executed.insert(node, state.executed.0);
                self.install(view);
            }
            Event::Installed { view } => {
                self.serving.remove(&node);
                self.install(view);
            }
            Event::Serving { view, .. } => {
                self.serving.insert(node, *view);
            }
            Event::Halted { .. } => {
                self.serving.remove(&node);
            }
            Event::Executed { state, .. } | Event::Replaced { state, .. } => {
                self.executed.insert(node, state.executed.0);
            }
            Event::Promised { .. }
            | Event::Proposed { .. }
            | Event::Accepted { .. }
            | Event::Synced { .. }
            | Event::Compacted { .. }
            | Event::Ignored { .. } => (),
        }
    }

    fn install(&mut self, view: &View) {
        if self.view.as_ref().is_none_or(|known| known.number < view.number) {
            self.view = Some(view.clone());
        }
    }

    /// The latest view that any node has installed.
    pub const fn view(&self) -> Option<&View> {
        self.view.as_ref()
    }

    /// Every node that serves clients according to its own events, with its view. A dead node remains until it is restarted.
    pub const fn serving(&self) -> &BTreeMap<NodeId, ViewNumber> {
        &self.serving
    }

    /// Number of commands that each node has executed.
    pub const fn executed(&self) -> &BTreeMap<NodeId, u64> {
        &self.executed
    }
}
