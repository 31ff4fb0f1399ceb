//! Messages between the nodes and clients of a simulated cluster.

use histories::Process;
use replication::{NodeId, Replica};
use serde::Serialize;

use super::network::Payload;

#[derive(Debug, Clone)]
pub(super) enum Packet<R: Replica> {
    Message {
        from: NodeId,
        to: NodeId,
        message: R::Message,
    },
    Request {
        from: Process,
        to: NodeId,
        request: R::Request,
    },
    /// Without a response it tells the client that its connection to the node was refused or broke.
    Response {
        from: NodeId,
        to: Process,
        response: Option<R::Response>,
    },
}

impl<R: Replica> Payload for Packet<R> {
    fn bytes(&self) -> u64 {
        match self {
            Self::Message { message, .. } => length(message),
            Self::Request { request, .. } => length(request),
            Self::Response { response, .. } => response.as_ref().map_or(0, length),
        }
    }

    fn reset(self) -> Option<Self> {
        match self {
            Self::Response { from, to, .. } => Some(Self::Response { from, to, response: None }),
            Self::Message { .. } | Self::Request { .. } => None,
        }
    }
}

/// Its length when sent over TCP. Content that cannot be encoded counts as 0, because a real node would not send it.
pub(super) fn length(content: &impl Serialize) -> u64 {
    replication::codec::encode(content, replication::codec::Position::WIRE)
        .map_or(0, |frame| frame.len() as u64)
}
