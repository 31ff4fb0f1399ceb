//! Snapshots. They allow a replica to drop the beginning of its log, and are sent to replicas that lack entries which the log no longer
//! has.
//!
//! A snapshot is taken when the commands executed since the last one have at least its size. So snapshots take a constant share of the
//! work, however large the store is.

use crate::slot::Slot;
use crate::state_transfer::Whole;
use crate::vr::CHECKPOINT_BYTES;
use crate::vr::log::Base;

/// The last snapshot.
#[derive(Debug, Clone)]
pub(super) struct Checkpoint {
    /// The last slot that it includes.
    pub(super) base: Base,
    /// The state after that slot.
    pub(super) whole: Whole,
    /// The size of the commands executed since, in bytes.
    bytes_since: u64,
}

impl Default for Checkpoint {
    fn default() -> Self {
        Self::new(Base::default(), Whole::new(Vec::new()))
    }
}

impl Checkpoint {
    pub(super) const fn new(base: Base, whole: Whole) -> Self {
        Self { base, whole, bytes_since: 0 }
    }

    /// A command of `bytes` bytes was executed.
    pub(super) fn note(&mut self, bytes: usize) {
        self.bytes_since += bytes as u64;
    }

    pub(super) fn is_due(&self, commit: Slot, ops: usize) -> bool {
        let enough = ops <= commit.since(self.base.op) || CHECKPOINT_BYTES as u64 <= self.bytes_since;
        enough && self.whole.len() <= self.bytes_since
    }
}
