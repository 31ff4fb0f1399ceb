//! How long the operations of clients take, as measured during the run.
//!
//! Only the first operations count. Otherwise faults that delay operations would make later faults longer and longer.

use std::time::Duration;

/// The first 15 reads count, and the first 15 writes.
const SAMPLES_MAX: usize = 15;

/// Whether an operation changes anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    Read,
    Write,
}

/// The times of successful operations, in ascending order.
#[derive(Debug, Default)]
pub(super) struct Latency {
    reads: Vec<Duration>,
    writes: Vec<Duration>,
}

impl Latency {
    pub(super) fn add(&mut self, access: Access, took: Duration) {
        let samples = match access {
            Access::Read => &mut self.reads,
            Access::Write => &mut self.writes,
        };
        if samples.len() < SAMPLES_MAX {
            samples.push(took);
            samples.sort_unstable();
        }
    }

    /// A time in which a client can finish the operation in progress, and then a whole one, with a margin.
    pub(super) fn time_for_an_operation(&self) -> Duration {
        3 * median(&self.reads).max(median(&self.writes))
    }
}

fn median(sorted: &[Duration]) -> Duration {
    sorted.get(sorted.len() / 2).copied().unwrap_or_default()
}
