//! Frees disk space in a store. Only what a run or a campaign has recorded in its [file list](crate::store::file_list) is removed.
//!
//! The data directories of databases, which are by far the largest, are removed first, then valid runs, then campaigns and searches,
//! oldest first. The latest run of each kind and the latest campaign stay. A run that failed is removed only with its campaign, and
//! never while its finding is open, or if it is the only run of a failure that was not diagnosed.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};

use crate::finding::Ledger;
use crate::results::{Results, VerdictKind};
use crate::store::dedup::large_files;
use crate::store::file_list::bytes_of;
use crate::store::files::optional;
use crate::store::layout::{BEFORE_RECOVERY, Role, named_nodes, written};
use crate::store::{RunDirectory, Store, campaigns, running};

/// The most that the data directories of databases and the large files in the systems of valid runs take up in a store, in bytes. Those of
/// older runs are removed.
pub const DATA_BYTES_MAX: u64 = 10 << 30;

/// What may be removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// The data directories of databases, and then the large files in the systems of valid runs.
    Data,
    /// These, valid runs, and old campaigns.
    ValidRuns,
}

/// What was removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Tidied {
    /// Size of the store before, in bytes. With [`Extent::Data`], only what may be removed counts.
    pub bytes_before: u64,
    pub bytes_removed: u64,
    /// Number of runs without their data directories now.
    pub data: usize,
    /// Number of runs that are gone.
    pub runs: usize,
    /// Number of campaigns and searches that are gone.
    pub campaigns: usize,
}

/// Removes the oldest files of the store at `root` until it has at most `bytes_max`, or nothing is left that may be removed.
///
/// # Errors
/// When a directory cannot be read. What cannot be removed stays.
pub fn tidy(root: &Path, bytes_max: u64, extent: Extent) -> io::Result<Tidied> {
    super::scratch::remove_abandoned(root)?;
    let runs = runs_where(root, |run| is_finished(run) || running::was_killed(run))?;
    let bytes_before = match extent {
        Extent::Data => runs.iter().map(bytes_of_data).sum(),
        Extent::ValidRuns => bytes_of(&fs_err::canonicalize(root)?),
    };
    let mut tidied = Tidied { bytes_before, ..Tidied::default() };
    for run in &runs {
        if bytes_max < tidied.bytes_left() {
            let bytes = drop_data(run);
            tidied.bytes_removed += bytes;
            tidied.data += usize::from(0 < bytes);
        }
    }
    let latest = latest(root)?;
    for run in runs.iter().filter(|run| !latest.contains(&run.name())) {
        if tidied.bytes_left() <= bytes_max {
            break;
        }
        match extent {
            Extent::Data => tidied.bytes_removed += drop_listed(run, &copies_of(run)),
            Extent::ValidRuns if is_valid(run) => {
                tidied.bytes_removed += remove_run(run);
                tidied.runs += usize::from(!run.results().exists());
            }
            Extent::ValidRuns => {}
        }
    }
    if extent == Extent::ValidRuns {
        remove_campaigns(root, bytes_max, &mut tidied)?;
        // Files that several runs shared are counted exactly only now.
        tidied.bytes_removed = bytes_before.saturating_sub(bytes_of(&fs_err::canonicalize(root)?));
    }
    Ok(tidied)
}

fn remove_campaigns(root: &Path, bytes_max: u64, tidied: &mut Tidied) -> io::Result<()> {
    let needed = runs_of_open_findings(root)?;
    for campaign in campaigns::removable(root)? {
        if tidied.bytes_left() <= bytes_max {
            break;
        }
        let bytes = bytes_of(&campaign);
        campaigns::remove(&campaign, &needed)?;
        tidied.bytes_removed += bytes.saturating_sub(bytes_of(&campaign));
        tidied.campaigns += 1;
    }
    Ok(())
}

/// The canonical paths of the runs that show the open findings, and of the runs that were shrunk to them.
fn runs_of_open_findings(root: &Path) -> io::Result<BTreeSet<PathBuf>> {
    let catalog = Ledger::of(root).read()?;
    let runs = catalog.entries().filter(|entry| entry.is_open()).filter_map(|entry| entry.run.as_ref());
    let with_originals = runs.map(RunDirectory::open).flat_map(|run| [run.original(), Some(run)]).flatten();
    Ok(with_originals.filter_map(|run| run.path().canonicalize().ok()).collect())
}

fn bytes_of_data(run: &RunDirectory) -> u64 {
    data_of(run).iter().chain(&copies_of(run)).map(|path| bytes_of(&run.path().join(path))).sum()
}

/// Removes the data directories of the nodes of `run`, and returns how many bytes that freed.
pub fn drop_data(run: &RunDirectory) -> u64 {
    drop_listed(run, &data_of(run))
}

/// Removes what `run` wrote at `paths` within its directory, and returns how many bytes that freed.
fn drop_listed(run: &RunDirectory, paths: &[PathBuf]) -> u64 {
    if paths.is_empty() {
        return 0;
    }
    written(run).map_or(0, |written| paths.iter().map(|path| written.remove(run.path(), path)).sum())
}

/// Removes what `run` wrote, and returns how many bytes that freed. Its directory stays if it has anything else. Everything stays if its
/// list cannot be read.
pub fn remove_run(run: &RunDirectory) -> u64 {
    if !is_directory(run.path()) {
        return 0;
    }
    let bytes = written(run).map_or(0, |written| written.remove_all(run.path()));
    let directory_bytes = bytes_of(run.path());
    if std::fs::remove_dir(run.path()).is_ok() { bytes + directory_bytes } else { bytes }
}

/// Removes a `store` that a command has made for itself: all runs in it, their links, and the directories that are empty then.
pub fn remove_store(store: &Store) -> io::Result<()> {
    remove_store_except(store, &BTreeSet::new())
}

/// The same, but the `needed` runs stay. Their paths are canonical.
pub(super) fn remove_store_except(store: &Store, needed: &BTreeSet<PathBuf>) -> io::Result<()> {
    let kinds = directories(store.root())?;
    for kind in &kinds {
        for run in directories(kind)? {
            if !run.canonicalize().is_ok_and(|run| needed.contains(&run)) {
                remove_run(&RunDirectory::open(run));
            }
        }
    }
    remove_links(store)?;
    for directory in kinds.iter().map(PathBuf::as_path).chain([store.root()]) {
        // It stays if it has anything else.
        drop(std::fs::remove_dir(directory));
    }
    Ok(())
}

/// Removes the `latest` links of `store`.
pub(super) fn remove_links(store: &Store) -> io::Result<()> {
    let kinds = directories(store.root())?;
    let links =
        kinds.iter().map(PathBuf::as_path).chain([store.root()]).map(|directory| directory.join("latest"));
    links.filter(|link| link.is_symlink()).try_for_each(fs_err::remove_file)
}

impl Tidied {
    /// Size of the store now, in bytes.
    pub const fn bytes_left(&self) -> u64 {
        self.bytes_before.saturating_sub(self.bytes_removed)
    }
}

/// The runs that have ended, the oldest first. Those of campaigns are not among them.
pub fn finished_runs(root: &Path) -> io::Result<Vec<RunDirectory>> {
    runs_where(root, is_finished)
}

fn is_finished(run: &RunDirectory) -> bool {
    run.test().is_file() && run.results().is_file()
}

fn runs_where(root: &Path, is_wanted: fn(&RunDirectory) -> bool) -> io::Result<Vec<RunDirectory>> {
    let mut runs = Vec::new();
    for kind in directories(root)? {
        runs.extend(directories(&kind)?.into_iter().map(RunDirectory::open));
    }
    runs.retain(is_wanted);
    // The name of a run begins with its time.
    runs.sort_by_key(|run| run.path().file_name().map(OsStr::to_owned));
    Ok(runs)
}

/// The directories in `directory`, but no links. None if there is no such directory.
pub(super) fn directories(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let entries =
        optional(fs_err::read_dir(directory))?.into_iter().flatten().collect::<io::Result<Vec<_>>>()?;
    Ok(entries.iter().map(fs_err::DirEntry::path).filter(|path| is_directory(path)).collect())
}

fn is_directory(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| found.is_dir())
}

/// The names of the runs to which `latest` links point.
fn latest(root: &Path) -> io::Result<BTreeSet<PathBuf>> {
    let kinds = directories(root)?;
    let latest = kinds.iter().filter_map(|kind| {
        Some(Path::new(kind.file_name()?).join(std::fs::read_link(kind.join("latest")).ok()?))
    });
    Ok(latest.collect())
}

/// The data directories of its nodes, as paths within its directory.
fn data_of(run: &RunDirectory) -> Vec<PathBuf> {
    let directories = directories(run.path()).unwrap_or_default();
    let names = directories.iter().filter_map(|directory| directory.file_name()).map(Path::new);
    let named = named_nodes(run.path());
    let nodes = names.filter(|name| Role::with_nodes(name, &named) == Some(Role::Node));
    nodes
        .flat_map(|node| [node.join("data"), node.join(BEFORE_RECOVERY)])
        .filter(|data| is_directory(&run.path().join(data)))
        .collect()
}

/// The large files in its copy of the system, if it is valid. A run that failed needs them to be replayed.
fn copies_of(run: &RunDirectory) -> Vec<PathBuf> {
    let files = large_files(run);
    if files.is_empty() || is_valid(run) { files } else { Vec::new() }
}

fn is_valid(run: &RunDirectory) -> bool {
    Results::read(&run.results()).is_ok_and(|results| results.verdict == VerdictKind::Valid)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use jiff::Timestamp;

    use super::*;
    use crate::store::file_list::FileList;
    use crate::store::layout::list;

    const DATA_BYTES: usize = 1 << 20;

    /// Where users put files of their own, also beside files of the run and under their names.
    const ADDED: [&str; 7] = [
        "notes.txt",
        "analysis/stdout.log",
        "analysis/data/plot.py",
        "n1/notes.txt",
        "n1/data/dump",
        "system/patch",
        "test.toml",
    ];

    fn write(run: &RunDirectory, name: &str, text: &str) {
        let path = run.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    #[test]
    fn the_data_of_a_killed_run_is_removed_but_not_that_of_one_in_progress() {
        let root = tempfile::tempdir().unwrap();
        let run = Store::at(root.path()).create("kv-append", 1, Timestamp::now()).unwrap();
        write(&run, "test.toml", "");
        write(&run, "n1/data/log", "data");
        let has_data_after_tidy = || {
            tidy(root.path(), 0, Extent::ValidRuns).unwrap();
            run.path().join("n1/data/log").exists()
        };
        let running = running::Running::mark(&run).unwrap();
        assert!(has_data_after_tidy());
        drop(running);
        write(&run, "running.lock", "");
        assert!(!has_data_after_tidy());
    }

    /// A run with a node's data, as versions without a list left it.
    fn unlisted(root: &Path, started: Timestamp, verdict: &str) -> RunDirectory {
        let run = Store::at(root).create("pb-append-none", 0, started).unwrap();
        for name in ["test.toml", "hosts", "system/kv.toml", "n1/stdout.log"] {
            write(&run, name, "");
        }
        write(&run, "n1/data/wal", &"1".repeat(DATA_BYTES));
        write(&run, "results.json", &format!(r#"{{"verdict":"{verdict}"}}"#));
        run
    }

    /// A run that started `second` seconds after 1970.
    fn run(root: &Path, second: i64, verdict: &str) -> RunDirectory {
        let run = unlisted(root, Timestamp::from_second(second).unwrap(), verdict);
        list(run.path()).unwrap();
        run
    }

    /// Adds files of the user, removes the run, and checks that only these files and `others` are left.
    fn check_removal(run: &RunDirectory, others: &[&str]) {
        let changed = |name: &str| fs::metadata(run.path().join(name)).unwrap().modified().unwrap();
        // The clock of the file system advances in steps.
        while changed("test.toml") <= changed("results.json") {
            write(run, "test.toml", "mine");
        }
        ADDED.iter().for_each(|name| write(run, name, "mine"));
        remove_run(run);
        let kept: Vec<&Path> = ADDED.iter().chain(others).map(Path::new).collect();
        assert!(kept.iter().all(|path| run.path().join(path).is_file()), "{kept:?}");
        let expected = FileList::of(run.path(), |path, _| kept.iter().any(|kept| kept.starts_with(path)));
        assert_eq!(FileList::of(run.path(), |_, _| true), expected);
    }

    #[test]
    fn files_of_the_user_stay_wherever_they_are() {
        let root = tempfile::tempdir().unwrap();
        check_removal(&run(root.path(), 1, "valid"), &[]);
    }

    #[test]
    fn a_run_without_a_list_loses_only_what_is_older_than_its_end() {
        let root = tempfile::tempdir().unwrap();
        let run = unlisted(root.path(), Timestamp::now(), "valid");
        if fs::metadata(run.path()).unwrap().created().is_err() {
            return skipped::because(
                "birth-times",
                "the file system does not record when a file was created",
            );
        }
        check_removal(&run, &[]);
    }

    #[test]
    fn a_copy_of_a_run_without_a_list_keeps_every_file_that_may_be_the_users() {
        let root = tempfile::tempdir().unwrap();
        let copy = unlisted(root.path(), Timestamp::UNIX_EPOCH, "valid");
        remove_run(&copy);
        let exists = |name: &str| copy.path().join(name).exists();
        assert_eq!(
            ["n1/data/wal", "system/kv.toml", "results.json", "hosts"].map(exists),
            [true, true, false, false]
        );
    }

    /// A search with a failing run, as it is left when it has ended.
    fn search(root: &Path, name: &str) -> RunDirectory {
        let directory = RunDirectory::open(root.join("campaigns").join(name));
        for name in ["plan.json", "summary.md", "report.html", "shard-0/shard.json", "systems/0/kv.toml"] {
            write(&directory, name, "{}");
        }
        let failed = run(&directory.path().join("shard-0/runs"), 1, "invalid");
        campaigns::list(directory.path()).unwrap();
        crate::store::files::point(&root.join("campaigns/latest"), Path::new(name)).unwrap();
        failed
    }

    #[test]
    fn old_searches_count_and_go_but_the_latest_and_what_people_added_stay() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path();
        let names = ["for-slurm", "20270101T000000.000Z", "20270102T000000.000Z"];
        let [scheduled, old, latest] = names.map(|name| search(root, name));
        let of_old = root.join("campaigns").join(names[1]);
        let added = of_old.join("systems/0/notes.txt");
        fs::write(&added, "mine").unwrap();

        let tidied = tidy(root, 0, Extent::ValidRuns).unwrap();
        assert_eq!((tidied.campaigns, tidied.bytes_left()), (1, bytes_of(root)));
        assert!(!old.path().exists() && !of_old.join("systems/0/kv.toml").exists());
        assert!(latest.results().exists() && added.exists() && of_old.join("summary.md").exists());
        assert!(scheduled.results().exists(), "a campaign for a scheduler may not have run yet");
        assert_eq!(tidy(root, 0, Extent::ValidRuns).unwrap().campaigns, 0);
    }

    #[test]
    fn old_data_goes_first_then_old_valid_runs_and_what_people_added_stays() {
        let root = tempfile::tempdir().expect("there is room for temporary files");
        let root = root.path();
        let [old, failed, noted, latest] = [(1, "valid"), (2, "invalid"), (3, "valid"), (4, "valid")]
            .map(|(second, verdict)| run(root, second, verdict));
        fs::write(noted.path().join("notes.txt"), "mine").expect("the directory can be written");
        let has_data = |run: &RunDirectory| run.path().join("n1/data").exists();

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
