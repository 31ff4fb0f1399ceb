//! A run that destroys the last copy of the data reads every key first, or says what it has not read.

use std::time::Duration;

use contract::Recording;
use engine::runner::progress::NoProgress;
use engine::runner::sim::{SimRun, SimRunOptions};
use engine::workload::Workload;
use engine::{Case, Test};
use histories::Function;
use record::results::Results;
use serde_json::Value;

use crate::sim::{system, template, test};

const KILL_ALL: &str = "[[fault]]\nfrom = '2s'\nuntil = '2.2s'\nfault = 'kill-all'\ntarget = 'all'\n";

/// The primary cannot answer while this lasts.
const PAUSE: &str = "[[fault]]\nfrom = '1.9s'\nuntil = '4.5s'\nfault = 'pause'\ntarget = 'all'\n";

const GAP: &str = "a read after every acknowledged write";

fn run(workload: Workload, faults: &str) -> SimRun {
    let test = Test { time_limit: Duration::from_secs(5), ..test(&system("pb"), workload, 1) };
    let case = template(test, "none").case(1, 0).expect("the template makes a case");
    let schedule = case.test.parse_schedule("faults", faults).expect("it is a schedule");
    SimRun::run(&Case { schedule, ..case }, &SimRunOptions::recording(Recording::Nothing), &mut NoProgress)
}

fn has_gap(results: &Results) -> bool {
    results.not_exercised.iter().any(|gap| gap.situation == GAP)
}

#[test]
#[ignore = "long"]
fn every_key_is_read_before_the_last_copy_is_killed() {
    for workload in [Workload::Append, Workload::Set, Workload::Queue, Workload::Log] {
        let results = run(workload, KILL_ALL).judgement.results;
        assert!(results.excuse.is_some(), "{workload:?}: the data is still there");
        assert!(results.anomalies.is_empty() && !has_gap(&results), "{workload:?}: {results:?}");
    }
    let history = run(Workload::Append, KILL_ALL).judgement.record.history;
    let answers = |f| history.operations().iter().filter(move |it| it.f == f && it.answer().is_some());
    let read: Vec<Value> =
        answers(Function::Read).map(|read| history.values().json(read.answer().unwrap())).collect();
    assert!(100 < answers(Function::Append).count());
    for append in answers(Function::Append) {
        let token = history.values().json(append.value);
        assert!(read.iter().any(|list| list.as_array().is_some_and(|list| list.contains(&token))), "{token}");
    }
}

#[test]
fn writes_that_could_not_be_read_are_named() {
    let paused = run(Workload::Append, &format!("{PAUSE}{KILL_ALL}"));
    assert!(has_gap(&paused.judgement.results));
}
