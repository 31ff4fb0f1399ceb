//! Calls that are made without a stop have the same results as those that stop.

use std::path::Path;
use std::sync::LazyLock;

use procsim::{Buffering, Preemption};

use crate::cluster::{A, BUFFERED, Cluster, alone, config};
use crate::native::compare;

fn run(probe: &str, buffering: Buffering) -> Option<Cluster> {
    {
        let _alone = alone();
        LazyLock::force(&BUFFERED);
    }
    let mut cluster = Cluster::new(&config(1, Preemption::Never))?;
    cluster.simulation.set_buffering(buffering);
    cluster.start(A, &BUFFERED, &[probe]);
    cluster.run_until(10.0);
    assert!(cluster.output(A).ends_with("done\n"), "{probe}: {}", cluster.output(A));
    Some(cluster)
}

/// Checks that `probe` stops at the `calls` less than a quarter as often as with basic buffering.
fn check_stops(probe: &str, calls: &[&str]) {
    let stops = |buffering| {
        let counts = run(probe, buffering)?.simulation.profile().programs.remove(0).calls;
        Some(
            counts
                .into_iter()
                .filter(|(call, _)| calls.contains(&call.as_str()))
                .map(|(_, stops)| stops)
                .sum(),
        )
    };
    let Some(basic): Option<u64> = stops(Buffering::Basic) else { return };
    let extended = stops(Buffering::Connections).expect("it ran before");
    assert!(4 * extended < basic, "{probe} stops {extended} times instead of {basic}");
}

#[test]
fn a_program_that_looks_for_its_files_seldom_stops() {
    check_stops("look_for_files", &["openat", "newfstatat"]);
}

#[test]
#[ignore = "long"]
fn short_writes_and_common_options_seldom_stop() {
    check_stops("frequent_options", &["getsockopt", "setsockopt"]);
    check_stops("many_writes", &["write"]);
}

#[test]
#[ignore = "long"]
fn a_new_connection_seldom_stops_and_has_the_addresses_of_linux() {
    check_stops("new_connections", &["getpeername", "setsockopt"]);
    compare(&BUFFERED, "new_connections");
}

#[test]
fn files_are_found_as_on_linux() {
    compare(&BUFFERED, "found_files");
}

#[test]
fn files_keep_their_simulated_times_and_contents_and_count_as_inputs() {
    let Some(cluster) = run("simulated_files", Buffering::Connections) else { return };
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
    let Some(cluster) = run("closed_during_sync", Buffering::Connections) else { return };
    assert_eq!(cluster.output(A), "fsync: 0\ndone\n");
}

#[test]
#[ignore = "long"]
fn a_watcher_is_woken_by_a_call_that_is_not_trapped() {
    compare(&BUFFERED, "closed_by_unmapping");
}
