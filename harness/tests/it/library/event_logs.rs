//! The oracles find the same anomalies during a simulation and in the nodes' event logs afterwards, as after a real run.

use std::time::Duration;

use contract::log_checker::RunFacts;
use contract::{Lifetime, Recording};
use engine::config::swarm::{Choice, Randomized};
use engine::config::template::CaseTemplate;
use engine::config::test::{SystemUnderTest, WorldKind};
use engine::runner::progress::NoProgress;
use engine::runner::sim::{SimRun, SimRunOptions};
use engine::workload::Workload;
use engine::{Case, Test};
use histories::History;
use nemesis_policy::Selection;
use record::results::VerdictKind;
use record::text::quantity::Count;

/// A case with random settings.
fn case(system: &SystemUnderTest, flaw: Option<&str>, seed: u64) -> Case {
    let test = Test {
        flaw: flaw.map(str::to_owned),
        nodes: Count::new(3),
        time_limit: Duration::from_secs(5),
        nemesis_interval: Duration::from_secs(1),
        ..Test::new(system.clone(), Workload::Append, WorldKind::Sim)
    };
    let template = CaseTemplate {
        choices: Default::default(),
        test,
        nemeses: Selection::within(
            "all",
            &engine::config::test::Execution::InProcess.promised_families(&**system),
        )
        .expect("all is a selection"),
        free: Some(Randomized { nodes: Choice::Given, ..Randomized::ALL }),
        schedule: None,
    };
    template.case(seed, 0).expect("the template makes a case")
}

/// The anomalies in the event logs of a run. Checks that the oracles of the simulation found some, too, or none.
fn check_logs(system: &str, flaw: Option<&str>, seed: u64) -> Vec<String> {
    let case = case(&tribunal::registry().look_up(&system.into()).expect("it is one of ours"), flaw, seed);
    let run = SimRun::run(&case, &SimRunOptions::recording(Recording::Events), &mut NoProgress);
    let mut log_checker = case
        .test
        .system
        .processes()
        .expect("it runs as processes")
        .log_checker(&case.test.roster())
        .expect("a system of ours has one");
    for (node, log) in &run.events {
        let lines = std::str::from_utf8(log).expect("event logs are text").lines();
        lines.for_each(|line| log_checker.read(*node, line));
    }
    let log_report = log_checker.check_logs(&RunFacts {
        history: &History::builder().finish(),
        began_ns: 0,
        clients: Lifetime::Process,
        quiet: None,
        traffic: None,
    });
    let judges = &run.judgement.results.checkers;
    let oracles = judges.iter().find(|judge| judge.name == "oracles").expect("the oracles judge every run");
    assert_eq!(log_report.events, oracles.checked_keys);
    let found: Vec<String> = log_report.anomalies.iter().map(ToString::to_string).collect();
    assert_eq!(found.is_empty(), oracles.verdict == VerdictKind::Valid, "{flaw:?}: {found:#?}");
    found
}

#[test]
#[ignore = "long"]
fn the_logs_of_correct_systems_have_no_anomalies() {
    for system in ["paxos", "vr", "pb"] {
        for seed in 1..=5 {
            let found = check_logs(system, None, seed);
            assert!(found.is_empty(), "{system}, seed {seed}: {found:#?}");
        }
    }
}

#[test]
#[ignore = "long"]
fn the_logs_of_flawed_systems_have_anomalies() {
    for (system, flaw, kind) in [
        ("paxos", "px-quorum-two-of-five", "not-replicated"),
        ("paxos", "px-hole-skipped", "hole"),
        ("vr", "vr-quorum-counts-self-twice", "not-replicated"),
        ("vr", "vr-recovery-forgets-view", "forgotten"),
    ] {
        let found: Vec<String> = (1..=5).flat_map(|seed| check_logs(system, Some(flaw), seed)).collect();
        let is_found = found.iter().any(|anomaly| anomaly.starts_with(kind));
        assert!(is_found, "{flaw}: {found:#?}");
    }
}

#[test]
fn the_logs_of_primary_backup_show_what_its_simulation_showed() {
    for flaw in ["pb-ack-before-sync", "pb-forward-unordered", "vs-volatile"] {
        assert!((21..80).any(|seed| !check_logs("pb", Some(flaw), seed).is_empty()), "{flaw} was not found");
    }
}
