//! Clocks and sleeps.

use std::time::Duration;

use nix::errno::Errno;
use syscalls::Sysno;

use super::{Handled, SUCCESS};
use crate::clock::{ClockKind, Deadline, Readings};
use crate::error::StepError;
use crate::host::{Outcome, Step, Wait, monitor};
use crate::time::Time;
use crate::tracee::Call;

/// No sleep is shorter. Go's runtime sleeps 20 us at a time, which would be half of all steps.
const SLEEP_MIN: Duration = Duration::from_millis(1);

/// A thread that yields waits for others, so it lets them run for this long.
const YIELD_TIME: Duration = Duration::from_micros(20);

/// The fraction of a `timespec` or a `timeval`.
#[derive(Debug, Clone, Copy)]
pub(super) enum Unit {
    Nanoseconds,
    Microseconds,
}

impl Unit {
    const fn nanos(self) -> u32 {
        match self {
            Self::Nanoseconds => 1,
            Self::Microseconds => 1_000,
        }
    }

    pub(super) fn words(self, time: Duration) -> [u64; 2] {
        [time.as_secs(), (time.subsec_nanos() / self.nanos()).into()]
    }
}

impl Step<'_> {
    pub(super) fn read_clock(&mut self, call: Call) -> Handled {
        let time_of_day = self.clock(ClockKind::TimeOfDay);
        match call.kind() {
            Some(Sysno::clock_gettime) => {
                self.write_time(call.args[1], self.clock(ClockKind::of(call.int(0))?), Unit::Nanoseconds)?;
            }
            Some(Sysno::clock_getres) => {
                ClockKind::of(call.int(0))?;
                self.write_time(call.args[1], Duration::from_nanos(1), Unit::Nanoseconds)?
            }
            Some(Sysno::gettimeofday) => self.write_time(call.args[0], time_of_day, Unit::Microseconds)?,
            _ => {
                if call.args[0] != 0 {
                    self.thread.tracee.write_words(call.args[0], &[time_of_day.as_secs()])?;
                }
                return Ok(Outcome::Return(time_of_day.as_secs() as i64));
            }
        }
        SUCCESS
    }

    pub(super) fn sleep(&mut self, call: Call) -> Handled {
        let [clock, flags, request, remaining] = match call.kind() {
            Some(Sysno::nanosleep) => [libc::CLOCK_MONOTONIC as u64, 0, call.args[0], call.args[1]],
            _ => [call.args[0], call.args[1], call.args[2], call.args[3]],
        };
        let is_absolute = flags as i32 & libc::TIMER_ABSTIME != 0;
        let clock = ClockKind::of(clock as i32)?;
        let mut is_monitor = false;
        let next_check = self.follow_deadline(|step| {
            let time = step.read_time(request, Unit::Nanoseconds)?.ok_or(Errno::EFAULT)?;
            if is_absolute {
                return Ok(Deadline { clock, reading: time });
            }
            let is_idle = time <= monitor::REQUEST
                && monitor::IDLE_ROUNDS_MAX <= step.thread.idle_rounds
                && !step.thread.has_slept;
            is_monitor = is_idle && time == monitor::REQUEST;
            Ok(step.readings().after(clock, time.max(if is_idle { monitor::TICK } else { SLEEP_MIN })))
        })?;
        self.thread.has_slept = true;
        if next_check <= self.host.now {
            return SUCCESS;
        }
        if !self.is_interrupted(None)? {
            let deadline = if is_monitor { self.skip_ticks_after(next_check) } else { next_check };
            return Ok(Outcome::Wait(Wait::until(deadline)));
        }
        if !is_absolute {
            self.write_time(remaining, self.time_until(next_check), Unit::Nanoseconds)?;
        }
        Err(Errno::EINTR.into())
    }

    pub(super) fn yield_cpu(&self) -> Handled {
        if self.thread.progress.has_waited {
            SUCCESS
        } else {
            Ok(Outcome::Wait(Wait::until(self.host.now + YIELD_TIME)))
        }
    }

    pub(super) fn clock(&self, kind: ClockKind) -> Duration {
        self.readings().of(kind)
    }

    pub(super) fn readings(&self) -> Readings {
        Readings { clock: self.own_clock(), ..self.host.readings() }
    }

    /// The end of a timeout that begins now.
    pub(super) fn after(&self, timeout: Option<Duration>) -> Time {
        timeout.map_or(Time::NEVER, |timeout| self.host.now + self.own_clock().actual(timeout))
    }

    /// When the pending call has to look at its clock again, which is now if its deadline has passed. `compute` runs only the first time.
    pub(super) fn follow_deadline(
        &mut self,
        compute: impl FnOnce(&Self) -> Result<Deadline, StepError>,
    ) -> Result<Time, StepError> {
        let deadline = self.thread.progress.clock_deadline.map_or_else(|| compute(self), Ok)?;
        self.thread.progress.clock_deadline = Some(deadline);
        Ok(self.readings().next_check(deadline))
    }

    /// By the host's clock.
    pub(super) fn time_until(&self, deadline: Time) -> Duration {
        self.own_clock().measured(deadline.since(self.host.now))
    }

    /// Replaces the times in the `status` of a System V object by the present. Zero means never, and stays.
    pub(crate) fn replace_real_times(&self, status: u64, offsets: &[usize]) -> Result<(), Errno> {
        for address in offsets.iter().map(|offset| status + *offset as u64) {
            if self.thread.tracee.read_words(address)? != [0] {
                self.thread.tracee.write_words(address, &[self.clock(ClockKind::TimeOfDay).as_secs()])?;
            }
        }
        Ok(())
    }

    /// `None` for a null pointer.
    pub(super) fn read_time(&self, address: u64, unit: Unit) -> Result<Option<Duration>, StepError> {
        if address == 0 {
            return Ok(None);
        }
        let [seconds, fraction] = self.thread.tracee.read_words(address)?;
        let nanos = fraction.checked_mul(unit.nanos().into()).filter(|nanos| *nanos < 1_000_000_000);
        match nanos {
            Some(nanos) if i64::try_from(seconds).is_ok() => Ok(Some(Duration::new(seconds, nanos as u32))),
            _ => Err(Errno::EINVAL.into()),
        }
    }

    /// Does nothing for a null pointer.
    pub(super) fn write_time(&self, address: u64, time: Duration, unit: Unit) -> Result<(), Errno> {
        if address == 0 { Ok(()) } else { self.thread.tracee.write_words(address, &unit.words(time)) }
    }
}
