//! A line of `messages.jsonl`.

use std::borrow::Cow;
use std::io;

use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::store::{RunDirectory, files};

/// The kind of clients' requests, if they name none.
pub const REQUEST: &str = "request";

/// The kind of the answers to them.
pub const RESPONSE: &str = "response";

/// The kind of the first message of a connection of a built-in system, which says who opened it.
pub const HELLO: &str = "hello";

// The kinds of the packets that open and end a connection.
pub const CONNECT: &str = "connect";
pub const RESET: &str = "connection refused or reset";
pub const CLOSE: &str = "end of connection";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    FromClient,
    ToClient,
    BetweenNodes,
}

/// A message on the network. Times are nanoseconds since the load began.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// When it was sent.
    pub t: i64,
    pub from: NodeId,
    pub to: NodeId,
    pub kind: Cow<'static, str>,
    /// Its length, where it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<usize>,
    /// The beginning of its fields or its text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// When it arrived; `None` if it never did.
    pub arrives: Option<i64>,
}

impl Message {
    /// The lines of `messages.jsonl` that can be read.
    pub fn read_all(run: &RunDirectory) -> Vec<Self> {
        let text = fs_err::read(run.messages()).unwrap_or_default();
        text.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice(line).ok()).collect()
    }

    pub fn write_all(messages: &[Self], run: &RunDirectory) -> io::Result<()> {
        let mut text = String::new();
        for message in messages {
            text += &serde_json::to_string(message)?;
            text.push('\n');
        }
        files::write(&run.messages(), text)
    }

    /// Whether it only opens or ends a connection.
    pub fn is_of_connection(&self) -> bool {
        [HELLO, CONNECT, RESET, CLOSE].contains(&&*self.kind)
    }
}

/// Whether a `kind` only says in which direction its message went, or to which port.
pub fn is_unnamed(kind: &str) -> bool {
    [REQUEST, RESPONSE].contains(&kind) || kind.starts_with("port ")
}

/// Whether a `kind` is that of the reply to a call, which has no handler of its own.
pub fn is_reply(kind: &str) -> bool {
    kind.ends_with("reply")
}
