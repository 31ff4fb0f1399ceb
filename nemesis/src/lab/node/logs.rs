//! The log files of nodes. Each is opened once, because a node could replace it with a symbolic link to one of the user's files.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use nemesis_policy::safe_open;

use super::NodeCommand;
use crate::lab::error::named;

#[derive(Debug, Default)]
pub(crate) struct Logs(BTreeMap<PathBuf, File>);

impl Logs {
    /// The files for standard output and standard error of `command`.
    pub(crate) fn of(&mut self, command: &NodeCommand) -> io::Result<[File; 2]> {
        Ok([self.open(&command.stdout)?, self.open(&command.stderr)?])
    }

    fn open(&mut self, path: &Path) -> io::Result<File> {
        if let Some(file) = self.0.get(path) {
            return file.try_clone();
        }
        let file =
            safe_open::open_with(path, OpenOptions::new().create(true).append(true)).map_err(named(path))?;
        let clone = file.try_clone();
        self.0.insert(path.to_owned(), file);
        clone
    }

    /// Truncates every log that is longer than `bytes_max`, and returns their paths.
    pub(crate) fn shorten(&self, bytes_max: u64) -> Vec<PathBuf> {
        self.0.iter().filter(|(_, file)| shorten_log(file, bytes_max)).map(|(path, _)| path.clone()).collect()
    }
}

/// Truncates a `log` that is open for appending, if it is longer than `bytes_max`. Returns whether it did.
pub fn shorten_log(mut log: &File, bytes_max: u64) -> bool {
    let is_long = log.metadata().is_ok_and(|log| bytes_max < log.len());
    if !is_long {
        return false;
    }
    let Ok(()) = log.set_len(0) else { return false };
    // The node keeps writing, so a line lost here does not matter.
    let _ = writeln!(log, "tribunal: this log was longer than {} MiB and was truncated", bytes_max >> 20);
    true
}
