//! The external reads and final writes of transactions on registers.

use crate::transactions::finding::{Proof, ReadFindings};
use crate::transactions::history::{Access, History, Key, Start, Status, TxnId, Version, id};
use crate::transactions::phenomenon::Phenomenon;
use crate::transactions::version_order::NONE;

/// The reads and writes that others can see.
pub(crate) struct Registers<'a> {
    pub(crate) history: &'a History,
    /// The writer of each version, or [`NONE`].
    writers: Vec<u32>,
    /// Whether each version's transaction aborted, or overwrote it itself.
    is_aborted_or_intermediate: Vec<bool>,
    /// Each key's initial value, if a read returned a value that was never written.
    pub(crate) starts: Vec<Version>,
    reads: Table<Read>,
    writes: Table<(Key, Version)>,
    /// The transactions that wrote each key and took effect, in the order of their calls.
    pub(crate) writers_of: Vec<Vec<u32>>,
    pub(crate) findings: ReadFindings,
}

/// A read of what another transaction wrote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Read {
    pub(crate) key: Key,
    pub(crate) version: Version,
    /// [`NONE`] for the initial version.
    pub(crate) writer: u32,
}

/// A list for each transaction.
#[derive(Debug)]
struct Table<T> {
    items: Vec<T>,
    ends: Vec<u32>,
}

impl<T> Table<T> {
    fn of(&self, txn: TxnId) -> &[T] {
        let from = txn.0.checked_sub(1).map_or(0, |before| self.ends[before as usize]);
        &self.items[from as usize..self.ends[txn.0 as usize] as usize]
    }
}

/// What a transaction did to a key so far.
#[derive(Debug, Clone, Copy)]
struct Seen {
    txn: u32,
    wrote: Version,
    /// The index of that write among all that others can see.
    position: usize,
    read: Option<Version>,
}

impl Seen {
    const fn nothing(txn: u32) -> Self {
        Self { txn, wrote: Version::INITIAL, position: 0, read: None }
    }
}

impl<'a> Registers<'a> {
    /// The error is a value that two transactions wrote, so that its writer is ambiguous.
    pub(crate) fn of(history: &'a History) -> Result<Self, Version> {
        let empty = || Vec::with_capacity(history.len());
        let accesses = history.access_count();
        let mut registers = Self {
            history,
            writers: vec![NONE; history.version_count()],
            is_aborted_or_intermediate: vec![false; history.version_count()],
            starts: vec![Version::INITIAL; history.key_count()],
            reads: Table { items: Vec::with_capacity(accesses), ends: empty() },
            writes: Table { items: Vec::with_capacity(accesses), ends: empty() },
            writers_of: vec![Vec::new(); history.key_count()],
            findings: ReadFindings::default(),
        };
        registers.find_writers()?;
        registers.find_starts();
        let mut seen = vec![Seen::nothing(NONE); history.key_count()];
        let took_effect = registers.find_effects();
        for txn in history.ids() {
            if took_effect[txn.0 as usize] {
                registers.add(txn, &mut seen);
            }
            registers.reads.ends.push(id(registers.reads.items.len()));
            registers.writes.ends.push(id(registers.writes.items.len()));
        }
        Ok(registers)
    }

    /// The external reads of `txn`, in program order.
    pub(crate) fn reads(&self, txn: TxnId) -> &[Read] {
        self.reads.of(txn)
    }

    /// Whether a transaction committed, or one of its writes was read.
    pub(crate) fn took_effect(&self, txn: TxnId) -> bool {
        self.history.status(txn) == Status::Committed || !self.writes(txn).is_empty()
    }

    /// The last version of `key` that `txn` wrote.
    pub(crate) fn written(&self, txn: TxnId, key: Key) -> Option<Version> {
        let writes = self.writes(txn);
        writes.binary_search_by_key(&key, |(key, _)| *key).ok().map(|position| writes[position].1)
    }

    /// The writer of `version`, or [`NONE`].
    pub(crate) fn writer(&self, version: Version) -> u32 {
        if version == Version::INITIAL { NONE } else { self.writers[version.0 as usize] }
    }

    /// The last version of each key that `txn` wrote, in the order of the keys.
    pub(crate) fn writes(&self, txn: TxnId) -> &[(Key, Version)] {
        self.writes.of(txn)
    }

    fn find_writers(&mut self) -> Result<(), Version> {
        let mut last = vec![(NONE, Version::INITIAL); self.history.key_count()];
        for (txn, status, accesses) in self.history.txns() {
            for access in accesses {
                let Access::Write(key, version) = *access else { continue };
                let writer = std::mem::replace(&mut self.writers[version.0 as usize], txn.0);
                if writer != NONE && writer != txn.0 {
                    return Err(version);
                }
                self.is_aborted_or_intermediate[version.0 as usize] = status == Status::Aborted;
                let before = std::mem::replace(&mut last[key.0 as usize], (txn.0, version));
                if before.0 == txn.0 && before.1 != version {
                    self.is_aborted_or_intermediate[before.1.0 as usize] = true;
                }
            }
        }
        Ok(())
    }

    fn committed_reads(&self) -> impl Iterator<Item = (TxnId, Key, Version)> + use<'a> {
        let committed = self.history.txns().filter(|(_, status, _)| *status == Status::Committed);
        committed.flat_map(|(txn, _, accesses)| {
            accesses.iter().filter_map(move |access| match *access {
                Access::Read(key, version) => Some((txn, key, version)),
                _ => None,
            })
        })
    }

    /// A value that was read but never written is the initial value, unless the key is known to have started empty.
    fn find_starts(&mut self) {
        if !self.writers.contains(&NONE) {
            return;
        }
        let mut is_empty = vec![self.history.start == Start::Empty; self.starts.len()];
        for (_, key, version) in self.committed_reads() {
            is_empty[key.0 as usize] |= version == Version::INITIAL;
        }
        for (txn, key, version) in self.committed_reads() {
            if version == Version::INITIAL || self.writers[version.0 as usize] != NONE {
                continue;
            }
            let start = &mut self.starts[key.0 as usize];
            if *start == Version::INITIAL && !is_empty[key.0 as usize] {
                *start = version;
            } else if *start != version {
                self.note(Phenomenon::Phantom, txn, key, version, None);
            }
        }
    }

    fn note(
        &mut self,
        phenomenon: Phenomenon,
        reader: TxnId,
        key: Key,
        version: Version,
        other: Option<TxnId>,
    ) {
        let proof = Proof::Read { reader, key, version, other };
        self.findings.add(phenomenon, proof);
    }

    /// Whether each transaction committed, or something that it wrote was read.
    fn find_effects(&self) -> Vec<bool> {
        let status = |txn| self.history.status(txn);
        let mut took: Vec<bool> = self.history.ids().map(|txn| status(txn) == Status::Committed).collect();
        if !self.history.ids().any(|txn| status(txn) == Status::Unknown) {
            return took;
        }
        for (_, _, version) in self.committed_reads().filter(|(.., version)| *version != Version::INITIAL) {
            let writer = self.writers[version.0 as usize];
            if writer != NONE && status(TxnId(writer)) == Status::Unknown {
                took[writer as usize] = true;
            }
        }
        took
    }

    fn add(&mut self, txn: TxnId, seen: &mut [Seen]) {
        let from = self.writes.items.len();
        for access in self.history.accesses(txn) {
            let (Access::Read(key, version) | Access::Write(key, version)) = *access else { continue };
            let seen = &mut seen[key.0 as usize];
            if seen.txn != txn.0 {
                *seen = Seen::nothing(txn.0);
            }
            if let Access::Read(..) = access {
                if seen.wrote == version && version != Version::INITIAL {
                    continue;
                }
                if seen.wrote != Version::INITIAL {
                    self.note(Phenomenon::MissedOwnWrite, txn, key, version, None);
                } else if seen.read.is_some_and(|read| read != version) {
                    self.note(Phenomenon::Internal, txn, key, version, None);
                }
                seen.read = Some(version);
                self.add_read(txn, key, version);
            } else {
                if seen.wrote == Version::INITIAL {
                    seen.position = self.writes.items.len();
                    self.writes.items.push((key, version));
                    self.writers_of[key.0 as usize].push(txn.0);
                }
                seen.wrote = version;
                self.writes.items[seen.position].1 = version;
            }
        }
        self.writes.items[from..].sort_unstable();
    }

    fn add_read(&mut self, txn: TxnId, key: Key, version: Version) {
        let writer = self.writer(version);
        if writer == NONE {
            self.reads.items.push(Read { key, version: Version::INITIAL, writer });
        } else if writer == txn.0 {
            self.note(Phenomenon::FutureRead, txn, key, version, None);
        } else {
            let is_aborted_or_intermediate = self.is_aborted_or_intermediate[version.0 as usize];
            if is_aborted_or_intermediate && self.history.status(TxnId(writer)) == Status::Aborted {
                self.note(Phenomenon::G1a, txn, key, version, Some(TxnId(writer)));
                return;
            }
            if is_aborted_or_intermediate {
                self.note(Phenomenon::G1b, txn, key, version, Some(TxnId(writer)));
            }
            self.reads.items.push(Read { key, version, writer });
        }
    }
}
