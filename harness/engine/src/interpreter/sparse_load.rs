//! A sparse load, which is the default of an outage. It has its full rate when something has just changed,
//! and thins out from then on. So an hour has hardly more operations than a minute, and the system is also
//! idle for long periods.

use std::time::Duration;

use nemesis_policy::Pacing;

use crate::Case;

/// The time until the next operation is the time since the last change, divided by this.
const DIVISOR_WHILE_SERVED: u32 = 6;

/// An operation that times out may cost the start of a client program.
const DIVISOR_WHILE_FAILING: u32 = 2;

#[derive(Debug)]
pub(super) struct SparseLoad {
    gap_min: Duration,
    active_faults: usize,
    /// When a fault began or ended last.
    changed: Duration,
    /// The first of the operations that have failed since the last success.
    failing_since: Option<Duration>,
    last_invoked: Duration,
}

impl SparseLoad {
    pub(super) fn if_needed(case: &Case) -> Option<Self> {
        let test = &case.test;
        (case.test.choices.load == Pacing::Sparse).then(|| Self {
            gap_min: Duration::try_from_secs_f64(1.0 / test.rate.get())
                .unwrap_or(test.time_limit)
                .min(test.time_limit),
            active_faults: 0,
            changed: Duration::ZERO,
            failing_since: None,
            last_invoked: Duration::ZERO,
        })
    }

    /// When the next operation may begin.
    pub(super) fn due(&mut self, now: Duration, active_faults: usize) -> Duration {
        if self.active_faults != active_faults {
            self.active_faults = active_faults;
            self.changed = now;
        }
        let gap = match self.failing_since {
            Some(since) => self.last_invoked.saturating_sub(self.changed.max(since)) / DIVISOR_WHILE_FAILING,
            None => self.last_invoked.saturating_sub(self.changed) / DIVISOR_WHILE_SERVED,
        };
        self.last_invoked + gap.max(self.gap_min)
    }

    pub(super) const fn note_invocation(&mut self, now: Duration) {
        self.last_invoked = now;
    }

    pub(super) const fn note_success(&mut self) {
        self.failing_since = None;
    }

    pub(super) fn note_failure(&mut self) {
        self.failing_since.get_or_insert(self.last_invoked);
    }
}
