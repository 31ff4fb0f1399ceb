//! The ways in which a disk can lose power.

use serde::{Deserialize, Serialize};

/// What survives of the unsynced data when a disk loses power.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Loss {
    /// Nothing.
    Whole,
    /// Some of the unsynced pages, sectors and changes of names. The seed decides which: see `Unsynced::draw`.
    Torn { seed: u64 },
}
