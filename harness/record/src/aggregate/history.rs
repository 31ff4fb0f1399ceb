//! A line of `history.jsonl`, which lists the campaigns of a directory.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::results::VerdictKind;

/// A finished campaign.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// Its directory, which has the time of its start as a name.
    #[serde(rename = "folder")]
    pub directory: PathBuf,
    /// The commit of the system under test.
    pub commit: String,
    pub verdict: VerdictKind,
    pub runs: u64,
    pub cpu_s: f64,
    pub seconds: f64,
    /// Each signature, with its number of runs.
    pub failures: Vec<(String, u64)>,
    /// Number of canaries, and how many of them were found.
    pub canaries: (usize, usize),
    /// Number of runs until the canaries were found, together.
    #[serde(default)]
    pub runs_until_found: u64,
}
