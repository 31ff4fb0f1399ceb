//! Finds the history in the directory of a run, of Jepsen or of another program. Only the names of the files are read.

use std::fs::{self, DirEntry};
use std::io;
use std::path::{Path, PathBuf};

use super::selection::select;
use super::unreadable;
use crate::history::{Defect, HistoryError};

/// The history that was found in a directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    pub path: PathBuf,
    /// Why it was selected, if that is not obvious.
    pub reason: Option<String>,
}

/// Jepsen's store has a directory for each test, and in it one for each run.
const DEPTH_MAX: usize = 3;

/// The number of files and directories that are looked at.
const ENTRIES_MAX: usize = 100_000;

/// The history in `directory`, such as `history.edn`. If there is none, the directories in it are searched.
///
/// # Errors
/// If there is none, or several.
pub fn history_in(directory: &Path) -> Result<Found, HistoryError> {
    let name = directory.display().to_string();
    let names = files(directory).map_err(|error| unreadable(&name, &error))?;
    match select(&names, &name) {
        Ok(selected) => Ok(Found { path: directory.join(selected.name), reason: selected.reason }),
        Err(problem) => Err(HistoryError { file: name, line: None, defect: Defect::Syntax(problem) }),
    }
}

/// The names of the files in `directory` and in the directories in it, the nearest first. Pipes, devices and links that lead nowhere are left out,
/// and directories inside that cannot be read.
fn files(directory: &Path) -> io::Result<Vec<String>> {
    let mut files = Vec::new();
    let mut directories = Vec::new();
    let mut left = ENTRIES_MAX;
    let mut look = |entries: fs::ReadDir, prefix: &str, directories: &mut Vec<String>| {
        for entry in entries.take(left).flatten() {
            left -= 1;
            let name = format!("{prefix}{}", entry.file_name().to_string_lossy());
            match Kind::of(&entry) {
                Kind::File => files.push(name),
                Kind::Directory => directories.push(name + "/"),
                Kind::Other => {}
            }
        }
    };
    look(fs::read_dir(directory)?, "", &mut directories);
    for _ in 1..DEPTH_MAX {
        for prefix in std::mem::take(&mut directories) {
            if let Ok(entries) = fs::read_dir(directory.join(&prefix)) {
                look(entries, &prefix, &mut directories);
            }
        }
    }
    files.sort_unstable();
    Ok(files)
}

enum Kind {
    /// Also a link to a file.
    File,
    /// Not a link to a directory, because links can form a cycle.
    Directory,
    Other,
}

impl Kind {
    fn of(entry: &DirEntry) -> Self {
        match entry.file_type() {
            Ok(kind) if kind.is_file() => Self::File,
            Ok(kind) if kind.is_dir() => Self::Directory,
            Ok(kind) if kind.is_symlink() && entry.path().is_file() => Self::File,
            Ok(_) | Err(_) => Self::Other,
        }
    }
}
