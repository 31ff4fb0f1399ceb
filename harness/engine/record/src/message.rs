//! A line of `messages.jsonl`.

use std::borrow::Cow;

use replication_core::NodeId;
use serde::{Deserialize, Serialize};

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
    /// The beginning of its body, if the system's messages are text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// When it arrived; `None` if a fault lost or held it.
    pub arrives: Option<i64>,
}
