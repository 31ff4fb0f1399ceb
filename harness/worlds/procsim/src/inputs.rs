//! The files of the machine that programs have opened or tried to open. They are inputs of a run: if one changes, the run may, too.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// What is in these directories is made by the simulation or by its programs.
const NOT_INPUTS: [&[u8]; 4] = [b"/dev/", b"/proc/", b"/run/", b"/sys/"];

/// Programs have their own copies of these, but directories of the machine may be mounted in them.
const TEMPORARY: [&str; 2] = ["/tmp", "/var/tmp"];

/// Bounds the memory if a program tries ever new paths.
const PATHS_MAX: usize = 100_000;

/// A file or directory of the machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Input {
    pub path: PathBuf,
    /// Its size and modification time as text, or `missing`.
    pub version: String,
}

#[derive(Debug, Default)]
pub(crate) struct Inputs(BTreeSet<Vec<u8>>);

impl Input {
    /// The file at `path` as it is now.
    pub fn at(path: &Path) -> Self {
        let version = match path.metadata() {
            Ok(file) => format!("{} bytes, modified {}.{:09}", file.len(), file.mtime(), file.mtime_nsec()),
            Err(_) => "missing".to_owned(),
        };
        Self { path: path.to_owned(), version }
    }
}

impl Inputs {
    pub(crate) fn add(&mut self, path: &[u8]) {
        let is_input =
            path.starts_with(b"/") && !NOT_INPUTS.iter().any(|directory| path.starts_with(directory));
        if is_input && self.0.len() < PATHS_MAX && !self.0.contains(path) {
            self.0.insert(path.to_owned());
        }
    }

    pub(crate) fn list(&self) -> Vec<Input> {
        let is_temporary = |path: &Path| TEMPORARY.iter().any(|directory| path.starts_with(directory));
        let paths = self.0.iter().map(|path| Path::new(OsStr::from_bytes(path)));
        paths.filter(|path| !is_temporary(path) || path.is_file()).map(Input::at).collect()
    }
}
