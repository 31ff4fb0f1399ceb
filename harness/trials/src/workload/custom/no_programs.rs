//! Takes the place of `programs.rs` without the feature `processes`. A workload file that names a program is refused when it is loaded.

use std::io;
use std::path::{Path, PathBuf};

use serde_json::Value;
pub(super) use serde_json::from_slice as parse_json;

const NEEDS_FEATURE: &str =
    "a program in a workload needs the feature `program` of tribunal-test, or `processes` of trials";

/// There is never a value of this type.
#[derive(Debug)]
pub(super) enum LineProtocol {}

impl LineProtocol {
    pub(super) fn start(_: &str, _: &Path) -> io::Result<Self> {
        Err(io::Error::other(NEEDS_FEATURE))
    }

    pub(super) fn ask_while(&mut self, _: &Value, _: &dyn Fn() -> bool) -> Result<String, String> {
        match *self {}
    }
}

pub(super) fn stdout_of_while(_: &str, _: &Path, _: &[u8], _: &dyn Fn() -> bool) -> Result<String, String> {
    Err(NEEDS_FEATURE.to_owned())
}

pub(super) fn needed_files<'a>(
    mut commands: impl Iterator<Item = &'a str>,
    _: &[PathBuf],
    _: &Path,
) -> Result<Vec<PathBuf>, String> {
    match commands.next() {
        Some(command) => Err(format!("`{command}` cannot be run: {NEEDS_FEATURE}")),
        None => Ok(Vec::new()),
    }
}

/// Only programs need files.
pub(super) fn copy(_: &[PathBuf], _: &Path, _: &Path) -> io::Result<()> {
    Ok(())
}
