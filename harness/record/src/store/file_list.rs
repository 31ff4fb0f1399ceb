//! `written.json`: the list of what a command wrote into a directory. Nothing else is ever removed from there.
//!
//! Removing walks the directory and looks each entry up in the list. It follows no link, and so no list can make it leave the directory. A
//! file that was changed after it was listed is the user's, and stays.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::hash::Hasher;
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use twox_hash::XxHash64;

use crate::store::files;

/// The name of the list in its directory.
pub const LIST: &str = "written.json";

/// Files up to this size are recognised by their contents, and larger ones by their size. Settings always count as small.
const DIGESTED_BYTES_MAX: u64 = 64 << 10;

/// The unit in which a file system counts, in bytes.
const BLOCK_BYTES: u64 = 512;

/// What was written into a directory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileList {
    /// By their paths within the directory, with escapes for bytes that are not ASCII.
    entries: BTreeMap<String, Entry>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Entry {
    Directory,
    Link(String),
    Digest(String),
    Bytes(u64),
    /// A socket, a pipe or a device.
    Special,
}

impl FileList {
    /// Lists the entries of `directory` that `is_ours` selects by their path within it. It is not asked about the contents of a directory that
    /// it has rejected. What cannot be read is left out.
    pub fn of(directory: &Path, is_ours: impl Fn(&Path, &Metadata) -> bool) -> Self {
        let mut written = Self::default();
        written.add(directory, Path::new(""), &is_ours);
        written
    }

    /// The list in `directory`; `None` if it has none.
    pub fn read(directory: &Path) -> io::Result<Option<Self>> {
        let path = directory.join(LIST);
        match files::optional(fs_err::symlink_metadata(&path))? {
            Some(found) if found.is_file() => files::read_json(&path).map(Some),
            Some(_) => Err(files::malformed(&path, &"it is not a regular file")),
            None => Ok(None),
        }
    }

    /// Stores the list in `directory`.
    pub fn write(&self, directory: &Path) -> io::Result<()> {
        files::write(&directory.join(LIST), files::json(self)?)
    }

    /// Lists anew these entries at the top of `directory`, which a command has just written. Does nothing if it has no list.
    pub fn update(directory: &Path, names: &[&str]) -> io::Result<()> {
        let Some(mut written) = Self::read(directory)? else { return Ok(()) };
        let entry = |name: &&str| Some((key(Path::new(name)), Entry::at(&directory.join(name))?));
        written.entries.extend(names.iter().filter_map(entry));
        written.write(directory)
    }

    /// Whether the entry at `path` within `directory` is listed, and still as it was then.
    pub fn is_unchanged(&self, directory: &Path, path: &Path) -> bool {
        self.entries
            .get(&key(path))
            .is_some_and(|listed| Entry::at(&directory.join(path)).as_ref() == Some(listed))
    }

    /// Removes what is listed and unchanged at and below `path` within `directory`. Returns how many bytes that made free. What cannot be
    /// removed stays, and so do the directories around it.
    pub fn remove(&self, directory: &Path, path: &Path) -> u64 {
        let whole = directory.join(path);
        let Ok(found) = whole.symlink_metadata() else { return 0 };
        if !self.is_unchanged(directory, path) {
            return 0;
        }
        let mut bytes = 0;
        let removed = if found.is_dir() {
            bytes = entries(directory, path).iter().map(|inner| self.remove(directory, inner)).sum();
            fs::remove_dir(&whole)
        } else {
            fs::remove_file(&whole)
        };
        let is_shared = found.is_file() && 1 < found.nlink();
        if removed.is_ok() && !is_shared { bytes + found.blocks() * BLOCK_BYTES } else { bytes }
    }

    /// The same for the whole `directory`, which itself stays. The list is removed last.
    pub fn remove_all(&self, directory: &Path) -> u64 {
        let bytes: u64 =
            entries(directory, Path::new("")).iter().map(|path| self.remove(directory, path)).sum();
        let list = directory.join(LIST);
        let list_bytes = bytes_of(&list);
        if fs::remove_file(list).is_ok() { bytes + list_bytes } else { bytes }
    }

    fn add(&mut self, root: &Path, directory: &Path, is_ours: &impl Fn(&Path, &Metadata) -> bool) {
        for path in entries(root, directory) {
            let whole = root.join(&path);
            if !whole.symlink_metadata().is_ok_and(|found| is_ours(&path, &found)) {
                continue;
            }
            let Some(entry) = Entry::at(&whole) else { continue };
            if entry == Entry::Directory {
                self.add(root, &path, is_ours);
            }
            self.entries.insert(key(&path), entry);
        }
    }
}

impl Entry {
    fn at(path: &Path) -> Option<Self> {
        let found = path.symlink_metadata().ok()?;
        let is_settings = path.extension().is_some_and(|extension| extension == "toml");
        Some(if found.is_dir() {
            Self::Directory
        } else if found.is_symlink() {
            Self::Link(key(&fs::read_link(path).ok()?))
        } else if !found.is_file() {
            Self::Special
        } else if found.len() <= DIGESTED_BYTES_MAX || is_settings {
            digest(path).map_or(Self::Bytes(found.len()), Self::Digest)
        } else {
            Self::Bytes(found.len())
        })
    }
}

/// What `path` and everything in it take up, in bytes. No symbolic link is followed, and hard links share the size of their file.
pub(crate) fn bytes_of(path: &Path) -> u64 {
    let Ok(found) = path.symlink_metadata() else { return 0 };
    let inside = if found.is_dir() { entries(path, Path::new("")) } else { Vec::new() };
    let sharers = if found.is_file() { found.nlink().max(1) } else { 1 };
    found.blocks() * BLOCK_BYTES / sharers + inside.iter().map(|name| bytes_of(&path.join(name))).sum::<u64>()
}

/// The paths within `directory` of the entries of its `directory`. None if that cannot be read.
fn entries(root: &Path, directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(root.join(directory)).into_iter().flatten().flatten();
    entries.map(|entry| directory.join(entry.file_name())).collect()
}

fn key(path: &Path) -> String {
    path.as_os_str().as_bytes().escape_ascii().to_string()
}

fn digest(path: &Path) -> Option<String> {
    let mut hasher = XxHash64::with_seed(0);
    let mut file = fs::File::open(path).ok()?;
    let mut part = [0; 1 << 13];
    loop {
        match file.read(&mut part).ok()? {
            0 => return Some(format!("{:016x}", hasher.finish())),
            count => hasher.write(&part[..count]),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_what_is_listed_and_unchanged_is_removed_and_no_link_is_followed() {
        let root = tempfile::tempdir().unwrap();
        let directory = root.path().join("run");
        let outside = root.path().join("outside");
        for path in ["run/gone/deep/a", "run/kept/a", "run/edited", "run/replaced/a", "outside/a"] {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "ours").unwrap();
        }
        fs::write(directory.join(OsStr::from_bytes(b"gone/\xff\n")), "").unwrap();
        symlink(&outside, directory.join("gone/link")).unwrap();
        let mut written = FileList::of(&directory, |_, _| true);
        written.entries.insert("../outside/a".to_owned(), Entry::at(&outside.join("a")).unwrap());
        written.write(&directory).unwrap();

        fs::write(directory.join("kept/notes"), "mine").unwrap();
        fs::write(directory.join("edited"), "mine").unwrap();
        fs::remove_dir_all(directory.join("replaced")).unwrap();
        symlink(&outside, directory.join("replaced")).unwrap();
        FileList::read(&directory).unwrap().unwrap().remove_all(&directory);

        let left = FileList::of(root.path(), |_, _| true).entries;
        let expected =
            ["outside", "outside/a", "run", "run/edited", "run/kept", "run/kept/notes", "run/replaced"];
        assert!(left.keys().eq(expected), "{left:?}");
    }
}
