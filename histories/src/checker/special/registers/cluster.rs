//! The operations on one value, and a table that finds them by the value.

use crate::values::Symbol;

/// The operations on one value.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cluster {
    pub(super) value: Symbol,
    /// None for the initial value.
    pub(super) writer: Link,
    /// The cluster whose value the writer replaced, if it is a compare-and-set.
    pub(super) parent: Link,
    /// The cluster whose writer replaced this value by a compare-and-set.
    pub(super) child: Link,
    /// Whether the writer definitely took effect.
    pub(super) effective: bool,
    /// For a writer of unknown outcome: the operation that proves that it took effect.
    pub(super) seen_by: Link,
    /// The read that returned first, and the one that was called last.
    pub(super) first_read: Link,
    pub(super) last_read: Link,
    /// The number of reads.
    pub(super) reads: u32,
}

impl Cluster {
    pub(super) const fn new(value: Symbol, writer: Link) -> Self {
        Self {
            value,
            writer,
            parent: Link::NONE,
            child: Link::NONE,
            effective: false,
            seen_by: Link::NONE,
            first_read: Link::NONE,
            last_read: Link::NONE,
            reads: 0,
        }
    }
}

/// An index or none, in four bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Link(u32);

impl Link {
    pub(super) const NONE: Self = Self(u32::MAX);

    pub(super) fn to(index: usize) -> Self {
        Self(u32::try_from(index).expect("events are limited to EVENTS_MAX"))
    }

    pub(super) fn get(self) -> Option<usize> {
        (self != Self::NONE).then_some(self.0 as usize)
    }
}

/// Finds the cluster of a value by open addressing with linear probing. The table is reused for the next
/// register, so that it stays in the cache.
#[derive(Debug, Default)]
pub(in crate::checker) struct ClusterTable {
    /// A power of two slots, at least half of them empty.
    slots: Vec<(Symbol, Link)>,
}

/// 2^32 divided by the golden ratio: its multiples spread adjacent numbers (Knuth, volume 3, 6.4).
const SPREAD: u32 = 0x9e37_79b9;

impl ClusterTable {
    /// Empties the table and makes room for `clusters_max` values.
    pub(super) fn clear(&mut self, clusters_max: usize) {
        self.slots.clear();
        let size = (clusters_max * 2).next_power_of_two().max(2);
        self.slots.resize(size, (Symbol::NULL, Link::NONE));
    }

    pub(super) fn find(&self, value: Symbol) -> Option<usize> {
        self.slots[self.slot(value)].1.get()
    }

    /// Stores the index of a cluster, and returns the previous one of this value.
    pub(super) fn set(&mut self, value: Symbol, index: usize) -> Option<usize> {
        let slot = self.slot(value);
        std::mem::replace(&mut self.slots[slot], (value, Link::to(index))).1.get()
    }

    /// The slot of `value`, or the empty one where it belongs.
    fn slot(&self, value: Symbol) -> usize {
        let mask = self.slots.len() - 1;
        let bits = self.slots.len().trailing_zeros();
        let mut slot = (value.number().wrapping_mul(SPREAD) >> (32 - bits)) as usize;
        while self.slots[slot].1 != Link::NONE && self.slots[slot].0 != value {
            slot = (slot + 1) & mask;
        }
        slot
    }
}
