//! The keys that the operations of a run have used.

use hashbrown::HashSet;
use histories::Key;
use rustc_hash::FxBuildHasher;

/// Number of keys that are read after a change of primary.
const RECENT_KEYS: usize = 5;

/// All keys that were used, in the order of their first use.
#[derive(Debug, Default)]
pub(super) struct UsedKeys {
    pub(super) keys: Vec<Key>,
    known: HashSet<Key, FxBuildHasher>,
}

impl UsedKeys {
    pub(super) fn note(&mut self, key: &Key) {
        if !self.known.contains(key) {
            self.known.insert(key.clone());
            self.keys.push(key.clone());
        }
    }

    /// One of the last keys, another one for each of the next clients.
    pub(super) fn recent(&self, client_index: u64) -> Option<&Key> {
        let first = self.keys.len().saturating_sub(RECENT_KEYS);
        self.keys[first..].iter().cycle().nth(client_index as usize % RECENT_KEYS)
    }
}
