//! The runs and campaigns of a store: for the index that `tribunal serve` shows.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use std::{fs, io};

use histories::journal::Header;
use record::finding::{Entry, Ledger};
use record::results::Results;
use record::store::CAMPAIGNS;
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};

use crate::campaign::Campaign;
pub use crate::directory::is_recent;
use crate::directory::names;

/// The runs of a store. Each is read once: the results of a run never change.
#[derive(Debug, Default)]
pub struct Index {
    store: PathBuf,
    judged: BTreeMap<String, Box<RawValue>>,
    /// The runs and campaigns that the last listing has.
    listed: (Vec<String>, Vec<Campaign>),
    findings: Vec<Value>,
    listing: Listing,
}

/// All runs and campaigns as JSON.
#[derive(Debug, Clone, Default)]
pub struct Listing {
    /// Differs whenever the text does.
    pub version: String,
    pub text: Vec<u8>,
    /// Number of runs.
    pub runs: usize,
}

#[derive(Serialize)]
struct All<'a> {
    runs: &'a [Box<RawValue>],
    campaigns: &'a [Campaign],
    findings: &'a [Value],
}

impl Index {
    /// The index of `store`, which is read with [`Index::read`].
    pub fn of(store: &Path) -> Self {
        Self { store: store.to_owned(), ..Self::default() }
    }

    /// All runs and campaigns, the latest first. `now` is the time.
    pub fn read(&mut self, now: SystemTime) -> io::Result<&Listing> {
        let mut campaigns = Campaign::all_in(&self.store.join(CAMPAIGNS), now)?;
        let directories = self.directories(&campaigns)?;
        campaigns.extend(directories.iter().filter_map(|run| Campaign::of_series(&self.store, run)));
        campaigns.sort_by(|one, other| other.name.cmp(&one.name));
        let is_all_judged = directories.iter().all(|directory| self.judged.contains_key(directory));
        let found = (directories, campaigns);
        let findings =
            Vec::from_iter(Ledger::of(&self.store).read()?.entries().map(|entry| self.row_of_finding(entry)));
        let earlier_findings = std::mem::replace(&mut self.findings, findings);
        if found != self.listed
            || self.findings != earlier_findings
            || !is_all_judged
            || self.listing.text.is_empty()
        {
            self.list(&found.0, &found.1, now)?;
            self.listed = found;
        }
        Ok(&self.listing)
    }

    fn list(&mut self, directories: &[String], campaigns: &[Campaign], now: SystemTime) -> io::Result<()> {
        let mut runs = Vec::new();
        for directory in directories {
            runs.extend(self.entry(directory, now)?.map(|entry| (started(directory), entry)));
        }
        // Of the same time, the first directory comes first.
        runs.sort_by_key(|(started, _)| std::cmp::Reverse(*started));
        let runs: Vec<Box<RawValue>> = runs.into_iter().map(|(_, entry)| entry).collect();
        let text = serde_json::to_vec(&All { runs: &runs, campaigns, findings: &self.findings })?;
        let mut hasher = DefaultHasher::new();
        text.hash(&mut hasher);
        self.listing = Listing { version: format!("{:x}", hasher.finish()), text, runs: runs.len() };
        Ok(())
    }

    fn row_of_finding(&self, entry: &Entry) -> Value {
        let finding = &entry.finding;
        json!({
            "name": finding.name, "system": finding.system(), "headline": finding.headline, "needs": finding.needs_in_words(),
            "state": entry.state_in_words(), "open": entry.is_open(),
            "folder": entry.run.as_ref().and_then(|run| run.strip_prefix(&self.store).ok()),
        })
    }

    /// The directories of all runs, within the store: those of single runs, and those that campaigns keep because they failed.
    fn directories(&self, campaigns: &[Campaign]) -> io::Result<Vec<String>> {
        let mut stores = vec![String::new()];
        for campaign in campaigns {
            let shards =
                campaign.shards.iter().map(|shard| format!("{CAMPAIGNS}/{}/{shard}/runs/", campaign.name));
            stores.extend(shards.filter(|runs| self.store.join(runs).is_dir()));
        }
        let mut directories = Vec::new();
        for store in stores {
            for test in names(&self.store.join(&store))? {
                if !store.is_empty() || test != CAMPAIGNS {
                    let runs = names(&self.store.join(&store).join(&test))?;
                    directories.extend(runs.into_iter().map(|run| format!("{store}{test}/{run}")));
                }
            }
        }
        Ok(directories)
    }

    /// The run in `directory`, if it is one.
    fn entry(&mut self, directory: &str, now: SystemTime) -> io::Result<Option<Box<RawValue>>> {
        if let Some(known) = self.judged.get(directory) {
            return Ok(Some(known.clone()));
        }
        let path = self.store.join(directory);
        let Ok(results) = fs::read(path.join("results.json")) else {
            return not_judged(directory, &path, now).map(|entry| Ok(to_raw_value(&entry)?)).transpose();
        };
        let entry = to_raw_value(&judged(directory, &results))?;
        self.judged.insert(directory.to_owned(), entry.clone());
        Ok(Some(entry))
    }
}

/// What the text of its `results` says about the run in `directory`, or why it cannot be read.
fn judged(directory: &str, results: &[u8]) -> Value {
    match Results::parse(results) {
        Ok(results) => row(directory, results.verdict.name(), &results),
        Err(error) => {
            let reason = Some(format!("results.json: {error}"));
            row(directory, "unreadable", &Results { reason, ..by_name(directory) })
        }
    }
}

fn not_judged(directory: &str, path: &Path, now: SystemTime) -> Option<Value> {
    let journal = path.join("journal.jsonl");
    let line = BufReader::new(fs::File::open(&journal).ok()?).lines().next().and_then(Result::ok);
    let results = match serde_json::from_str::<Value>(&line.unwrap_or_default()) {
        Ok(line) => Results::of_header(&Header { test: line["test"].clone(), ..Header::default() }),
        Err(_) => by_name(directory),
    };
    Some(row(directory, if is_recent(&journal, now) { "running" } else { "unfinished" }, &results))
}

/// A run in the index. `p99_ms` is the highest of its kinds of operations, without faults.
fn row(directory: &str, verdict: &str, results: &Results) -> Value {
    let Results { system, workload, nemesis, world, seed, flaw, ops, story, .. } = results;
    let speeds = results.latency.values().filter_map(|latency| latency.without_faults);
    json!({
        "folder": directory, "system": system, "workload": workload, "nemesis": nemesis, "world": world, "seed": seed, "flaw": flaw,
        "commit": results.system_commit.as_ref().unwrap_or(&results.commit),
        "verdict": verdict, "reason": if story.is_none() { results.reason.as_ref() } else { None }, "ops": ops,
        "story": story.as_ref().map(|story| json!({"headline": story.headline})),
        "p99_ms": speeds.map(|speed| speed.p99_ms).reduce(f64::max),
    })
}

/// What the name of the directory around a run says.
fn by_name(directory: &str) -> Results {
    Results { system: directory.rsplit('/').nth(1).unwrap_or_default().to_owned(), ..Results::default() }
}

/// When the run in `directory` was started: the name of a run begins with that.
fn started(directory: &str) -> &str {
    directory.rsplit('/').next().unwrap_or_default()
}

/// The page that shows the index.
pub const PAGE: &str = concat!(
    "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n<meta name=\"viewport\" content=\"width=device-width\">\n<link rel=\"icon\" href=\"data:,\">\n",
    "<title>tribunal: all runs</title>\n<style>\n",
    include_str!("../page/page.css"),
    "</style>\n</head>\n",
    include_str!("../page/index.html"),
    "<script>\n",
    include_str!("../page/index.js"),
    "</script>\n</body>\n</html>\n"
);
