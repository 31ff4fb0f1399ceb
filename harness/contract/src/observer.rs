//! Derives the state of the cluster from the nodes' event logs.

use std::collections::BTreeSet;

use nemesis_policy::observer::ClusterObserver;
use replication::{EventLine, NodeId};
use serde::de::DeserializeOwned;

use crate::test_commands::CommandEvent;

/// An observer that receives the events of the nodes.
pub trait EventObserver: ClusterObserver {
    type Event: DeserializeOwned;

    /// Receives an event of `node`. Returns what it means for faults that wait for a new primary or a view change.
    fn observe(&mut self, node: NodeId, event: &Self::Event) -> Option<nemesis_policy::Event>;

    /// `None` unless the nodes can run test commands.
    fn command_observer(&mut self) -> Option<&mut dyn CommandObserver> {
        None
    }
}

/// An observer that receives them as lines of the event logs.
pub trait LogObserver: ClusterObserver {
    /// Observes the event in `line`, unless that is incomplete because the node was killed while it wrote.
    fn note(&mut self, node: NodeId, line: &str) -> Option<nemesis_policy::Event>;

    /// `None` unless the nodes can run test commands.
    fn commands(&mut self) -> Option<&mut dyn CommandObserver> {
        None
    }
}

/// What an observer has learnt about test commands.
pub trait CommandObserver {
    /// What the nodes have reported since the last call.
    fn take_events(&mut self) -> Vec<(NodeId, CommandEvent)>;

    /// The nodes that have been ready since their last start.
    fn ready_nodes(&self) -> BTreeSet<NodeId>;
}

impl<W: EventObserver> LogObserver for W {
    fn note(&mut self, node: NodeId, line: &str) -> Option<nemesis_policy::Event> {
        let line: EventLine<W::Event> = serde_json::from_str(line).ok()?;
        self.observe(node, &line.event)
    }

    fn commands(&mut self) -> Option<&mut dyn CommandObserver> {
        self.command_observer()
    }
}
