//! Random histories of registers.

use fastrand::Rng;
use histories::transactions::{Clock, Level, judge, judge_to};

use super::axioms_of_registers::{self, Sees};
use super::history::history;
use super::schedules::{
    Op, Respects, Txn, count_of_ops, ending, for_some_outcome, is_serializable, is_snapshot_isolated,
    put_in_order,
};

const KEYS: u8 = 2;

/// A few transactions that read what some transaction wrote to the same key, or nothing.
pub(crate) fn random(rng: &mut Rng) -> Vec<Txn> {
    let count = rng.usize(2..=4);
    let mut moments: Vec<u32> = (0..2 * count as u32).collect();
    rng.shuffle(&mut moments);
    let mut written: [Vec<u32>; KEYS as usize] = Default::default();
    let mut txns: Vec<Txn> = Vec::new();
    for number in 0..count {
        let one = moments[2 * number];
        let other = moments[2 * number + 1];
        let op = |index: u32, rng: &mut Rng| {
            let key = rng.u8(0..KEYS);
            if rng.bool() {
                Op::Write(key, 10 * (number as u32 + 1) + index)
            } else {
                Op::Read(key, Vec::new())
            }
        };
        let mut ops: Vec<Op> = (0..count_of_ops(rng)).map(|index| op(index, rng)).collect();
        if rng.u8(..) < 32 {
            repeat_value(&mut ops);
        }
        let (status, session) = ending(number, rng);
        txns.push(Txn { number, ops, session, status, span: (one.min(other), one.max(other)) });
    }
    for op in txns.iter().flat_map(|txn| &txn.ops) {
        if let Op::Write(key, value) = op {
            written[*key as usize].push(*value);
        }
    }
    for txn in &mut txns {
        let mut known = written.each_ref().map(|values| usually_one_of(values, rng).copied());
        for op in &mut txn.ops {
            match op {
                Op::Write(key, value) => known[*key as usize] = Some(*value),
                Op::Read(key, value) => value.extend(known[*key as usize]),
                Op::Append(..) => {}
            }
        }
        if rng.u8(..) < 16 {
            change_read(&mut txn.ops, &written, rng);
        }
    }
    put_in_order(&mut txns);
    txns
}

/// The last write to the key of the first one writes the same value again, whatever was between them.
fn repeat_value(ops: &mut [Op]) {
    let first = ops.iter().find(|op| matches!(op, Op::Write(..))).cloned();
    let Some(Op::Write(key, value)) = first else { return };
    let last = ops.iter_mut().rfind(|op| matches!(op, Op::Write(other, _) if *other == key));
    last.into_iter().for_each(|last| *last = Op::Write(key, value));
}

/// One read returns something else than the others of its transaction.
fn change_read(ops: &mut [Op], written: &[Vec<u32>; KEYS as usize], rng: &mut Rng) {
    let mut reads: Vec<&mut Op> = ops.iter_mut().filter(|op| matches!(op, Op::Read(..))).collect();
    if let Some(Op::Read(key, value)) = rng.choice(&mut reads) {
        *value = usually_one_of(&written[*key as usize], rng).into_iter().copied().collect();
    }
}

/// One of `values`, or in about 30% of the calls none.
fn usually_one_of<'a, T>(values: &'a [T], rng: &mut fastrand::Rng) -> Option<&'a T> {
    let value = rng.choice(values)?;
    let is_kept = rng.u8(..) < 180;
    is_kept.then_some(value)
}

#[test]
fn the_strong_levels_are_decided_as_by_trying_every_schedule() {
    let count: u64 = std::env::var("HISTORIES")
        .map_or(skipped::by_size(2_000, 20_000), |count| count.parse().expect("a number"));
    let mut kept = [0_u64; Level::ALL.len()];
    for seed in 0..count {
        let txns = random(&mut Rng::with_seed(seed));
        for (clock, respects, serializable, snapshot) in [
            (Clock::Time, Respects::Nothing, Level::Serializable, Level::SnapshotIsolation),
            (
                Clock::Time,
                Respects::Sessions,
                Level::StrongSessionSerializable,
                Level::StrongSessionSnapshotIsolation,
            ),
            (Clock::Time, Respects::Time, Level::StrictSerializable, Level::StrongSnapshotIsolation),
            (Clock::Sessions, Respects::Sessions, Level::Serializable, Level::SnapshotIsolation),
        ] {
            let judgement = judge(&history(&txns, clock)).expect("values are unique");
            assert!(judgement.undecided.is_empty(), "seed {seed}: {txns:?} {judgement:?}");
            let expected = for_some_outcome(&txns, |txns| is_serializable(txns, respects));
            assert_eq!(
                judgement.keeps(serializable),
                expected,
                "seed {seed}, {clock:?} {serializable}: {txns:?} {judgement:?}"
            );
            let expected = for_some_outcome(&txns, |txns| is_snapshot_isolated(txns, respects));
            assert_eq!(
                judgement.keeps(snapshot),
                expected,
                "seed {seed}, {clock:?} {snapshot}: {txns:?} {judgement:?}"
            );
            for (kept, level) in kept.iter_mut().zip(Level::ALL) {
                *kept += u64::from(judgement.keeps(level));
            }
        }
    }
    for (kept, level) in kept.into_iter().zip(Level::ALL).skip(1) {
        assert!(count / 5 < kept && kept < 4 * count - count / 50, "{kept} keep {level}: that shows little");
    }
}

#[test]
#[ignore = "long"]
fn the_weak_levels_are_decided_by_their_axioms() {
    let count: u64 = std::env::var("HISTORIES")
        .map_or(skipped::by_size(2_000, 20_000), |count| count.parse().expect("a number"));
    for seed in 0..count {
        let txns = random(&mut Rng::with_seed(seed));
        for (clock, level, sees) in [
            (Clock::Time, Level::ReadCommitted, Sees::Nothing),
            (Clock::Time, Level::ReadAtomic, Sees::Read),
            (Clock::Time, Level::Causal, Sees::Past),
            (Clock::Sessions, Level::ReadCommitted, Sees::ReadBefore),
            (Clock::Sessions, Level::ReadAtomic, Sees::Read),
            (Clock::Sessions, Level::Causal, Sees::Past),
        ] {
            let history = history(&txns, clock);
            let expected = for_some_outcome(&txns, |txns| axioms_of_registers::keeps(txns, clock, sees));
            // A weak level can be judged by itself.
            for judgement in [judge(&history), judge_to(&history, level)] {
                let judgement = judgement.expect("values are unique");
                let about = || format!("seed {seed}, {clock:?} {level}: {txns:?} {judgement:?}");
                assert_eq!(judgement.keeps(level), expected, "{}", about());
                assert!(!judgement.undecided.contains(&level), "{}", about());
            }
        }
    }
}
