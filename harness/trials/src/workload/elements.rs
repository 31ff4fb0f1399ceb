//! A load for objects to which elements are added: lists, sets, queues and counters.

use histories::Function;
use rand::RngExt;
use rand_chacha::ChaCha12Rng;
use serde_json::Value;

use super::Keys;
use super::readers::Readers;
use crate::Test;
use crate::generator::{Generator, Op};

/// The operations of a kind of object.
pub(super) struct Elements {
    /// Adds an element.
    pub(super) add: Function,
    pub(super) look: Option<ReadOp>,
    /// What `add` adds, given a number that was never used before.
    pub(super) element: fn(u64) -> Value,
}

/// Reads the object, or takes an element out.
pub(super) struct ReadOp {
    pub(super) f: Function,
    /// Its share among the operations of a process that does not only read.
    pub(super) percent: u32,
}

impl Elements {
    /// Draws these operations for the keys of `test`.
    pub(super) fn load(self, test: &Test, mut rng: ChaCha12Rng) -> Box<dyn Generator> {
        let (mut keys, mut added) = (Keys::of(test), 0);
        let readers = Readers::of(test);
        Box::new(move |process| {
            let key = keys.draw(&mut rng);
            // A process that only takes elements from a queue would empty it.
            if let Some(ReadOp { f, percent }) = self.look
                && (f == Function::Read && readers.includes(process) || rng.random_range(0..100) < percent)
            {
                return Op { f, key, value: Value::Null };
            }
            added += 1;
            Op { f: self.add, key, value: (self.element)(added) }
        })
    }
}
