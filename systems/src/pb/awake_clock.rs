//! A clock that stops while its owner is paused.
//!
//! A process receives nothing while it is paused or not scheduled. It must not count that time as silence of the others. The owner reads
//! this clock at least once in each interval while it runs, so a longer gap means that it did not run.

use std::time::Duration;

use replication::time::Time;

/// A gap of more than this many intervals between two readings is a pause.
const STANDSTILL_INTERVALS: u32 = 2;

/// Measures the time for which its owner ran.
#[derive(Debug, Clone)]
pub(crate) struct AwakeClock {
    interval: Duration,
    read_at: Option<Time>,
    awake: Time,
}

impl AwakeClock {
    /// A clock whose owner reads it at least once in each `interval`.
    pub(crate) fn new(interval: Duration) -> Self {
        Self { interval, read_at: None, awake: Time::ZERO }
    }

    /// Advances to `now`. Returns how long the owner was paused since the last reading, if it was.
    pub(crate) fn advance(&mut self, now: Time) -> Option<Duration> {
        let gap = now.since(self.read_at.replace(now).unwrap_or(now));
        if self.interval * STANDSTILL_INTERVALS < gap {
            return Some(gap);
        }
        self.awake = self.awake + gap;
        None
    }

    /// The time for which the owner ran.
    pub(crate) fn time(&self) -> Time {
        self.awake
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use replication::time::Time;

    use super::AwakeClock;

    #[test]
    fn a_gap_is_not_counted() {
        let mut clock = AwakeClock::new(Duration::from_nanos(10));
        for now in [1000, 1010, 1030] {
            assert_eq!(clock.advance(Time::from_nanos(now)), None);
        }
        assert_eq!(clock.advance(Time::from_nanos(1051)), Some(Duration::from_nanos(21)));
        assert_eq!(clock.time(), Time::from_nanos(30));
    }
}
