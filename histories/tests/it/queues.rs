//! Queues that promise no order, and their drains.

use std::sync::atomic::{AtomicU64, Ordering};

use fastrand::Rng;
use histories::{Checker, Limits, Linearizable, ModelName, Verdict};

use crate::generate::{End, Shape, Sort, history};

/// Judges a script, and returns what is wrong with it.
fn judged(script: &str) -> Option<String> {
    let history = crate::script::history(&script.replace("; ", "\n"));
    match Linearizable::new(ModelName::Queue).check(&history, &Limits::default()).verdict {
        Verdict::Valid => None,
        Verdict::Invalid(anomalies) => Some(anomalies[0].sentence.clone()),
        Verdict::Unknown(reason) => panic!("{script}: {reason}"),
    }
}

#[track_caller]
fn is_valid(script: &str) {
    assert_eq!(judged(script), None, "{script}");
}

#[track_caller]
fn is_wrong(script: &str, why: &str) {
    let found = judged(script).unwrap_or_else(|| panic!("{script} is valid"));
    assert!(found.contains(why), "{script}: {found}");
}

const ONE: &str = "0 enqueue 1; 0 ok; ";

#[test]
fn only_what_was_called_before_a_drain_returned_excuses_what_it_missed() {
    let drain = "1 drain; 1 ok []";
    let lost = "nothing dequeued it";
    is_wrong(&format!("{ONE}{drain}"), lost);
    is_wrong(&format!("{ONE}{drain}; 2 dequeue; 2 info"), lost);
    is_wrong(&format!("{ONE}{drain}; 2 drain; 2 info"), lost);
    is_wrong(&format!("{ONE}{drain}; 2 dequeue; 2 ok 1"), "dequeued only later");
    is_valid(&format!("{ONE}2 dequeue; 2 info; {drain}"));
    is_valid(&format!("{ONE}1 drain; 2 dequeue; 1 ok []; 2 info"));
    is_valid(&format!("{ONE}1 drain; 2 dequeue; 1 ok []; 2 ok 1"));
}

#[test]
fn a_dequeue_of_unknown_outcome_takes_one_value_and_a_drain_any_number() {
    let two = format!("{ONE}0 enqueue 2; 0 ok; ");
    let drain = "1 drain; 1 ok []";
    is_wrong(&format!("{two}2 dequeue; 2 info; {drain}"), "dequeues of unknown outcome can have taken 1");
    is_valid(&format!("{two}2 dequeue; 2 info; 3 dequeue; 3 info; {drain}"));
    is_valid(&format!("{two}2 drain; 2 info; {drain}"));
}

#[test]
fn several_drains_share_the_values() {
    let two = format!("{ONE}0 enqueue 2; 0 ok; ");
    is_valid(&format!("{two}1 drain; 2 drain; 1 ok [1]; 2 ok [2]"));
    is_wrong(&format!("{two}1 drain; 1 ok [1]; 2 drain; 2 ok [2]"), "did not return 2");
    is_wrong(&format!("{two}1 drain; 2 drain; 1 ok [1]; 2 ok [2 1]"), "dequeued twice");
}

#[test]
fn an_enqueue_of_an_unknown_value_explains_one_value() {
    let lost = "0 enqueue; 0 info; ";
    is_valid(&format!("{lost}1 drain; 1 ok [7]"));
    is_wrong(&format!("{lost}1 drain; 1 ok [7 8]"), "explain only 1 other");
}

/// The search for repeated values is exponential at worst, but not usually.
#[test]
#[ignore = "long"]
fn a_long_queue_with_repeated_values_and_drains_is_judged_soon() {
    const LOOKS_MAX: u64 = 2_000;
    for (seed, unknown_percent) in [(1, 0), (2, 0), (3, 5), (4, 5)] {
        let shape = Shape {
            sort: Sort::Bag,
            operations: 2_000,
            clients: 5,
            values: 3,
            unknown_percent,
            wrong_percent: 0,
            lies_percent: 0,
            end: End::Complete,
        };
        let history = history(&mut Rng::with_seed(seed), shape);
        let looks = AtomicU64::new(0);
        let should_continue = || looks.fetch_add(1, Ordering::Relaxed) < LOOKS_MAX;
        let limits = Limits { may_go_on: &should_continue, ..Limits::default() };
        let verdict = Linearizable::new(ModelName::Queue).check(&history, &limits).verdict;
        assert_eq!(verdict, Verdict::Valid, "seed {seed}, {unknown_percent} %");
    }
}
