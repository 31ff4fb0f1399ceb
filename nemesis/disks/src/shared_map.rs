//! A map whose clones share their unchanged parts, so that a copy of a disk costs little however large the disk is.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::RangeInclusive;
use std::sync::{Arc, OnceLock};

/// This many adjacent keys form a chunk, which is copied when one of its values changes.
const CHUNK_KEYS: u64 = 128;

/// A copy-on-write map from numbers to values that are cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct SharedMap<V> {
    chunks: BTreeMap<u64, Arc<Chunk<V>>>,
    len: u64,
}

#[derive(Debug, Clone)]
struct Chunk<V> {
    values: BTreeMap<u64, V>,
    hash: OnceLock<u64>,
}

/// A value that contributes to the hash of a [`SharedMap`].
pub(crate) trait ContentHash {
    /// `None` if the value is equivalent to a missing one.
    fn content_hash(&self) -> Option<u64>;
}

impl<V> Default for SharedMap<V> {
    fn default() -> Self {
        Self { chunks: BTreeMap::new(), len: 0 }
    }
}

impl<V: Clone> SharedMap<V> {
    pub(crate) fn len(&self) -> u64 {
        self.len
    }

    pub(crate) fn chunk_count(&self) -> u64 {
        self.chunks.len() as u64
    }

    pub(crate) fn get(&self, key: u64) -> Option<&V> {
        self.chunks.get(&(key / CHUNK_KEYS))?.values.get(&key)
    }

    pub(crate) fn get_mut(&mut self, key: u64) -> Option<&mut V> {
        values_to_change(self.chunks.get_mut(&(key / CHUNK_KEYS))?).get_mut(&key)
    }

    /// Inserts or removes a value, and returns the previous one.
    pub(crate) fn set(&mut self, key: u64, value: Option<V>) -> Option<V> {
        let empty = || Arc::new(Chunk { values: BTreeMap::new(), hash: OnceLock::new() });
        let values = values_to_change(self.chunks.entry(key / CHUNK_KEYS).or_insert_with(empty));
        self.len += u64::from(value.is_some());
        let before = match value {
            Some(value) => values.insert(key, value),
            None => values.remove(&key),
        };
        self.len -= u64::from(before.is_some());
        if values.is_empty() {
            self.chunks.remove(&(key / CHUNK_KEYS));
        }
        before
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (u64, &V)> {
        self.range(0..=u64::MAX)
    }

    pub(crate) fn range(&self, keys: RangeInclusive<u64>) -> impl Iterator<Item = (u64, &V)> {
        let chunks = self.chunks.range(keys.start() / CHUNK_KEYS..=keys.end() / CHUNK_KEYS);
        chunks.flat_map(move |(_, chunk)| chunk.values.range(keys.clone())).map(|(key, value)| (*key, value))
    }

    /// The keys of both maps, except for those in chunks that they share.
    pub(crate) fn unshared_keys(&self, other: &Self) -> BTreeSet<u64> {
        let mut keys = BTreeSet::new();
        for (ours, theirs) in [(self, other), (other, self)] {
            for (number, chunk) in &ours.chunks {
                if !theirs.chunks.get(number).is_some_and(|their_chunk| Arc::ptr_eq(chunk, their_chunk)) {
                    keys.extend(chunk.values.keys());
                }
            }
        }
        keys
    }
}

impl<V: ContentHash> SharedMap<V> {
    /// A hash of all keys and values. Only chunks that have changed are read again.
    pub(crate) fn content_hash(&self) -> u64 {
        let chunks = self.chunks.values();
        chunks.map(|chunk| *chunk.hash.get_or_init(|| chunk.compute_hash())).fold(0, u64::wrapping_add)
    }
}

impl<V: ContentHash> Chunk<V> {
    fn compute_hash(&self) -> u64 {
        let hashes =
            self.values.iter().filter_map(|(key, value)| Some(hash_of(&(key, value.content_hash()?))));
        hashes.fold(0, u64::wrapping_add)
    }
}

fn values_to_change<V: Clone>(chunk: &mut Arc<Chunk<V>>) -> &mut BTreeMap<u64, V> {
    let chunk = Arc::make_mut(chunk);
    chunk.hash.take();
    &mut chunk.values
}

/// A hash that is the same in every run of one build.
pub(crate) fn hash_of(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
