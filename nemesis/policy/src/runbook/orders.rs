//! What the operator and the supervisor of a node say to each other.
//!
//! Orders are appended to a file that survives kills and power losses. The supervisor performs its tasks one after another, resumes them
//! after a restart, and reports through its event log. So an order is sent once, whatever state the node is in.

use std::fmt;

use replication::NodeId;
use serde::{Deserialize, Serialize};

use super::{ActionName, Version};

/// The file in a node's directory with its orders, one JSON object per line.
pub const ORDERS: &str = "operator.jsonl";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Order {
    /// Replaces the earlier assignment.
    Assign(Assignment),
    Perform {
        id: TaskId,
        task: Task,
    },
}

/// What the commands of a node depend on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assignment {
    /// They include a node that is joining or leaving.
    pub members: Vec<Member>,
    /// That of its next start.
    pub version: Version,
}

/// A member has the name of its host, unless it has moved.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    pub host: NodeId,
    pub name: NodeId,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TaskId(pub u64);

/// Something that one node does. All but `Run` are repeated until they succeed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Task {
    Run(ActionName),
    Undo(ActionName),
    /// Erases its data, becomes a member, and becomes ready.
    Join,
    Leave,
    /// Becomes ready after its next start, which has another version.
    Restart,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskReport {
    pub id: TaskId,
    pub task: Task,
    pub event: TaskEvent,
}

/// A report may be repeated after a restart.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TaskEvent {
    Began,
    /// An attempt has failed, and another one follows.
    Retries(String),
    Succeeded,
    /// It may have had an effect.
    Failed(String),
}

impl fmt::Display for Task {
    /// Its name in triggers and in the names of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Run(name) => name.fmt(f),
            Self::Undo(name) => write!(f, "{name}.undo"),
            Self::Join => f.write_str("join"),
            Self::Leave => f.write_str("leave"),
            Self::Restart => f.write_str("restart"),
        }
    }
}
