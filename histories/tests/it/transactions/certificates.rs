//! A certificate holds if, and only if, the history keeps its level.

use fastrand::Rng;
use histories::transactions::{
    Certificate, Clock, History, Level, Status, TxnId, VerifyError, certify, judge, verify,
};

use super::history::history;
use super::reading::read;
use super::{lists, registers};

/// Whether any certificate at all shows that `history` keeps `level`.
fn some_holds(history: &History, level: Level) -> bool {
    let needs_snapshots =
        [Level::SnapshotIsolation, Level::StrongSessionSnapshotIsolation, Level::StrongSnapshotIsolation]
            .contains(&level);
    let unknown: Vec<TxnId> = history.ids().filter(|txn| history.status(*txn) == Status::Unknown).collect();
    (0..1_u32 << unknown.len()).any(|chosen| {
        let took_effect = |txn: &TxnId| match history.status(*txn) {
            Status::Committed => true,
            Status::Aborted => false,
            Status::Unknown => {
                unknown.iter().position(|other| other == txn).is_some_and(|n| chosen >> n & 1 == 1)
            }
        };
        let mut commits: Vec<TxnId> = history.ids().filter(took_effect).collect();
        any_order(&mut commits, 0, &mut |commits| {
            let certificate = |snapshots| Certificate { level, commits: commits.to_vec(), snapshots };
            if !needs_snapshots {
                return verify(history, &certificate(Vec::new())).is_ok();
            }
            // The first commit has seen none, the second at most one, and so on.
            let choices: u32 = (1..=commits.len() as u32).product();
            (0..choices).any(|mut choice| {
                let snapshot = |number: u32| {
                    let snapshot = choice % number;
                    choice /= number;
                    snapshot
                };
                verify(history, &certificate((1..=commits.len() as u32).map(snapshot).collect())).is_ok()
            })
        })
    })
}

fn any_order(txns: &mut Vec<TxnId>, from: usize, test: &mut impl FnMut(&[TxnId]) -> bool) -> bool {
    if from == txns.len() {
        return test(txns);
    }
    (from..txns.len()).any(|next| {
        txns.swap(from, next);
        let found = any_order(txns, from + 1, test);
        txns.swap(from, next);
        found
    })
}

#[test]
#[ignore = "long"]
fn every_level_that_is_kept_has_a_certificate_and_no_other_has_one() {
    let count: u64 = std::env::var("HISTORIES")
        .map_or(skipped::by_size(150, 1_500), |count| count.parse().expect("a number"));
    let mut refused = 0;
    for seed in 0..count {
        let rng = || Rng::with_seed(seed);
        for (txns, clock) in [
            (lists::random(&mut rng()), Clock::Time),
            (registers::random(&mut rng()), Clock::Time),
            (registers::random(&mut rng()), Clock::Sessions),
        ] {
            let history = history(&txns, clock);
            let judgement = judge(&history).expect("values are unique");
            for level in Level::ALL {
                let certificate = certify(&history, &judgement, level);
                let about =
                    || format!("seed {seed}, {clock:?} {level}: {txns:?} {judgement:?} {certificate:?}");
                assert_eq!(certificate.is_some(), judgement.keeps(level), "{}", about());
                match &certificate {
                    Some(certificate) => {
                        assert!(certificate.level.implies(level), "{}", about());
                        assert_eq!(verify(&history, certificate), Ok(()), "{}", about());
                    }
                    None => {
                        refused += 1;
                        assert!(!some_holds(&history, level), "{}", about());
                    }
                }
            }
        }
    }
    assert!(count < refused, "{refused} of {count} histories broke a level: that shows little");
}

#[test]
fn a_changed_certificate_is_refused() {
    let text = "{:type :invoke, :f :txn, :process 0, :value [[:append 1 1]]}
{:type :ok, :f :txn, :process 0, :value [[:append 1 1]]}
{:type :invoke, :f :txn, :process 0, :value [[:r 1 nil] [:append 1 2]]}
{:type :ok, :f :txn, :process 0, :value [[:r 1 [1]] [:append 1 2]]}
{:type :invoke, :f :txn, :process 0, :value [[:r 1 nil] [:append 1 3]]}
{:type :ok, :f :txn, :process 0, :value [[:r 1 [1 2]] [:append 1 3]]}";
    let history = read(text);
    let all = [TxnId(0), TxnId(1), TxnId(2)];
    let check = |level, commits: &[TxnId], snapshots: &[u32]| {
        verify(&history, &Certificate { level, commits: commits.to_vec(), snapshots: snapshots.to_vec() })
    };
    let snapshots = Level::SnapshotIsolation;
    assert_eq!(check(snapshots, &all, &[0, 1, 2]), Ok(()));
    assert_eq!(check(snapshots, &all, &[0, 1]), Err(VerifyError::Snapshots));
    assert_eq!(check(snapshots, &all, &[0, 1, 3]), Err(VerifyError::Snapshots));
    assert_eq!(check(snapshots, &all, &[0, 1, 1]), Err(VerifyError::Read(4)));
    assert_eq!(check(Level::ReadCommitted, &all[..2], &[]), Err(VerifyError::Count(4)));
    assert_eq!(check(Level::ReadCommitted, &[all[0], all[1], all[1]], &[]), Err(VerifyError::Count(2)));
    assert_eq!(check(Level::ReadCommitted, &[all[1], all[0], all[2]], &[]), Err(VerifyError::Read(2)));
    assert_eq!(check(Level::ReadCommitted, &[all[0], all[1], TxnId(7)], &[]), Err(VerifyError::Count(7)));
    assert_eq!(check(Level::StrictSerializable, &all, &[]), Ok(()));
    assert_eq!(check(Level::StrictSerializable, &[all[0], all[2], all[1]], &[]), Err(VerifyError::Early(4)));
}

#[test]
fn a_transaction_that_was_rolled_back_is_in_no_certificate() {
    let text = "{:type :invoke, :process 0, :value [[:append 1 1]]}
{:type :fail, :process 0, :value [[:append 1 1]]}
{:type :invoke, :process 0, :value [[:append 2 1]]}
{:type :ok, :process 0, :value [[:append 2 1]]}";
    let history = read(text);
    let check = |commits: &[TxnId]| {
        let level = Level::Serializable;
        verify(&history, &Certificate { level, commits: commits.to_vec(), snapshots: Vec::new() })
    };
    assert_eq!(check(&[TxnId(1)]), Ok(()));
    assert_eq!(check(&[TxnId(0), TxnId(1)]), Err(VerifyError::Count(0)));
}

#[test]
fn a_certificate_is_read_as_it_was_written() {
    let certificate = Certificate {
        level: Level::SnapshotIsolation,
        commits: vec![TxnId(1), TxnId(0)],
        snapshots: vec![0, 0],
    };
    let mut text = Vec::new();
    certificate.write(&mut text).expect("memory takes everything");
    assert_eq!(Certificate::read(&text[..]), Ok(certificate));
    for broken in ["", "{}", "{\"format\":2,\"consistency\":\"serializable\"}\n{\"commits\":[]}"] {
        assert!(Certificate::read(broken.as_bytes()).is_err(), "{broken}");
    }
}
