//! What a folder of a store tells without its files being read.

use std::path::Path;
use std::time::{Duration, SystemTime};
use std::{fs, io};

/// A file that was written to within this time belongs to a run or a campaign that is still going on.
const ACTIVITY_WINDOW: Duration = Duration::from_secs(15);

/// Whether whatever writes to `file` is still going on.
#[must_use]
pub fn is_recent(file: &Path, now: SystemTime) -> bool {
    let written = fs::metadata(file).and_then(|file| file.modified());
    written.is_ok_and(|at| now.duration_since(at).unwrap_or_default() < ACTIVITY_WINDOW)
}

/// The names of the folders in `parent`, without links such as `latest`.
pub(crate) fn names(parent: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(parent)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            names.extend(entry.file_name().into_string());
        }
    }
    Ok(names)
}
