//! A load in bursts. At a steady rate, a fast server hardly ever has two requests at once, however many clients there are.

use std::time::Duration;

use nemesis_policy::Pacing;

use crate::Case;

#[derive(Debug)]
pub(super) struct Bursts {
    /// The operations of one burst: one for each client.
    size: u64,
    interval: Duration,
    /// When the current burst may begin.
    due: Duration,
    /// Its operations that have begun.
    begun: u64,
}

impl Bursts {
    pub(super) fn if_needed(case: &Case) -> Option<Self> {
        let test = &case.test;
        let size = test.concurrency.get();
        let interval = Duration::try_from_secs_f64(size as f64 / test.rate.get()).unwrap_or(test.time_limit);
        let bursts = Self { size, interval: interval.min(test.time_limit), due: Duration::ZERO, begun: 0 };
        (case.test.choices.load == Pacing::Bursts).then_some(bursts)
    }

    /// When the next operation may begin.
    pub(super) const fn due(&self) -> Duration {
        self.due
    }

    pub(super) fn note_invocation(&mut self, now: Duration) {
        self.begun += 1;
        if self.begun == self.size {
            self.begun = 0;
            self.due = now + self.interval;
        }
    }
}
