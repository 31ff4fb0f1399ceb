//! Resolves a path as a program would whose root directory is another one, so that no symbolic link leads out of it.
//!
//! The result holds only while nobody changes the directory.

use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

/// Linux follows as many links in one path.
const LINKS_MAX: usize = 40;

/// The path below `root` to which `path` leads. It has no links, and its end need not exist.
pub fn resolve(root: &Path, path: &Path) -> io::Result<PathBuf> {
    let mut resolved = root.to_owned();
    let mut pending = reversed_names(path);
    let mut links = 0;
    while let Some(name) = pending.pop() {
        if name == ".." {
            if resolved != root {
                resolved.pop();
            }
            continue;
        }
        resolved.push(name);
        let target = match fs::read_link(&resolved) {
            Ok(target) => target,
            Err(error) if is_no_link(&error) => continue,
            Err(error) => return Err(error),
        };
        links += 1;
        if LINKS_MAX < links {
            return Err(io::Error::other(format!("{path:?} has too many levels of symbolic links")));
        }
        resolved.pop();
        if target.is_absolute() {
            root.clone_into(&mut resolved);
        }
        pending.extend(reversed_names(&target));
    }
    Ok(resolved)
}

fn reversed_names(path: &Path) -> Vec<OsString> {
    let names = path.components().filter(|part| matches!(part, Component::Normal(_) | Component::ParentDir));
    names.rev().map(|name| name.as_os_str().to_owned()).collect()
}

fn is_no_link(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::InvalidInput | io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
    )
}
