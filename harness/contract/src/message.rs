//! What goes over the network of a cluster.

use std::borrow::Cow;

/// The message that some bytes of a connection begin with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Framed {
    /// Borrowed if it is one of this program's, owned if it is the text that the message gives.
    pub kind: Cow<'static, str>,
    /// Its length on the connection.
    pub bytes: usize,
}

/// How many messages were sent during a whole run, lost ones included.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MessageTotals {
    /// Messages between nodes, and between nodes and services.
    pub servers: u64,
    /// Messages from or to clients.
    pub clients: u64,
    /// Sentences about messages that were probably errors.
    pub warnings: Vec<String>,
}
