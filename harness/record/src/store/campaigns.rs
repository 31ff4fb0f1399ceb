//! The campaigns and searches of a store: what they write, and how an old one is removed.

use std::collections::BTreeSet;
use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use jiff::civil::DateTime;

use super::file_list::FileList;
use super::tidy::{directories, remove_links, remove_store_except};
use super::{CAMPAIGNS, NAME_TIME, RunDirectory, Store};
use crate::aggregate::shard::Shard;

const PLAN: &str = "plan.json";

/// The files at the top that are removed. `summary.md` stays, because the page of all campaigns links to it.
const FILES: [&str; 4] = [PLAN, "summary.json", "junit.xml", "report.html"];

/// The directories at the top with copies of the user's files.
const COPIES: [&str; 2] = ["systems", "regressions"];

const SHARD_PREFIX: &str = "shard-";
const SHARD_FILES: [&str; 2] = ["lock", "shard.json"];

/// The store in the directory of a shard.
const SHARD_RUNS: &str = "runs";

/// The store with the runs of the base commit.
const BASE_RUNS: &str = "base";

/// Lists what a campaign has written into `directory`, apart from its runs, which have lists of their own.
pub fn list(directory: &Path) -> io::Result<()> {
    let list = FileList::of(directory, |path, _| has_fixed_name(path) || is_copy(path));
    list.write(directory)
}

/// The campaigns that may be removed, the oldest first. The latest one stays, and so does one that is in progress.
pub(super) fn removable(root: &Path) -> io::Result<Vec<PathBuf>> {
    let mut campaigns = Vec::new();
    for parent in [root.to_owned(), root.join(CAMPAIGNS)] {
        let Ok(latest) = std::fs::read_link(parent.join("latest")) else { continue };
        for directory in directories(&parent)? {
            if is_local_campaign(&directory) && !directory.ends_with(&latest) && !is_in_use(&directory)? {
                campaigns.push(directory);
            }
        }
    }
    // The name of a campaign is its time.
    campaigns.sort_by_key(|directory| directory.file_name().map(ToOwned::to_owned));
    Ok(campaigns)
}

/// Removes what `campaign` wrote, except the `needed` runs, whose paths are canonical, and the runs of undiagnosed failures.
pub(super) fn remove(campaign: &Path, needed: &BTreeSet<PathBuf>) -> io::Result<()> {
    let needed = &needed.iter().cloned().chain(undiagnosed_runs(campaign)?).collect();
    let mut stores = Vec::from_iter(shards(campaign)?.iter().map(|shard| shard.join(SHARD_RUNS)));
    stores.push(campaign.join(BASE_RUNS));
    for store in stores.iter().filter(|store| !store.is_symlink()) {
        remove_store_except(&Store::at(store), needed)?;
    }
    remove_links(&Store::at(campaign))?;
    // Earlier versions left no list, so their copies cannot be told from files that a user has added.
    let written = match FileList::read(campaign)? {
        Some(written) => written,
        None => FileList::of(campaign, |path, _| has_fixed_name(path)),
    };
    written.remove_all(campaign);
    Ok(())
}

/// The canonical path of one run for each failure that has no finding. The campaign may have moved since it wrote their paths.
fn undiagnosed_runs(campaign: &Path) -> io::Result<Vec<PathBuf>> {
    let mut runs = Vec::new();
    for directory in shards(campaign)? {
        let Ok(shard) = Shard::read(&directory.join("shard.json")) else { continue };
        for bucket in shard.buckets.iter().filter(|it| it.group.is_invalid() && it.diagnosis.is_none()) {
            let Some(record) = &bucket.group.failure.record else { continue };
            let name = RunDirectory::open(record).name();
            runs.extend(directory.join(SHARD_RUNS).join(name).canonicalize());
        }
    }
    Ok(runs)
}

/// A campaign that is planned for a scheduler has a name of the user's choice, and may still wait for its workers.
fn is_local_campaign(directory: &Path) -> bool {
    let name = directory.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    DateTime::strptime(NAME_TIME, name).is_ok() && directory.join(PLAN).is_file()
}

fn shards(campaign: &Path) -> io::Result<Vec<PathBuf>> {
    let mut shards = directories(campaign)?;
    shards.retain(|shard| shard.file_name().and_then(|name| name.to_str()).is_some_and(is_shard));
    Ok(shards)
}

fn is_in_use(campaign: &Path) -> io::Result<bool> {
    let mut locks = shards(campaign)?.into_iter().filter_map(|shard| File::open(shard.join("lock")).ok());
    Ok(locks.any(|lock| matches!(lock.try_lock(), Err(TryLockError::WouldBlock))))
}

fn is_shard(name: &str) -> bool {
    name.strip_prefix(SHARD_PREFIX).is_some_and(|number| number.parse::<u64>().is_ok())
}

fn has_fixed_name(path: &Path) -> bool {
    let names = Vec::from_iter(path.iter().map(|name| name.to_str().unwrap_or_default()));
    match names[..] {
        [top] => FILES.contains(&top) || is_shard(top),
        [top, inner] => is_shard(top) && SHARD_FILES.contains(&inner),
        _ => false,
    }
}

fn is_copy(path: &Path) -> bool {
    COPIES.iter().any(|top| path.starts_with(top))
}
