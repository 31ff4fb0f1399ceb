//! Many clients that overwrite a few registers without reading them first.

use fastrand::Rng;
use histories::transactions::{History, Level, certify, judge, judge_while, verify};

use super::reading::read;

const TXNS: usize = 10_000;
const CLIENTS: usize = 40;
const KEYS: usize = 5;

/// A crowd on the same keys throughout. The events `last` follow.
fn crowd(seed: u64, last: &str) -> History {
    history(&(events(seed, TXNS, &mut [None; KEYS]) + last))
}

fn history(events: &str) -> History {
    read(events)
}

/// Each transaction takes effect at some moment between its call and its end. The keys in use move from the first `values` to the last.
fn events(seed: u64, txns: usize, values: &mut [Option<usize>]) -> String {
    let mut rng = Rng::with_seed(seed);
    let mut events = Vec::new();
    for txn in 0..txns {
        let first = (values.len() - KEYS) * txn / txns;
        let accesses = (0..rng.usize(1..=4)).map(|index| access(values, first, 4 * txn + index, &mut rng));
        let value: String = accesses.collect();
        let call = txn + CLIENTS - rng.usize(..CLIENTS / 2);
        let end = txn + CLIENTS + rng.usize(..CLIENTS / 2);
        events.extend([(call, event("invoke", txn, &value)), (end, event("ok", txn, &value))]);
    }
    events.sort();
    events.into_iter().map(|(_, event)| event).collect()
}

fn access(values: &mut [Option<usize>], first: usize, new: usize, rng: &mut Rng) -> String {
    let key = first + rng.usize(..KEYS);
    if rng.bool() {
        return format!("[:w {key} {}]", values[key].insert(new));
    }
    read_of(values, key)
}

fn read_of(values: &[Option<usize>], key: usize) -> String {
    values[key].map_or_else(|| format!("[:r {key} nil]"), |value| format!("[:r {key} {value}]"))
}

fn event(kind: &str, txn: usize, value: &str) -> String {
    format!("{{:type :{kind}, :f :txn, :process {}, :value [{value}]}}\n", txn % CLIENTS)
}

#[test]
#[ignore = "long"]
fn a_correct_history_gets_a_certificate() {
    for history in (0..3).map(|seed| crowd(seed, "")) {
        let judgement = judge(&history).expect("values are unique");
        let certificate = certify(&history, &judgement, Level::StrictSerializable).expect("it is decided");
        assert!(verify(&history, &certificate).is_ok());
    }
}

#[test]
#[ignore = "long"]
fn one_write_skew_among_them_is_found_and_keeps_snapshots() {
    let skew = ["invoke", "ok"]
        .map(|kind| event(kind, 0, "[:r 8 nil] [:w 9 1]") + &event(kind, 1, "[:r 9 nil] [:w 8 1]"));
    let judgement = judge(&crowd(1, &skew.concat())).expect("values are unique");
    assert_eq!(judgement.strongest_kept(), [Level::StrongSnapshotIsolation]);
    assert!(!judgement.keeps(Level::Serializable));
}

#[test]
#[ignore = "long"]
fn a_long_history_that_ends_with_a_read_of_every_old_key_is_decided() {
    let mut values = vec![None; 12_000];
    let mut text = events(1, 10 * TXNS, &mut values);
    for key in 0..values.len() {
        text.extend(["invoke", "ok"].map(|kind| event(kind, 0, &read_of(&values, key))));
    }
    let judgement = judge(&history(&text)).expect("values are unique");
    assert_eq!(judgement.strongest_kept(), [Level::StrictSerializable]);
}

#[test]
fn a_search_that_is_stopped_leaves_every_strong_level_undecided() {
    let judgement =
        judge_while(&crowd(1, ""), Level::StrictSerializable, &|| false).expect("values are unique");
    assert_eq!(judgement.strongest_kept(), [Level::Causal]);
    assert_eq!(judgement.weakest_broken(), []);
}
