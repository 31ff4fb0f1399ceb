//! What a transaction on registers should have seen, because it saw something that came later. Reads do not show the order of two writes,
//! but a transaction that knew one of them and read the other one does. (After Biswas and Enea, *On the complexity of checking transactional
//! consistency*, 2019, and Møldrup and Pavlogiannis, *AWDIT: an optimal weak database isolation tester*, 2025.)

use crate::transactions::budget::{Budget, Exhausted};
use crate::transactions::finding::{Dependency, Step};
use crate::transactions::history::{Key, TxnId, id};
use crate::transactions::registers::accesses::Read;
use crate::transactions::registers::commit_order::{Arc, CommitOrder};
use crate::transactions::registers::vector_clocks::each_visible_write;
use crate::transactions::sessions::Sessions;
use crate::transactions::version_order::NONE;

/// What a transaction must know.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Visibility {
    /// What it has read from before, each with all its writes.
    EarlierReads,
    /// What it reads from.
    AllReads,
    /// Everything that had led to what it reads.
    CausalPast,
}

/// Why there is no order in which every transaction saw what it must know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Refutation {
    Cycle(Vec<Step>),
    /// Nobody knows: it would take too long.
    TooLarge,
}

/// An order in which every transaction saw the last write of everything that it must know.
pub(crate) fn ordered<'a>(
    commit_order: CommitOrder<'a>,
    sessions: &Sessions,
    visibility: Visibility,
    budget: &Budget<'_>,
) -> Result<CommitOrder<'a>, Refutation> {
    let mut search = Search { commit_order: &commit_order, sessions, arcs: Vec::new(), missed: None };
    match visibility {
        Visibility::EarlierReads => search.read_before(),
        Visibility::AllReads => search.read(),
        Visibility::CausalPast => search.past(budget).map_err(|Exhausted| Refutation::TooLarge)?,
    }
    if let Some((reader, writer, key)) = search.missed {
        return Err(Refutation::Cycle(search.explain(reader, writer, key)));
    }
    let arcs = search.arcs;
    commit_order.with(&arcs).map_err(Refutation::Cycle)
}

struct Search<'a> {
    commit_order: &'a CommitOrder<'a>,
    sessions: &'a Sessions,
    arcs: Vec<Arc>,
    /// A transaction that read the initial version of a key, and one that had written it before.
    missed: Option<(u32, u32, Key)>,
}

/// For each key, something that belongs to one transaction or session, and its number.
struct Marks(Vec<(u32, u32)>);

impl Marks {
    fn get(&self, key: Key, owner: u32) -> Option<u32> {
        let (of, mark) = self.0[key.0 as usize];
        (of == owner).then_some(mark)
    }

    fn set(&mut self, key: Key, owner: u32, mark: u32) {
        self.0[key.0 as usize] = (owner, mark);
    }
}

/// Up to so many reads or writes are simply all looked at.
const SHORT: usize = 8;

/// For each writer that the current transaction read from, the place of its first such read.
struct FirstReads(Vec<usize>);

impl FirstReads {
    fn new(txns: usize) -> Self {
        Self(vec![0; txns])
    }

    fn note(&mut self, reads: &[Read]) {
        if reads.len() <= SHORT {
            return;
        }
        for (position, read) in reads.iter().enumerate().rev().filter(|(_, read)| read.writer != NONE) {
            self.0[read.writer as usize] = position;
        }
    }

    /// Whether the read at `position` is the first one from its writer. In a short transaction each counts as that.
    fn is_first(&self, reads: &[Read], position: usize) -> bool {
        let writer = reads[position].writer;
        writer != NONE && (reads.len() <= SHORT || self.0[writer as usize] == position)
    }
}

impl Search<'_> {
    /// `reader` knows that `writer` wrote the key of `read`.
    fn note(&mut self, reader: TxnId, writer: u32, read: &Read) {
        if writer == read.writer || writer == reader.0 {
            return;
        }
        if read.writer == NONE {
            self.missed.get_or_insert((reader.0, writer, read.key));
        } else {
            self.arcs.push((writer, read.writer, Dependency::Earlier(read.key, reader)));
        }
    }

    fn marks(&self) -> Marks {
        Marks(vec![(NONE, 0); self.commit_order.registers.history.key_count()])
    }

    fn read_before(&mut self) {
        let registers = self.commit_order.registers;
        let mut next = self.marks();
        let mut first_reads = FirstReads::new(registers.history.len());
        // What they read from was written shortly before in this order, so it is still in the cache of the processor.
        for txn in self.commit_order.txns().iter().map(|txn| TxnId(*txn)) {
            let reads = registers.reads(txn);
            first_reads.note(reads);
            for (position, read) in reads.iter().enumerate().rev() {
                let later = &reads[position + 1..];
                if !later.is_empty() && first_reads.is_first(reads, position) {
                    self.note_written(txn, read.writer, later, |key| {
                        Some(&reads[next.get(key, txn.0)? as usize])
                    });
                } else if read.writer != NONE
                    && let Some(same_key) = next.get(read.key, txn.0)
                {
                    // The first read from this writer accounts for the other keys.
                    self.note(txn, read.writer, &reads[same_key as usize]);
                }
                next.set(read.key, txn.0, id(position));
            }
        }
    }

    /// Notes those of `reads` whose keys `writer` wrote; `read_of` finds one by its key. The shorter of the two lists is searched.
    fn note_written<'r>(
        &mut self,
        reader: TxnId,
        writer: u32,
        reads: &[Read],
        read_of: impl Fn(Key) -> Option<&'r Read>,
    ) {
        let registers = self.commit_order.registers;
        let writes = registers.writes(TxnId(writer));
        if writes.len() <= reads.len().max(SHORT) {
            for read in writes.iter().filter_map(|(key, _)| read_of(*key)) {
                self.note(reader, writer, read);
            }
            return;
        }
        let written = reads.iter().filter(|read| registers.written(TxnId(writer), read.key).is_some());
        for read in written.filter_map(|read| read_of(read.key)) {
            self.note(reader, writer, read);
        }
    }

    fn read(&mut self) {
        let registers = self.commit_order.registers;
        let mut read_at = self.marks();
        let mut first_reads = FirstReads::new(registers.history.len());
        for txn in self.commit_order.txns().iter().map(|txn| TxnId(*txn)) {
            let reads = registers.reads(txn);
            if reads.len() < 2 {
                continue;
            }
            first_reads.note(reads);
            (0..).zip(reads).for_each(|(position, read)| read_at.set(read.key, txn.0, position));
            for position in (0..reads.len()).filter(|position| first_reads.is_first(reads, *position)) {
                let read_of = |key| Some(&reads[read_at.get(key, txn.0)? as usize]);
                self.note_written(txn, reads[position].writer, reads, read_of);
            }
        }
        if self.commit_order.sessions.is_some() {
            self.written_before();
        }
    }

    /// Everybody knows the last write to each key in the same session.
    fn written_before(&mut self) {
        let registers = self.commit_order.registers;
        let mut last = self.marks();
        for txn in self.sessions.txns() {
            let session = registers.history.session(txn);
            for read in registers.reads(txn) {
                last.get(read.key, session).into_iter().for_each(|writer| self.note(txn, writer, read));
            }
            registers.writes(txn).iter().for_each(|(key, _)| last.set(*key, session, txn.0));
        }
    }

    fn past(&mut self, budget: &Budget<'_>) -> Result<(), Exhausted> {
        let (commit_order, sessions) = (self.commit_order, self.sessions);
        each_visible_write(commit_order, sessions, budget, |reader, writer, read| {
            self.note(reader, writer, read)
        })
    }

    /// A transaction missed a write that it should have known.
    fn explain(&self, reader: u32, writer: u32, key: Key) -> Vec<Step> {
        let version = self.commit_order.registers.written(TxnId(writer), key).expect("it wrote this key");
        let because = Dependency::Missed(key, version);
        let missed = Step { from: TxnId(reader), to: TxnId(writer), because };
        std::iter::once(missed).chain(self.commit_order.path(writer, reader)).collect()
    }
}
