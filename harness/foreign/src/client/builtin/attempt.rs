//! One attempt at an operation: whether it may have taken effect, and the ways in which it can fail.

use std::sync::Arc;

use contract::Object;
use histories::Invocation;
use replication::NodeId;
use serde_json::Value;

use super::Shared;
use super::connection::{REPLY_BYTES_MAX, Server};

/// The longest part of a server's text that an error repeats, in characters.
const EXCERPT_MAX: usize = 200;

pub(super) struct Attempt<'a> {
    pub(super) shared: &'a Arc<Shared>,
    pub(super) invocation: &'a Invocation,
    /// Unique among the operations of a run.
    pub(super) number: u64,
    /// The node to ask first.
    pub(super) node: NodeId,
    pub(super) scope: Scope,
    pub(super) answered_by: Option<NodeId>,
    may_have_effect: bool,
}

/// Who may answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    Cluster,
    /// Only the node, from its own copy.
    Node,
}

/// What a request does to the object of its operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    Reads,
    Writes,
}

/// Why an operation did not succeed. The first three prove that it had no effect; the others prove nothing.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Failure {
    NotOffered,
    Precondition {
        saw: Option<Value>,
    },
    /// The server has declined it, and can serve the next one.
    Aborted(String),
    Refused(Server),
    Unavailable(String),
    /// The server does not accept the credentials or the request, or speaks another protocol.
    Rejected(String),
}

impl<'a> Attempt<'a> {
    pub(super) const fn new(
        shared: &'a Arc<Shared>,
        invocation: &'a Invocation,
        number: u64,
        node: NodeId,
        scope: Scope,
    ) -> Self {
        Self { shared, invocation, number, node, scope, answered_by: None, may_have_effect: false }
    }

    pub(super) fn key(&self) -> &'a str {
        &self.invocation.key.0
    }

    pub(super) fn object(&self) -> Object {
        self.shared.config.object_of(self.invocation)
    }

    /// To be called before the first byte of a request is sent to `server`.
    pub(super) fn sends(&mut self, server: Server, access: Access) {
        self.answered_by = Some(server.node);
        self.may_have_effect |= access == Access::Writes;
    }

    /// To be called when a reply proves that the last request had no effect.
    pub(super) const fn had_no_effect(&mut self) {
        self.may_have_effect = false;
    }

    pub(super) const fn may_have_effect(&self) -> bool {
        self.may_have_effect
    }
}

impl Failure {
    pub(super) fn too_long() -> Self {
        Self::Unavailable(format!("the reply is longer than {} MiB", REPLY_BYTES_MAX >> 20))
    }

    /// The reply follows the protocol, but does not fit the request.
    pub(super) fn unexpected(reply: &impl std::fmt::Debug) -> Self {
        Self::Unavailable(format!("unexpected reply: {}", excerpt(&format!("{reply:?}"))))
    }
}

/// The beginning of a text from a server.
pub(super) fn excerpt(text: &str) -> String {
    text.trim().chars().take(EXCERPT_MAX).collect()
}
