//! The calls that create, set and read timers.

use std::rc::{Rc, Weak};
use std::time::Duration;

use nix::errno::Errno;
use syscalls::Sysno;

use super::time::Unit;
use super::{Handled, SUCCESS};
use crate::clock::{ClockKind, Deadline};
use crate::descriptor::{Descriptor, Kind};
use crate::error::StepError;
use crate::host::{AtClockStep, Outcome, Setting, Step, Target, ThreadId, TimerId, TimerSignal};
use crate::tracee::Call;

/// In an `itimerspec` and an `itimerval`, the first expiration follows the period.
const VALUE_OFFSET: u64 = 16;

impl Step<'_> {
    pub(super) fn alarm(&mut self, call: Call) -> Handled {
        let timer = self.interval_timer(libc::ITIMER_REAL)?;
        let remaining = self.remaining(timer);
        let readings = self.host.readings();
        let timeout = Duration::from_secs((call.args[0] as u32).into());
        let expires = (!timeout.is_zero()).then(|| readings.after(ClockKind::Monotonic, timeout));
        self.host.timers.set(timer, Setting { expires, period: Duration::ZERO }, &readings);
        // Only a timer that was not armed gives 0.
        let seconds = if remaining.is_zero() { 0.0 } else { remaining.as_secs_f64().round().max(1.0) };
        Ok(Outcome::Return(seconds as i64))
    }

    pub(super) fn use_interval_timer(&mut self, call: Call) -> Handled {
        let timer = self.interval_timer(call.int(0))?;
        if call.kind() == Some(Sysno::getitimer) {
            return self.write_setting(timer, call.args[1], Unit::Microseconds).and(SUCCESS);
        }
        let new = self.read_setting(timer, call.args[1], 0, Unit::Microseconds)?;
        self.write_setting(timer, call.args[2], Unit::Microseconds)?;
        self.host.timers.set(timer, new, &self.host.readings());
        SUCCESS
    }

    /// The kernel checks the arguments and chooses the id. Its timer is never armed.
    pub(super) fn create_posix_timer(&mut self, call: Call) -> Handled {
        let result = self.execute(call)?;
        let id = self.thread.tracee.read_u32(call.args[2])? as i32;
        let [value, signal_and_kind, thread] = match call.args[1] {
            0 => [id as u64, libc::SIGALRM as u64, 0],
            event => self.thread.tracee.read_words(event)?,
        };
        let signal = TimerSignal {
            process: self.thread.process,
            thread: None,
            signal: signal_and_kind as i32,
            posix_id: Some(id),
            value,
        };
        let target = match (signal_and_kind >> 32) as i32 {
            libc::SIGEV_NONE => Target::Nothing,
            libc::SIGEV_THREAD_ID => {
                Target::Signal(TimerSignal { thread: Some(ThreadId(thread as i32)), ..signal })
            }
            _ => Target::Signal(signal),
        };
        let timer = self.host.timers.add(ClockKind::of(call.int(0))?, target);
        self.process().posix_timers.insert(id, timer);
        Ok(Outcome::Return(result))
    }

    pub(super) fn use_posix_timer(&mut self, call: Call) -> Handled {
        let timer = *self.process().posix_timers.get(&call.int(0)).ok_or(Errno::EINVAL)?;
        match call.kind() {
            Some(Sysno::timer_settime) => self.set_timer(timer, call),
            Some(Sysno::timer_gettime) => {
                self.write_setting(timer, call.args[1], Unit::Nanoseconds).and(SUCCESS)
            }
            Some(Sysno::timer_delete) => {
                self.process().posix_timers.remove(&call.int(0));
                self.host.timers.remove(timer);
                Ok(Outcome::Pass)
            }
            _ => Ok(Outcome::Return(self.host.timers.get_mut(timer).overruns.into())),
        }
    }

    pub(super) fn create_timerfd(&mut self, call: Call) -> Handled {
        let clock = ClockKind::of(call.int(0))?;
        if clock == ClockKind::CpuTime {
            return Err(Errno::EINVAL.into());
        }
        let (number, mut descriptor, writer) = self.create_pipe(call.int(1))?;
        let descriptor = Rc::new_cyclic(|counter| {
            let id = self.host.timers.add(clock, Target::Counter(Weak::clone(counter)));
            descriptor.kind = Kind::Timer { id, writer };
            descriptor
        });
        self.process().descriptors.insert(number, descriptor);
        Ok(Outcome::Return(number.into()))
    }

    pub(super) fn use_timerfd(&mut self, call: Call) -> Handled {
        let descriptor = self.descriptor(call.int(0))?;
        let timer = match descriptor.kind {
            Kind::Timer { id, .. } => id,
            Kind::Pipe => {
                return Err(StepError::unsupported(format!(
                    "{} on a descriptor that another process has sent",
                    call.name()
                )));
            }
            _ => return Err(Errno::EINVAL.into()),
        };
        if call.kind() == Some(Sysno::timerfd_gettime) {
            return self.write_setting(timer, call.args[1], Unit::Nanoseconds).and(SUCCESS);
        }
        // Expirations that were not read are discarded.
        descriptor.take_expirations()?;
        let cancels = call.int(1) == libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET
            && self.host.timers.clock(timer) == ClockKind::TimeOfDay;
        self.host.timers.get_mut(timer).at_clock_step =
            if cancels { AtClockStep::Cancels } else { AtClockStep::Continues };
        self.set_timer(timer, call)
    }

    /// The first read of a timerfd fails after a step of the clock has cancelled it.
    pub(super) fn report_cancellation(
        &mut self,
        timer: TimerId,
        descriptor: &Descriptor,
    ) -> Result<(), StepError> {
        let state = &mut self.host.timers.get_mut(timer).at_clock_step;
        if *state != AtClockStep::HasCancelled {
            return Ok(());
        }
        *state = AtClockStep::Cancels;
        descriptor.take_expirations()?;
        Err(Errno::ECANCELED.into())
    }

    /// `timer_settime` and `timerfd_settime` have the same arguments.
    fn set_timer(&mut self, timer: TimerId, call: Call) -> Handled {
        let new = self.read_setting(timer, call.args[2], call.int(1), Unit::Nanoseconds)?;
        self.write_setting(timer, call.args[3], Unit::Nanoseconds)?;
        self.host.timers.set(timer, new, &self.host.readings());
        SUCCESS
    }

    /// `which` is the first argument of `setitimer`.
    fn interval_timer(&mut self, which: i32) -> Result<TimerId, Errno> {
        let (clock, signal) = match which {
            libc::ITIMER_REAL => (ClockKind::Monotonic, libc::SIGALRM),
            libc::ITIMER_VIRTUAL => (ClockKind::CpuTime, libc::SIGVTALRM),
            libc::ITIMER_PROF => (ClockKind::CpuTime, libc::SIGPROF),
            _ => return Err(Errno::EINVAL),
        };
        if let Some(timer) = self.process().interval_timers.get(&signal) {
            return Ok(*timer);
        }
        let target =
            TimerSignal { process: self.thread.process, thread: None, signal, posix_id: None, value: 0 };
        let timer = self.host.timers.add(clock, Target::Signal(target));
        self.process().interval_timers.insert(signal, timer);
        Ok(timer)
    }

    fn read_setting(
        &self,
        timer: TimerId,
        address: u64,
        flags: i32,
        unit: Unit,
    ) -> Result<Setting, StepError> {
        let Some(period) = self.read_time(address, unit)? else { return Ok(Setting::default()) };
        let clock = self.host.timers.clock(timer);
        let expires = match self.read_time(address.wrapping_add(VALUE_OFFSET), unit)? {
            None | Some(Duration::ZERO) => None,
            Some(reading) if flags & libc::TIMER_ABSTIME != 0 => Some(Deadline { clock, reading }),
            Some(timeout) => Some(self.host.readings().after(clock, timeout)),
        };
        Ok(Setting { expires, period })
    }

    /// Does nothing for a null pointer.
    fn write_setting(&self, timer: TimerId, address: u64, unit: Unit) -> Result<(), StepError> {
        if address != 0 {
            let period = self.host.timers.setting(timer).period;
            self.thread.tracee.write_words(
                address,
                [unit.words(period), unit.words(self.remaining(timer))].as_flattened(),
            )?;
        }
        Ok(())
    }

    fn remaining(&self, timer: TimerId) -> Duration {
        let expires = self.host.timers.setting(timer).expires;
        expires.map_or(Duration::ZERO, |deadline| self.host.readings().remaining(deadline))
    }
}
