//! The version order of every key, with the writer and the readers of each version.
//!
//! A key's versions occupy consecutive *slots*, starting with the initial version.

use std::ops::Range;

use crate::transactions::history::{Access, History, Key, Status, TxnId, Version, id};

/// No transaction, or no slot.
pub(crate) const NONE: u32 = u32::MAX;

/// The known order of all versions.
#[derive(Debug, Default)]
pub(crate) struct VersionOrder {
    /// The writer of each slot; [`NONE`] for initial versions.
    pub(crate) writers: Vec<u32>,
    /// The version in each slot.
    pub(crate) versions: Vec<Version>,
    /// Whether a slot is the last one of its key.
    pub(crate) lasts: Vec<bool>,
    /// For each access: the slot that a read returned, or that a write made. [`NONE`] if that is unknown, or the transaction itself wrote what
    /// it read.
    pub(crate) slots: Vec<u32>,
    /// The readers of all slots, and where each slot's part starts.
    pub(crate) readers: Vec<u32>,
    pub(crate) readers_from: Vec<u32>,
    /// The writers of versions that no read observed. These follow all other versions of their key, in an unknown order. Grouped by key,
    /// and sorted within a key.
    pub(crate) unobserved: Vec<u32>,
    /// Each key's range in `unobserved`.
    pub(crate) unobserved_ranges: Vec<Range<u32>>,
    /// The key of each slot.
    pub(crate) keys: Vec<u32>,
}

/// The slot that an unobserved write gets when the order is completed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct NewSlot {
    key: Key,
    txn: u32,
    slot: u32,
}

impl VersionOrder {
    /// An empty order with room for this many slots.
    pub(crate) fn with_capacity(slots: usize) -> Self {
        Self {
            writers: Vec::with_capacity(slots),
            versions: Vec::with_capacity(slots),
            lasts: Vec::with_capacity(slots),
            keys: Vec::with_capacity(slots),
            ..Self::default()
        }
    }

    /// Builds the index of readers from pairs of slot and reader, which must be sorted by reader.
    pub(crate) fn index_readers(&mut self, reads: &[(u32, TxnId)]) {
        let mut from = vec![0_u32; self.writers.len() + 2];
        reads.iter().for_each(|(slot, _)| from[*slot as usize + 2] += 1);
        for slot in 2..from.len() {
            from[slot] += from[slot - 1];
        }
        let mut readers = vec![0; reads.len()];
        for (slot, txn) in reads {
            let next = &mut from[*slot as usize + 1];
            readers[*next as usize] = txn.0;
            *next += 1;
        }
        self.readers = readers;
        self.readers_from = from;
    }

    /// Whether a transaction committed, or one of its writes was read.
    pub(crate) fn took_effect(&self, history: &History, txn: TxnId) -> bool {
        match history.status(txn) {
            Status::Committed => true,
            Status::Aborted => false,
            Status::Unknown => history.positions(txn).any(|position| self.slots[position] != NONE),
        }
    }

    /// The same order with slots for the unobserved writes too, sorted by the `ranks` of their transactions.
    pub(crate) fn completed(&self, history: &History, ranks: &[u32]) -> Self {
        let mut order = Self::default();
        let mut moved = Vec::with_capacity(self.writers.len());
        let mut last: Vec<NewSlot> = Vec::with_capacity(self.unobserved.len());
        for slot in 0..self.slot_count() {
            let key = Key(self.keys[slot as usize]);
            moved.push(order.slot_count());
            order.add_slot(key, self.versions[slot as usize], self.writers[slot as usize]);
            if self.lasts[slot as usize] {
                let mut writers = self.unobserved_after(slot).to_vec();
                writers.sort_unstable_by_key(|txn| ranks[*txn as usize]);
                for txn in writers {
                    last.push(NewSlot { key, txn, slot: order.slot_count() });
                    order.add_slot(key, Version::INITIAL, txn);
                }
                *order.lasts.last_mut().expect("every key has a slot") = true;
                order.unobserved_ranges.push(0..0);
            }
        }
        last.sort_unstable();
        order.slots = vec![NONE; self.slots.len()];
        let mut reads = Vec::new();
        for txn in history.ids() {
            for position in history.positions(txn) {
                let slot = self.slots[position];
                let access = history.access(position);
                let is_write = matches!(access, Access::Append(..) | Access::Write(..));
                let unread = || {
                    let found = last.binary_search_by_key(&(access.key(), txn.0), |new| (new.key, new.txn));
                    match found {
                        Ok(found) if is_write => last[found].slot,
                        _ => NONE,
                    }
                };
                let slot = moved.get(slot as usize).copied().unwrap_or_else(unread);
                order.slots[position] = slot;
                if !is_write && slot != NONE {
                    reads.push((slot, txn));
                }
            }
        }
        order.index_readers(&reads);
        order
    }

    pub(crate) fn readers_of(&self, slot: u32) -> &[u32] {
        let slot = slot as usize;
        &self.readers[self.readers_from[slot] as usize..self.readers_from[slot + 1] as usize]
    }

    /// The unobserved writers of the key of `slot`.
    pub(crate) fn unobserved_after(&self, slot: u32) -> &[u32] {
        let range = &self.unobserved_ranges[self.keys[slot as usize] as usize];
        &self.unobserved[range.start as usize..range.end as usize]
    }

    /// The range of `unobserved` that contains `position`.
    pub(crate) fn unobserved_range_at(&self, position: u32) -> &Range<u32> {
        &self.unobserved_ranges[self.unobserved_ranges.partition_point(|range| range.end <= position)]
    }

    pub(crate) fn unobserved_start(&self, slot: u32) -> u32 {
        self.unobserved_ranges[self.keys[slot as usize] as usize].start
    }

    pub(crate) fn add_slot(&mut self, key: Key, version: Version, writer: u32) {
        self.versions.push(version);
        self.writers.push(writer);
        self.lasts.push(false);
        self.keys.push(key.0);
    }

    pub(crate) fn slot_count(&self) -> u32 {
        id(self.writers.len())
    }
}
