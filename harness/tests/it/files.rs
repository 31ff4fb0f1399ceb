//! The files in a directory.

use std::path::{Path, PathBuf};

/// All files in `folder` and below it, in the order of their paths.
pub(crate) fn files_in(folder: &Path) -> Vec<PathBuf> {
    let entries = fs_err::read_dir(folder).expect("it is a folder");
    let paths = entries.map(|entry| entry.expect("the folder can be read").path());
    let mut files: Vec<_> =
        paths.flat_map(|path| if path.is_dir() { files_in(&path) } else { vec![path] }).collect();
    files.sort();
    files
}

/// Those whose names have this `ending`.
pub(crate) fn ending_in(ending: &str, folder: &Path) -> impl Iterator<Item = PathBuf> {
    files_in(folder).into_iter().filter(move |path| path.extension().is_some_and(|its| its == ending))
}
