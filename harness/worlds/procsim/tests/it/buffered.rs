//! Calls that are made without a stop have the same results as those that stop.

use std::path::Path;
use std::sync::LazyLock;

use procsim::Preemption;

use crate::cluster::{A, BUFFERED, Cluster, alone, config};
use crate::native::compare;

/// How often each probe repeats its calls.
const ROUNDS: u64 = 300;

fn run(probe: &str) -> Option<Cluster> {
    {
        let _alone = alone();
        LazyLock::force(&BUFFERED);
    }
    let mut cluster = Cluster::new(&config(1, Preemption::Never))?;
    cluster.start(A, &BUFFERED, &[probe]);
    cluster.run_until(10.0);
    assert!(cluster.output(A).ends_with("done\n"), "{probe}: {}", cluster.output(A));
    Some(cluster)
}

/// Checks that `probe` stops at less than a quarter of its `calls`.
fn check_stops(probe: &str, calls: &[&str], calls_per_round: u64) {
    let Some(cluster) = run(probe) else { return };
    let counts = cluster.simulation.profile().programs.remove(0).calls.into_iter();
    let stops: u64 = counts.filter(|(call, _)| calls.contains(&call.as_str())).map(|(_, stops)| stops).sum();
    let made = calls_per_round * ROUNDS;
    assert!(0 < stops && 4 * stops < made, "{probe} stops at {stops} of {made} calls");
}

#[test]
fn a_program_that_looks_for_its_files_seldom_stops() {
    check_stops("look_for_files", &["openat", "newfstatat"], 4);
}

#[test]
#[ignore = "long"]
fn short_writes_and_common_options_seldom_stop() {
    check_stops("frequent_options", &["getsockopt", "setsockopt"], 2);
    check_stops("many_writes", &["write"], 1);
}

#[test]
#[ignore = "long"]
fn a_new_connection_seldom_stops_and_has_the_addresses_of_linux() {
    check_stops("new_connections", &["getpeername", "setsockopt"], 3);
    compare(&BUFFERED, "new_connections");
}

#[test]
fn files_are_found_as_on_linux() {
    compare(&BUFFERED, "found_files");
}

#[test]
fn files_keep_their_simulated_times_and_contents_and_count_as_inputs() {
    let Some(cluster) = run("simulated_files") else { return };
    assert_eq!(cluster.output(A), "same times 1\nyear 2030\nMemTotal: 4194304 kB\n4 GiB\ndone\n");
    assert!(cluster.simulation.inputs().iter().any(|input| input.path == Path::new("/missing/last.py")));
}

#[test]
#[ignore = "long"]
fn a_short_write_waits_when_its_connection_is_full() {
    compare(&BUFFERED, "short_writes");
}

#[test]
fn options_are_checked_and_kept_as_on_linux() {
    compare(&BUFFERED, "frequent_options");
}

#[test]
fn a_read_waits_again_after_a_duplicate_has_become_blocking() {
    compare(&BUFFERED, "blocking_again");
}

#[test]
fn a_sync_goes_on_when_another_thread_closes_its_file() {
    let Some(cluster) = run("closed_during_sync") else { return };
    assert_eq!(cluster.output(A), "fsync: 0\ndone\n");
}

#[test]
#[ignore = "long"]
fn a_watcher_is_woken_by_a_call_that_is_not_trapped() {
    compare(&BUFFERED, "closed_by_unmapping");
}
