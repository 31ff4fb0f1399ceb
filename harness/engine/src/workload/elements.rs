//! A generator for objects to which elements are added: lists, sets, queues and counters.

use histories::Function;
use rand::RngExt;
use rand_chacha::ChaCha12Rng;
use serde_json::Value;

use super::Keys;
use super::readers::Readers;
use crate::generator::{Generator, Op};
use crate::workload::Params;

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
    /// Draws these operations.
    pub(super) fn load(self, params: &Params, mut rng: ChaCha12Rng) -> Box<dyn Generator> {
        let mut keys = Keys::of(params);
        let mut added = 0;
        let readers = Readers::of(params);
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
