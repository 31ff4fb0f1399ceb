//! Scenarios that run inside a lab, each in its own engine process.

use std::path::PathBuf;
use std::process::ExitCode;

use nemesis::lab::{self, EngineCommand};

use crate::program::Place;
use crate::runner::{Test, this_binary};
use crate::{ENGINE, OUTER, crashes, failover, partitions};

/// The environment variable with the directory where a scenario may write.
const SCRATCH: &str = "TRIBUNAL_TEST_SCRATCH";

/// What a scenario panics with if its faults exceeded what the system claims to survive. It has shown nothing then, and is repeated.
pub(crate) const INCONCLUSIVE: &str = "the scenario is inconclusive";

/// How often a scenario is tried until it is conclusive.
const ATTEMPTS_MAX: usize = 5;

/// All scenarios by name. A name states what must hold.
#[rustfmt::skip]
pub(crate) const ALL: &[Test] = &[
    ("pb4_the_backup_of_a_dead_primary_has_every_value", failover::primary_dies),
    ("pb5_a_new_server_does_not_answer_after_the_last_one_died", failover::last_server_dies),
    ("pb5_the_last_server_does_not_answer_after_it_restarts_empty", failover::last_server_returns),
    ("pb12_clients_read_their_own_writes_while_servers_die_and_restart", crashes::repeated),
    ("pb13_appends_take_effect_once_and_in_order_while_servers_die_and_packets_are_lost", crashes::repeated_and_unreliable),
    ("pb14_a_paused_old_primary_does_not_answer_a_waiting_get", partitions::get_at_paused_primary),
    ("pb14_an_old_primary_does_not_answer_a_delayed_get", partitions::get_long_under_way),
    ("pb14_a_primary_that_reads_locally_answers_the_same_get", partitions::get_answered_by_flawed_primary),
    ("pb15_a_partitioned_old_primary_does_not_answer_even_if_its_backup_died", partitions::successor_dies),
];

/// Runs a scenario in its own outer process.
pub(crate) fn confined(name: &str) {
    for attempt in 1..=ATTEMPTS_MAX {
        let place = Place::new();
        let ended = place.spawn(this_binary().args([OUTER, name]).env(SCRATCH, place.path(""))).end();
        if attempt == ATTEMPTS_MAX || !ended.said.contains(INCONCLUSIVE) {
            ended.exits(0);
            return;
        }
    }
}

/// The outer process of a scenario.
pub(crate) fn outer(name: &str) -> ExitCode {
    let args = [ENGINE, name].map(Into::into).to_vec();
    lab::confine(&EngineCommand { args, env: Vec::new() }).unwrap_or_else(|error| panic!("{error}")).into()
}

/// The engine of a scenario.
pub(crate) fn engine(name: &str) -> ExitCode {
    let (_, scenario) = ALL.iter().find(|(known, _)| *known == name).expect("a known scenario");
    scenario();
    ExitCode::SUCCESS
}

/// The directory where this scenario may write.
pub(crate) fn scratch() -> PathBuf {
    std::env::var_os(SCRATCH).expect("the runner tells where to write").into()
}
