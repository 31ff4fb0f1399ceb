//! Packets between nodes and clients.

use replication::{ClientId, NodeId, Replica};

/// A sender or receiver.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Endpoint {
    Node(NodeId),
    Client(ClientId),
}

/// The content of a packet.
#[derive(Debug, Clone)]
pub(crate) enum Body<R: Replica> {
    Message(R::Message),
    Request(R::Request),
    Response(R::Response),
    /// The connection to this node could not be made.
    Unreachable(NodeId),
}

#[derive(Debug, Clone)]
pub(crate) struct Packet<R: Replica> {
    pub(crate) from: Endpoint,
    pub(crate) to: Endpoint,
    pub(crate) body: Body<R>,
}

impl<R: Replica> Packet<R> {
    /// Its size on the wire, in bytes.
    pub(super) fn bytes(&self) -> usize {
        let encoded = match &self.body {
            Body::Message(message) => postcard::to_stdvec(message),
            Body::Request(request) => postcard::to_stdvec(request),
            Body::Response(response) => postcard::to_stdvec(response),
            Body::Unreachable(_) => Ok(Vec::new()),
        };
        encoded.expect("plain data can be encoded").len()
    }

    pub(crate) fn is_between(&self, one: NodeId, other: NodeId) -> bool {
        self.goes(one, other) || self.goes(other, one)
    }

    pub(crate) fn goes(&self, from: NodeId, to: NodeId) -> bool {
        (self.from, self.to) == (Endpoint::Node(from), Endpoint::Node(to))
    }

    pub(crate) fn comes_from(&self, node: NodeId) -> bool {
        self.from == Endpoint::Node(node)
    }

    pub(crate) fn goes_to(&self, node: NodeId) -> bool {
        self.to == Endpoint::Node(node)
    }

    pub(crate) fn concerns(&self, node: NodeId) -> bool {
        self.comes_from(node) || self.goes_to(node)
    }

    pub(crate) fn is_among_nodes(&self) -> bool {
        matches!((self.from, self.to), (Endpoint::Node(_), Endpoint::Node(_)))
    }
}

/// Declares predicates for the packets of a kind of replica, each by a pattern for the [`Body`].
macro_rules! kinds {
    ($replica:ty; $($name:ident: $body:ident($content:pat),)*) => {$(
        fn $name(packet: &$crate::world::Packet<$replica>) -> bool {
            matches!(packet.body, $crate::world::Body::$body($content))
        }
    )*};
}
pub(crate) use kinds;
