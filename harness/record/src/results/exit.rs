//! The exits of nodes in the results of a run.

use std::time::Duration;

use histories::{Anomaly, AnomalyKind};
use replication::NodeId;
use serde::{Deserialize, Serialize};

/// The end of a node's process that the nemesis has not killed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeExit {
    pub node: NodeId,
    /// Nanoseconds since the start of the load; 0 before that.
    pub at_ns: u64,
    /// Its exit status, for people.
    pub status: String,
    /// The name of the signal that has ended it, also if a shell or a runtime has turned that into an exit code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signal: Option<String>,
    /// The error with which it ended, if it printed one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// The function in which that error has happened.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
}

/// An exit that is no bug.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExcusedExit {
    #[serde(flatten)]
    pub exit: NodeExit,
    /// Why it does not count, as a clause.
    pub reason: String,
}

impl NodeExit {
    /// An exit of which only the status is known.
    pub const fn new(node: NodeId, at_ns: u64, status: String) -> Self {
        Self { node, at_ns, status, signal: None, message: None, place: None }
    }

    /// `exit status: 139, SIGSEGV`.
    pub fn status_with_signal(&self) -> String {
        self.signal
            .as_ref()
            .map_or_else(|| self.status.clone(), |signal| format!("{}, {signal}", self.status))
    }

    /// The anomaly that reports this exit.
    pub fn anomaly(&self) -> Anomaly {
        let at_s = Duration::from_nanos(self.at_ns).as_secs_f64();
        let sentence =
            format!("{} exited by itself at {at_s:.3} s ({})", self.node, self.status_with_signal());
        Anomaly { kind: AnomalyKind::Departed, key: None, ops: Vec::new(), sentence, at_ns: Some(self.at_ns) }
    }
}
