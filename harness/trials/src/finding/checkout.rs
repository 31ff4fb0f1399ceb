//! Finds the manifest of a recorded run in this checkout.

use std::path::{Path, PathBuf};

use record::finding::checkout::{find, root};
use record::store::RunDirectory;

/// The manifest in this checkout that stands for `origin`, from which `run` was recorded. `None` if there is none.
pub fn current_manifest(origin: &Path, run: &RunDirectory) -> Option<PathBuf> {
    let root = root();
    if origin.starts_with(&root) && origin.is_file() {
        return Some(origin.to_owned());
    }
    let run = run.path().canonicalize().ok()?;
    // A run that is still where it was made may test a manifest elsewhere on purpose.
    let was_copied_from = |other_root: &Path| {
        let has_twin = run.strip_prefix(&root).is_ok_and(|name| other_root.join(name).exists());
        !origin.is_file() || has_twin || !run.with_file_name("latest").is_symlink()
    };
    let counterpart = |other_root: &Path| {
        let manifest = find(origin.strip_prefix(other_root).ok()?)?;
        was_copied_from(other_root).then_some(manifest)
    };
    origin
        .ancestors()
        .skip(1)
        .filter_map(counterpart)
        .last()
        .or_else(|| origin.is_file().then(|| origin.to_owned()))
}
