//! How long the system needs to replace its primary, as measured during the run.

use std::collections::VecDeque;
use std::time::Duration;

/// Number of recent failovers that count.
const SAMPLES_MAX: usize = 9;

/// A failover that takes this many times longer than usual is not awaited.
const TIMEOUT_FACTOR: u32 = 4;

/// A system that has never replaced its primary in this many attempts is taken to have no failover.
const ATTEMPTS_MAX: u32 = 2;

/// An estimate of the time from the loss of a primary until there is a new one.
#[derive(Debug)]
pub(super) struct FailoverTime {
    guess: Duration,
    /// The longest wait for the first failover, unless the guess needs more.
    first_timeout_max: Duration,
    samples: VecDeque<Duration>,
    timeouts: u32,
}

impl FailoverTime {
    /// An estimate that is `guess` until the first failover, in a run that has `window` for its faults.
    pub(super) fn new(guess: Duration, window: Duration) -> Self {
        Self { guess, first_timeout_max: window / 3, samples: VecDeque::new(), timeouts: 0 }
    }

    pub(super) fn add(&mut self, took: Duration) {
        if self.samples.len() == SAMPLES_MAX {
            self.samples.pop_front();
        }
        self.samples.push_back(took);
    }

    pub(super) fn add_timeout(&mut self) {
        self.timeouts += 1;
    }

    /// The median.
    pub(super) fn typical(&self) -> Duration {
        let mut sorted = Vec::from(self.samples.clone());
        sorted.sort_unstable();
        sorted.get(sorted.len() / 2).copied().unwrap_or(self.guess)
    }

    /// How long to wait for the next failover. Until there has been one it doubles with each attempt, because the guess may be too low.
    pub(super) fn timeout(&self) -> Duration {
        let usual = TIMEOUT_FACTOR * self.typical();
        if self.samples.is_empty() {
            let doubled = usual * 2_u32.pow(self.timeouts.min(ATTEMPTS_MAX));
            doubled.min(self.first_timeout_max).max(2 * self.guess)
        } else {
            usual.max(self.guess.min(self.first_timeout_max))
        }
    }

    pub(super) fn is_measured(&self) -> bool {
        !self.samples.is_empty()
    }

    /// Whether a failover is worth waiting for.
    pub(super) fn is_expected(&self) -> bool {
        self.is_measured() || self.timeouts < ATTEMPTS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn measurements_replace_the_guess() {
        let mut time = FailoverTime::new(10 * SECOND, 60 * SECOND);
        assert_eq!(time.typical(), 10 * SECOND);
        [300, 5_000, 400].into_iter().for_each(|ms| time.add(Duration::from_millis(ms)));
        assert_eq!(time.typical(), Duration::from_millis(400));
    }

    #[test]
    fn the_wait_for_the_first_failover_doubles_and_is_then_given_up() {
        let mut time = FailoverTime::new(SECOND, 60 * SECOND);
        assert_eq!(time.timeout(), 4 * SECOND);
        time.add_timeout();
        assert_eq!((time.timeout(), time.is_expected()), (8 * SECOND, true));
        time.add_timeout();
        assert!(!time.is_expected());
        time.add(9 * SECOND);
        assert!(time.is_expected());
    }
}
