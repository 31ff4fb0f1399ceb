//! What a user's generator can use to choose an operation.

use std::ops::Range;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha12Rng;
use replication::ClientId;

use crate::operation::Operation;

/// Random choices from the seed of a run, for the next operation of one client.
#[derive(Debug)]
pub struct Draw<'a, O: Operation> {
    pub(crate) client: ClientId,
    pub(crate) rng: &'a mut ChaCha12Rng,
    pub(crate) last_unique: &'a mut u64,
    pub(crate) previous: Option<&'a (O, O::Answer)>,
}

impl<'a, O: Operation> Draw<'a, O> {
    /// The client that will do the operation.
    #[must_use]
    pub const fn client(&self) -> ClientId {
        self.client
    }

    /// Its last operation that was answered, and the answer.
    #[must_use]
    pub const fn previous(&self) -> Option<&'a (O, O::Answer)> {
        self.previous
    }

    /// A random number in `range`.
    ///
    /// # Panics
    /// When the range is empty.
    pub fn number(&mut self, range: Range<u64>) -> u64 {
        self.rng.random_range(range)
    }

    /// One of `choices` at random.
    ///
    /// # Panics
    /// When there are none.
    pub fn one_of<T: Clone>(&mut self, choices: &[T]) -> T {
        choices.choose(self.rng).expect("there is nothing to choose from").clone()
    }

    /// A positive number that the run has not had before. Unique values make a history much faster to check and easier to read.
    pub const fn unique(&mut self) -> u64 {
        *self.last_unique += 1;
        *self.last_unique
    }
}
