//! Flaws that a campaign must find.

use serde::{Deserialize, Serialize};

/// A flaw that the campaign must find, to show that it can find bugs at all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct ExpectedFlaw {
    pub system: String,
    pub flaw: String,
    /// Maximum number of runs until it is found.
    #[serde(default = "within")]
    pub within: u64,
    /// Maximum number of runs until clients see it, too. 0 ends the search once it is found.
    #[serde(default)]
    pub clients_within: u64,
    /// The first seed.
    #[serde(default)]
    pub start: u64,
}

const fn within() -> u64 {
    1_000
}
