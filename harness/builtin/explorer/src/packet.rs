//! What nodes and clients send each other.

use replication::{ClientId, NodeId};

use crate::explored::Explored;
use crate::kind::kind;

/// A sender or receiver.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Endpoint {
    Node(NodeId),
    Client(ClientId),
}

/// The content of a packet.
#[derive(Debug, Clone)]
pub(crate) enum Body<S: Explored> {
    Message(S::Message),
    Request(S::Request),
    Response(S::Response),
}

/// A message on its way.
#[derive(Debug, Clone)]
pub(crate) struct Packet<S: Explored> {
    pub(crate) from: Endpoint,
    pub(crate) to: Endpoint,
    pub(crate) body: Body<S>,
}

impl<S: Explored> Packet<S> {
    /// The kind of a message between nodes. Clients and nodes send each other only requests and responses.
    pub(crate) fn kind(&self) -> String {
        match &self.body {
            Body::Message(message) => kind(message),
            Body::Request(_) => "request".to_owned(),
            Body::Response(_) => "response".to_owned(),
        }
    }
}
