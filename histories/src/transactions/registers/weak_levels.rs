//! Read committed, read atomic and causal consistency for registers. If a write was visible to a transaction that read another version of
//! the key, the visible write must have committed first. The level holds if these constraints are acyclic. (After Biswas and Enea, *On the
//! complexity of checking transactional consistency*, 2019, and Møldrup and Pavlogiannis, *AWDIT: an optimal weak database isolation
//! tester*, 2025.)

use crate::transactions::budget::{Budget, Exhausted};
use crate::transactions::finding::{Dependency, Step};
use crate::transactions::history::{Key, TxnId, id};
use crate::transactions::registers::accesses::Read;
use crate::transactions::registers::commit_order::CommitOrder;
use crate::transactions::registers::vector_clocks::each_visible_write;
use crate::transactions::sessions::Sessions;
use crate::transactions::version_order::NONE;

/// The transactions whose writes must all be visible to a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Visibility {
    /// Those that its transaction has already read from (read committed).
    EarlierReads,
    /// Those that its transaction reads from at any point (read atomic).
    AllReads,
    /// All causal predecessors of its transaction.
    CausalPast,
}

/// Why no commit order was found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Refutation {
    Cycle(Vec<Step>),
    /// Undecided: the check would exceed its limits.
    TooLarge,
}

/// A commit order in which every read returns the latest visible write.
pub(crate) fn ordered<'a>(
    commit_order: CommitOrder<'a>,
    sessions: &Sessions,
    visibility: Visibility,
    budget: &Budget<'_>,
) -> Result<CommitOrder<'a>, Refutation> {
    let mut search = Search { commit_order: &commit_order, sessions, constraints: Vec::new(), missed: None };
    match visibility {
        Visibility::EarlierReads => search.read_committed(),
        Visibility::AllReads => search.read_atomic(),
        Visibility::CausalPast => search.causal(budget).map_err(|Exhausted| Refutation::TooLarge)?,
    }
    if let Some(missed) = search.missed {
        return Err(Refutation::Cycle(search.explain(missed)));
    }
    let constraints = search.constraints;
    commit_order.with(&constraints).map_err(Refutation::Cycle)
}

struct Search<'a> {
    commit_order: &'a CommitOrder<'a>,
    sessions: &'a Sessions,
    constraints: Vec<Step>,
    missed: Option<MissedWrite>,
}

/// `reader` read the initial version of `key` although `writer` was visible to it.
#[derive(Debug, Clone, Copy)]
struct MissedWrite {
    reader: u32,
    writer: u32,
    key: Key,
}

/// A number per key that is valid only for the transaction or session that set it, so the table never needs clearing.
struct Marks(Vec<Mark>);

#[derive(Debug, Clone, Copy)]
struct Mark {
    owner: u32,
    value: u32,
}

impl Marks {
    fn get(&self, key: Key, owner: u32) -> Option<u32> {
        let mark = self.0[key.0 as usize];
        (mark.owner == owner).then_some(mark.value)
    }

    fn set(&mut self, key: Key, owner: u32, value: u32) {
        self.0[key.0 as usize] = Mark { owner, value };
    }
}

/// Up to this many reads or writes are searched linearly.
const SHORT: usize = 8;

/// For each writer that the current transaction read from, the position of its first such read.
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
    /// Records that the write of `writer` to the key of `read` is visible to `reader`.
    fn note(&mut self, reader: TxnId, writer: u32, read: &Read) {
        if writer == read.writer || writer == reader.0 {
            return;
        }
        if read.writer == NONE {
            self.missed.get_or_insert(MissedWrite { reader: reader.0, writer, key: read.key });
        } else {
            let because = Dependency::Earlier(read.key, reader);
            self.constraints.push(Step { from: TxnId(writer), to: TxnId(read.writer), because });
        }
    }

    fn marks(&self) -> Marks {
        Marks(vec![Mark { owner: NONE, value: 0 }; self.commit_order.registers.history.key_count()])
    }

    fn read_committed(&mut self) {
        let registers = self.commit_order.registers;
        let mut next = self.marks();
        let mut first_reads = FirstReads::new(registers.history.len());
        // In this order, the writers that a transaction reads from are likely to be in the CPU cache still.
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

    fn read_atomic(&mut self) {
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
            self.read_your_writes();
        }
    }

    /// A session's last write to each key is visible to its later transactions.
    fn read_your_writes(&mut self) {
        let registers = self.commit_order.registers;
        let mut last = self.marks();
        for txn in self.sessions.txns() {
            let session = registers.history.session(txn);
            for read in registers.reads(txn) {
                if let Some(writer) = last.get(read.key, session) {
                    self.note(txn, writer, read);
                }
            }
            registers.writes(txn).iter().for_each(|(key, _)| last.set(*key, session, txn.0));
        }
    }

    fn causal(&mut self, budget: &Budget<'_>) -> Result<(), Exhausted> {
        let commit_order = self.commit_order;
        let sessions = self.sessions;
        each_visible_write(commit_order, sessions, budget, |reader, writer, read| {
            self.note(reader, writer, read)
        })
    }

    /// The cycle: an rw edge, and the path that makes the write visible.
    fn explain(&self, MissedWrite { reader, writer, key }: MissedWrite) -> Vec<Step> {
        let version = self.commit_order.registers.written(TxnId(writer), key).expect("it wrote this key");
        let because = Dependency::Missed(key, version);
        let missed = Step { from: TxnId(reader), to: TxnId(writer), because };
        std::iter::once(missed).chain(self.commit_order.shortest_path(writer, reader)).collect()
    }
}
