//! How many real runs this machine can sustain at a time. A thread that sleeps again and again measures how late the machine wakes it: the
//! servers of a run wait for their timers and packets in the same way. As long as it is woken in time, one more run may begin.
#![expect(clippy::disallowed_methods, reason = "the machine is measured here, not a run")]

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use processes::host::machine_time;
use record::text::duration::nanos;

/// How long the thread sleeps at a time.
const SLEEP_TIME: Duration = Duration::from_millis(5);

/// Time between two decisions.
const ADJUST_INTERVAL: Duration = Duration::from_secs(2);

/// If no wake-up was later than this, there is room for another run. Timeouts of the systems here are ten times as long.
const IN_TIME: Duration = Duration::from_millis(15);

/// If a wake-up was later than this, there are too many runs.
const TOO_LATE: Duration = Duration::from_millis(60);

/// How many real runs may take place at a time.
#[derive(Debug)]
pub(super) struct Capacity {
    runs: usize,
    runs_max: usize,
    decided: Duration,
    /// The latest wake-up since then, in nanoseconds. The thread ends when nobody else holds it.
    latest_ns: Arc<AtomicU64>,
}

impl Capacity {
    /// Begins with one run, and allows up to `runs_max`.
    pub(super) fn measured(runs_max: usize) -> Self {
        let latest_ns = Arc::new(AtomicU64::new(0));
        let shared = Arc::clone(&latest_ns);
        drop(thread::spawn(move || measure(&shared)));
        Self { runs: 1, runs_max, decided: machine_time(), latest_ns }
    }

    /// Whether another run may begin beside this number of runs.
    pub(super) const fn has_room(&self, runs: usize) -> bool {
        runs < self.runs
    }

    /// Decides anew every two seconds. `runs` take place now: a machine that has room for them may have room for one more.
    pub(super) fn decide(&mut self, runs: usize) {
        let now = machine_time();
        if now < self.decided + ADJUST_INTERVAL {
            return;
        }
        self.decided = now;
        let latest = Duration::from_nanos(self.latest_ns.swap(0, Ordering::Relaxed));
        self.runs = after(latest, runs, self.runs, self.runs_max);
    }
}

/// The new number of runs that may take place, after wake-ups that were at most `latest` too late.
fn after(latest: Duration, runs: usize, allowed: usize, runs_max: usize) -> usize {
    if TOO_LATE < latest {
        return (allowed - 1).max(1);
    }
    let is_full = allowed <= runs;
    if latest < IN_TIME && is_full { (allowed + 1).min(runs_max) } else { allowed }
}

fn measure(latest_ns: &Arc<AtomicU64>) {
    while 1 < Arc::strong_count(latest_ns) {
        let asleep = machine_time();
        thread::sleep(SLEEP_TIME);
        let late = machine_time().saturating_sub(asleep + SLEEP_TIME);
        latest_ns.fetch_max(nanos(late), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, IN_TIME, TOO_LATE, after};

    #[test]
    fn more_runs_begin_only_while_the_machine_is_in_time() {
        let check = |latest, runs, allowed, expected| assert_eq!(after(latest, runs, allowed, 4), expected);
        check(Duration::ZERO, 2, 2, 3);
        check(Duration::ZERO, 1, 2, 2);
        check(Duration::ZERO, 4, 4, 4);
        check(IN_TIME, 2, 2, 2);
        check(TOO_LATE * 2, 3, 3, 2);
        check(TOO_LATE * 2, 1, 1, 1);
    }
}
