//! Virtual time jumps over loops that make no progress.

use procsim::{IdleLoops, Preemption};

use crate::cluster::{A, B, Cluster, IDLE_LOOPS, config};

/// The rounds that a loop makes in a second.
fn rounds(probe: &str, idle_loops: IdleLoops) -> Option<u64> {
    let mut cluster = Cluster::new(&config(1, Preemption::Never))?;
    cluster.simulation.set_idle_loops(idle_loops);
    cluster.start(A, &IDLE_LOOPS, &[probe]);
    cluster.run_until(1.1);
    let output = cluster.output(A);
    Some(output.strip_suffix("\ndone\n").and_then(|rounds| rounds.parse().ok()).expect(&output))
}

#[test]
fn a_loop_that_only_polls_or_redials_makes_few_rounds() {
    for (probe, rounds_max) in
        [("clock_reads", 2_500_000), ("empty_reads", 20_000), ("refused_dials", 100), ("ends_of_stream", 400)]
    {
        let Some(rounds) = rounds(probe, IdleLoops::Skipped) else { return };
        assert!(rounds < rounds_max, "{probe}: {rounds}");
    }
}

#[test]
fn a_loop_that_does_some_work_keeps_its_speed() {
    for probe in ["work", "dials_with_progress"] {
        assert_eq!(rounds(probe, IdleLoops::Skipped), rounds(probe, IdleLoops::Simulated), "{probe}");
    }
}

#[test]
fn work_that_reads_the_clock_takes_as_long_as_on_a_real_machine() {
    let Some(milliseconds) = rounds("work_with_clock", IdleLoops::Skipped) else { return };
    assert!(milliseconds < 50, "{milliseconds}");
}

#[test]
fn a_storm_of_messages_is_slowed_down() {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Never)) else { return };
    cluster.simulation.set_idle_loops(IdleLoops::Skipped);
    cluster.start(A, &IDLE_LOOPS, &["storm"]);
    cluster.start(B, &IDLE_LOOPS, &["storm"]);
    cluster.run_until(1.0);
    let datagrams = cluster.simulation.traffic(A, B).datagrams;
    assert!((100..500).contains(&datagrams), "{datagrams}");
    assert!(cluster.simulation.last_shortcut().is_some());
}
