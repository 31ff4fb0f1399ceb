//! Vector clocks for causal consistency: how much of each session is in a transaction's causal past.

use crate::transactions::budget::{Budget, Exhausted};
use crate::transactions::history::{Key, TxnId, id};
use crate::transactions::registers::accesses::{Read, Registers};
use crate::transactions::registers::commit_order::CommitOrder;
use crate::transactions::sessions::Sessions;
use crate::transactions::version_order::NONE;

/// The number of sessions per pass, chosen so that a vector clock fills one cache line.
const WIDTH: usize = 16;

/// The limit on transactions times sessions.
const WORK_MAX: usize = 10_000_000_000;

/// A position in each session of the current pass; 0 for none.
#[derive(Debug, Clone, Copy, Default)]
#[repr(align(64))]
struct VectorClock([u32; WIDTH]);

impl VectorClock {
    fn join(&mut self, other: &Self) {
        self.0.iter_mut().zip(&other.0).for_each(|(one, other)| *one = (*one).max(*other));
    }

    /// Whether this is later than `other` in some session.
    fn exceeds(&self, other: &Self) -> bool {
        self.0.iter().zip(&other.0).fold(false, |found, (one, other)| found | (other < one))
    }
}

/// For each read and each session, calls `note` with the latest causal predecessor that wrote the same key. Predecessors of the version
/// that was read are skipped, since they are known to be older.
pub(crate) fn each_visible_write(
    commit_order: &CommitOrder<'_>,
    sessions: &Sessions,
    budget: &Budget<'_>,
    mut note: impl FnMut(TxnId, u32, &Read),
) -> Result<(), Exhausted> {
    let registers = commit_order.registers;
    if WORK_MAX < registers.history.len().saturating_mul(sessions.count()) {
        return Err(Exhausted);
    }
    budget.allow::<VectorClock>(registers.history.len() + registers.history.key_count())?;
    let writes = Writes::of(registers, sessions);
    let mut clocks = vec![VectorClock::default(); registers.history.len()];
    let mut latest = vec![VectorClock::default(); registers.history.key_count()];
    for first in (0..sessions.count()).step_by(WIDTH) {
        budget.spend(registers.history.access_count() + latest.len())?;
        latest.fill(VectorClock::default());
        let mut block = Block { commit_order, sessions, writes: &writes, first, latest: &mut latest };
        for (rank, txn) in commit_order.txns().iter().enumerate() {
            let (earlier, rest) = clocks.split_at_mut(rank);
            rest[0] = block.enter(TxnId(*txn), earlier, &mut note);
        }
    }
    Ok(())
}

/// One pass over all transactions, for up to [`WIDTH`] sessions.
struct Block<'a> {
    commit_order: &'a CommitOrder<'a>,
    sessions: &'a Sessions,
    writes: &'a Writes,
    first: usize,
    /// The latest writes of each key so far.
    latest: &'a mut [VectorClock],
}

impl Block<'_> {
    /// The vector clock of `txn`. `clocks` holds those of the earlier transactions.
    fn enter(
        &mut self,
        txn: TxnId,
        clocks: &[VectorClock],
        note: &mut impl FnMut(TxnId, u32, &Read),
    ) -> VectorClock {
        let registers = self.commit_order.registers;
        let clock_of = |txn: u32| {
            if txn == NONE { VectorClock::default() } else { clocks[self.commit_order.rank(txn) as usize] }
        };
        let mut clock = clock_of(self.sessions.before(txn));
        for read in registers.reads(txn) {
            clock.join(&clock_of(read.writer));
        }
        for read in registers.reads(txn) {
            let source = clock_of(read.writer);
            if self.latest[read.key.0 as usize].exceeds(&source) {
                self.each_later(&clock, &source, read, |writer| note(txn, writer, read));
            }
        }
        let session = (registers.history.session(txn) as usize).wrapping_sub(self.first);
        if let Some(own) = clock.0.get_mut(session) {
            *own = self.sessions.position(txn);
            registers.writes(txn).iter().for_each(|(key, _)| self.latest[key.0 as usize].0[session] = *own);
        }
        clock
    }

    /// The latest write of each session that is part of `clock` and not of `source`.
    fn each_later(&self, clock: &VectorClock, source: &VectorClock, read: &Read, mut visit: impl FnMut(u32)) {
        let latest = &self.latest[read.key.0 as usize];
        for lane in (0..WIDTH).filter(|lane| source.0[*lane] < latest.0[*lane].min(clock.0[*lane])) {
            let session = id(self.first + lane);
            let known = clock.0[lane];
            let position = if latest.0[lane] <= known {
                latest.0[lane]
            } else {
                self.writes.last(read.key, session, known)
            };
            if source.0[lane] < position {
                visit(self.sessions.txn(session, position));
            }
        }
    }
}

/// The writes of each key, by session and position.
struct Writes {
    items: Vec<SessionPosition>,
    from: Vec<u32>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct SessionPosition {
    session: u32,
    position: u32,
}

impl Writes {
    fn of(registers: &Registers<'_>, sessions: &Sessions) -> Self {
        let from = prefix_sums(registers.writers_of.iter().map(Vec::len));
        let mut next = from.clone();
        let mut items = vec![SessionPosition::default(); from[from.len() - 1] as usize];
        for txn in sessions.txns() {
            for (key, _) in registers.writes(txn) {
                let next = &mut next[key.0 as usize];
                items[*next as usize] = SessionPosition {
                    session: registers.history.session(txn),
                    position: sessions.position(txn),
                };
                *next += 1;
            }
        }
        Self { items, from }
    }

    /// The position of the last write of `session` up to `known`; 0 if there is none.
    fn last(&self, key: Key, session: u32, known: u32) -> u32 {
        let items = &self.items[self.from[key.0 as usize] as usize..self.from[key.0 as usize + 1] as usize];
        let bound = SessionPosition { session, position: known };
        let after = items.partition_point(|item| *item <= bound);
        after
            .checked_sub(1)
            .map(|last| items[last])
            .filter(|last| last.session == session)
            .map_or(0, |last| last.position)
    }
}

/// The start of each list when lists of these lengths are concatenated, followed by the total.
fn prefix_sums(counts: impl Iterator<Item = usize>) -> Vec<u32> {
    let mut from = vec![0];
    for count in counts {
        from.push(from[from.len() - 1] + id(count));
    }
    from
}
