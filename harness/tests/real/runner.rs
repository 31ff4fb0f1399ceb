//! Runs several tests at a time. Those that this machine cannot run are reported as ignored, with the reason.

use std::process::{Command, ExitCode};

use libtest_mimic::{Arguments, Trial};
use rustix::process::geteuid;

use super::needs;
use super::turns::Kind;
use super::{
    applications, basics, branches, builtin_clients, builtin_processes, cases, causality, churn, clues,
    cluster, combinations, compose, connections, coverage, crash, deaths, debug, directories, exits,
    fail_fast, faulty_systems, findings, flaws, foreign, foreign_logs, images, invariants, kafka, leaders,
    library, machines, maelstrom, maelstrom_protocol, mix, network, operated_raft, operator,
    ordinary_servers, reactive, retests, roles, runs, sandbox, scenario, search, secrets, series, shop,
    shortcuts, stale_reads, stalls, test_commands, traced, tutorials, watches,
};

#[derive(Clone, Copy)]
pub(crate) struct Test {
    /// The claim that the test checks.
    pub(crate) name: &'static str,
    /// Panics unless the claim holds.
    pub(crate) run: fn(),
    is_long: bool,
}

impl Test {
    /// A test of every `cargo test`.
    pub(crate) const fn short(name: &'static str, run: fn()) -> Self {
        Self { name, run, is_long: false }
    }

    /// A test that only the full suite runs, like one with `#[ignore = "long"]`. A short test covers the same feature.
    pub(crate) const fn long(name: &'static str, run: fn()) -> Self {
        Self { name, run, is_long: true }
    }
}

/// Tests that start a cluster, and wait for it most of the time.
const WAITING: &[&[Test]] = &[
    reactive::TESTS,
    churn::TESTS,
    deaths::TESTS,
    flaws::TESTS,
    foreign::TESTS,
    runs::TESTS,
    cases::TESTS,
    findings::REAL,
    clues::REAL,
    machines::TESTS,
    faulty_systems::TESTS,
    maelstrom::TESTS,
    maelstrom_protocol::TESTS,
    directories::TESTS,
    coverage::TESTS,
    foreign_logs::TESTS,
    images::TESTS,
    operator::TESTS,
    invariants::TESTS,
    fail_fast::TESTS,
    kafka::TESTS,
    builtin_clients::TESTS,
    leaders::TESTS,
    connections::TESTS,
    network::TESTS,
    library::TESTS,
    roles::TESTS,
    sandbox::TESTS,
    secrets::TESTS,
    compose::TESTS,
    shop::TESTS,
    tutorials::TESTS,
    test_commands::TESTS,
];

/// Tests that keep a CPU busy, and whose result does not depend on how much of it they get.
const COMPUTING: &[&[Test]] = &[
    traced::TESTS,
    branches::TESTS,
    series::TESTS,
    mix::TESTS,
    search::TESTS,
    findings::TESTS,
    retests::TESTS,
    stalls::TESTS,
    combinations::TESTS,
    causality::TESTS,
    stale_reads::TESTS,
    reactive::SIMULATED,
    churn::SIMULATED,
    operated_raft::SIMULATED,
    flaws::SIMULATED,
    foreign::SIMULATED,
    runs::SIMULATED,
    cases::SIMULATED,
    machines::SIMULATED,
    faulty_systems::SIMULATED,
    maelstrom::SIMULATED,
    maelstrom_protocol::SIMULATED,
    directories::SIMULATED,
    coverage::SIMULATED,
    foreign_logs::SIMULATED,
    images::SIMULATED,
    invariants::SIMULATED,
    kafka::SIMULATED,
    mix::SIMULATED,
    watches::SIMULATED,
    operator::SIMULATED,
    builtin_clients::SIMULATED,
    roles::SIMULATED,
    sandbox::SIMULATED,
    secrets::SIMULATED,
    compose::SIMULATED,
    tutorials::SIMULATED,
    test_commands::SIMULATED,
    debug::TESTS,
    builtin_processes::TESTS,
    crash::TESTS,
    crash::controls::TESTS,
    crash::reports::TESTS,
    cluster::TESTS,
    basics::SIMULATED,
    clues::SIMULATED,
    ordinary_servers::SIMULATED,
    exits::SIMULATED,
    leaders::SIMULATED,
    shortcuts::SIMULATED,
    connections::SIMULATED,
    network::SIMULATED,
    applications::SIMULATED,
];

pub(crate) fn run() -> ExitCode {
    let mut arguments = Arguments::from_args();
    let mut trials = Vec::new();
    for test in WAITING.concat() {
        trials.push(trial(test, Kind::Waiting, needs::lab, test.run));
    }
    for test in scenario::ALL {
        trials.push(trial(*test, Kind::Waiting, needs::lab, || scenario::confined(test.name)));
    }
    for test in basics::TESTS.iter().chain(applications::TESTS) {
        trials.push(trial(*test, Kind::Waiting, needs::real_runs, test.run));
    }
    for test in COMPUTING.concat() {
        trials.push(trial(test, Kind::Computing, needs::simulated_processes, test.run));
    }
    // Each test has a thread, in which it waits for its turn.
    arguments.test_threads.get_or_insert(trials.len());
    libtest_mimic::run(&arguments, trials).exit_code()
}

fn trial(test: Test, kind: Kind, check_needs: fn(), run: impl FnOnce() + Send + 'static) -> Trial {
    let trial = skipped::trial(test.name, move || {
        check_needs();
        kind.in_turn(run);
    });
    trial.with_ignored_flag(test.is_long)
}

/// This executable again.
pub(crate) fn this_binary() -> Command {
    Command::new("/proc/self/exe")
}

/// Whether root runs the tests. Only root can switch to another user.
pub(crate) fn is_root() -> bool {
    geteuid().is_root()
}
