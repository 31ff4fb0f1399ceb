//! Waits and timers follow their clocks. No test may set the clock of the machine, so those cases follow `clock_getres`(2).

use std::time::Duration;

use nemesis_policy::clock::{Ahead, Drift, Shift};
use procsim::Preemption;

use crate::cluster::{A, Cluster, DEADLINES, config};
use crate::native::compare;

const FIVE_SECONDS: Duration = Duration::from_secs(5);

/// The probe waits for 10 s, and its clock is set after 2 s.
fn check(probe: &str, shift: Shift, ends_at: f64, output: &str) {
    let Some(mut cluster) = Cluster::new(&config(1, Preemption::Never)) else { return };
    cluster.start(A, &DEADLINES, &[probe]);
    cluster.run_until(2.0);
    cluster.simulation.set_clock(A, shift);
    cluster.run_until(ends_at - 0.1);
    assert_eq!(cluster.output(A), "", "{probe}, {shift:?}");
    cluster.run_until(ends_at + 0.1);
    assert_eq!(cluster.output(A), output, "{probe}, {shift:?}");
}

#[test]
#[ignore = "long"]
fn a_deadline_moves_when_the_clock_is_set() {
    let strobe = Shift::Strobe { swing: Ahead::by(Duration::from_mins(1)), half_period: FIVE_SECONDS };
    for probe in ["absolute_sleep", "absolute_futex", "absolute_timer"] {
        check(probe, Shift::Ahead(Ahead::by(FIVE_SECONDS)), 5.0, "done\n");
        check(probe, Shift::Ahead(Ahead::behind(FIVE_SECONDS)), 15.0, "done\n");
        check(probe, strobe, 7.0, "done\n");
    }
}

#[test]
fn a_timeout_follows_a_drift_but_not_a_step() {
    check("relative_sleep", Shift::Ahead(Ahead::by(FIVE_SECONDS)), 10.0, "done\n");
    check("relative_sleep", Shift::Drift(Drift::millionths(1_000_000)), 6.0, "done\n");
}

#[test]
#[ignore = "long"]
fn a_step_cancels_a_timerfd_that_has_asked_for_it() {
    check(
        "cancelled_timer",
        Shift::Ahead(Ahead::behind(FIVE_SECONDS)),
        2.0,
        "read: Operation canceled\ndone\n",
    );
}

#[test]
fn a_timer_counts_overruns_while_its_signal_is_pending() {
    compare(&DEADLINES, "overruns");
}

#[test]
#[ignore = "long"]
fn a_timer_of_cpu_time_fires() {
    compare(&DEADLINES, "cpu_timer");
}
