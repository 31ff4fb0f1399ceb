//! The clocks of one host. Drift changes the rate of all of them; a step changes only the time of day.

use std::time::Duration;

use nemesis_policy::clock::Shift;
use nix::errno::Errno;

use crate::time::{Time, nanos};

/// What the monotonic clock of every host shows when a simulation starts.
pub const MONOTONIC_AT_START: Duration = Duration::from_secs(1_000);

/// The time of day when a simulation starts: midnight UTC on 1 January 2030.
pub const UNIX_TIME_AT_START: Duration = Duration::from_secs(1_893_456_000);

const MILLION: u128 = 1_000_000;

/// Linux checks timers of CPU time at the ticks of its scheduler.
const SCHEDULER_TICK: Duration = Duration::from_millis(4);

/// A negative clock id with these bits names a device. Any other names the CPU time of a process or a thread.
const CLOCK_OF_DEVICE: i32 = 0b11;

/// What a clock id of Linux measures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClockKind {
    TimeOfDay,
    Monotonic,
    CpuTime,
    /// The monotonic clock of a host that never drifts. Event logs are ordered by it.
    Machine,
}

/// The time at which a clock shows `reading`. It moves when that clock is set.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Deadline {
    pub(crate) clock: ClockKind,
    pub(crate) reading: Duration,
}

/// All clocks of a host at one moment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Readings {
    pub(crate) now: Time,
    pub(crate) clock: Clock,
    pub(crate) cpu_time: Duration,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Clock {
    shift: Shift,
    shifted_at: Time,
    /// The monotonic clock at `shifted_at`.
    monotonic_then: Duration,
}

impl ClockKind {
    pub(crate) const fn of(id: i32) -> Result<Self, Errno> {
        match id {
            libc::CLOCK_REALTIME
            | libc::CLOCK_REALTIME_COARSE
            | libc::CLOCK_REALTIME_ALARM
            | libc::CLOCK_TAI => Ok(Self::TimeOfDay),
            libc::CLOCK_MONOTONIC
            | libc::CLOCK_MONOTONIC_COARSE
            | libc::CLOCK_MONOTONIC_RAW
            | libc::CLOCK_BOOTTIME
            | libc::CLOCK_BOOTTIME_ALARM => Ok(Self::Monotonic),
            libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID => Ok(Self::CpuTime),
            clocks::MACHINE_CLOCK => Ok(Self::Machine),
            ..0 if id & CLOCK_OF_DEVICE != CLOCK_OF_DEVICE => Ok(Self::CpuTime),
            _ => Err(Errno::EINVAL),
        }
    }
}

impl Readings {
    pub(crate) fn of(&self, kind: ClockKind) -> Duration {
        match kind {
            ClockKind::TimeOfDay => self.clock.time_of_day(self.now),
            ClockKind::Monotonic => self.clock.monotonic(self.now),
            ClockKind::CpuTime => self.cpu_time,
            ClockKind::Machine => Clock::CORRECT.monotonic(self.now),
        }
    }

    /// The end of a relative timeout. Setting the time of day does not move it (`clock_getres`(2)).
    pub(crate) fn after(&self, kind: ClockKind, timeout: Duration) -> Deadline {
        let clock = if kind == ClockKind::TimeOfDay { ClockKind::Monotonic } else { kind };
        Deadline { clock, reading: self.of(clock).saturating_add(timeout) }
    }

    pub(crate) fn remaining(&self, deadline: Deadline) -> Duration {
        deadline.reading.saturating_sub(self.of(deadline.clock))
    }

    /// When `deadline` may have passed, unless the clock is set before. That is now only if it has passed.
    pub(crate) fn next_check(&self, deadline: Deadline) -> Time {
        let remaining = self.remaining(deadline);
        match deadline.clock {
            _ if remaining.is_zero() => self.now,
            ClockKind::TimeOfDay => {
                self.clock.next_jump(self.now).min(self.now + self.clock.actual(remaining))
            }
            ClockKind::Monotonic => self.now + self.clock.actual(remaining),
            ClockKind::CpuTime => self.now + remaining.max(SCHEDULER_TICK),
            ClockKind::Machine => self.now + remaining,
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

    fn next_jump(&self, now: Time) -> Time {
        let Shift::Strobe { half_period, .. } = self.shift else { return Time::NEVER };
        let into_half = now.since(self.shifted_at).as_nanos().checked_rem(half_period.as_nanos());
        into_half.map_or(Time::NEVER, |elapsed| now + half_period.saturating_sub(from_nanos(elapsed)))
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
