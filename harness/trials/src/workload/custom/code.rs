//! A custom workload that is written in Rust instead of in a file.

use std::fmt::Debug;

use histories::{History, Limits, Verdict};
use rand_chacha::ChaCha12Rng;

use crate::generator::Generator;

/// Generates and judges the operations of a custom workload.
pub trait WorkloadCode: Debug + Send + Sync {
    /// The operations of one run.
    fn generator(&self, rng: ChaCha12Rng) -> Box<dyn Generator>;

    /// Whether the answers in `history` are right.
    fn judge(&self, history: &History, limits: &Limits<'_>) -> Verdict;
}
