//! A stored run log gives the results of its run, and no number in it causes a panic.

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use contract::Recording;
use engine::AnalyzedRun;
use engine::config::test::WorldKind;
use engine::judge::run_log::RunLog;
use engine::judge::{Checking, Recorded, analyze};
use engine::runner::progress::NoProgress;
use engine::runner::sim::{SimRun, SimRunOptions};
use record::results::Results;
use record::text::quantity::Rate;
use serde_json::{Value, json};
use trials::config::settings::Swarm;
use trials::{Registry, Settings};

fn run(seed: u64) -> AnalyzedRun {
    let settings = Settings {
        system: "vr".into(),
        workload: "register".to_owned(),
        nemesis: "all".to_owned(),
        world: WorldKind::Sim,
        swarm: Swarm::Off,
        rate: Some(Rate::new(10.0)),
        time_limit: Some(Duration::from_secs(4)),
        nemesis_interval: Some(Duration::from_secs(1)),
        ..Settings::default()
    };
    let template = settings.template(&Registry::builtin()).expect("they go together");
    let case = template.case(seed, 0).expect("it can be drawn");
    SimRun::run(&case, &SimRunOptions::recording(Recording::Nothing), &mut NoProgress).judgement
}

/// The results of `run` with the `stored` log, unless that is refused.
fn judged_again(run: &AnalyzedRun, stored: &Value) -> Option<Results> {
    let (log, test) = RunLog::read(&stored.to_string(), &run.case.test.header(0), None).ok()?;
    let recorded = Recorded::Run { test: &test, log: &log };
    Some(analyze(recorded, &run.record.history, &Checking::after_run(&AtomicBool::new(false))))
}

#[test]
fn a_stored_log_gives_the_same_results() {
    for seed in 1..=3 {
        let run = run(seed);
        let again = judged_again(&run, &json!(run.log)).expect("it was just written");
        assert_eq!(json!(Results { began_ns: run.results.began_ns, ..again }), json!(run.results));
    }
}

/// The JSON pointers of all numbers in `value`, which is at `path`.
fn numbers(value: &Value, path: &str) -> Vec<String> {
    match value {
        Value::Number(_) => vec![path.to_owned()],
        Value::Array(items) => {
            (0..).zip(items).flat_map(|(at, item)| numbers(item, &format!("{path}/{at}"))).collect()
        }
        Value::Object(fields) => {
            fields.iter().flat_map(|(name, field)| numbers(field, &format!("{path}/{name}"))).collect()
        }
        Value::Null | Value::Bool(_) | Value::String(_) => Vec::new(),
    }
}

#[test]
fn no_number_in_a_log_causes_a_panic() {
    let run = run(1);
    let log = json!(run.log);
    let mut judged = 0;
    for pointer in numbers(&log, "") {
        for extreme in [0, u64::MAX / 8, u64::MAX] {
            let mut changed = log.clone();
            *changed.pointer_mut(&pointer).expect("it was found there") = json!(extreme);
            judged += u64::from(judged_again(&run, &changed).is_some());
        }
    }
    assert!(50 < judged, "only {judged} logs were judged");
}
