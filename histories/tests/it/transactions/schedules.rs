//! What each level means, decided by trying every schedule of a few transactions.

use std::collections::BTreeMap;

use fastrand::Rng;
use histories::transactions::Status;

/// An operation on a list, or on a register, which is a list of at most one element.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Op {
    Append(u8, u32),
    Write(u8, u32),
    Read(u8, Vec<u32>),
}

#[derive(Debug, Clone)]
pub(crate) struct Txn {
    /// Its values are ten times this and ten more.
    pub(crate) number: usize,
    pub(crate) ops: Vec<Op>,
    pub(crate) session: u32,
    pub(crate) status: Status,
    /// When it was called and when it ended.
    pub(crate) span: (u32, u32),
}

/// Draws how much a transaction does: sometimes nothing.
pub(crate) fn count_of_ops(rng: &mut Rng) -> u32 {
    if rng.u8(..) < 6 { 0 } else { rng.u32(1..=3) }
}

/// Draws how a transaction ended, and its session.
pub(crate) fn ending(number: usize, rng: &mut Rng) -> (Status, u32) {
    let status = match rng.u8(..) {
        0..12 => Status::Aborted,
        12..40 => Status::Unknown,
        _ => Status::Committed,
    };
    (status, if status == Status::Unknown { 9 + number as u32 } else { rng.u32(0..2) })
}

/// Sorts transactions by their calls. A session has one at a time: those that overlap get sessions of their own.
pub(crate) fn put_in_order(txns: &mut [Txn]) {
    txns.sort_by_key(|txn| txn.span.0);
    for later in 1..txns.len() {
        let overlaps = |one: &Txn, other: &Txn| one.session == other.session && other.span.0 < one.span.1;
        if (0..later).any(|earlier| overlaps(&txns[earlier], &txns[later])) {
            txns[later].session = 2 + later as u32;
        }
    }
}

/// What else an order has to respect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Respects {
    Nothing,
    Sessions,
    Time,
}

impl Respects {
    /// Whether `one` has to take effect before `other` begins.
    fn orders(self, one: &Txn, other: &Txn) -> bool {
        match self {
            Self::Nothing => false,
            Self::Sessions => one.session == other.session && one.span.1 < other.span.0,
            Self::Time => one.span.1 < other.span.0,
        }
    }
}

type State = BTreeMap<u8, Vec<u32>>;

/// Runs a transaction on a snapshot. `None` if it read something else.
fn run(txn: &Txn, snapshot: &State) -> Option<()> {
    let mut own = snapshot.clone();
    for op in &txn.ops {
        match op {
            Op::Append(key, value) => own.entry(*key).or_default().push(*value),
            Op::Write(key, value) => drop(own.insert(*key, vec![*value])),
            Op::Read(key, list) if own.get(key).map_or(&[][..], Vec::as_slice) != list => return None,
            Op::Read(..) => {}
        }
    }
    Some(())
}

fn commit(txn: &Txn, state: &mut State) {
    for op in &txn.ops {
        match op {
            Op::Append(key, value) => state.entry(*key).or_default().push(*value),
            Op::Write(key, value) => drop(state.insert(*key, vec![*value])),
            Op::Read(..) => {}
        }
    }
}

/// Whether some serial order explains all reads.
pub(crate) fn is_serializable(txns: &[Txn], respects: Respects) -> bool {
    fn go(txns: &[Txn], done: u32, state: &State, respects: Respects) -> bool {
        if done.count_ones() as usize == txns.len() {
            return true;
        }
        (0..txns.len()).filter(|txn| done & 1 << txn == 0).any(|txn| {
            let waits = (0..txns.len()).any(|other| {
                done & 1 << other == 0 && other != txn && respects.orders(&txns[other], &txns[txn])
            });
            if waits || run(&txns[txn], state).is_none() {
                return false;
            }
            let mut next = state.clone();
            commit(&txns[txn], &mut next);
            go(txns, done | 1 << txn, &next, respects)
        })
    }
    go(txns, 0, &State::new(), respects)
}

fn writes(txn: &Txn) -> impl Iterator<Item = u8> + '_ {
    txn.ops.iter().filter_map(|op| match op {
        Op::Append(key, _) | Op::Write(key, _) => Some(*key),
        Op::Read(..) => None,
    })
}

/// Whether some schedule of snapshots and commits explains all reads, in which no two transactions at the same time write the same key.
pub(crate) fn is_snapshot_isolated(txns: &[Txn], respects: Respects) -> bool {
    fn go(txns: &[Txn], begun: u32, done: u32, state: &State, respects: Respects) -> bool {
        if done.count_ones() as usize == txns.len() {
            return true;
        }
        (0..txns.len()).filter(|txn| done & 1 << txn == 0).any(|txn| {
            if begun & 1 << txn != 0 {
                let mut next = state.clone();
                commit(&txns[txn], &mut next);
                return go(txns, begun, done | 1 << txn, &next, respects);
            }
            let conflicts = (0..txns.len()).any(|other| {
                let is_open = begun & 1 << other != 0 && done & 1 << other == 0;
                let waits =
                    done & 1 << other == 0 && other != txn && respects.orders(&txns[other], &txns[txn]);
                waits || is_open && writes(&txns[other]).any(|key| writes(&txns[txn]).any(|same| same == key))
            });
            !conflicts
                && run(&txns[txn], state).is_some()
                && go(txns, begun | 1 << txn, done, state, respects)
        })
    }
    go(txns, 0, 0, &State::new(), respects)
}

/// Whether `keeps` holds for the transactions that took effect. Of those with an unknown outcome, any may have. Nobody knows what the others
/// than the committed ones have read.
pub(crate) fn for_some_outcome(txns: &[Txn], keeps: impl Fn(&[Txn]) -> bool) -> bool {
    let unknown: Vec<usize> = (0..txns.len()).filter(|txn| txns[*txn].status == Status::Unknown).collect();
    (0..1_u32 << unknown.len()).any(|chosen| {
        let took_effect = |(index, txn): &(usize, &Txn)| match txn.status {
            Status::Committed => true,
            Status::Aborted => false,
            Status::Unknown => {
                let number = unknown.iter().position(|other| other == index).expect("it is unknown");
                chosen >> number & 1 == 1
            }
        };
        let known = |txn: &Txn| {
            let ops =
                txn.ops.iter().filter(|op| txn.status == Status::Committed || !matches!(op, Op::Read(..)));
            let end = if txn.status == Status::Unknown { u32::MAX } else { txn.span.1 };
            Txn { ops: ops.cloned().collect(), span: (txn.span.0, end), ..txn.clone() }
        };
        let live: Vec<Txn> = txns.iter().enumerate().filter(took_effect).map(|(_, txn)| known(txn)).collect();
        keeps(&live)
    })
}
