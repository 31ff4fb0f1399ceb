//! Different values, numbered in the order in which they were found.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

/// Different values, each with its hash.
#[derive(Debug)]
pub(crate) struct Collection<T> {
    found: Vec<Found<T>>,
    numbers: HashMap<u64, u32, FxBuildHasher>,
}

#[derive(Debug)]
struct Found<T> {
    it: T,
    hash: u64,
}

impl<T> Collection<T> {
    pub(crate) fn new() -> Self {
        Self { found: Vec::new(), numbers: HashMap::default() }
    }

    /// Adds `it`, unless there is a value with this hash. Returns the number of the value.
    pub(crate) fn enter(&mut self, hash: u64, it: T) -> u32 {
        *self.numbers.entry(hash).or_insert_with(|| {
            self.found.push(Found { it, hash });
            self.found.len() as u32 - 1
        })
    }

    pub(crate) fn get(&self, number: u32) -> &T {
        &self.found[number as usize].it
    }

    pub(crate) fn hash(&self, number: u32) -> u64 {
        self.found[number as usize].hash
    }

    pub(crate) const fn len(&self) -> usize {
        self.found.len()
    }
}
