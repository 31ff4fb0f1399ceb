//! How many messages a run took, counted as Maelstrom counts them.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The messages that were sent during a whole run, lost ones included.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Net {
    pub all: MessageCount,
    /// Messages from or to clients.
    pub clients: MessageCount,
    /// Messages between nodes, and between nodes and services.
    pub servers: MessageCount,
}

/// A number of messages.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct MessageCount {
    pub msg_count: u64,
    /// Divided by the number of invoked operations. `None` if there were none.
    pub msgs_per_op: Option<f64>,
}

impl Net {
    /// The figures of a run with so many messages and `operations`.
    pub fn new(servers: u64, clients: u64, operations: u64) -> Self {
        let count = |msg_count: u64| MessageCount {
            msg_count,
            msgs_per_op: (0 < operations).then(|| msg_count as f64 / operations as f64),
        };
        Self { all: count(servers.saturating_add(clients)), clients: count(clients), servers: count(servers) }
    }
}

impl fmt::Display for Net {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "between servers {}; in all {}", self.servers, self.all)
    }
}

impl fmt::Display for MessageCount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.msgs_per_op {
            Some(per_op) => write!(f, "{} ({per_op:.2} messages per operation)", self.msg_count),
            None => write!(f, "{}", self.msg_count),
        }
    }
}
