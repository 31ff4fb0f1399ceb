//! The clocks of one host. Drift changes the rate of all of them; a step changes only the time of day.

use std::time::Duration;

use clocks::Shift;

use crate::time::{Time, nanos};

/// What the monotonic clock of every host shows when a simulation starts.
pub const MONOTONIC_AT_START: Duration = Duration::from_secs(1_000);

/// The time of day when a simulation starts: midnight UTC on 1 January 2030.
pub const UNIX_TIME_AT_START: Duration = Duration::from_secs(1_893_456_000);

const MILLION: u128 = 1_000_000;

/// What a clock id of Linux measures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClockKind {
    TimeOfDay,
    Monotonic,
    CpuTime,
    /// The monotonic clock of a host that never drifts. Event logs are ordered by it.
    Machine,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Clock {
    shift: Shift,
    shifted_at: Time,
    /// The monotonic clock at `shifted_at`.
    monotonic_then: Duration,
}

impl ClockKind {
    pub(crate) const fn of(id: i32) -> Self {
        match id {
            libc::CLOCK_REALTIME
            | libc::CLOCK_REALTIME_COARSE
            | libc::CLOCK_REALTIME_ALARM
            | libc::CLOCK_TAI => Self::TimeOfDay,
            ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID => Self::CpuTime,
            clocks::MACHINE_CLOCK => Self::Machine,
            _ => Self::Monotonic,
        }
    }
}

impl Clock {
    pub(crate) const CORRECT: Self =
        Self { shift: Shift::None, shifted_at: Time(0), monotonic_then: MONOTONIC_AT_START };

    pub(crate) fn set(&mut self, now: Time, shift: Shift) {
        *self = Self { shift, shifted_at: now, monotonic_then: self.monotonic(now) };
    }

    pub(crate) const fn shift(&self) -> Shift {
        self.shift
    }

    pub(crate) fn monotonic(&self, now: Time) -> Duration {
        self.monotonic_then + self.measured(now.since(self.shifted_at))
    }

    pub(crate) fn time_of_day(&self, now: Time) -> Duration {
        let correct = nanos(UNIX_TIME_AT_START) + now.0;
        let ahead = self.shift.ahead(now.since(self.shifted_at));
        Duration::from_nanos(correct.saturating_add_signed(ahead.as_nanos()))
    }

    /// How long `duration` of virtual time is by this clock.
    pub(crate) fn measured(&self, duration: Duration) -> Duration {
        match self.rate_ppm() {
            Some(rate) => from_nanos(duration.as_nanos() * rate / MILLION),
            None => duration,
        }
    }

    /// The virtual time in which this clock advances by at least `duration`.
    pub(crate) fn actual(&self, duration: Duration) -> Duration {
        match self.rate_ppm() {
            Some(rate) => from_nanos((duration.as_nanos() * MILLION).div_ceil(rate)),
            None => duration,
        }
    }

    /// The rate of a clock that drifts, in millionths of the correct one.
    fn rate_ppm(&self) -> Option<u128> {
        match self.shift {
            Shift::Drift(drift) => MILLION.checked_add_signed(i32::from(drift).into()),
            Shift::None | Shift::Ahead(_) | Shift::Strobe { .. } => None,
        }
    }
}

fn from_nanos(nanos: u128) -> Duration {
    u64::try_from(nanos).map_or(Duration::MAX, Duration::from_nanos)
}
