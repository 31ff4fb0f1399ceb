//! Throttles the CPU of a node by stopping and continuing its processes many times a second.
//!
//! Unlike cgroups, this needs no privileges. The measured length of each time slice determines how long the node is stopped afterwards, so
//! a late timer does not increase its share.

use std::time::{Duration, Instant};

use nix::poll::PollTimeout;
use nix::sys::signal::Signal;

/// One time slice plus the pause after it, unless the share needs a longer period.
const PERIOD: Duration = Duration::from_millis(20);

/// The shortest time slice.
const TURN_MIN: Duration = Duration::from_millis(1);

/// The duty cycle of a throttled node.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CpuThrottle {
    percent: u32,
    phase: Phase,
    since: Instant,
    until: Instant,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Runs,
    Rests,
}

impl CpuThrottle {
    /// Starts with a time slice. `percent` is the node's share of the time, from 1 to 99.
    pub(crate) fn begin(percent: u32, now: Instant) -> Self {
        let percent = percent.clamp(1, 99);
        Self { percent, phase: Phase::Runs, since: now, until: now + turn(percent) }
    }

    /// The same share, beginning with a time slice.
    pub(crate) fn again(self, now: Instant) -> Self {
        Self::begin(self.percent, now)
    }

    /// The signal to send to the processes now, if the phase is over.
    pub(crate) fn next(&mut self, now: Instant) -> Option<Signal> {
        if now < self.until {
            return None;
        }
        let (phase, lasts, signal) = match self.phase {
            Phase::Runs => {
                let rest = (now - self.since) * (100 - self.percent) / self.percent;
                (Phase::Rests, rest, Signal::SIGSTOP)
            }
            Phase::Rests => (Phase::Runs, turn(self.percent), Signal::SIGCONT),
        };
        (self.phase, self.since, self.until) = (phase, now, now + lasts);
        Some(signal)
    }

    /// How long to wait for the end of the phase.
    pub(crate) fn wait(&self, now: Instant) -> PollTimeout {
        let left = self.until.saturating_duration_since(now) + Duration::from_micros(999);
        PollTimeout::from(u16::try_from(left.as_millis()).unwrap_or(u16::MAX))
    }
}

fn turn(percent: u32) -> Duration {
    (PERIOD * percent / 100).max(TURN_MIN)
}

#[cfg(test)]
mod tests {
    use super::{CpuThrottle, Duration, Instant, Signal};

    /// Throttles a node for a second, with a timer that is late by this much.
    fn share_of_a_second(percent: u32, late: Duration) -> Duration {
        let begin = Instant::now();
        let mut turns = CpuThrottle::begin(percent, begin);
        let mut now = begin;
        let mut ran = Duration::ZERO;
        let mut runs_since = begin;
        while now < begin + Duration::from_secs(1) {
            now = turns.until + late;
            match turns.next(now) {
                Some(Signal::SIGSTOP) => ran += now - runs_since,
                _ => runs_since = now,
            }
        }
        ran
    }

    #[test]
    fn a_node_gets_its_share_even_if_the_timer_is_late() {
        for (percent, late_us) in [(2, 0), (10, 0), (25, 300), (5, 4_000)] {
            let ran = share_of_a_second(percent, Duration::from_micros(late_us));
            let share = Duration::from_millis(10 * u64::from(percent));
            assert!(share / 2 <= ran && ran <= share * 5 / 4, "{percent} %: {ran:?}");
        }
    }

    #[test]
    fn a_phase_that_is_not_over_goes_on() {
        let now = Instant::now();
        let mut turns = CpuThrottle::begin(50, now);
        assert_eq!(turns.next(now + Duration::from_millis(9)), None);
        assert_eq!(turns.next(now + Duration::from_millis(10)), Some(Signal::SIGSTOP));
        assert_eq!(turns.next(now + Duration::from_millis(20)), Some(Signal::SIGCONT));
    }
}
