//! The entries of a directory. A clone shares them, and a change copies only a few, however many there are.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::sync::Arc;

use super::FileId;
use crate::shared_map::{ContentHash, SharedMap, hash_of};

/// Number of hash buckets. Empty ones take no memory.
const BUCKETS: u64 = 1 << 15;

/// The entries of a directory.
#[derive(Debug, Clone, Default)]
pub(crate) struct Directory {
    buckets: SharedMap<Bucket>,
    /// Number of entries that are directories.
    pub(super) subdirectories: u32,
}

/// The entries whose names have the same hash. It is never empty.
#[derive(Debug, Clone, Default)]
struct Bucket(Arc<BTreeMap<OsString, FileId>>);

impl Directory {
    pub(super) fn get(&self, name: &OsStr) -> Option<FileId> {
        self.buckets.get(bucket_of(name))?.0.get(name).copied()
    }

    /// Adds, replaces or removes an entry. Returns the file that it named before.
    pub(super) fn set(&mut self, name: &OsStr, file: Option<FileId>) -> Option<FileId> {
        let key = bucket_of(name);
        let mut bucket = self.buckets.get(key).cloned().unwrap_or_default();
        let entries = Arc::make_mut(&mut bucket.0);
        let before = match file {
            Some(file) => entries.insert(name.to_owned(), file),
            None => entries.remove(name),
        };
        let is_empty = entries.is_empty();
        self.buckets.set(key, if is_empty { None } else { Some(bucket) });
        before
    }

    pub(super) fn is_empty(&self) -> bool {
        self.buckets.len() == 0
    }

    /// All entries, sorted by name.
    pub(super) fn entries(&self) -> BTreeMap<&OsString, FileId> {
        self.buckets
            .iter()
            .flat_map(|(_, bucket)| bucket.0.iter())
            .map(|(name, file)| (name, *file))
            .collect()
    }

    pub(super) fn content_hash(&self) -> u64 {
        self.buckets.content_hash()
    }
}

impl ContentHash for Bucket {
    fn content_hash(&self) -> Option<u64> {
        Some(hash_of(&self.0))
    }
}

fn bucket_of(name: &OsStr) -> u64 {
    hash_of(&name) % BUCKETS
}
