//! Whether a node runs.

use std::fmt;

/// The state of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeState {
    /// It has no process.
    Down,
    /// At least one of its processes is not stopped.
    Running,
    /// It has processes, and every one of them is stopped.
    Paused,
}

impl fmt::Display for NodeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Down => "down",
            Self::Running => "running",
            Self::Paused => "paused",
        })
    }
}
