//! The large files in the copy of the system that each run keeps. Runs that have ended share equal ones through hard links.
//!
//! A file is never linked to the user's original or to that of a run that is in progress, because those may still change.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::store::RunDirectory;

/// Smaller files stay separate, so that users can edit the scripts of one run.
const LARGE_BYTES: u64 = 1 << 20;

/// How many other runs are searched for an equal file. The most recent ones may still continue.
const CANDIDATES_MAX: usize = 8;

/// Replaces the large files in the system of `run`, which has ended, by links to equal ones of other runs of its kind.
///
/// # Errors
/// When a file cannot be read, or the file system has no hard links. The run keeps its own copy then.
pub fn share(run: &RunDirectory) -> io::Result<()> {
    let files = large_files(run);
    if files.is_empty() {
        return Ok(());
    }
    let others = recent_runs(run)?;
    for file in files {
        let own = run.path().join(&file);
        let mut candidates = others.iter().map(|other| other.path().join(&file));
        if let Some(equal) = candidates.find(|other| are_equal(&own, other).unwrap_or(false)) {
            let link = run.path().join(format!("link-{}", std::process::id()));
            fs::hard_link(equal, &link)?;
            fs::rename(&link, &own)?;
        }
    }
    Ok(())
}

/// The large files in the system of `run`, as paths within its directory. No link is followed.
pub(crate) fn large_files(run: &RunDirectory) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut pending = vec![run.system()];
    while let Some(path) = pending.pop() {
        let Ok(found) = path.symlink_metadata() else { continue };
        if found.is_dir() {
            pending.extend(fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path()));
        } else if found.is_file() && LARGE_BYTES <= found.len() {
            files.extend(path.strip_prefix(run.path()).map(Path::to_owned));
        }
    }
    files
}

/// The other runs of the same kind that have ended, the most recent first.
fn recent_runs(run: &RunDirectory) -> io::Result<Vec<RunDirectory>> {
    let entries = fs::read_dir(run.path().join(".."))?.flatten();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.retain(|path| !path.is_symlink() && path.file_name() != run.path().file_name());
    paths.sort();
    let runs = paths.into_iter().rev().map(RunDirectory::open);
    Ok(runs.filter(|other| other.results().is_file()).take(CANDIDATES_MAX).collect())
}

/// Whether two paths are separate files with the same mode and contents.
fn are_equal(own: &Path, other: &Path) -> io::Result<bool> {
    let own_file = own.symlink_metadata()?;
    let other_file = other.symlink_metadata()?;
    if own_file.len() != other_file.len()
        || own_file.mode() != other_file.mode()
        || own_file.ino() == other_file.ino()
    {
        return Ok(false);
    }
    let mut own = BufReader::new(File::open(own)?);
    let mut other = BufReader::new(File::open(other)?);
    loop {
        let own_bytes = own.fill_buf()?;
        let other_bytes = other.fill_buf()?;
        let length = own_bytes.len().min(other_bytes.len());
        if length == 0 || own_bytes[..length] != other_bytes[..length] {
            return Ok(own_bytes.is_empty() && other_bytes.is_empty());
        }
        own.consume(length);
        other.consume(length);
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;
    use crate::store::Store;
    use crate::store::tidy::{Extent, tidy};

    /// A run that has ended, whose server consists of this `byte`.
    fn run(root: &Path, second: i64, byte: u8, verdict: &str) -> RunDirectory {
        let run = Store::at(root).create("kv", 0, Timestamp::from_second(second).unwrap()).unwrap();
        fs::create_dir_all(run.system().join("bin")).unwrap();
        fs::write(run.system().join("bin/server"), vec![byte; LARGE_BYTES as usize]).unwrap();
        fs::write(run.system().join("kv.toml"), "").unwrap();
        fs::write(run.test(), "").unwrap();
        fs::write(run.results(), format!(r#"{{"verdict":"{verdict}"}}"#)).unwrap();
        crate::store::layout::list(run.path()).unwrap();
        share(&run).unwrap();
        run
    }

    #[test]
    fn the_copies_of_valid_runs_count_once_against_the_limit_and_the_oldest_go_first() {
        let root = tempfile::tempdir().unwrap();
        let runs = [(1, 1, "invalid"), (2, 2, "valid"), (3, 3, "valid"), (4, 3, "valid")];
        let runs = runs.map(|(second, byte, verdict)| run(root.path(), second, byte, verdict));
        tidy(root.path(), LARGE_BYTES * 3 / 2, Extent::Data).unwrap();
        let has = |name: &str| runs.each_ref().map(|run| run.system().join(name).exists());
        assert_eq!(has("bin/server"), [true, false, true, true]);
        assert_eq!(has("kv.toml"), [true; 4]);
    }

    #[test]
    fn runs_share_large_files_only_if_they_are_equal() {
        let root = tempfile::tempdir().unwrap();
        let runs = [(1, 7), (2, 8), (3, 7)].map(|(second, byte)| run(root.path(), second, byte, "valid"));
        let links =
            |name: &str| runs.each_ref().map(|run| run.system().join(name).metadata().unwrap().nlink());
        assert_eq!(links("bin/server"), [2, 1, 2]);
        assert_eq!(links("kv.toml"), [1, 1, 1]);
        assert_eq!(fs::read(runs[2].system().join("bin/server")).unwrap()[0], 7);
    }
}
