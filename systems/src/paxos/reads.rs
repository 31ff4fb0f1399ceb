//! How a cluster answers reads.

use std::str::FromStr;

use replication::reads::{self, ReadPath, UnknownReads};

/// How reads are answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reads {
    /// They get a slot like all other commands.
    ThroughLog,
    /// The leader answers them from its applied state, after a quorum has confirmed that it still leads. The confirmation must begin after
    /// the read arrived.
    Confirmed,
}

impl Reads {
    /// All ways, the default first.
    pub const ALL: [Self; 2] = [Self::ThroughLog, Self::Confirmed];

    /// Its name, and what it relies on.
    pub const fn path(self) -> ReadPath {
        match self {
            Self::ThroughLog => ReadPath {
                name: "log",
                summary: "reads get a slot in the log like all other commands",
                assumes: None,
            },
            Self::Confirmed => ReadPath {
                name: "quorum",
                summary: "a leader answers reads from what it has applied, once a quorum has confirmed that it still leads",
                assumes: None,
            },
        }
    }
}

impl FromStr for Reads {
    type Err = UnknownReads;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        reads::find(&Self::ALL, Self::path, name)
    }
}
