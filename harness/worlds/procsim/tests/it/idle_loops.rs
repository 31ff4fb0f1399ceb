//! Virtual time jumps over loops that make no progress.

use procsim::{IdleLoops, Preemption};

use crate::cluster::{A, Cluster, IDLE_LOOPS, config};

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
        [("clock_reads", 50_000), ("empty_reads", 20_000), ("refused_dials", 100), ("ends_of_stream", 400)]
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
