//! The progress of a campaign, from the files of its shards, and the counts of a series.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::SystemTime;

use record::aggregate::shard::{Counts, Shard};
use record::store::files::{optional, read_json};
use record::store::layout::SERIES_PAGE;
use record::store::{CAMPAIGNS, RunDirectory};
use serde::{Deserialize, Serialize};

use crate::directory::{is_recent, names};

/// A campaign or a series in the index.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Campaign {
    /// The name of its directory, which begins with its time.
    pub name: String,
    /// `campaign` or `series`.
    kind: &'static str,
    /// The systems that a search has tested. Empty for any other campaign.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    searched: BTreeSet<String>,
    /// The path of its page within the store, once there is one.
    page: Option<String>,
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

    /// The series that has ended with the `run` of `store`, if there is one.
    pub(crate) fn of_series(store: &Path, run: &str) -> Option<Self> {
        let Counts { runs, valid, unknown, invalid, .. } =
            Counts::read_series(&RunDirectory::open(store.join(run))).ok()?;
        Some(Self {
            name: run.rsplit('/').next()?.to_owned(),
            kind: "series",
            searched: BTreeSet::new(),
            page: Some(format!("{run}/{SERIES_PAGE}")),
            state: "finished",
            runs,
            valid,
            unknown,
            invalid,
            shards: Vec::new(),
        })
    }

    fn read(directory: &Path, name: String, now: SystemTime) -> io::Result<Self> {
        let mut shards = names(directory)?;
        shards.retain(|name| name.starts_with("shard-"));
        shards.sort_unstable();
        let mut sum = Counts::default();
        let mut state = if shards.is_empty() { "planned" } else { "finished" };
        for file in shards.iter().map(|shard| directory.join(shard).join("shard.json")) {
            // A shard that has no file yet has no results.
            let Ok(shard) = Shard::read(&file) else { continue };
            sum.merge(&shard.sum());
            if !shard.finished && state != "running" {
                state = if is_recent(&file, now) { "running" } else { "interrupted" };
            }
        }
        let Counts { runs, valid, unknown, invalid, .. } = sum;
        // Earlier versions wrote only the summary.
        let page = ["report.html", "summary.md"].into_iter().find(|file| directory.join(file).is_file());
        let page = page.map(|file| format!("{CAMPAIGNS}/{name}/{file}"));
        let searched = searched_systems(directory);
        Ok(Self { name, kind: "campaign", searched, page, state, runs, valid, unknown, invalid, shards })
    }
}

/// Empty also if the plan has not been written yet.
fn searched_systems(directory: &Path) -> BTreeSet<String> {
    #[derive(Deserialize)]
    struct Plan {
        goals: Goals,
    }
    #[derive(Deserialize)]
    struct Goals {
        cells: Vec<Cell>,
    }
    #[derive(Deserialize)]
    struct Cell {
        system: String,
        #[serde(default)]
        search: bool,
    }
    let cells = read_json::<Plan>(&directory.join("plan.json")).into_iter().flat_map(|plan| plan.goals.cells);
    cells.filter(|cell| cell.search).map(|cell| cell.system).collect()
}
