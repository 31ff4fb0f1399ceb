//! Finds the numbers of things that are stored elsewhere. Each entry has a part of its hash, so the table grows without reading those things,
//! which would miss the cache once for each.

use hashbrown::HashTable;

/// Numbers of type `T`, by the hashes of what they stand for.
#[derive(Debug, Clone)]
pub(crate) struct Lookup<T>(HashTable<(u32, T)>);

impl<T> Default for Lookup<T> {
    fn default() -> Self {
        Self(HashTable::new())
    }
}

impl<T: Copy> Lookup<T> {
    /// The number with this `hash` that `is_same` accepts.
    #[inline]
    pub(crate) fn find(&self, hash: u64, is_same: impl Fn(T) -> bool) -> Option<T> {
        let short = hash as u32;
        let entry = self.0.find(spread(short), |&(known, number)| known == short && is_same(number));
        entry.map(|&(_, number)| number)
    }

    /// Adds a number that [`Self::find`] did not find.
    #[inline]
    pub(crate) fn insert(&mut self, hash: u64, number: T) {
        let short = hash as u32;
        self.0.insert_unique(spread(short), (short, number), |&(known, _)| spread(known));
    }
}

/// The table uses both the lowest and the highest bits.
fn spread(short: u32) -> u64 {
    u64::from(short) << 32 | u64::from(short)
}
