//! What can be learned about a directory of a store without reading its files.

use std::path::Path;
use std::time::{Duration, SystemTime};
use std::{fs, io};

/// A file that was written to within this time belongs to a run or a campaign that is still running.
const ACTIVITY_WINDOW: Duration = Duration::from_secs(15);

/// Whether whatever writes to `file` is still running.
pub fn is_recent(file: &Path, now: SystemTime) -> bool {
    let written = fs::metadata(file).and_then(|file| file.modified());
    written.is_ok_and(|at| now.duration_since(at).unwrap_or_default() < ACTIVITY_WINDOW)
}

/// The names of the directories in `parent`, without links such as `latest`.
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
