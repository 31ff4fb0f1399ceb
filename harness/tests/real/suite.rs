//! Tests with real processes: published scenarios inside the lab, and whole runs from the command line.
//!
//! The first argument of this binary selects its role: the test runner, or the outer process or the engine of a scenario. Their nodes are
//! the program itself. On a machine that cannot open a lab, the tests are reported as ignored, with the reason.
//!
//! A test with real processes asserts only what holds under any timing. It waits for an event (`Workdir::run_until`), searches until it
//! finds an anomaly (`UNTIL_FOUND`, `MANY_CHANCES`), or accepts a run that was too slow to show anything (`Ended::finds_nothing`). What
//! depends on timing, such as a count or the anomaly that is reported, is tested with `--world sim` and a fixed seed.
#![expect(clippy::disallowed_methods, reason = "tests of real processes wait for them, with a limit")]

mod applications;
mod basics;
mod branches;
mod builtin_clients;
mod builtin_processes;
mod cases;
mod causality;
mod churn;
mod clients;
mod clues;
mod cluster;
mod combinations;
mod compose;
mod connections;
mod coverage;
mod crash;
mod crashes;
mod deaths;
mod debug;
mod directories;
mod exits;
mod fail_fast;
mod failover;
mod faulty_systems;
mod findings;
mod flaws;
mod foreign;
mod foreign_logs;
mod image_builder;
mod images;
mod invariants;
mod kafka;
mod leaders;
mod library;
mod list_server;
mod machines;
mod maelstrom;
mod maelstrom_protocol;
mod marks;
mod mix;
mod needs;
mod network;
mod operated_raft;
mod operator;
mod ordinary_servers;
mod partitions;
mod probes;
mod program;
mod python;
mod reactive;
mod results;
mod retests;
mod roles;
mod runner;
mod runs;
mod sandbox;
mod scenario;
mod search;
mod secrets;
mod series;
mod shop;
mod shortcuts;
mod stale_reads;
mod stalls;
mod test_commands;
mod traced;
mod trial;
mod turns;
mod tutorials;
mod wait;
mod watches;

use std::process::ExitCode;

/// The first arguments that select the role of this binary.
pub(crate) const OUTER: &str = "scenario-outer";
pub(crate) const ENGINE: &str = "scenario-engine";
pub(crate) const DOCTOR: &str = "scenario-doctor";

pub(crate) fn main() -> ExitCode {
    if let Some(code) = trials::entry().or_else(buggy_raft::entry) {
        return code;
    }
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    match args[..] {
        [OUTER, name] => scenario::outer(name),
        [ENGINE, name] => scenario::engine(name),
        [library::ROLE] => library::main(),
        [DOCTOR, kind] => needs::doctor(kind),
        _ => runner::run(),
    }
}
