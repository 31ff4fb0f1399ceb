//! The progress of a campaign, from the files of its shards.

use std::io;
use std::path::Path;
use std::time::SystemTime;

use record::aggregate::shard::{Counts, Shard};
use record::store::files::{optional, read_json};
use serde::Serialize;

use crate::directory::{is_recent, names};

/// A campaign in the index.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Campaign {
    /// The time of its start, as its directory is called.
    pub name: String,
    /// `planned`, `running`, `finished`, or `interrupted`.
    state: &'static str,
    runs: u64,
    valid: u64,
    unknown: u64,
    invalid: u64,
    /// The directories of its shards.
    #[serde(skip)]
    pub shards: Vec<String>,
}

impl Campaign {
    /// The campaigns in the directory `parent`, the latest first; none if there is no such directory.
    pub(crate) fn all_in(parent: &Path, now: SystemTime) -> io::Result<Vec<Self>> {
        let mut names = optional(names(parent))?.unwrap_or_default();
        names.sort_unstable();
        names.into_iter().rev().map(|name| Self::read(&parent.join(&name), name, now)).collect()
    }

    fn read(directory: &Path, name: String, now: SystemTime) -> io::Result<Self> {
        let mut shards = names(directory)?;
        shards.retain(|name| name.starts_with("shard-"));
        shards.sort_unstable();
        let mut sum = Counts::default();
        let mut state = if shards.is_empty() { "planned" } else { "finished" };
        for file in shards.iter().map(|shard| directory.join(shard).join("shard.json")) {
            // A shard that has no file yet has no results.
            let Ok(shard) = read_json::<Shard>(&file) else { continue };
            sum.merge(&shard.sum());
            if !shard.finished && state != "running" {
                state = if is_recent(&file, now) { "running" } else { "interrupted" };
            }
        }
        let Counts { runs, valid, unknown, invalid, .. } = sum;
        Ok(Self { name, state, runs, valid, unknown, invalid, shards })
    }
}
