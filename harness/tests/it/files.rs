//! The files in a directory.

use std::path::{Path, PathBuf};

/// All files in `directory` and below it, in the order of their paths.
pub(crate) fn files_in(directory: &Path) -> Vec<PathBuf> {
    let entries = fs_err::read_dir(directory).expect("it is a directory");
    let paths = entries.map(|entry| entry.expect("the directory can be read").path());
    let mut files: Vec<_> =
        paths.flat_map(|path| if path.is_dir() { files_in(&path) } else { vec![path] }).collect();
    files.sort();
    files
}

/// Those whose names have this `ending`.
pub(crate) fn ending_in(ending: &str, directory: &Path) -> impl Iterator<Item = PathBuf> {
    files_in(directory).into_iter().filter(move |path| path.extension().is_some_and(|its| its == ending))
}
