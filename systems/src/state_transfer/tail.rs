//! The last entries of a log, which are kept for nodes that lag a little.
//!
//! Every slot has a digest of everything up to it, so two logs that agree in one slot also agree in all slots before it.

use std::collections::VecDeque;

use replication::service::Digest;
use serde::{Deserialize, Serialize};

use crate::slot::Slot;
use crate::state_transfer::fitting;

/// The entries after a base, in order.
#[derive(Debug, Clone)]
pub struct Tail<E> {
    base: Base,
    kept: VecDeque<Kept<E>>,
    bytes: usize,
}

/// The point after which a log begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Base {
    /// The last slot that is no longer in the log.
    pub op: Slot,
    /// Digest of the log through that slot.
    pub prefix: Digest,
}

#[derive(Debug, Clone)]
struct Kept<E> {
    entry: E,
    /// Its encoded size.
    bytes: usize,
    /// Digest of the log through this entry.
    prefix: Digest,
}

impl<E: Clone> Tail<E> {
    /// A log without entries after `base`.
    pub const fn new(base: Base) -> Self {
        Self { base, kept: VecDeque::new(), bytes: 0 }
    }

    /// The last slot that has an entry, or the base.
    pub fn op(&self) -> Slot {
        self.base.op.plus(self.kept.len())
    }

    /// The point after which it begins.
    pub const fn base(&self) -> Base {
        self.base
    }

    /// The entry at `op`, if it is kept.
    pub fn get(&self, op: Slot) -> Option<&E> {
        self.at(op).map(|kept| &kept.entry)
    }

    /// The digest of the log up to `op`, if that slot is the base or kept.
    pub fn prefix(&self, op: Slot) -> Option<Digest> {
        if op == self.base.op {
            return Some(self.base.prefix);
        }
        self.at(op).map(|kept| kept.prefix)
    }

    /// The encoded size of the entry in `op`, in bytes; zero if it is not kept.
    pub fn bytes_at(&self, op: Slot) -> usize {
        self.at(op).map_or(0, |kept| kept.bytes)
    }

    /// The encoded size of the entries after `op`, in bytes.
    pub fn bytes_after(&self, op: Slot) -> usize {
        self.kept.range(self.index_after(op)..).map(|kept| kept.bytes).sum()
    }

    /// The encoded size of all entries, in bytes.
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Appends `entry`, whose encoded size is `bytes`. `prefix` is the digest of the log through it.
    pub fn keep(&mut self, entry: E, bytes: usize, prefix: Digest) {
        self.bytes += bytes;
        self.kept.push_back(Kept { entry, bytes, prefix });
    }

    /// Drops everything after `op`.
    pub fn truncate(&mut self, op: Slot) {
        self.bytes -= self.bytes_after(op);
        self.kept.truncate(op.since(self.base.op));
    }

    /// Drops everything through `op`, which becomes the base.
    pub fn forget_through(&mut self, op: Slot) {
        self.forget_while(|tail| tail.base.op < op);
    }

    /// Drops the oldest entry as long as the rest `is_too_long`.
    pub fn forget_while(&mut self, is_too_long: impl Fn(&Self) -> bool) {
        while is_too_long(self)
            && let Some(Kept { bytes, prefix, .. }) = self.kept.pop_front()
        {
            self.bytes -= bytes;
            self.base = Base { op: self.base.op.next(), prefix };
        }
    }

    /// The entries after `op`: at most `bytes_max` bytes, unless the first entry alone is larger. `None` if the log begins later.
    pub fn after(&self, op: Slot, bytes_max: usize) -> Option<Vec<E>> {
        if op < self.base.op {
            return None;
        }
        let kept = self.kept.range(self.index_after(op)..);
        Some(fitting(kept.map(|kept| (kept.entry.clone(), kept.bytes)), bytes_max).collect())
    }

    /// The entries after `op` that are kept, each with the digest of the log up to it.
    pub fn prefixes_after(&self, op: Slot) -> impl Iterator<Item = (&E, Digest)> {
        let kept = self.kept.range(self.index_after(op)..);
        kept.map(|kept| (&kept.entry, kept.prefix))
    }

    fn at(&self, op: Slot) -> Option<&Kept<E>> {
        let index = op.since(self.base.op).checked_sub(1)?;
        self.kept.get(index)
    }

    fn index_after(&self, op: Slot) -> usize {
        op.since(self.base.op).min(self.kept.len())
    }
}
