//! Whether a simulated run of an external system was the same when it was made again.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::counted;

/// The result of comparing two runs of one case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "result", rename_all = "kebab-case")]
pub enum Repetition {
    /// The journal, the logs of the nodes, all packets and so many system calls were the same.
    Exact { calls: u64 },
    /// The verdict of each run holds for its own history.
    Differs { first_difference: String },
}

impl fmt::Display for Repetition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exact { calls } => {
                write!(
                    f,
                    "replays exactly: two runs had the same journal and the same {}",
                    counted(*calls, "system call")
                )
            }
            Self::Differs { first_difference } => {
                write!(f, "does not replay exactly: two runs first differed in {first_difference}")
            }
        }
    }
}
