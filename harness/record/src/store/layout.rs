//! Which entries of its directory a run writes. From that comes the list of what may be removed later. A file that is not named here is
//! never removed, so a run that writes a new kind of file needs its name here.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use nemesis_policy::node_files::{IN_MEMORY, Root};
use nemesis_policy::safe_open;
use replication::NodeId;

use crate::store::file_list::FileList;
use crate::store::files::is_temporary;
use crate::store::{CAMPAIGNS, NAME_TIME, ORIGINAL, RunDirectory, SHRUNK, running};

/// The files that users are invited to edit.
const SETTINGS: [&str; 2] = ["test.toml", "schedule.toml"];

/// The other files at the top.
const FILES: [&str; 23] = [
    "journal.jsonl",
    "run-log.json",
    "results.json",
    "report.html",
    "messages.jsonl",
    "packets.pcapng",
    "certificate.jsonl",
    "history.edn",
    "hosts",
    "simulation.json",
    "calls.bin",
    "calls.log",
    "causality.json",
    "clues.json",
    "features.json",
    "services.json",
    UNREACHED,
    COVERAGE,
    SERIES_PAGE,
    SERIES_COUNTS,
    SHRUNK,
    ORIGINAL,
    UNFILTERED,
];

/// An empty file that a run has from the start of its programs until its secrets have been hidden. The action uploads no such run.
pub(super) const UNFILTERED: &str = "secrets-not-hidden";

/// The functions that no run of a series has entered, as a list and as LCOV. Only its last run has them.
pub const UNREACHED: &str = "unreached.txt";
pub const COVERAGE: &str = "coverage.lcov";

/// The page of a series, and its counts for `tribunal serve`. Only its last run has them.
pub const SERIES_PAGE: &str = "series.html";
pub const SERIES_COUNTS: &str = "series.json";

/// The directories at the top whose contents depend on the system or the workload.
const TREES: [&str; 4] = ["system", "workload", CLIENTS, "shared-volumes"];

/// The directory beside the copy of the manifest has the logs of client programs, and the one beside the nodes their temporary files.
pub const CLIENTS: &str = "clients";

/// The store of the branches of a run, while it is in progress. They have lists of their own.
pub const BRANCHES: &str = "branches";

/// A file that shows that a directory is from `tribunal try`.
pub const TRY_MARK: &str = "tribunal-try.txt";

/// The files in the directory of a node.
const NODE_FILES: &[&str] = &[
    "orders.jsonl",
    "libvoidstar.so",
    "stdout.log",
    "stderr.log",
    "events.jsonl",
    "setup.log",
    "setup.done",
    "run.done",
    "ready.log",
    "ready.done",
    "primary.log",
    "version.done",
    "version.log",
    "net.log",
    "container.json",
    "hostname",
    "hosts",
    "cursor.json",
    "lifetime.json",
    "supervisor.error",
    "message-counts.json",
    "operator.jsonl",
    "tasks.json",
    "initial-files.json",
    "addresses",
];

/// The directory in that of a node with copies of its data after power losses, each named after the id of its fault.
pub const BEFORE_RECOVERY: &str = "before-recovery";

/// The directories in that of a node that are on its disk.
pub const ON_DISK: [&str; 2] = ["data", "private"];

/// All directories in that of a node with its data, which a replay writes again.
pub const NODE_DATA: [&str; 5] = [ON_DISK[0], ON_DISK[1], IN_MEMORY, Root::LAYER, BEFORE_RECOVERY];

/// The directories in that of a node whose contents its programs have written.
const NODE_TREES: &[&str] =
    &["data", "private", "layer", "tmp", "assertions", "tests", "tasks", "values", BEFORE_RECOVERY];

/// More than the `hosts` file of the largest cluster has.
const HOSTS_BYTES_MAX: u64 = 256 << 10;

/// The longest time between naming the directory of a run and creating it.
const CREATION_WINDOW: Duration = Duration::from_secs(1);

/// What a path within the directory of a run is to that run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// `test.toml` or `schedule.toml`.
    Settings,
    /// Another file with a fixed name, or one that was about to replace such a file.
    File,
    /// The directory of a node.
    Node,
    /// A directory whose entries may have any name, or such an entry.
    Tree,
}

impl Role {
    /// The role of `path`, which is relative to the directory. `None` if no run writes it.
    pub fn of(path: &Path) -> Option<Self> {
        Self::with_nodes(path, &[])
    }

    /// The same for a run that also has `nodes` whose names the user has chosen.
    pub(crate) fn with_nodes(path: &Path, nodes: &[NodeId]) -> Option<Self> {
        let is_node = |name: &str| is_node(name) || nodes.iter().any(|node| node.as_str() == name);
        let mut names = path.iter().map(|name| name.to_str().unwrap_or_default());
        match (names.next()?, names.next(), names.next()) {
            (top, None, _) if SETTINGS.contains(&top) => Some(Self::Settings),
            (top, None, _) if FILES.contains(&top) || is_temporary(top) || is_certificate(top) => {
                Some(Self::File)
            }
            (top, ..) if TREES.contains(&top) => Some(Self::Tree),
            (top, ..) if !is_node(top) => None,
            (_, None, _) => Some(Self::Node),
            (_, Some(inner), None) if NODE_FILES.contains(&inner) || is_temporary(inner) => Some(Self::File),
            (_, Some(inner), _) if NODE_TREES.contains(&inner) => Some(Self::Tree),
            _ => None,
        }
    }
}

/// Lists what a run has written into `directory`. Call it as soon as the run has ended.
pub fn list(directory: &Path) -> io::Result<()> {
    let nodes = named_nodes(directory);
    FileList::of(directory, |path, _| Role::with_nodes(path, &nodes).is_some()).write(directory)
}

/// The nodes in the `hosts` file of the run in `directory`. Only the run of a system with a manifest has that.
pub(crate) fn named_nodes(directory: &Path) -> Vec<NodeId> {
    let hosts = safe_open::read_begin(&directory.join("hosts"), HOSTS_BYTES_MAX).unwrap_or_default();
    let hosts = String::from_utf8_lossy(&hosts);
    // The host name comes first. If it is not the name of the node, that follows, and ends with a number.
    let names = hosts.lines().flat_map(|line| line.split_whitespace().skip(1).enumerate());
    let names =
        names.filter(|(position, name)| *position == 0 || name.ends_with(|char: char| char.is_ascii_digit()));
    names.filter_map(|(_, name)| name.parse().ok()).collect()
}

/// What `run` has written.
///
/// Earlier versions left no list. Their files with fixed names count, and the others if they have not changed since the run ended. The
/// times of a copy say nothing about that.
pub(crate) fn written(run: &RunDirectory) -> io::Result<FileList> {
    if let Some(written) = FileList::read(run.path())? {
        return Ok(written);
    }
    let ended = if is_original(run) { end_of(run) } else { None };
    let is_older = |found: &Metadata| ended.map(|ended| changed(found) <= ended);
    Ok(FileList::of(run.path(), |path, found| match Role::of(path) {
        None => false,
        Some(Role::Node) => found.is_dir(),
        Some(Role::File) => !found.is_dir(),
        Some(Role::Settings) => is_older(found).unwrap_or(true),
        Some(Role::Tree) if found.is_dir() => ended.is_some(),
        Some(Role::Tree) => is_older(found).unwrap_or(false),
    }))
}

/// When `run` wrote its last file. A run that was killed has no results, and its nodes may have outlived its journal by a moment.
fn end_of(run: &RunDirectory) -> Option<(i64, i64)> {
    const MOMENT_S: i64 = 10;
    if let Ok(results) = run.results().symlink_metadata() {
        return Some(changed(&results));
    }
    let last = run.journal().symlink_metadata().or_else(|_| run.test().symlink_metadata()).ok()?;
    running::was_killed(run).then(|| (last.ctime() + MOMENT_S, last.ctime_nsec()))
}

/// Whether the directory was created at the time that its name begins with.
fn is_original(run: &RunDirectory) -> bool {
    let age = || {
        let (time, _seed) = run.path().file_name()?.to_str()?.split_once('-')?;
        let named = DateTime::strptime(NAME_TIME, time).ok()?.to_zoned(TimeZone::UTC).ok()?.timestamp();
        let created = run.path().symlink_metadata().ok()?.created().ok()?;
        Some(created.duration_since(SystemTime::from(named)).unwrap_or_else(|earlier| earlier.duration()))
    };
    age().is_some_and(|age| age <= CREATION_WINDOW)
}

/// When an entry was last written, moved or linked. Unlike the time of its contents, no program can set it.
fn changed(found: &Metadata) -> (i64, i64) {
    (found.ctime(), found.ctime_nsec())
}

/// Whether a file is called like the certificate of a workload of a mix.
fn is_certificate(name: &str) -> bool {
    name.strip_prefix("certificate.").is_some_and(|rest| rest.strip_suffix(".jsonl").is_some())
}

/// Whether a directory is called like a node: `n1`, or `vs` for a view service.
fn is_node(name: &str) -> bool {
    name == "vs" || name.strip_prefix('n').is_some_and(|number| number.parse::<u16>().is_ok())
}

/// Whether `path` is a store, a run, a pack or the directory of `tribunal try`.
pub fn is_own_output(path: &Path) -> bool {
    let is_store = || path.join("latest").read_link().is_ok_and(|run| is_named_after_time(&run));
    let is_run = || SETTINGS.iter().all(|name| path.join(name).exists());
    path.is_dir() && (is_named_after_time(path) || is_store() || is_run() || path.join(TRY_MARK).exists())
}

/// Whether `directory` has visible entries, but nothing that tribunal has put there. An empty directory does not count, because another
/// process may be about to create its first run there.
pub(super) fn is_users_directory(directory: &Path) -> bool {
    let all = entries(directory);
    let is_hidden =
        |path: &PathBuf| path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
    let is_ignored_by_git = fs::read(directory.join(".gitignore")).is_ok_and(|text| text == b"*\n");
    let has_no_files = all.iter().all(|path| is_hidden(path) || (path.is_dir() && entries(path).is_empty()));
    !(is_ignored_by_git || has_no_files || all.iter().any(|path| is_entry_of_store(path)))
}

fn is_entry_of_store(path: &Path) -> bool {
    let has_own_name =
        ["latest", "findings.json", CAMPAIGNS, "try", "maelstrom"].iter().any(|name| path.ends_with(name));
    let is_scratch = path.join(super::scratch::LOCK_FILE).exists();
    has_own_name
        || is_scratch
        || is_own_output(path)
        || entries(path).iter().any(|run| is_named_after_time(run))
}

/// Empty if `directory` cannot be read.
pub fn entries(directory: &Path) -> Vec<PathBuf> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}

fn is_named_after_time(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()?.split('-').next());
    name.is_some_and(|time| DateTime::strptime(NAME_TIME, time).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_is_the_users_if_it_has_files_but_no_runs() {
        let check = |files: &[&str]| {
            let directory = tempfile::tempdir().unwrap();
            for file in files {
                let path = directory.path().join(file);
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, "").unwrap();
            }
            is_users_directory(directory.path())
        };
        assert!(check(&["orders.py"]) && check(&["src/lib.rs", ".gitignore"]));
        assert!(!check(&[]) && !check(&[".gitkeep"]) && !check(&["findings.json"]));
        assert!(!check(&["notes.txt", "vr-append/20260101T000000.000Z-7/results.json"]));
    }

    #[test]
    fn a_store_whose_first_run_is_being_created_is_not_the_users() {
        let store = tempfile::tempdir().expect("there is room for temporary files");
        fs::create_dir(store.path().join("kv-append-kill")).expect("it is writable");
        assert!(!is_users_directory(store.path()));
    }

    #[test]
    fn the_files_of_the_operator_belong_to_their_run() {
        for path in ["n1/operator.jsonl", "n1/tasks.json", "n1/initial-files.json", "n1/tasks/compact.log"] {
            assert!(Role::of(Path::new(path)).is_some(), "{path}");
        }
    }
}
