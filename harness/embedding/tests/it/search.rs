//! What the default runs find in a protocol without a leader.

use std::fs;
use std::path::Path;
use std::time::Duration;

use tribunal_test::TestPlan;

use crate::cas_paxos::{CasPaxos, Mistake};
use crate::{assert_contains, cell, failure};

#[test]
fn a_correct_protocol_needs_no_leader() {
    cell::plan(skipped::by_size(10, 400)).check::<CasPaxos>();
}

#[test]
#[ignore = "long"]
fn a_wrong_answer_is_told_in_the_words_of_the_service() {
    let message = failure(|| {
        cell::plan(200).check_with(|records, _| CasPaxos::new(Some(Mistake::TakesLastReply), records))
    });
    assert_contains(&message, &["no order explains ", "Promise { ballot: Ballot("]);
}

const SHRUNK_FAULTS_MAX: usize = 6;

/// It shows in only about one run in 300.
const MISSED: [Mistake; 1] = [Mistake::AcceptLeavesPromise];

#[test]
#[ignore = "long"]
fn the_default_runs_find_most_mistakes_of_cas_paxos() {
    for mistake in Mistake::ALL.into_iter().filter(|mistake| !MISSED.contains(mistake)) {
        let plan = TestPlan { time_limit: Duration::from_secs(10), ..cell::plan(200) };
        let message = failure(|| plan.check_with(move |records, _| CasPaxos::new(Some(mistake), records)));
        assert!(message.contains("broke a promise"), "{mistake:?}: {message}");
        let report = message.lines().find_map(|line| line.strip_prefix("  report      ")).unwrap();
        let schedule = fs::read_to_string(Path::new(report).with_file_name("schedule.toml")).unwrap();
        assert!(schedule.matches("[[fault]]").count() <= SHRUNK_FAULTS_MAX, "{mistake:?}: {schedule}");
    }
}
