//! What nodes and clients send, each as one line of JSON.

use std::num::NonZeroUsize;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The port for other nodes, and that for clients.
pub(crate) const PEER_PORT: u16 = 7000;
pub(crate) const CLIENT_PORT: u16 = 7001;

/// The object of an operator's requests, and the operations that change it. Their value is an id.
pub(crate) const MEMBERS: &str = "members";
pub(crate) const ADD: &str = "add";
pub(crate) const REMOVE: &str = "remove";

/// An operation of a client, as tribunal states it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Request {
    pub(crate) object: String,
    pub(crate) f: String,
    pub(crate) key: String,
    pub(crate) value: Value,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Reply {
    /// The line that tribunal gets.
    Done(Value),
    /// The request had no effect. The id of a node that may be the leader.
    NotLeader(Option<usize>),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) term: u64,
    /// `None` for a no-op.
    pub(crate) request: Option<Request>,
    /// The members from this entry on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) members: Option<Vec<usize>>,
    /// The value of the request, if it is an integer. Only the new version has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) number: Option<i64>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Message {
    pub(crate) from: usize,
    /// The incarnation of the receiver, unless that is a founding member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) incarnation: Option<NonZeroUsize>,
    pub(crate) term: u64,
    pub(crate) body: Body,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Body {
    RequestVote {
        last_term: u64,
        length: usize,
    },
    Vote,
    Append(Append),
    /// The follower's log equals the leader's up to `length`.
    Appended {
        length: usize,
        round: u64,
    },
    /// The leader should send its log from `length` on.
    Mismatch {
        length: usize,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Append {
    /// Number of entries before these, and the term of the last of them.
    pub(crate) offset: usize,
    pub(crate) previous_term: u64,
    pub(crate) entries: Vec<Entry>,
    pub(crate) committed: usize,
    /// Number of the leader's last heartbeat. Reads wait for a majority to return it.
    pub(crate) round: u64,
}

impl Entry {
    pub(crate) const fn no_op(term: u64) -> Self {
        Self { term, request: None, members: None, number: None }
    }

    /// The request to apply.
    pub(crate) fn request(&self) -> Option<Request> {
        let request = self.request.clone()?;
        Some(Request { value: self.number.map_or(request.value, Value::from), ..request })
    }
}
