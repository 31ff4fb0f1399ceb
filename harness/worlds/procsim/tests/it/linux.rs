//! Time, randomness, signals and locks behave as on Linux, and repeat.

use std::num::NonZeroU32;
use std::path::Path;
use std::time::Duration;

use nemesis_policy::clock::{Ahead, Drift, Shift};
use procsim::Preemption;

use crate::cluster::{A, B, Cluster, config, probe};

fn check(name: &str, expected: &str) {
    for seed in 1..=3 {
        let Some(output) = probe(name, seed) else { return };
        assert_eq!(output, expected, "seed {seed}");
    }
}

#[test]
fn every_source_of_randomness_follows_the_seed() {
    let Some(first) = probe("random_sources", 1) else { return };
    assert_eq!(probe("random_sources", 1).as_ref(), Some(&first));
    let other = probe("random_sources", 2).expect("it ran before");
    assert!(3 <= first.lines().count(), "{first}");
    for (one, other) in first.lines().zip(other.lines()) {
        assert_ne!(one, other);
    }
}

#[test]
fn addresses_counters_and_proc_repeat() {
    let Some(first) = probe("machine", 1) else { return };
    assert!(first.contains("MemTotal: 4194304 kB\n") && first.ends_with("2030\n"), "{first}");
    assert_eq!(probe("machine", 1), Some(first));
}

#[test]
fn hosts_that_start_together_read_different_times() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Never)) else { return };
    for host in [A, B] {
        cluster.start(host, Path::new("/bin/date"), &["+%N"]);
    }
    cluster.run_until(1.0);
    assert_ne!(cluster.output(A), cluster.output(B));
}

#[test]
#[ignore = "long"]
fn timers_fire_in_virtual_time() {
    check("timers", "10 signal 14\n30 signal 10\nleft 3598\n65 expired 3\n70 expired 1\n");
}

#[test]
fn signals_restart_or_interrupt_calls() {
    check(
        "signals",
        "10 signal 10\nread 1\n30 signalfd 12\n40 signal 10\npoll Interrupted system call\nkilled by 9\n",
    );
}

#[test]
#[ignore = "long"]
fn a_process_waits_for_file_locks() {
    check("locks", "10 flock\n20 lockf\n");
}

/// The monotonic clock and the time of day, in seconds, after each of the program's sleeps of one second.
fn readings(shift: Shift) -> Option<String> {
    let mut cluster = Cluster::new(&config(1, Preemption::Never))?;
    cluster.probe(A, "clocks");
    cluster.run_until(0.5);
    cluster.simulation.set_clock(A, shift);
    cluster.run_until(2.2);
    Some(cluster.output(A))
}

#[test]
fn a_step_moves_only_the_time_of_day() {
    let Some(readings) = readings(Shift::Ahead(Ahead::by(Duration::from_secs(100)))) else { return };
    assert_eq!(readings, "0 0\n1 101\n2 102\n");
}

#[test]
fn drift_moves_all_clocks_and_shortens_sleeps() {
    let Some(readings) = readings(Shift::Drift(Drift::millionths(1_000_000))) else { return };
    assert_eq!(readings, "0 0\n1 1\n2 2\n3 3\n");
}

#[test]
#[ignore = "long"]
fn preemption_finds_a_race_without_a_system_call() {
    let run = |seed, preemption| {
        let mut cluster = Cluster::new(&config(seed, preemption))?;
        cluster.probe(A, "race");
        cluster.run_until(10.0);
        Some((cluster.output(A), cluster.simulation.finish().expect("nothing is written")))
    };
    let Some((without, _)) = run(1, Preemption::Never) else { return };
    assert_eq!(without, "complete\n");
    let often = Preemption::OneIn(NonZeroU32::new(10).expect("it is not zero"));
    let runs = Vec::from_iter((1..=8).map(|seed| run(seed, often).expect("it ran before")));
    let losses = runs.iter().filter(|(output, _)| output == "lost update\n").count();
    assert!(runs.len() / 2 <= losses, "{losses} of {} runs have lost an update", runs.len());
    assert_eq!(run(1, often).as_ref(), runs.first());
}

#[test]
fn a_thread_that_spins_on_a_flag_lets_the_others_run() {
    let run = |probe, spin_limit| {
        let mut cluster = Cluster::new(&procsim::Config { spin_limit, ..config(1, Preemption::Never) })?;
        cluster.probe(A, probe);
        cluster.run_until(1.0);
        Some((cluster.output(A), cluster.simulation.finish().expect("nothing is written")))
    };
    for (probe, limit) in [("spin_on_flag", Duration::MAX), ("spin_and_count", Duration::from_millis(100))] {
        let Some((output, trace)) = run(probe, limit) else { return };
        assert_eq!(output, "raised\n");
        assert_eq!(run(probe, limit), Some((output, trace)));
    }
}

#[test]
fn a_jit_compiler_runs_as_soon_as_it_is_woken() {
    check("interpreter", "compiled 1\n");
}

#[test]
#[ignore = "long"]
fn frequent_reads_are_counted_but_seldom_stop_their_thread() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Never)) else { return };
    cluster.probe(A, "many_reads");
    cluster.run_until(1.0);
    let profile = cluster.simulation.profile();
    let (call, stops) = &profile.programs[0].calls[0];
    assert!(call == "read" && (100..150).contains(stops), "{profile:?}");
    assert!(3_200 < cluster.simulation.finish().expect("nothing is written").calls);
}

/// What a probe prints if no thread is stalled.
fn undisturbed(name: &str) -> Option<String> {
    let mut cluster = Cluster::new(&config(1, Preemption::Never))?;
    cluster.probe(A, name);
    cluster.run_until(10.0);
    Some(cluster.output(A))
}

#[test]
fn a_monitor_thread_skips_its_ticks_only_while_no_other_thread_is_blocked() {
    let Some(output) = undisturbed("monitor") else { return };
    assert_eq!(output, "slept 100\nslept 10\nslept 30\n");
}

#[test]
#[ignore = "long"]
fn only_a_thread_that_rounds_its_timeouts_down_waits_longer() {
    let Some(output) = undisturbed("rounded_timeouts") else { return };
    assert_eq!(output, "5\n6\n");
}
