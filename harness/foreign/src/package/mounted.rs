//! Lists the files beside a manifest that are mounted in images.
//!
//! A link stays a link, so that it carries no other file into a run. As in a container, it is resolved inside the image.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::{fs, io};

use record::store::layout::is_own_output;

use super::Content;
use crate::image;

/// Each run and each node gets a copy.
const FILES_MAX: usize = 100_000;
const BYTES_MAX: u64 = 1 << 30;

/// What the mounts of a manifest show.
#[derive(Default)]
pub(super) struct Mounted {
    pub(super) files: BTreeMap<PathBuf, Content>,
    /// What a mount of the whole directory would show in Docker, beside the files of runs.
    pub(super) left_out: Vec<String>,
    bytes: u64,
}

impl Mounted {
    /// Adds the file or directory `source` of `directory`, in which the manifest is called `manifest`.
    pub(super) fn add(&mut self, directory: &Path, source: &Path, manifest: &Path) -> io::Result<()> {
        let path = directory.join(source).canonicalize()?;
        if !path.starts_with(directory) {
            let target = path.display();
            return Err(io::Error::other(format!(
                "it is a link to {target}, outside the directory; copy that here"
            )));
        }
        if path != directory {
            return self.add_tree(&path, source);
        }
        let archives = image::archives_in(directory);
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let name = entry.file_name();
            if name == ".git" || archives.contains(&entry.path()) {
                self.left_out.push(name.display().to_string());
            } else if name != manifest && name != image::PINS && !is_ours(&entry.path()) {
                self.add_tree(&entry.path(), &source.join(name))?;
            }
        }
        self.left_out.sort();
        self.left_out.dedup();
        Ok(())
    }

    /// Adds what is at `path` as `name`. Sockets, FIFOs and devices are left out.
    fn add_tree(&mut self, path: &Path, name: &Path) -> io::Result<()> {
        let found = path.symlink_metadata()?;
        if found.is_symlink() {
            self.files.entry(name.to_owned()).or_insert(Content::Link(fs::read_link(path)?));
        } else if found.is_file() {
            let known = self.files.insert(name.to_owned(), Content::Disk(path.to_owned()));
            self.bytes += if known.is_none() { found.len() } else { 0 };
        } else if found.is_dir() {
            self.add_directory(path, name)?;
        }
        if FILES_MAX < self.files.len() || BYTES_MAX < self.bytes {
            let limit = format!("{FILES_MAX} files or {} GiB", BYTES_MAX >> 30);
            return Err(io::Error::other(format!(
                "the mounts exceed {limit} at {}; mount less",
                name.display()
            )));
        }
        Ok(())
    }

    fn add_directory(&mut self, path: &Path, name: &Path) -> io::Result<()> {
        let mut is_empty = true;
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            is_empty = false;
            if !is_ours(&entry.path()) {
                self.add_tree(&entry.path(), &name.join(entry.file_name()))?;
            }
        }
        if is_empty {
            self.files.insert(name.to_owned(), Content::Directory);
        }
        Ok(())
    }
}

/// Whether tribunal has written `path`. CI jobs often keep the cache of images in the checkout.
fn is_ours(path: &Path) -> bool {
    static CACHE: LazyLock<Option<PathBuf>> = LazyLock::new(image::cache_directory);
    CACHE.as_deref() == Some(path) || is_own_output(path)
}
