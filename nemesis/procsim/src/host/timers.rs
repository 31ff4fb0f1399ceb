//! The timers of programs: alarms, POSIX timers and timerfds. The kernel's would run in real time.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Weak;
use std::time::Duration;

use super::{Host, ProcessId, ThreadId};
use crate::clock::ClockKind;
use crate::descriptor::{Descriptor, Kind};
use crate::sys::{self, SignalInfo};
use crate::time::Time;

/// A timer fires at most this often.
const PERIOD_MIN: Duration = Duration::from_micros(100);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TimerId(u64);

#[derive(Debug)]
pub(crate) struct Timer {
    pub(crate) clock: ClockKind,
    pub(crate) target: Target,
}

/// What a timer does when it fires.
#[derive(Debug, Clone)]
pub(crate) enum Target {
    Nothing,
    Signal {
        process: ProcessId,
        thread: Option<ThreadId>,
        signal: i32,
        info: Box<SignalInfo>,
    },
    /// It counts in a timerfd, as long as that is open.
    Counter(Weak<Descriptor>),
}

/// When a timer fires.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Setting {
    pub(crate) due: Time,
    /// Zero if it fires once.
    pub(crate) period: Duration,
}

#[derive(Debug, Default)]
pub(crate) struct Timers {
    all: BTreeMap<TimerId, (Timer, Setting)>,
    armed: BTreeSet<(Time, TimerId)>,
    created: u64,
}

impl Setting {
    pub(crate) const DISARMED: Self = Self { due: Time::NEVER, period: Duration::ZERO };
}

impl Timers {
    pub(super) fn counters_mut(&mut self) -> impl Iterator<Item = &mut Weak<Descriptor>> {
        self.all.values_mut().filter_map(|(timer, _)| match &mut timer.target {
            Target::Counter(counter) => Some(counter),
            Target::Nothing | Target::Signal { .. } => None,
        })
    }

    pub(crate) fn add(&mut self, timer: Timer) -> TimerId {
        let is_closed =
            |timer: &Timer| matches!(&timer.target, Target::Counter(counter) if counter.strong_count() == 0);
        let closed: Vec<TimerId> =
            self.all.iter().filter(|(_, (timer, _))| is_closed(timer)).map(|(id, _)| *id).collect();
        for id in closed {
            self.remove(id);
        }
        self.created += 1;
        let id = TimerId(self.created);
        self.all.insert(id, (timer, Setting::DISARMED));
        id
    }

    pub(crate) fn remove(&mut self, id: TimerId) {
        if let Some((_, setting)) = self.all.remove(&id) {
            self.armed.remove(&(setting.due, id));
        }
    }

    pub(crate) fn clock(&self, id: TimerId) -> ClockKind {
        self.all[&id].0.clock
    }

    pub(crate) fn setting(&self, id: TimerId) -> Setting {
        self.all[&id].1
    }

    pub(crate) fn set(&mut self, id: TimerId, new: Setting) {
        let (_, setting) = self.all.get_mut(&id).expect("a timer exists as long as its owner");
        self.armed.remove(&(setting.due, id));
        if new.due != Time::NEVER {
            self.armed.insert((new.due, id));
        }
        *setting = new;
    }

    pub(super) fn next_due(&self) -> Time {
        self.armed.first().map_or(Time::NEVER, |(due, _)| *due)
    }

    /// Takes a timer that is due. Returns its target, and how many periods have ended, which are several after a pause.
    fn take_due(&mut self, now: Time) -> Option<(TimerId, Target, u64)> {
        let &(due, id) = self.armed.first().filter(|(due, _)| *due <= now)?;
        let period = self.setting(id).period;
        let mut expirations = 1;
        if period.is_zero() {
            self.set(id, Setting::DISARMED);
        } else {
            let period_ns = crate::time::nanos(period.max(PERIOD_MIN));
            expirations += (now.0 - due.0) / period_ns;
            self.set(
                id,
                Setting { due: Time(due.0.saturating_add(expirations.saturating_mul(period_ns))), period },
            );
        }
        Some((id, self.all[&id].0.target.clone(), expirations))
    }
}

impl Host {
    pub(super) fn fire_timers(&mut self) -> io::Result<()> {
        while let Some((id, target, expirations)) = self.timers.take_due(self.now) {
            match target {
                Target::Nothing => {}
                Target::Signal { process, thread, signal, info } => {
                    self.signal_from_timer(process, thread, signal, &info)?
                }
                Target::Counter(counter) => match counter.upgrade() {
                    Some(counter) => {
                        let Kind::Timer { writer, .. } = &counter.kind else {
                            unreachable!("it was created as one")
                        };
                        let count = counter.take_expirations()?.saturating_add(expirations);
                        rustix::io::write(writer, &count.to_ne_bytes())?;
                        self.scheduler.note_descriptors_changed();
                    }
                    None => self.timers.remove(id),
                },
            }
        }
        Ok(())
    }

    fn signal_from_timer(
        &mut self,
        process: ProcessId,
        thread: Option<ThreadId>,
        signal: i32,
        info: &SignalInfo,
    ) -> io::Result<()> {
        let tid = thread.and_then(|thread| self.threads.get(&thread)).map(|thread| thread.tracee.tid());
        if thread.is_some() && tid.is_none() {
            return Ok(());
        }
        match sys::queue_signal(self.processes[&process].pid, tid, signal, info) {
            // The program has not taken many earlier ones.
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            result => result?,
        }
        self.note_signal(process, thread);
        self.refresh_signalfds(process, None)
    }
}
