//! Paths within the checkout in which a command runs: the nearest directory with `.git`, or else the working directory.

use std::env;
use std::path::{Component, Path, PathBuf};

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

/// The way from the checkout to an `absolute` path.
pub(super) fn relative_to_checkout(absolute: &Path) -> PathBuf {
    let root = root();
    let common = absolute.components().zip(root.components()).take_while(|(one, other)| one == other).count();
    let up = root.components().skip(common).map(|_| Component::ParentDir);
    up.chain(absolute.components().skip(common)).collect()
}

/// The file at this path from the checkout, or else from the working directory.
pub(super) fn find(relative: &Path) -> Option<PathBuf> {
    [root().join(relative), relative.to_owned()].into_iter().find(|path| path.is_file())?.canonicalize().ok()
}

fn root() -> PathBuf {
    let here = env::current_dir().unwrap_or_default();
    here.ancestors().find(|directory| directory.join(".git").exists()).unwrap_or(&here).to_owned()
}
