//! The keys of the operations: a few at a time, each for a limited number of operations.
//!
//! Histories are checked key by key, and the cost of a check grows with the number of operations on a key. So a key is replaced by a
//! fresh one after some time.

use histories::Key;
use rand::RngExt;
use rand_chacha::ChaCha12Rng;

use crate::workload::Params;

/// The keys in use, each with the number of operations on it.
#[derive(Debug)]
pub(super) struct Keys {
    in_use: Vec<(Key, u64)>,
    /// Operations on a key before a fresh one replaces it.
    ops_per_key: u64,
    born: u64,
}

impl Keys {
    pub(super) fn of(params: &Params) -> Self {
        let mut keys = Self { in_use: Vec::new(), ops_per_key: params.ops_per_key, born: 0 };
        keys.in_use = (0..params.keys).map(|_| (keys.fresh(), 0)).collect();
        keys
    }

    /// Draws the key for the next operation.
    pub(super) fn draw(&mut self, rng: &mut ChaCha12Rng) -> Key {
        let index = rng.random_range(0..self.in_use.len());
        self.used(index)
    }

    /// The same, but each key is drawn half as often as the one before it.
    pub(super) fn draw_skewed(&mut self, rng: &mut ChaCha12Rng) -> Key {
        let last = self.in_use.len() - 1;
        let index = (0..last).find(|_| rng.random_range(0..2) == 0).unwrap_or(last);
        self.used(index)
    }

    /// A key that no operation has used. It is the one that replaces a key next, so the final reads get at most one more.
    pub(super) fn unused(&self) -> Key {
        Key::from(format!("k{}", self.born + 1).as_str())
    }

    fn used(&mut self, index: usize) -> Key {
        let (key, used) = &mut self.in_use[index];
        *used += 1;
        let drawn = key.clone();
        if *used == self.ops_per_key {
            self.in_use[index] = (self.fresh(), 0);
        }
        drawn
    }

    fn fresh(&mut self) -> Key {
        self.born += 1;
        Key::from(format!("k{}", self.born).as_str())
    }
}
