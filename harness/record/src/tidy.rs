//! Makes room in a store. Only files that runs wrote are removed, and no run that failed.
//!
//! First go the data folders of databases, which are by far the largest, then valid runs; the oldest first. The latest run of each kind stays.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::files::optional;
use crate::results::{Decision, Results};
use crate::store::RunFolder;

/// The most that the data folders of databases take up in a store, in bytes. Those of older runs are removed.
pub const DATA_BYTES_MAX: u64 = 10 << 30;

/// The unit in which a file system counts, in bytes.
const BLOCK_BYTES: u64 = 512;

/// Files and folders of a run, beside those of its nodes.
const OF_RUNS: [&str; 14] = [
    "test.toml",
    "schedule.toml",
    "journal.jsonl",
    "results.json",
    "report.html",
    "messages.jsonl",
    "packets.pcapng",
    "certificate.jsonl",
    "history.edn",
    "system",
    "workload",
    "clients",
    "shrunk",
    "original",
];

/// What may be removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// The data folders of databases.
    Data,
    /// These, and valid runs.
    ValidRuns,
}

/// What was removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Tidied {
    /// Size of the store before, in bytes, as far as it may be removed.
    pub bytes_before: u64,
    pub bytes_removed: u64,
    /// Number of runs without their data folders now.
    pub data: usize,
    /// Number of runs that are gone.
    pub runs: usize,
}

/// Removes the oldest files of the store at `root` until it has at most `bytes_max`, or nothing is left that may be removed.
///
/// # Errors
/// When a folder cannot be read. What cannot be removed stays.
pub fn tidy(root: &Path, bytes_max: u64, extent: Extent) -> io::Result<Tidied> {
    let runs = finished_runs(root)?;
    let size = |run: &RunFolder| match extent {
        Extent::Data => data_of(run).iter().map(|data| bytes_of(data)).sum(),
        Extent::ValidRuns => bytes_of(run.path()),
    };
    let mut tidied = Tidied { bytes_before: runs.iter().map(size).sum(), ..Tidied::default() };
    for run in &runs {
        if bytes_max < tidied.bytes_left() && !data_of(run).is_empty() {
            tidied.bytes_removed += drop_data(run);
            tidied.data += 1;
        }
    }
    let latest = latest(root)?;
    for run in runs.iter().filter(|run| extent == Extent::ValidRuns && !latest.contains(&run.name())) {
        if bytes_max < tidied.bytes_left() && is_valid(run) {
            tidied.bytes_removed += remove_run(run)?;
            tidied.runs += 1;
        }
    }
    Ok(tidied)
}

/// Removes the data folders of the nodes of `run`, and returns how many bytes that made free.
pub fn drop_data(run: &RunFolder) -> u64 {
    data_of(run).iter().map(|data| remove(data)).sum()
}

impl Tidied {
    /// Size of the store now, in bytes.
    #[must_use]
    pub const fn bytes_left(&self) -> u64 {
        self.bytes_before.saturating_sub(self.bytes_removed)
    }
}

/// The runs that have ended, the oldest first. Those of campaigns are not among them.
fn finished_runs(root: &Path) -> io::Result<Vec<RunFolder>> {
    let mut runs = Vec::new();
    for kind in folders(root)? {
        runs.extend(folders(&kind)?.into_iter().map(RunFolder::open));
    }
    runs.retain(|run| run.test().is_file() && run.results().is_file());
    // The name of a run begins with its time.
    runs.sort_by_key(|run| run.path().file_name().map(OsStr::to_owned));
    Ok(runs)
}

/// The folders in `folder`, but no links. None if there is no such folder.
fn folders(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let entries =
        optional(fs_err::read_dir(folder))?.into_iter().flatten().collect::<io::Result<Vec<_>>>()?;
    Ok(entries.iter().map(fs_err::DirEntry::path).filter(|path| is_folder(path)).collect())
}

fn is_folder(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| found.is_dir())
}

/// The names of the runs to which `latest` links point.
fn latest(root: &Path) -> io::Result<BTreeSet<PathBuf>> {
    let kinds = folders(root)?;
    let latest = kinds.iter().filter_map(|kind| {
        Some(Path::new(kind.file_name()?).join(std::fs::read_link(kind.join("latest")).ok()?))
    });
    Ok(latest.collect())
}

/// The folders of its nodes. Each has a log.
fn nodes_of(run: &RunFolder) -> Vec<PathBuf> {
    let is_node = |path: &PathBuf| ["stdout.log", "events.jsonl"].iter().any(|log| path.join(log).is_file());
    folders(run.path()).unwrap_or_default().into_iter().filter(is_node).collect()
}

fn data_of(run: &RunFolder) -> Vec<PathBuf> {
    nodes_of(run).into_iter().map(|node| node.join("data")).filter(|data| is_folder(data)).collect()
}

fn is_valid(run: &RunFolder) -> bool {
    Results::read(&run.results()).is_ok_and(|results| results.verdict == Decision::Valid)
}

/// What `path` and everything in it take up. No link is followed.
fn bytes_of(path: &Path) -> u64 {
    let Ok(found) = path.symlink_metadata() else { return 0 };
    let inside = if found.is_dir() { std::fs::read_dir(path).ok() } else { None };
    let inside = inside.into_iter().flatten().flatten();
    found.blocks() * BLOCK_BYTES + inside.map(|entry| bytes_of(&entry.path())).sum::<u64>()
}

/// Removes `path`, and returns how many bytes that made free.
fn remove(path: &Path) -> u64 {
    let before = bytes_of(path);
    // What cannot be removed stays.
    drop(if is_folder(path) { fs_err::remove_dir_all(path) } else { fs_err::remove_file(path) });
    before - bytes_of(path).min(before)
}

/// Removes what the run wrote. Its folder stays if it has anything else.
fn remove_run(run: &RunFolder) -> io::Result<u64> {
    let written = OF_RUNS.iter().map(|name| run.path().join(name)).chain(nodes_of(run));
    let bytes = written.map(|path| remove(&path)).sum();
    match fs_err::remove_dir(run.path()) {
        Err(error) if error.kind() != io::ErrorKind::DirectoryNotEmpty => Err(error),
        Ok(()) | Err(_) => Ok(bytes),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use jiff::Timestamp;

    use super::*;
    use crate::store::Store;

    const DATA_BYTES: usize = 1 << 20;

    /// A run that ended `second` seconds after 1970, with a node's data.
    fn run(root: &Path, second: i64, verdict: &str) -> RunFolder {
        let run =
            Store::at(root).create("pb-append-none", 0, Timestamp::from_second(second).unwrap()).unwrap();
        let write = |name: &str, text: &str| fs::write(run.path().join(name), text).unwrap();
        fs::create_dir_all(run.path().join("n1/data")).unwrap();
        write("test.toml", "");
        write("results.json", &format!(r#"{{"verdict":"{verdict}"}}"#));
        write("n1/stdout.log", "");
        write("n1/data/wal", &"1".repeat(DATA_BYTES));
        run
    }

    #[test]
    fn old_data_goes_first_then_old_valid_runs_and_what_people_added_stays() {
        let root = tempfile::tempdir().expect("there is room for temporary files");
        let root = root.path();
        let [old, failed, noted, latest] = [(1, "valid"), (2, "invalid"), (3, "valid"), (4, "valid")]
            .map(|(second, verdict)| run(root, second, verdict));
        fs::write(noted.path().join("notes.txt"), "mine").expect("the folder can be written");
        let has_data = |run: &RunFolder| run.path().join("n1/data").exists();

        let tidied = tidy(root, 2 * DATA_BYTES as u64 + 100_000, Extent::Data).expect("it can be read");
        assert_eq!((tidied.data, tidied.runs), (2, 0));
        assert_eq!([&old, &failed, &noted, &latest].map(has_data), [false, false, true, true]);

        let tidied = tidy(root, 0, Extent::ValidRuns).expect("it can be read");
        assert_eq!((tidied.data, tidied.runs), (2, 2));
        assert!(!old.path().exists() && failed.results().exists() && latest.results().exists());
        let left: Vec<_> = fs::read_dir(noted.path()).expect("it is there").flatten().collect();
        assert!(left.len() == 1 && left[0].file_name() == "notes.txt", "{left:?}");
    }
}
