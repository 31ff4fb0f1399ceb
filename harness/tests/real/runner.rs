//! Runs several tests at a time. Those that this machine cannot run are reported as ignored, with the reason.

use std::process::{Command, ExitCode};
use std::sync::{LockResult, Mutex, PoisonError, RwLock};

use libtest_mimic::{Arguments, Trial};
use nemesis::lab;
use rustix::process::{geteuid, getpid, set_child_subreaper};

use crate::{
    DOCTOR, cluster, coverage, deaths, faulty_systems, flaws, folders, foreign, library, maelstrom, runs,
    scenario, traced,
};

/// A test: the claim that is its name, and the function that panics unless it holds.
pub(crate) type Test = (&'static str, fn());

/// Each test starts a cluster, and waits for it most of the time.
const AT_A_TIME: usize = 4;

/// The same in the full suite, which has heavier tests.
const AT_A_TIME_IN_FULL_SUITE: usize = 3;

/// The tests that only the full suite runs, in addition to those on a cluster. Shorter tests cover the same features.
const LONG: &[&str] = &[
    "redis_without_persistence_loses_messages",
    "a_program_for_maelstrom_may_return_few_messages_in_each_poll",
    "a_simulated_failure_shrinks_to_a_case_that_replays_exactly",
    "a_series_and_a_campaign_simulate_a_system_with_a_manifest",
    "a_simulated_power_loss_takes_only_what_was_not_synced",
    "a_simulated_power_loss_is_silent_changes_the_boot_id_and_is_described",
    "crash_finds_other_failures_although_the_check_hangs",
    "crash_loses_a_large_write_in_groups",
    "a_full_disk_has_room_again_while_the_server_runs",
    "the_power_nemesis_aims_at_a_rare_fsync",
    "all_simulated_clocks_and_file_times_of_a_node_agree",
    "a_program_for_maelstrom_can_be_simulated",
    "a_campaign_reduces_a_failing_run_of_real_processes",
    "a_sole_primary_that_serves_after_its_restart_is_found",
    "a_system_that_never_accepts_a_write_again_is_unavailable",
    "a_view_service_that_forgets_is_found",
    "clients_return_to_nodes_that_were_down",
    "pb12_clients_read_their_own_writes_while_servers_die_and_restart",
    "the_error_of_the_bank_in_the_tutorial_is_found_and_its_fix_is_valid",
    "what_fails_on_the_base_branch_too_does_not_count",
];

/// Tests that kill the program look for processes, mounts and devices that it left behind, so nothing else may run.
static MACHINE: RwLock<()> = RwLock::new(());

fn beside_others(name: &str, test: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name, || {
        let _shared = in_turn(|| MACHINE.read());
        test();
        Ok(())
    })
}

fn alone(&(name, test): &Test) -> Trial {
    Trial::test(name, move || {
        let _exclusive = in_turn(|| MACHINE.write());
        test();
        Ok(())
    })
}

/// Lets nobody overtake a test that waits for the machine. Otherwise it can wait until the end, while all others share one thread.
fn in_turn<Guard>(wait: impl FnOnce() -> LockResult<Guard>) -> Guard {
    static NEXT: Mutex<()> = Mutex::new(());
    let _next = NEXT.lock().unwrap_or_else(PoisonError::into_inner);
    wait().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn run() -> ExitCode {
    let mut arguments = Arguments::from_args();
    // Tests that this machine cannot run stay ignored in the full suite.
    arguments.include_ignored = false;
    arguments.test_threads = Some(skipped::by_size(AT_A_TIME, AT_A_TIME_IN_FULL_SUITE));
    set_child_subreaper(Some(getpid())).expect("any process may adopt orphans");
    let possible = arguments.list || is_possible();
    let confined = scenario::ALL.iter().map(|(name, _)| beside_others(name, || scenario::confined(name)));
    let whole =
        [runs::TESTS, flaws::TESTS, foreign::TESTS, faulty_systems::TESTS, maelstrom::TESTS, library::TESTS];
    let of_users =
        [crate::foreign_logs::TESTS, crate::maelstrom_protocol::TESTS, folders::TESTS, coverage::TESTS];
    let of_failures =
        [crate::reactive::TESTS, crate::invariants::TESTS, crate::fail_fast::TESTS, crate::cases::TESTS];
    let whole = whole
        .into_iter()
        .chain(of_users)
        .chain(of_failures)
        .chain([traced::TESTS, crate::machines::TESTS, crate::crash::TESTS])
        .chain([crate::crash::controls::TESTS, crate::crash::reports::TESTS, crate::kafka::TESTS])
        .flatten()
        .map(|(name, test)| beside_others(name, test));
    let everywhere = deaths::TESTS.iter().map(alone).chain(confined).chain(whole);
    let has_other_users = arguments.list || runs::has_other_users();
    let unprivileged = [
        (runs::UNPRIVILEGED, has_other_users),
        // A simulation needs no device, only another user.
        (traced::UNPRIVILEGED, is_root() && skipped::is_full_suite()),
    ];
    let unprivileged = unprivileged
        .map(|((name, test), can_run)| beside_others(name, test).with_ignored_flag(!possible || !can_run));
    let on_cluster = cluster::TESTS.map(|it| {
        let is_ignored = !skipped::is_full_suite()
            || !arguments.list && skipped::unless((it.is_possible)(), it.needs, it.name);
        beside_others(it.name, it.test).with_ignored_flag(is_ignored)
    });
    let everywhere = everywhere.map(|trial| {
        let is_left_out = LONG.contains(&trial.name()) && !skipped::is_full_suite();
        trial.with_ignored_flag(!possible || is_left_out)
    });
    let trials = everywhere.chain(unprivileged);
    libtest_mimic::run(&arguments, trials.chain(on_cluster).collect()).exit_code()
}

/// Prints on standard error what is missing, if anything is.
pub(crate) fn doctor() -> ExitCode {
    if let Err(error) = lab::check_namespaces() {
        eprintln!("{error}");
    }
    ExitCode::SUCCESS
}

fn is_possible() -> bool {
    let output = this_binary().arg(DOCTOR).output().expect("this binary can start itself");
    let missing = String::from_utf8_lossy(&output.stderr);
    !skipped::unless(missing.is_empty(), "lab", format!("the tests with real processes: {}", missing.trim()))
}

/// This executable again.
pub(crate) fn this_binary() -> Command {
    Command::new("/proc/self/exe")
}

/// Whether root runs the tests. Only root can switch to another user.
pub(crate) fn is_root() -> bool {
    geteuid().is_root()
}
