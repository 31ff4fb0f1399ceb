//! A small JSON file that a node overwrites as it works. It is up to date whenever the node is killed, and others can read it meanwhile.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use nemesis_policy::safe_open;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Every state is padded to this length, so that one write replaces the previous state.
const BYTES: usize = 200;

/// A read that overlaps a write may see parts of two states, and is repeated.
const READS_MAX: usize = 10;

#[derive(Debug)]
pub(crate) struct StateFile(File);

impl StateFile {
    /// Opens the file at `path`, which keeps its state until the first write.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        safe_open::open_with(path, OpenOptions::new().create(true).write(true)).map(Self)
    }

    /// The state in the file at `path`, if it has one.
    pub(crate) fn read<T: DeserializeOwned>(path: &Path) -> Option<T> {
        (0..READS_MAX)
            .find_map(|_| serde_json::from_slice(&safe_open::read_begin(path, BYTES as u64).ok()?).ok())
    }

    pub(crate) fn write(&self, state: &impl Serialize) -> io::Result<()> {
        let text = serde_json::to_string(state)?;
        assert!(text.len() < BYTES, "a state is a few numbers");
        self.0.write_all_at(format!("{text:<width$}\n", width = BYTES - 1).as_bytes(), 0)
    }
}
