//! How a group answers reads.

use std::str::FromStr;
use std::time::Duration;

use replication::reads::{self, ReadPath, UnknownReads};

use crate::vr::LEASE;

/// How reads are answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reads {
    /// Reads go through the log like all other commands.
    ThroughLog,
    /// The primary answers reads alone while f backups have promised to stay in its view for this long. This is correct as long as the
    /// clocks do not differ in speed by more than the part of the lease that the primary does not rely on (see
    /// [`LEASE_TRUSTED_PERCENT`](crate::vr::LEASE_TRUSTED_PERCENT)).
    Leased(Duration),
}

impl Reads {
    /// All ways with a name, with their default times; the default way first.
    pub const ALL: [Self; 2] = [Self::ThroughLog, Self::Leased(LEASE)];

    /// Its name, and what it relies on.
    pub const fn path(self) -> ReadPath {
        match self {
            Self::ThroughLog => ReadPath {
                name: "log",
                summary: "reads get a place in the log like all other commands",
                assumes: None,
            },
            Self::Leased(_) => ReadPath {
                name: "lease",
                summary: "a primary answers reads alone while f backups have promised to stay with it",
                assumes: Some("clocks of which none runs more than 25 % faster than another"),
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
