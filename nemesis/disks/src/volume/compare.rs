//! Compares states of a disk without reading the data that they share.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::{Body, File, ROOT, Volume};
use crate::shared_map::{ContentHash, hash_of};

/// A path at which two volumes differ.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    /// Relative to the root directory.
    pub path: PathBuf,
    pub kind: DifferenceKind,
}

/// How the second volume differs from the first at a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DifferenceKind {
    /// Only the second has it. The entries of a directory are not listed.
    Added,
    /// Only the first has it. The entries of a directory are not listed.
    Removed,
    /// The bytes differ in these ranges, which are rounded to pages. There are none if only the type or the attributes differ.
    Changed { ranges: Vec<Range<u64>> },
}

impl Volume {
    /// A hash of all names, inode numbers, attributes and bytes, but not of times. The first call reads all data. Later calls, also on
    /// clones, read only what has changed.
    pub fn content_hash(&self) -> u64 {
        self.files.content_hash()
    }

    /// The paths at which `other` differs from this volume. Times and inode numbers are ignored.
    pub fn differences(&self, other: &Self) -> Vec<Difference> {
        let mut differences = Vec::new();
        let mut open = vec![(PathBuf::new(), ROOT, ROOT)];
        while let Some((path, ours, theirs)) = open.pop() {
            let (Ok(ours), Ok(theirs)) = (self.file(ours), other.file(theirs)) else { continue };
            if let (Body::Directory(ours), Body::Directory(theirs)) = (&ours.body, &theirs.body) {
                let ours = ours.entries();
                let theirs = theirs.entries();
                let names: BTreeSet<&OsString> = ours.keys().chain(theirs.keys()).copied().collect();
                for name in names {
                    let path = path.join(name);
                    match (ours.get(name), theirs.get(name)) {
                        (Some(ours), Some(theirs)) => open.push((path, *ours, *theirs)),
                        (Some(_), None) => {
                            differences.push(Difference { path, kind: DifferenceKind::Removed })
                        }
                        (None, _) => differences.push(Difference { path, kind: DifferenceKind::Added }),
                    }
                }
            }
            differences.extend(difference(&path, ours, theirs));
        }
        differences.sort_by(|one, other| one.path.cmp(&other.path));
        differences
    }
}

/// Ignores the entries of directories.
fn difference(path: &Path, ours: &File, theirs: &File) -> Option<Difference> {
    let mut ranges = Vec::new();
    let is_same = match (&ours.body, &theirs.body) {
        (Body::File(ours), Body::File(theirs)) => {
            ranges = ours.differences(theirs);
            ranges.is_empty()
        }
        (Body::Directory(_), Body::Directory(_)) => true,
        (ours, theirs) => body_hash(ours) == body_hash(theirs),
    };
    if is_same && attributes_hash(ours) == attributes_hash(theirs) {
        return None;
    }
    Some(Difference { path: path.to_owned(), kind: DifferenceKind::Changed { ranges } })
}

impl ContentHash for Arc<File> {
    fn content_hash(&self) -> Option<u64> {
        (0 < self.names).then(|| hash_of(&(body_hash(&self.body), attributes_hash(self))))
    }
}

fn body_hash(body: &Body) -> u64 {
    match body {
        Body::File(contents) => hash_of(&("file", contents.content_hash())),
        Body::Directory(directory) => hash_of(&("directory", directory.content_hash())),
        Body::Link(target) => hash_of(&("link", target)),
        Body::Special { kind, device } => hash_of(&("special", kind, device)),
    }
}

fn attributes_hash(file: &File) -> u64 {
    let attributes = &file.attributes;
    hash_of(&(attributes.permissions, attributes.owner.user, attributes.owner.group, &attributes.extended))
}
