//! Derives the version order of lists. The longest read of a key shows the order of its appends, and every other read must be a prefix of
//! it.

use std::collections::BTreeSet;

use crate::transactions::finding::{Proof, ReadFindings};
use crate::transactions::history::{Access, History, Key, Start, Status, TxnId, Version, id};
use crate::transactions::lists::earliest::{self, Longest};
use crate::transactions::phenomenon::Phenomenon;
use crate::transactions::version_order::{NONE, VersionOrder};

/// The version order of a history, and the reads that contradict every order.
pub(crate) struct Lists<'a> {
    history: &'a History,
    /// The longest list of each key.
    longest: Vec<&'a [Version]>,
    /// The transaction that read it.
    readers: Vec<TxnId>,
    /// The transaction that appended each version, or [`NONE`].
    appenders: Vec<u32>,
    /// The number of elements in the longest list before the first aborted one.
    committed_prefix_len: Vec<usize>,
    /// The number of elements in the longest list that were there initially, unless a read returned fewer.
    initial: Vec<usize>,
    /// Whether its transaction appended more to the same key.
    is_intermediate: Vec<bool>,
    /// What its transaction appended to the same key just before; [`Version::INITIAL`] for nothing.
    previous: Vec<Version>,
    /// The slot that each version made.
    made: Vec<u32>,
    /// The first slot of each key.
    bases: Vec<u32>,
    pub(crate) order: VersionOrder,
    pub(crate) findings: ReadFindings,
}

/// What a transaction did to a key so far.
#[derive(Debug, Clone, Copy)]
struct Seen {
    txn: u32,
    appended: u32,
    /// The last version that it made, and its slot.
    last: Version,
    made: u32,
    read: u32,
}

impl Seen {
    const fn nothing(txn: u32) -> Self {
        Self { txn, appended: 0, last: Version::INITIAL, made: NONE, read: NONE }
    }
}

/// The reads of each slot, and the appends that no read observed.
struct Placed {
    reads: Vec<(u32, TxnId)>,
    unread: Vec<(Key, TxnId)>,
}

impl<'a> Lists<'a> {
    /// Derives the order. The error is an element that was appended twice, so that its writer is ambiguous.
    pub(crate) fn of(history: &'a History) -> Result<Self, Version> {
        let keys = history.key_count();
        let mut lists = Self {
            history,
            longest: vec![&[]; keys],
            readers: vec![TxnId(NONE); keys],
            appenders: vec![NONE; history.version_count()],
            committed_prefix_len: Vec::with_capacity(keys),
            initial: Vec::with_capacity(keys),
            is_intermediate: vec![false; history.version_count()],
            previous: vec![Version::INITIAL; history.version_count()],
            made: vec![NONE; history.version_count()],
            bases: Vec::with_capacity(keys),
            order: VersionOrder::with_capacity(history.version_count() + keys),
            findings: ReadFindings::default(),
        };
        lists.find_appenders()?;
        lists.find_longest();
        lists.number_slots();
        let Placed { reads, unread } = lists.place_accesses();
        lists.order.index_readers(&reads);
        lists.find_unobserved(unread);
        let longest = Longest { lists: &lists.longest, readers: &lists.readers };
        earliest::anchor(history, longest, &mut lists.findings.all);
        Ok(lists)
    }

    fn find_longest(&mut self) {
        // The last ones come first: most lists only grow, so few of the others are longer.
        let committed = self.history.txns().rev().filter(|(_, status, _)| *status == Status::Committed);
        for (txn, _, accesses) in committed {
            for access in accesses.iter().rev() {
                if let Access::List(key, list) = *access {
                    // A transaction's own appends may still be ordered after those of others, so they are not part of the list yet.
                    let mut list = self.history.list(key, list);
                    let key = key.0 as usize;
                    if list.len() < self.longest[key].len().max(1) {
                        continue;
                    }
                    while let Some((_, others)) =
                        list.split_last().filter(|(last, _)| self.appender(**last) == Some(txn))
                    {
                        list = others;
                    }
                    if !list.is_empty() && self.longest[key].len() <= list.len() {
                        self.longest[key] = list;
                        self.readers[key] = txn;
                    }
                }
            }
        }
    }

    fn find_appenders(&mut self) -> Result<(), Version> {
        let mut last = vec![(NONE, Version::INITIAL); self.history.key_count()];
        for (txn, _, accesses) in self.history.txns() {
            for access in accesses {
                let Access::Append(key, version) = *access else { continue };
                let appender = &mut self.appenders[version.0 as usize];
                if *appender != NONE {
                    return Err(version);
                }
                *appender = txn.0;
                let before = std::mem::replace(&mut last[key.0 as usize], (txn.0, version));
                if before.0 == txn.0 {
                    self.is_intermediate[before.1.0 as usize] = true;
                    self.previous[version.0 as usize] = before.1;
                }
            }
        }
        Ok(())
    }

    fn appender(&self, version: Version) -> Option<TxnId> {
        let appender = self.appenders[version.0 as usize];
        (appender != NONE).then_some(TxnId(appender))
    }

    /// Whether the transaction that appended `version` aborted.
    fn is_aborted(&self, version: Version) -> bool {
        self.appender(version).is_some_and(|txn| self.history.status(txn) == Status::Aborted)
    }

    fn note(&mut self, phenomenon: Phenomenon, reader: TxnId, version: Version, other: Option<TxnId>) {
        let proof = Proof::Read { reader, key: self.history.key_of(version), version, other };
        self.findings.add(phenomenon, proof);
    }

    fn number_slots(&mut self) {
        for key in 0..self.longest.len() {
            let base = self.order.slot_count();
            self.bases.push(base);
            self.order.add_slot(Key(id(key)), Version::INITIAL, NONE);
            let list = self.longest[key];
            let reader = self.readers[key];
            self.committed_prefix_len
                .push(list.iter().position(|version| self.is_aborted(*version)).unwrap_or(list.len()));
            // A prefix that nobody appended is the initial state.
            let is_initial = |version: &&Version| {
                self.history.start == Start::Unknown && self.appender(**version).is_none()
            };
            let initial = list.iter().take_while(is_initial).count();
            self.initial.push(initial);
            for (position, version) in list.iter().enumerate() {
                let appender = self.appender(*version);
                if self.made[version.0 as usize] != NONE {
                    self.note(Phenomenon::Duplicate, reader, *version, appender);
                } else if self.is_aborted(*version) {
                    // Aborted reads are reported when the reads are placed.
                } else {
                    if appender.is_none() && initial <= position {
                        self.note(Phenomenon::Phantom, reader, *version, None);
                    }
                    self.made[version.0 as usize] = self.order.slot_count();
                    self.order.add_slot(Key(id(key)), *version, appender.map_or(NONE, |txn| txn.0));
                }
            }
            *self.order.lasts.last_mut().expect("every key has a slot") = true;
        }
    }

    /// Finds the slot of everything that was read or appended.
    fn place_accesses(&mut self) -> Placed {
        let mut reads = Vec::with_capacity(self.history.access_count());
        let mut unread = Vec::new();
        self.order.slots = vec![NONE; self.history.access_count()];
        let mut seen = vec![Seen::nothing(NONE); self.history.key_count()];
        for txn in self.history.ids() {
            for position in self.history.positions(txn) {
                let (key, list) = match self.history.access(position) {
                    Access::Append(key, version) => {
                        let made = self.made[version.0 as usize];
                        self.order.slots[position] = made;
                        if made == NONE {
                            unread.push((key, txn));
                        }
                        let seen = seen_by(&mut seen, key, txn);
                        let before = std::mem::replace(
                            seen,
                            Seen { appended: seen.appended + 1, last: version, made, ..*seen },
                        );
                        if before.read != NONE && made <= before.read {
                            self.note(Phenomenon::FutureRead, txn, version, None);
                        }
                        // An element is there without an earlier one of the same transaction, or before it.
                        if 0 < before.appended && made < before.made {
                            let reader = self.readers[key.0 as usize];
                            self.note(Phenomenon::G0, reader, version, Some(txn));
                        }
                        continue;
                    }
                    Access::List(key, list) => (key, self.history.list(key, list)),
                    Access::Read(key, _) => (key, &[][..]),
                    Access::Write(..) => continue,
                };
                let before = *seen_by(&mut seen, key, txn);
                let slot = self.place_read(txn, key, list, before);
                if before.read == NONE {
                    seen_by(&mut seen, key, txn).read = slot;
                } else if slot != NONE && slot != before.read {
                    let version =
                        list.last().copied().or_else(|| self.longest[key.0 as usize].first().copied());
                    if let Some(version) = version {
                        self.note(Phenomenon::Internal, txn, version, None);
                    }
                }
                self.order.slots[position] = slot;
                if slot != NONE && reads.last() != Some(&(slot, txn)) {
                    reads.push((slot, txn));
                }
            }
        }
        Placed { reads, unread }
    }

    /// The slot of what others had appended when `txn` read `list`.
    fn place_read(&mut self, txn: TxnId, key: Key, list: &[Version], before: Seen) -> u32 {
        let others = self.without_own(list, before);
        if others.is_none() {
            self.note(Phenomenon::MissedOwnWrite, txn, before.last, None);
        }
        let mut others = others.unwrap_or(list);
        if let Some(last) = others.last().filter(|last| self.appender(**last) == Some(txn)) {
            self.note(Phenomenon::FutureRead, txn, *last, None);
            self.check_elements(txn, key, list);
            return NONE;
        }
        let longest = self.longest[key.0 as usize];
        let own = &list[others.len()..];
        if !is_prefix(others, longest) {
            let differs = others.iter().zip(longest).position(|(one, other)| one != other).unwrap_or(0);
            let other = self.readers[key.0 as usize];
            self.note(Phenomenon::IncompatibleOrder, txn, others[differs], Some(other));
            self.check_elements(txn, key, list);
            return NONE;
        }
        if others.len() < self.initial[key.0 as usize] {
            self.initial[key.0 as usize] = others.len();
            self.note(Phenomenon::Phantom, self.readers[key.0 as usize], longest[others.len()], None);
        }
        if self.committed_prefix_len[key.0 as usize] < others.len() {
            let version = others[self.committed_prefix_len[key.0 as usize]];
            self.note(Phenomenon::G1a, txn, version, self.appender(version));
            let kept =
                others.iter().rposition(|version| !self.is_aborted(*version)).map_or(0, |last| last + 1);
            others = &others[..kept];
        }
        let Some(last) = others.last() else { return self.bases[key.0 as usize] };
        let slot = self.made[last.0 as usize];
        if let Some(repeated) = own.iter().find(|element| self.made[element.0 as usize] <= slot) {
            self.note(Phenomenon::Duplicate, txn, *repeated, Some(txn));
        }
        if 0 < before.appended && before.made <= slot {
            // Its own element is there a second time.
            self.note(Phenomenon::FutureRead, txn, *last, None);
        } else if self.is_intermediate[last.0 as usize] {
            self.note(Phenomenon::G1b, txn, *last, self.appender(*last));
        }
        slot
    }

    /// `list` without the elements that its reader had appended `before`. `None` if they are not its suffix.
    fn without_own<'b>(&self, list: &'b [Version], before: Seen) -> Option<&'b [Version]> {
        let (others, own) = list.split_at(list.len().checked_sub(before.appended as usize)?);
        let mut expected = before.last;
        for element in own.iter().rev() {
            if *element != expected {
                return None;
            }
            expected = self.previous[element.0 as usize];
        }
        Some(others)
    }

    /// Checks each element of a list that is not a prefix of the longest one, and so was not checked with it.
    fn check_elements(&mut self, reader: TxnId, key: Key, list: &[Version]) {
        let start = &self.longest[key.0 as usize][..self.initial[key.0 as usize]];
        let mut seen = BTreeSet::new();
        for (position, element) in list.iter().enumerate() {
            let appender = self.appender(*element);
            if !seen.insert(*element) {
                self.note(Phenomenon::Duplicate, reader, *element, appender);
            } else if self.is_aborted(*element) {
                self.note(Phenomenon::G1a, reader, *element, appender);
            } else if appender.is_none() && start.get(position) != Some(element) {
                self.note(Phenomenon::Phantom, reader, *element, None);
            }
        }
    }

    /// Unobserved appends follow all observed ones, if their transaction took effect.
    fn find_unobserved(&mut self, mut unread: Vec<(Key, TxnId)>) {
        unread.retain(|(_, txn)| self.order.took_effect(self.history, *txn));
        unread.sort_unstable();
        unread.dedup();
        let mut from = 0;
        for key in 0..id(self.longest.len()) {
            let to = from + unread[from..].partition_point(|(other, _)| other.0 <= key);
            self.order.unobserved_ranges.push(id(from)..id(to));
            from = to;
        }
        self.order.unobserved = unread.into_iter().map(|(_, txn)| txn.0).collect();
    }
}

/// Whether `list` is a prefix of `longest`. Usually they share their memory.
pub(super) fn is_prefix(list: &[Version], longest: &[Version]) -> bool {
    let same = longest.get(..list.len());
    same.is_some_and(|same| std::ptr::eq(same, list) || same == list)
}

/// What `txn` did to `key` before.
fn seen_by(seen: &mut [Seen], key: Key, txn: TxnId) -> &mut Seen {
    let seen = &mut seen[key.0 as usize];
    if seen.txn != txn.0 {
        *seen = Seen::nothing(txn.0);
    }
    seen
}
