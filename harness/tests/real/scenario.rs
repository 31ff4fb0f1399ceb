//! Scenarios that run inside a lab, each in its own engine process.

use std::path::PathBuf;
use std::process::ExitCode;

use nemesis::lab::{self, EngineCommand};

use super::program::Workdir;
use super::runner::{Test, this_binary};
use super::{ENGINE, OUTER, crashes, failover, partitions};

/// The environment variable with the directory where a scenario may write.
const SCRATCH: &str = "TRIBUNAL_TEST_SCRATCH";

/// All scenarios by name. A name states what must hold, and a comment which test of MIT 6.824 lab 2B it corresponds to.
#[rustfmt::skip]
pub(crate) const ALL: &[Test] = &[
    Test::short("the_backup_of_a_dead_primary_has_every_value", failover::primary_dies), // PB4
    Test::long("a_new_server_does_not_answer_after_the_last_one_died", failover::last_server_dies), // PB5
    Test::long("the_last_server_does_not_answer_after_it_restarts_empty", failover::last_server_returns), // PB5
    Test::long("clients_read_their_own_writes_while_servers_die_and_restart", crashes::repeated), // PB12
    Test::long("appends_take_effect_once_and_in_order_while_servers_die_and_packets_are_lost", crashes::repeated_and_unreliable), // PB13
    Test::short("a_paused_old_primary_does_not_answer_a_waiting_get", partitions::get_at_paused_primary), // PB14
    Test::short("an_old_primary_does_not_answer_a_delayed_get", partitions::get_long_under_way), // PB14
    Test::short("a_primary_that_reads_locally_answers_the_same_get", partitions::get_answered_by_flawed_primary), // PB14
    Test::long("a_partitioned_old_primary_does_not_answer_even_if_its_backup_died", partitions::successor_dies), // PB15
];

/// Runs a scenario in its own outer process.
pub(crate) fn confined(name: &str) {
    let workdir = Workdir::new();
    workdir.spawn(this_binary().args([OUTER, name]).env(SCRATCH, workdir.path(""))).end().exits(0);
}

/// The outer process of a scenario.
pub(crate) fn outer(name: &str) -> ExitCode {
    let args = [ENGINE, name].map(Into::into).to_vec();
    lab::confine(&EngineCommand { args, env: Vec::new() }).unwrap_or_else(|error| panic!("{error}")).into()
}

/// The engine of a scenario.
pub(crate) fn engine(name: &str) -> ExitCode {
    let scenario = ALL.iter().find(|test| test.name == name).expect("a known scenario");
    (scenario.run)();
    ExitCode::SUCCESS
}

/// The directory where this scenario may write.
pub(crate) fn scratch() -> PathBuf {
    std::env::var_os(SCRATCH).expect("the runner tells where to write").into()
}
