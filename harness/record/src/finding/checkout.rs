//! Paths within the checkout in which a command runs: the nearest directory with `.git`, or else the working
//! directory. A finding names its manifest by such a path.

use std::env;
use std::path::{Component, Path, PathBuf};

/// The directory of a store in which `--upgrade-from` combines two versions of a system.
pub const UPGRADES: &str = ".upgrades";

pub fn root() -> PathBuf {
    let here = env::current_dir().unwrap_or_default();
    here.ancestors().find(|directory| directory.join(".git").exists()).unwrap_or(&here).to_owned()
}

/// The file at this path from the checkout, or else from the working directory.
pub fn find(relative: &Path) -> Option<PathBuf> {
    [root().join(relative), relative.to_owned()].into_iter().find(|path| path.is_file())?.canonicalize().ok()
}

/// The way from the checkout to an `absolute` path.
pub fn relative_path(absolute: &Path) -> PathBuf {
    let root = root();
    let common =
        absolute.components().zip(root.components()).take_while(|(left, right)| left == right).count();
    let up = root.components().skip(common).map(|_| Component::ParentDir);
    up.chain(absolute.components().skip(common)).collect()
}

/// Whether `manifest` is a copy with two versions. Each new build gets another copy.
pub fn is_upgrade_copy(manifest: &Path) -> bool {
    manifest.iter().any(|name| name == UPGRADES)
}

/// The directory of `manifest`, if every clone of the checkout has the same path for it.
pub(super) fn directory_of(manifest: &Path) -> Option<&str> {
    let is_in_checkout = manifest.is_relative() && !manifest.starts_with("..") && !is_upgrade_copy(manifest);
    if is_in_checkout { manifest.parent()?.to_str() } else { None }
}

/// Whether two values of `--system` with the same name mean one system. `kv.toml` and `release/kv.toml` are
/// two systems, unless one of the files is gone: then the manifest has moved.
pub(super) fn is_same_system(first: &str, second: &str) -> bool {
    let [first, second] = [first, second].map(Path::new);
    if first == second || is_upgrade_copy(first) || is_upgrade_copy(second) {
        return true;
    }
    if first.extension().is_none() || second.extension().is_none() {
        // A built-in or shipped system has only a name.
        return false;
    }
    find(first).zip(find(second)).is_none_or(|(first, second)| first == second)
}
