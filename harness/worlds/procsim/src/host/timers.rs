//! The timers of programs: alarms, POSIX timers and timerfds. The kernel's would run in real time.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::rc::Weak;
use std::time::Duration;

use super::{Host, ProcessId, ThreadId};
use crate::clock::{ClockKind, Deadline, Readings};
use crate::descriptor::{Descriptor, Kind};
use crate::procfs::Status;
use crate::readiness::Change;
use crate::sys::{self, SignalInfo};
use crate::time::{Time, nanos};

/// A timer fires at most this often.
const PERIOD_MIN: Duration = Duration::from_micros(100);

// The fields of a timer's `siginfo_t`.
const SIGNAL: Range<usize> = 0..4;
const CODE: Range<usize> = 8..12;
const TIMER: Range<usize> = 16..20;
const OVERRUNS: Range<usize> = 20..24;
const VALUE: Range<usize> = 24..32;

/// Only the kernel may send the signal of an interval timer with its proper code. So it has this id until it is delivered.
const INTERVAL_TIMER: i32 = -1;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TimerId(u64);

#[derive(Debug)]
pub(crate) struct Timer {
    clock: ClockKind,
    pub(crate) at_clock_step: AtClockStep,
    /// Those of the signal that was delivered last.
    pub(crate) overruns: i32,
    /// While its signal is pending: how many more times it has expired.
    pending_overruns: Option<u64>,
    target: Target,
    setting: Setting,
    next_check: Time,
}

/// What a timer does when it fires.
#[derive(Debug, Clone)]
pub(crate) enum Target {
    Nothing,
    Signal(TimerSignal),
    /// It counts in a timerfd, as long as that is open.
    Counter(Weak<Descriptor>),
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct TimerSignal {
    pub(crate) process: ProcessId,
    pub(crate) thread: Option<ThreadId>,
    pub(crate) signal: i32,
    /// The result of `timer_create`. `None` for an interval timer.
    pub(crate) posix_id: Option<i32>,
    pub(crate) value: u64,
}

/// When a timer fires.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Setting {
    /// `None` if it is disarmed.
    pub(crate) expires: Option<Deadline>,
    /// Zero if it fires once.
    pub(crate) period: Duration,
}

/// The state of `TFD_TIMER_CANCEL_ON_SET`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AtClockStep {
    Continues,
    Cancels,
    /// The next read reports it.
    HasCancelled,
}

#[derive(Debug, Default)]
pub(crate) struct Timers {
    all: BTreeMap<TimerId, Timer>,
    checks: BTreeSet<(Time, TimerId)>,
    created: u64,
}

impl Setting {
    /// Moves the deadline past the present. Returns how many periods have ended, which are several after a pause.
    fn expire(&mut self, readings: &Readings) -> u64 {
        let Some(deadline) = &mut self.expires else { return 0 };
        let Some(late) = readings.of(deadline.clock).checked_sub(deadline.reading) else { return 0 };
        if self.period.is_zero() {
            self.expires = None;
            return 1;
        }
        let period_ns = nanos(self.period);
        let expirations = 1 + nanos(late) / period_ns;
        deadline.reading += Duration::from_nanos(expirations.saturating_mul(period_ns));
        expirations
    }

    fn next_check(&self, readings: &Readings) -> Time {
        self.expires.map_or(Time::NEVER, |deadline| readings.next_check(deadline))
    }
}

impl TimerSignal {
    fn info(&self) -> SignalInfo {
        let mut info = [0; _];
        info[SIGNAL].copy_from_slice(&self.signal.to_ne_bytes());
        info[CODE].copy_from_slice(&libc::SI_TIMER.to_ne_bytes());
        info[TIMER].copy_from_slice(&self.posix_id.unwrap_or(INTERVAL_TIMER).to_ne_bytes());
        info[VALUE].copy_from_slice(&self.value.to_ne_bytes());
        info
    }
}

impl Timers {
    pub(super) fn counters_mut(&mut self) -> impl Iterator<Item = &mut Weak<Descriptor>> {
        self.all.values_mut().filter_map(|timer| match &mut timer.target {
            Target::Counter(counter) => Some(counter),
            Target::Nothing | Target::Signal(_) => None,
        })
    }

    pub(crate) fn add(&mut self, clock: ClockKind, target: Target) -> TimerId {
        let is_closed =
            |timer: &Timer| matches!(&timer.target, Target::Counter(counter) if counter.strong_count() == 0);
        let closed: Vec<TimerId> =
            self.all.iter().filter(|(_, timer)| is_closed(timer)).map(|(id, _)| *id).collect();
        for id in closed {
            self.remove(id);
        }
        self.created += 1;
        let id = TimerId(self.created);
        let timer = Timer {
            clock,
            at_clock_step: AtClockStep::Continues,
            overruns: 0,
            pending_overruns: None,
            target,
            setting: Setting::default(),
            next_check: Time::NEVER,
        };
        self.all.insert(id, timer);
        id
    }

    pub(crate) fn remove(&mut self, id: TimerId) {
        if let Some(timer) = self.all.remove(&id) {
            self.checks.remove(&(timer.next_check, id));
        }
    }

    pub(crate) fn get_mut(&mut self, id: TimerId) -> &mut Timer {
        self.all.get_mut(&id).expect("a timer exists as long as its owner")
    }

    pub(crate) fn clock(&self, id: TimerId) -> ClockKind {
        self.all[&id].clock
    }

    pub(crate) fn setting(&self, id: TimerId) -> Setting {
        self.all[&id].setting
    }

    pub(crate) fn set(&mut self, id: TimerId, setting: Setting, readings: &Readings) {
        self.get_mut(id).setting = setting;
        self.check_at(id, setting.next_check(readings));
    }

    pub(super) fn note_clock_step(&mut self) {
        for timer in self.all.values_mut().filter(|timer| timer.at_clock_step == AtClockStep::Cancels) {
            timer.at_clock_step = AtClockStep::HasCancelled;
        }
    }

    pub(super) fn check_all_at(&mut self, time: Time) {
        for id in Vec::from_iter(self.all.keys().copied()) {
            self.check_at(id, time);
        }
    }

    pub(super) fn next_due(&self) -> Time {
        self.checks.first().map_or(Time::NEVER, |(due, _)| *due)
    }

    fn check_at(&mut self, id: TimerId, time: Time) {
        let earlier = std::mem::replace(&mut self.get_mut(id).next_check, time);
        self.checks.remove(&(earlier, id));
        if time != Time::NEVER {
            self.checks.insert((time, id));
        }
    }

    /// Takes a timer that has expired or was cancelled, with the number of its expirations.
    fn take_due(&mut self, readings: &Readings) -> Option<(TimerId, u64)> {
        loop {
            let &(_, id) = self.checks.first().filter(|(due, _)| *due <= readings.now)?;
            let timer = self.get_mut(id);
            let expirations = timer.setting.expire(readings);
            let is_cancelled = timer.at_clock_step == AtClockStep::HasCancelled;
            let next_check = timer.setting.next_check(readings).max(readings.now + PERIOD_MIN);
            self.check_at(id, next_check);
            if 0 < expirations || is_cancelled {
                return Some((id, expirations.max(1)));
            }
        }
    }
}

impl Host {
    /// When its timers fire, and when the calls of its threads time out.
    pub(crate) fn deadlines(&self) -> impl Iterator<Item = Time> {
        self.timers
            .checks
            .iter()
            .map(|(due, _)| *due)
            .chain(self.scheduler.deadlines())
            .filter(|due| *due != Time::NEVER)
    }

    pub(super) fn fire_timers(&mut self) -> io::Result<()> {
        while let Some((id, expirations)) = self.timers.take_due(&self.readings()) {
            match self.timers.all[&id].target.clone() {
                Target::Nothing => {}
                Target::Signal(signal) => self.signal_from_timer(id, signal, expirations)?,
                Target::Counter(counter) => match counter.upgrade() {
                    Some(counter) => {
                        let Kind::Timer { writer, .. } = &counter.kind else {
                            unreachable!("it was created as one")
                        };
                        let count = counter.take_expirations()?.saturating_add(expirations);
                        rustix::io::write(writer, &count.to_ne_bytes())?;
                        self.scheduler.poll_after(Change::Local);
                    }
                    None => self.timers.remove(id),
                },
            }
        }
        Ok(())
    }

    /// Completes the `info` of a signal that a process takes, if a timer has sent it.
    pub(crate) fn complete_timer_info(&mut self, process: ProcessId, info: &mut SignalInfo) {
        if info[CODE] != libc::SI_TIMER.to_ne_bytes() {
            return;
        }
        let posix_id = i32::from_ne_bytes(info[TIMER].try_into().expect("it has four bytes"));
        if posix_id == INTERVAL_TIMER {
            info[CODE].copy_from_slice(&libc::SI_KERNEL.to_ne_bytes());
            info[TIMER].fill(0);
        } else if let Some(id) = self.processes[&process].posix_timers.get(&posix_id) {
            let timer = self.timers.get_mut(*id);
            timer.overruns = timer.pending_overruns.take().unwrap_or(0).try_into().unwrap_or(i32::MAX);
            info[OVERRUNS].copy_from_slice(&timer.overruns.to_ne_bytes());
        }
    }

    /// A POSIX timer has at most one signal pending, even a real-time one (`timer_getoverrun`(2)).
    fn signal_from_timer(&mut self, id: TimerId, target: TimerSignal, expirations: u64) -> io::Result<()> {
        let TimerSignal { process, thread, signal, posix_id, .. } = target;
        let pid = self.processes[&process].pid;
        let tid = thread.and_then(|thread| self.threads.get(&thread)).map(|thread| thread.tracee.tid());
        if thread.is_some() && tid.is_none() {
            return Ok(());
        }
        let timer = self.timers.get_mut(id);
        if let Some(overruns) = &mut timer.pending_overruns
            && Status::of(tid.unwrap_or(pid))?.pending().contains(signal)
        {
            *overruns = overruns.saturating_add(expirations);
            return Ok(());
        }
        timer.pending_overruns = posix_id.is_some().then_some(expirations - 1);
        match sys::queue_signal(pid, tid, signal, &target.info()) {
            // The program has not taken many earlier ones.
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            result => result?,
        }
        self.note_signal(process, thread);
        self.refresh_signalfds(process, None)
    }
}
