//! The calls that create, set and read timers.

use std::rc::{Rc, Weak};
use std::time::Duration;

use nix::errno::Errno;
use syscalls::Sysno;

use super::time::Unit;
use super::{Handled, SUCCESS};
use crate::clock::ClockKind;
use crate::descriptor::Kind;
use crate::error::StepError;
use crate::host::{Outcome, Setting, Step, Target, ThreadId, Timer, TimerId};
use crate::sys::SignalInfo;
use crate::time::Time;
use crate::tracee::Call;

/// In an `itimerspec` and an `itimerval`, the first expiration follows the period.
const VALUE_OFFSET: u64 = 16;

impl Step<'_> {
    pub(super) fn interval_timer(&mut self, call: Call) -> Handled {
        if call.kind() == Some(Sysno::alarm) {
            let timer = self.alarm_timer();
            let remaining = self.remaining(timer);
            let seconds = u64::from(call.args[0] as u32);
            let due = self.after((seconds != 0).then(|| Duration::from_secs(seconds)));
            self.host.timers.set(timer, Setting { due, period: Duration::ZERO });
            return Ok(Outcome::Return(remaining.as_nanos().div_ceil(1_000_000_000) as i64));
        }
        let is_set = call.kind() == Some(Sysno::setitimer);
        let old = call.args[if is_set { 2 } else { 1 }];
        if !(libc::ITIMER_REAL..=libc::ITIMER_PROF).contains(&call.int(0)) {
            return Err(Errno::EINVAL.into());
        }
        if call.int(0) != libc::ITIMER_REAL {
            // Timers of CPU time are for profilers. They never fire.
            if old != 0 {
                self.thread.tracee.write_words(old, &[0; 4])?;
            }
            return SUCCESS;
        }
        let timer = self.alarm_timer();
        let new = if is_set {
            self.read_setting(timer, call.args[1], 0, Unit::Microseconds)?
        } else {
            self.host.timers.setting(timer)
        };
        self.write_setting(timer, old, Unit::Microseconds)?;
        self.host.timers.set(timer, new);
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
        let signal = signal_and_kind as i32;
        let process = self.thread.process;
        let info = Box::new(timer_info(signal, id, value));
        let clock = ClockKind::of(call.int(0));
        let target = match (signal_and_kind >> 32) as i32 {
            _ if clock == ClockKind::CpuTime => Target::Nothing,
            libc::SIGEV_NONE => Target::Nothing,
            libc::SIGEV_THREAD_ID => {
                Target::Signal { process, thread: Some(ThreadId(thread as i32)), signal, info }
            }
            _ => Target::Signal { process, thread: None, signal, info },
        };
        let timer = self.host.timers.add(Timer { clock, target });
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
            _ => SUCCESS,
        }
    }

    pub(super) fn create_timerfd(&mut self, call: Call) -> Handled {
        let (number, mut descriptor, writer) = self.create_pipe(call.int(1))?;
        let clock = ClockKind::of(call.int(0));
        let descriptor = Rc::new_cyclic(|counter| {
            let id = self.host.timers.add(Timer { clock, target: Target::Counter(Weak::clone(counter)) });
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
        self.set_timer(timer, call)
    }

    /// `timer_settime` and `timerfd_settime` have the same arguments.
    fn set_timer(&mut self, timer: TimerId, call: Call) -> Handled {
        let new = self.read_setting(timer, call.args[2], call.int(1), Unit::Nanoseconds)?;
        self.write_setting(timer, call.args[3], Unit::Nanoseconds)?;
        self.host.timers.set(timer, new);
        SUCCESS
    }

    fn alarm_timer(&mut self) -> TimerId {
        if let Some(timer) = self.process().alarm {
            return timer;
        }
        let info = Box::new(timer_info(libc::SIGALRM, 0, 0));
        let target =
            Target::Signal { process: self.thread.process, thread: None, signal: libc::SIGALRM, info };
        let timer = self.host.timers.add(Timer { clock: ClockKind::Monotonic, target });
        *self.process().alarm.insert(timer)
    }

    fn read_setting(
        &self,
        timer: TimerId,
        address: u64,
        flags: i32,
        unit: Unit,
    ) -> Result<Setting, StepError> {
        let Some(period) = self.read_time(address, unit)? else { return Ok(Setting::DISARMED) };
        let due = match self.read_time(address.wrapping_add(VALUE_OFFSET), unit)? {
            None | Some(Duration::ZERO) => Time::NEVER,
            Some(time) if flags & libc::TIMER_ABSTIME != 0 => self.when(self.host.timers.clock(timer), time),
            timeout => self.after(timeout),
        };
        Ok(Setting { due, period: self.own_clock().actual(period) })
    }

    /// Does nothing for a null pointer.
    fn write_setting(&self, timer: TimerId, address: u64, unit: Unit) -> Result<(), StepError> {
        if address != 0 {
            let period = self.own_clock().measured(self.host.timers.setting(timer).period);
            self.thread.tracee.write_words(
                address,
                [unit.words(period), unit.words(self.remaining(timer))].as_flattened(),
            )?;
        }
        Ok(())
    }

    fn remaining(&self, timer: TimerId) -> Duration {
        match self.host.timers.setting(timer).due {
            Time::NEVER => Duration::ZERO,
            due => self.time_until(due),
        }
    }
}

fn timer_info(signal: i32, id: i32, value: u64) -> SignalInfo {
    let mut info = [0; _];
    info[0..4].copy_from_slice(&signal.to_ne_bytes());
    info[8..12].copy_from_slice(&libc::SI_TIMER.to_ne_bytes());
    info[16..20].copy_from_slice(&id.to_ne_bytes());
    info[24..32].copy_from_slice(&value.to_ne_bytes());
    info
}
