//! Gives the signatures in older shards, plans and campaign files their present names.

use serde::{Deserialize, Deserializer};

/// The former suffixes, and what they are now.
const RENAMED: [(&str, &str); 2] = [("/two-holders", "/mutual-exclusion"), ("/stale-answer", "/stale-read")];

pub(super) fn renamed<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let stored = String::deserialize(deserializer)?;
    for (former, present) in RENAMED {
        if let Some(system) = stored.strip_suffix(former) {
            return Ok(format!("{system}{present}"));
        }
    }
    Ok(stored)
}
