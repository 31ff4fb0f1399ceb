//! The files in a directory.

use std::path::{Path, PathBuf};

/// All files in `directory` and below it, in the order of their paths. There must be some.
pub(crate) fn files_in(directory: &Path) -> Vec<PathBuf> {
    let mut files = files_below(directory);
    assert!(!files.is_empty(), "{} has no file", directory.display());
    files.sort();
    files
}

/// Those whose names have this `ending`. There must be some.
pub(crate) fn ending_in(ending: &str, directory: &Path) -> impl Iterator<Item = PathBuf> {
    let mut files = files_in(directory);
    files.retain(|path| path.extension().is_some_and(|its| its == ending));
    assert!(!files.is_empty(), "{} has no file that ends in .{ending}", directory.display());
    files.into_iter()
}

fn files_below(directory: &Path) -> Vec<PathBuf> {
    let entries = fs_err::read_dir(directory).expect("it is a directory");
    let paths = entries.map(|entry| entry.expect("the directory can be read").path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}
