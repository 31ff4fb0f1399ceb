//! Random histories of lists.

use fastrand::Rng;
use histories::transactions::{Clock, Explanation, Finding, Level, Phenomenon, judge};

use super::axioms::{self, Sees};
use super::history::history;
use super::reading::{in_turn, read};
use super::schedules::{
    Op, Respects, Txn, count_of_ops, ending, for_some_outcome, is_serializable, is_snapshot_isolated,
    put_in_order,
};

const KEYS: u8 = 2;

/// A few transactions whose reads return a beginning of one common order, so that many histories are almost right.
pub(crate) fn random(rng: &mut Rng) -> Vec<Txn> {
    let count = rng.usize(2..=4);
    let mut txns: Vec<Txn> = Vec::new();
    let mut elements: [Vec<u32>; KEYS as usize] = Default::default();
    let mut moments: Vec<u32> = (0..2 * count as u32).collect();
    rng.shuffle(&mut moments);
    for number in 0..count {
        let one = moments[2 * number];
        let other = moments[2 * number + 1];
        let mut ops = Vec::new();
        for _ in 0..count_of_ops(rng) {
            let key = rng.u8(0..KEYS);
            if rng.bool() {
                let value = 10 * (number as u32 + 1) + ops.len() as u32;
                elements[key as usize].push(value);
                ops.push(Op::Append(key, value));
            } else {
                ops.push(Op::Read(key, Vec::new()));
            }
        }
        let (status, session) = ending(number, rng);
        txns.push(Txn { number, ops, session, status, span: (one.min(other), one.max(other)) });
    }
    for list in &mut elements {
        rng.shuffle(list);
        if rng.u8(..) < 250 {
            keep_own_order(list);
        }
    }
    fill_reads(&mut txns, &elements, rng);
    put_in_order(&mut txns);
    txns
}

/// Whatever the order of the transactions, each appended its own elements in order. Other histories break every level.
fn keep_own_order(list: &mut [u32]) {
    for one in 0..list.len() {
        for other in one + 1..list.len() {
            if list[one] / 10 == list[other] / 10 && list[other] < list[one] {
                list.swap(one, other);
            }
        }
    }
}

fn fill_reads(txns: &mut [Txn], elements: &[Vec<u32>; KEYS as usize], rng: &mut Rng) {
    for (number, txn) in (1..).zip(txns) {
        let mut known = elements.each_ref().map(|list| beginning(list, number, rng));
        for op in &mut txn.ops {
            match op {
                Op::Append(key, value) | Op::Write(key, value) => known[*key as usize].push(*value),
                Op::Read(key, list) => {
                    if rng.u8(..) < 8 {
                        known[*key as usize].pop();
                    }
                    list.clone_from(&known[*key as usize]);
                }
            }
        }
    }
}

/// What the transaction with this number may have seen of others: mostly nothing that came after its own elements.
fn beginning(list: &[u32], number: u32, rng: &mut Rng) -> Vec<u32> {
    let own = list.iter().position(|value| value / 10 == number).unwrap_or(list.len());
    let most = if rng.u8(..) < 8 { list.len() } else { own };
    list[..rng.usize(0..=most)].to_vec()
}

#[test]
fn every_level_is_decided_as_by_trying_every_schedule() {
    let count: u64 = std::env::var("HISTORIES")
        .map_or(skipped::by_size(2_000, 20_000), |count| count.parse().expect("a number"));
    let mut kept = [0_u64; Level::ALL.len()];
    for seed in 0..count {
        let txns = random(&mut Rng::with_seed(seed));
        let judgement = judge(&history(&txns, Clock::Time)).expect("elements are unique");
        for (respects, serializable, snapshot) in [
            (Respects::Nothing, Level::Serializable, Level::SnapshotIsolation),
            (Respects::Sessions, Level::StrongSessionSerializable, Level::StrongSessionSnapshotIsolation),
            (Respects::Time, Level::StrictSerializable, Level::StrongSnapshotIsolation),
        ] {
            let expected = for_some_outcome(&txns, |txns| is_serializable(txns, respects));
            assert_eq!(
                judgement.keeps(serializable),
                expected,
                "seed {seed}, {serializable}: {txns:?} {judgement:?}"
            );
            let expected = for_some_outcome(&txns, |txns| is_snapshot_isolated(txns, respects));
            assert_eq!(
                judgement.keeps(snapshot),
                expected,
                "seed {seed}, {snapshot}: {txns:?} {judgement:?}"
            );
        }
        for (sees, level) in [
            (Sees::AnyReads, Level::ReadUncommitted),
            (Sees::Nothing, Level::ReadCommitted),
            (Sees::Transactions, Level::ReadAtomic),
            (Sees::Past, Level::Causal),
        ] {
            let is_odd = |finding: &Finding| match finding.phenomenon {
                Phenomenon::Duplicate | Phenomenon::FutureRead => true,
                // The axioms do not know what a rolled back write would have been.
                Phenomenon::G1a => level == Level::ReadUncommitted,
                _ => false,
            };
            if judgement.findings.iter().any(is_odd) {
                continue;
            }
            let expected = for_some_outcome(&txns, |txns| axioms::keeps(txns, sees));
            assert_eq!(judgement.keeps(level), expected, "seed {seed}, {level}: {txns:?} {judgement:?}");
        }
        for (kept, level) in kept.iter_mut().zip(Level::ALL) {
            *kept += u64::from(judgement.keeps(level));
        }
    }
    for (kept, level) in kept.into_iter().zip(Level::ALL) {
        assert!(
            count / 20 < kept && kept < count - count / 50,
            "{kept} of {count} keep {level}: that shows little"
        );
    }
}

#[test]
fn an_element_that_is_in_a_list_twice_is_found() {
    let text = "{:type :invoke, :process 0, :value [[:append 1 5]]}
{:type :ok, :process 0, :value [[:append 1 5]]}
{:type :invoke, :process 0, :value [[:r 1 nil]]}
{:type :ok, :process 0, :value [[:r 1 [5 5]]]}";
    let history = read(text);
    let judgement = judge(&history).expect("it was appended once");
    assert!(judgement.findings.iter().any(|finding| finding.phenomenon == Phenomenon::Duplicate));
    assert!(!judgement.keeps(Level::ReadUncommitted));
}

/// What is found in transactions that different clients make one after the other.
fn findings(txns: &[&str]) -> Vec<Finding> {
    let operations: Vec<_> = (0..).zip(txns).map(|(process, txn)| (process, "txn", *txn)).collect();
    let history = read(&in_turn(&operations));
    judge(&history).expect("elements are unique").findings
}

#[test]
fn an_element_that_nobody_appended_is_a_phantom_unless_it_was_always_there() {
    assert_eq!(findings(&["[[:r 1 [99]]]", "[[:r 1 [99]]]"]), []);
    assert_eq!(findings(&["[[:r 1 []]]", "[[:r 1 [99]]]"])[0].phenomenon, Phenomenon::Phantom);
}

#[test]
fn a_stale_read_is_proved_by_two_transactions_however_many_lie_between() {
    let txns = [&["[[:append 1 5]]"][..], &["[[:r 1 [5]]]"; 9], &["[[:r 1 []]]"]].concat();
    assert_eq!(findings(&txns)[0].transactions().len(), 2);
}

#[test]
fn a_wrong_read_is_explained_by_a_sentence() {
    let text = in_turn(&[(0, "txn", "[[:append 1 5] [:append 1 6]]"), (1, "txn", "[[:r 1 [5]]]")]);
    let history = read(&text);
    let finding = &judge(&history).expect("elements are unique").findings[0];
    assert_eq!(
        Explanation::of(&history, finding).reasons,
        ["T2 read 5 of 1, which was not the last write of T1 to it"]
    );
}
