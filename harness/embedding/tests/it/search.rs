//! What the default runs find in a protocol without a leader.

use std::panic::{AssertUnwindSafe, catch_unwind};

use tribunal_test::TestPlan;

use crate::cas_paxos::{CasPaxos, Mistake};
use crate::{assert_contains, cell, failure};

#[test]
fn a_correct_protocol_needs_no_leader() {
    cell::plan(skipped::by_size(10, 400)).check::<CasPaxos>();
}

#[test]
fn a_wrong_answer_is_told_in_the_words_of_the_service() {
    let message = failure(|| {
        cell::plan(200).check_with(|records, _| CasPaxos::new(Some(Mistake::TakesLastReply), records))
    });
    assert_contains(
        &message,
        &[
            "which no order of the operations explains: the state of the model was",
            "Promise { ballot: Ballot(",
        ],
    );
}

/// `cargo test --profile ci -- --ignored --nocapture default_runs_find` prints the table.
#[test]
#[ignore = "long"]
fn the_default_runs_find_the_mistakes_of_cas_paxos() {
    let starts: u64 = std::env::var("STARTS").map_or(1, |starts| starts.parse().expect("it is a number"));
    let mut missed = Vec::new();
    for mistake in Mistake::ALL {
        let finds = |start: &u64| {
            let plan = TestPlan { first_seed: 1 + start * 1_000, ..cell::plan(200) };
            let result = catch_unwind(AssertUnwindSafe(|| {
                plan.check_with(move |records, _| CasPaxos::new(Some(mistake), records))
            }));
            result.is_err_and(|panic| {
                panic.downcast_ref::<String>().is_some_and(|message| message.contains("broke a promise"))
            })
        };
        let found = (0..starts).filter(finds).count();
        println!("{mistake:?}: found in {found} of {starts} tests");
        if found == 0 {
            missed.push(mistake);
        }
    }
    assert_eq!(missed, []);
}
