//! What comes of an input, apart from the new state of the node or client.

use replication::{ClientId, EventLine, NodeId};

use crate::client_history::Edge;
use crate::explored::Explored;
use crate::packet::Packet;

/// What a step does to the others.
#[derive(Debug, Clone)]
pub(crate) struct Reaction<S: Explored> {
    pub(crate) sent: Vec<Packet<S>>,
    /// What the oracle sees.
    pub(crate) seen: Vec<Observation<S>>,
    /// What the history records.
    pub(crate) edge: Option<Edge>,
    /// The effect before which the node died, if it did.
    pub(crate) death: Option<String>,
    /// The assertion that the protocol's own code broke.
    pub(crate) broken: Option<String>,
}

/// What an oracle sees.
#[derive(Debug, Clone)]
pub(crate) enum Observation<S: Explored> {
    Event(EventLine<S::Event>),
    Answer { from: NodeId, to: ClientId, response: S::Response },
}

impl<S: Explored> Default for Reaction<S> {
    fn default() -> Self {
        Self { sent: Vec::new(), seen: Vec::new(), edge: None, death: None, broken: None }
    }
}
