//! The weaker levels of registers, by the same axioms.

use histories::transactions::Clock;

use super::axioms::any_order;
use super::schedules::{Op, Txn};

/// What must be older than what a transaction reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sees {
    Nothing,
    /// What it has read from before.
    ReadBefore,
    Read,
    Past,
}

/// A read of what another transaction wrote: its place, the key and the writer.
type Read = (usize, u8, Option<usize>);

/// The reads of a transaction, and whether it saw one state. `None` if it missed its own write, which no level allows.
fn reads(txns: &[Txn], txn: usize) -> Option<(Vec<Read>, bool)> {
    let mut reads: Vec<Read> = Vec::new();
    let mut is_whole: bool = true;
    let mut own = [None; 2];
    for (index, op) in txns[txn].ops.iter().enumerate() {
        match op {
            Op::Write(key, value) => own[*key as usize] = Some(*value),
            Op::Read(key, list) => {
                let value = list.first().copied();
                match own[*key as usize] {
                    Some(written) if Some(written) == value => continue,
                    Some(_) => return None,
                    None => {}
                }
                let writer = value.map(|value| value as usize / 10 - 1);
                let before = reads.iter().find(|(_, other, _)| other == key);
                is_whole &= before.is_none_or(|(.., other)| *other == writer);
                reads.push((index, *key, writer));
            }
            Op::Append(..) => {}
        }
    }
    Some((reads, is_whole))
}

fn last_write(txn: &Txn, key: u8) -> Option<u32> {
    txn.ops.iter().rev().find_map(|op| match op {
        Op::Write(other, value) if *other == key => Some(*value),
        _ => None,
    })
}

/// Whether some order explains the reads. Without times, it always has to keep the order of the sessions.
pub(crate) fn keeps(txns: &[Txn], clock: Clock, sees: Sees) -> bool {
    let sessions = clock == Clock::Sessions || sees == Sees::Past;
    let reads: Option<Vec<(Vec<Read>, bool)>> = (0..txns.len()).map(|txn| reads(txns, txn)).collect();
    let Some(reads) = reads else { return false };
    let is_known = |writer: &usize| txns.iter().any(|txn| txn.number == *writer);
    if !reads.iter().flat_map(|(reads, _)| reads).all(|(.., writer)| writer.as_ref().is_none_or(is_known)) {
        return false;
    }
    let index = |number: usize| txns.iter().position(|txn| txn.number == number).expect("it is there");
    let is_last = |txn: usize, (at, key, writer): &Read| {
        let Op::Read(_, value) = &txns[txn].ops[*at] else { return false };
        writer.is_none_or(|writer| {
            index(writer) != txn && last_write(&txns[index(writer)], *key) == value.first().copied()
        })
    };
    let is_sound = |(txn, (reads, is_whole)): (usize, &(Vec<Read>, bool))| {
        reads.iter().all(|read| is_last(txn, read))
            && (*is_whole || matches!(sees, Sees::Nothing | Sees::ReadBefore))
    };
    if !reads.iter().enumerate().all(is_sound) {
        return false;
    }
    let in_session = |txn: usize| {
        let is_before = move |other: &usize| {
            sessions && txns[*other].session == txns[txn].session && txns[*other].span.1 < txns[txn].span.0
        };
        (0..txns.len()).filter(is_before)
    };
    let direct = |txn: usize| {
        let read = reads[txn].0.iter().filter_map(|(.., writer)| writer.map(index));
        read.chain(in_session(txn)).collect::<Vec<usize>>()
    };
    let past = |txn: usize| {
        let mut past = direct(txn);
        let mut next = 0;
        while next < past.len() {
            let more: Vec<usize> = direct(past[next]).into_iter().filter(|txn| !past.contains(txn)).collect();
            past.extend(more);
            next += 1;
        }
        past
    };
    let known = |txn: usize, at: usize| match sees {
        Sees::Nothing => Vec::new(),
        Sees::ReadBefore => {
            let before = reads[txn].0.iter().filter(|(index, ..)| *index < at);
            before.filter_map(|(.., writer)| writer.map(index)).collect()
        }
        Sees::Read => direct(txn),
        Sees::Past => past(txn),
    };
    any_order(&mut (0..txns.len()).collect(), 0, &mut |order| {
        let rank = |txn: usize| order.iter().position(|other| *other == txn).expect("it is in the order");
        (0..txns.len()).all(|txn| {
            direct(txn).into_iter().all(|before| rank(before) < rank(txn))
                && reads[txn].0.iter().all(|(at, key, writer)| {
                    known(txn, *at).into_iter().filter(|other| *other != txn).all(|other| {
                        last_write(&txns[other], *key).is_none()
                            || writer.is_some_and(|writer| rank(other) <= rank(index(writer)))
                    })
                })
        })
    })
}
