//! The configurations that the search has visited.
//!
//! For each event and state, the memo stores the statuses of the open operations, except those that another status dominates: if everything
//! allowed at B was allowed at A, continuing from B is pointless after A.

use std::hash::{Hash, Hasher};

use hashbrown::HashTable;
use rustc_hash::FxHasher;

use super::mask::Mask;

#[derive(Debug)]
pub(super) struct Memo<S, const W: usize> {
    entries: Vec<Entry<S, W>>,
    /// The first entry of each event and state.
    heads: HashTable<u32>,
}

#[derive(Debug)]
struct Entry<S, const W: usize> {
    skip: Mask<W>,
    usable: Mask<W>,
    state: S,
    position: u32,
    /// The next entry of the same event and state, or [`LAST`].
    next: u32,
}

const LAST: u32 = u32::MAX;

/// The first allocation has room for this many entries.
const ENTRIES_FIRST: usize = 64;

/// Entries are numbered by 32 bits. [`Memo::projected_bytes`] reports this limit long before it is reached.
const ENTRIES_MAX: usize = (u32::MAX - (1 << 20)) as usize;

/// The entries grow by one part in this many.
const GROWTH: u64 = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Visit {
    New,
    Dominated,
}

impl<S: Copy + Eq + Hash, const W: usize> Memo<S, W> {
    pub(super) const fn new() -> Self {
        Self { entries: Vec::new(), heads: HashTable::new() }
    }

    /// The memory in bytes after `more` new entries, including the memory needed while it grows; `u64::MAX` if there is no room for them.
    pub(super) fn projected_bytes(&self, more: u64) -> u64 {
        let entries = self.entries.len() as u64 + more;
        if entries >= ENTRIES_MAX as u64 {
            return u64::MAX;
        }
        // A full table is copied into one of twice the size.
        let heads = self.heads.allocation_size() as u64;
        let heads =
            if self.heads.len() as u64 + more <= self.heads.capacity() as u64 { heads } else { 3 * heads };
        let room = (self.entries.capacity() as u64).max(entries + entries / GROWTH);
        room * size_of::<Entry<S, W>>() as u64 + heads
    }

    /// Drops the half of the positions with the earliest events: either all positions of an event or none.
    pub(super) fn forget(&mut self) {
        if self.entries.is_empty() {
            return;
        }
        let mut positions: Vec<u32> = self.entries.iter().map(|entry| entry.position).collect();
        let middle = positions.len() / 2;
        let cut = positions.select_nth_unstable(middle).1.saturating_add(1);
        // The links between the entries have to be rebuilt.
        let kept: Vec<Entry<S, W>> = self.entries.extract_if(.., |entry| entry.position >= cut).collect();
        self.entries = Vec::new();
        self.heads = HashTable::new();
        for entry in kept {
            let hash = hash_of(entry.position, entry.state);
            let entries = &self.entries;
            let same = |&head: &u32| {
                let head = &entries[head as usize];
                head.position == entry.position && head.state == entry.state
            };
            let head = self.heads.find(hash, same).copied();
            self.add(hash, head, Entry { next: LAST, ..entry });
        }
    }

    /// Stores the position, unless a stored one allows at least as much.
    pub(super) fn visit(&mut self, position: u32, state: S, skip: Mask<W>, usable: Mask<W>) -> Visit {
        let hash = hash_of(position, state);
        let entries = &self.entries;
        let same = |&head: &u32| {
            let head = &entries[head as usize];
            head.position == position && head.state == state
        };
        let head = self.heads.find(hash, same).copied();
        let mut at = head;
        while let Some(index) = at {
            let entry = &mut self.entries[index as usize];
            if entry.skip.contains(&skip) && entry.usable.contains(&usable) {
                return Visit::Dominated;
            }
            if skip.contains(&entry.skip) && usable.contains(&entry.usable) {
                // The new one allows more and replaces the old one.
                entry.skip = skip;
                entry.usable = usable;
                return Visit::New;
            }
            at = (entry.next != LAST).then_some(entry.next);
        }
        self.add(hash, head, Entry { skip, usable, state, position, next: LAST });
        Visit::New
    }

    fn add(&mut self, hash: u64, head: Option<u32>, mut entry: Entry<S, W>) {
        let index = u32::try_from(self.entries.len()).expect("the search gives up at ENTRIES_MAX");
        if self.entries.len() == self.entries.capacity() {
            self.entries.reserve_exact(self.entries.len() / GROWTH as usize + ENTRIES_FIRST);
        }
        match head {
            Some(head) => {
                let first = &mut self.entries[head as usize];
                entry.next = first.next;
                first.next = index;
                self.entries.push(entry);
            }
            None => {
                self.entries.push(entry);
                let entries = &self.entries;
                self.heads.insert_unique(hash, index, |&head| {
                    let head = &entries[head as usize];
                    hash_of(head.position, head.state)
                });
            }
        }
    }
}

fn hash_of<S: Hash>(position: u32, state: S) -> u64 {
    let mut hasher = FxHasher::default();
    position.hash(&mut hasher);
    state.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mask(slots: &[u16]) -> Mask<1> {
        let mut mask = Mask::EMPTY;
        slots.iter().for_each(|&slot| mask.add(slot));
        mask
    }

    #[test]
    fn only_what_allows_no_more_is_dominated() {
        let mut memo = Memo::<u32, 1>::new();
        let mut visit = |position, state, skip: &[u16], usable: &[u16]| {
            memo.visit(position, state, mask(skip), mask(usable))
        };
        assert_eq!(visit(1, 7, &[0], &[1]), Visit::New);
        assert_eq!(visit(1, 7, &[0], &[1]), Visit::Dominated);
        assert_eq!(visit(1, 7, &[], &[1]), Visit::Dominated);
        assert_eq!(visit(1, 7, &[1], &[0]), Visit::New, "neither allows more");
        assert_eq!(visit(1, 7, &[0, 1], &[1]), Visit::New);
        assert_eq!(visit(1, 7, &[0, 1], &[]), Visit::Dominated);
        assert_eq!(visit(2, 7, &[0], &[1]), Visit::New);
        assert_eq!(visit(1, 8, &[0], &[1]), Visit::New);
        assert_eq!(visit(1, 7, &[1], &[0]), Visit::Dominated, "still kept beside the others");
    }

    #[test]
    fn the_earliest_places_are_dropped_first() {
        let mut memo = Memo::<u8, 1>::new();
        let mask = |slot: u16| {
            let mut mask = Mask::EMPTY;
            mask.add(slot);
            mask
        };
        let indexes = || (0..20).flat_map(|position| [0, 1].map(|slot| (position, slot)));
        for (position, slot) in indexes() {
            assert_eq!(memo.visit(position, 7, mask(slot), mask(slot)), Visit::New);
        }
        let before = memo.projected_bytes(0);
        memo.forget();
        assert!(memo.projected_bytes(0) < before);
        for (position, slot) in indexes() {
            let expected = if position <= 10 { Visit::New } else { Visit::Dominated };
            assert_eq!(memo.visit(position, 7, mask(slot), mask(slot)), expected, "{position}");
        }
        (0..8).for_each(|_| memo.forget());
        assert_eq!(memo.projected_bytes(0), 0, "no place is left to drop");
    }
}
