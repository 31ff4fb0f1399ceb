//! Kills that lose the last lines of a node's event log, and keep what the node stored meanwhile.

use std::time::Duration;

use contract::{Conditions, Recording};
use engine::config::test::WorldKind;
use engine::runner::progress::NoProgress;
use engine::runner::sim::{SimRun, SimRunOptions};
use engine::workload::Workload;
use engine::{Case, Test};
use record::results::{Cause, VerdictKind};
use record::text::quantity::{Count, Rate};
use serde_json::Value;

use crate::sim::system;

/// A run in which `target` is killed at every view change, and one node every 370 ms.
fn run(name: &str, nodes: u64, target: &str, seed: u64) -> SimRun {
    let conditions =
        Conditions { unlogged_percent: 100, transfer_bytes_max: 1 << 10, ..Conditions::default() };
    let test = Test {
        nodes: Count::new(nodes),
        concurrency: Count::new(4),
        rate: Rate::new(100.0),
        time_limit: Duration::from_secs(6),
        conditions: Some(conditions),
        seed,
        ..Test::new(system(name), Workload::Register, WorldKind::Sim)
    };
    let kills = "[[fault]]\nfrom = '100ms'\nuntil = '5s'\nfault = 'kill'\nlasts = '90ms'\n";
    let text = format!(
        "{kills}every = '370ms'\ntarget = 'primaries'\n{kills}every = '230ms'\non = 'view-change'\ntarget = '{target}'\n"
    );
    let schedule = test.parse_schedule("kills", &text).expect("it is a schedule");
    SimRun::run(&Case { test, schedule }, &SimRunOptions::recording(Recording::Events), &mut NoProgress)
}

#[test]
#[ignore = "long"]
fn no_oracle_blames_a_correct_system_for_lines_that_a_kill_has_lost() {
    let clusters = [
        ("pb", 3, "services"),
        ("vr", 1, "one"),
        ("vr", 3, "one"),
        ("paxos", 1, "one"),
        ("paxos", 3, "one"),
        ("rsm", 3, "one"),
    ];
    for (name, nodes, target) in clusters {
        for seed in skipped::seeds(0..10) {
            let results = run(name, nodes, target, seed).judgement.results;
            let is_wrong = results.verdict == VerdictKind::Invalid || results.cause == Some(Cause::Harness);
            assert!(!is_wrong, "{name}, {nodes} nodes, seed {seed}: {:?}", results.reason);
        }
    }
}

/// Every decision of a single Paxos node is on its disk before the node logs it, and no other node can tell of it.
#[test]
#[ignore = "long"]
fn a_simulated_node_restarts_with_more_than_it_has_logged() {
    let mut unlogged_max = 0;
    for seed in 0..10 {
        let log = run("paxos", 1, "one", seed).events.into_values().next().expect("it has a node");
        let mut applied = 0;
        for line in String::from_utf8_lossy(&log).lines() {
            let event = serde_json::from_str::<Value>(line).expect("it is JSON")["event"].take();
            let number = |name: &str| event[name].as_u64().expect("it is a number");
            if event["event"] == "applied" {
                applied = number("slot");
            } else if event["event"] == "started" {
                unlogged_max = unlogged_max.max(number("committed").saturating_sub(applied));
                applied = number("committed");
            }
        }
    }
    assert!(1 < unlogged_max, "no kill lost the lines of several steps");
}
