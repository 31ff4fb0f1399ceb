//! Interns values: each distinct one gets a number, in the order in which they were found.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

/// Different values, each with its hash.
#[derive(Debug)]
pub(crate) struct Interner<T> {
    values: Vec<T>,
    hashes: Vec<u64>,
    numbers: HashMap<u64, u32, FxBuildHasher>,
}

impl<T> Interner<T> {
    pub(crate) fn new() -> Self {
        Self { values: Vec::new(), hashes: Vec::new(), numbers: HashMap::default() }
    }

    /// Adds `it`, unless there is a value with this hash. Returns the number of the value.
    pub(crate) fn enter(&mut self, hash: u64, it: T) -> u32 {
        *self.numbers.entry(hash).or_insert_with(|| {
            self.values.push(it);
            self.hashes.push(hash);
            self.values.len() as u32 - 1
        })
    }

    pub(crate) fn get(&self, number: u32) -> &T {
        &self.values[number as usize]
    }

    pub(crate) fn hash(&self, number: u32) -> u64 {
        self.hashes[number as usize]
    }

    pub(crate) const fn len(&self) -> usize {
        self.values.len()
    }
}
