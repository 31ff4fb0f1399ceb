//! Where a simulation stops for a debugger, and which process has caused the end of a host.

use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use nix::sys::signal::Signal;
use syscalls::Sysno;

use crate::error::StepError;
use crate::host::{HostId, ProcessId, Step};
use crate::procfs::Status;
use crate::tracee::Call;

/// Lists of calls give times with this precision.
const PRECISION: Duration = Duration::from_micros(1);

/// Older endings are forgotten.
const ENDINGS_MAX: usize = 10_000;

/// A process ends at most so long after the child whose end has caused that.
const REACTION_TIME_MAX: Duration = Duration::from_millis(100);

/// The same for a daemon, whose end is noticed only by polling.
const POLLING_TIME_MAX: Duration = Duration::from_millis(300);

/// Shells report a fatal signal as this plus its number.
const SIGNAL_BASE: u8 = 128;

/// Where [`Simulation::run_to_breakpoint`](crate::Simulation::run_to_breakpoint) stops.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Breakpoint {
    /// At this time since the start. The `hosts` make no step beyond it; the others may be ahead by the latency of a link.
    Time { at: Duration, hosts: Vec<HostId> },
    /// Just before a process ends, as it did in an earlier run with the same seed.
    Before(Ending),
    /// Nowhere. The endings of processes are still recorded.
    Never,
}

/// A process that is about to end by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ending {
    pub host: HostId,
    pub process: i32,
    pub thread: i32,
    /// Since the start of the simulation.
    pub time: Duration,
    pub cause: Cause,
    parent: ProcessId,
}

/// Why a process ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// With this code.
    Exit(u8),
    Signal(i32),
}

/// What a simulation keeps track of once it has a breakpoint.
#[derive(Debug)]
pub(crate) struct Watch {
    pub(crate) breakpoint: Breakpoint,
    /// Whether the last step was abandoned for the breakpoint.
    pub(crate) is_hit: bool,
    /// A host whose first program must not end, because that would kill a guest.
    pub(crate) kept_running: Option<HostId>,
    pub(crate) endings: VecDeque<Ending>,
}

impl Cause {
    /// What a shell would report.
    pub(crate) const fn code(self) -> u8 {
        match self {
            Self::Exit(code) => code,
            Self::Signal(signal) => SIGNAL_BASE.saturating_add(signal as u8),
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Exit(code) => write!(f, "exits with code {code}"),
            Self::Signal(number) => match Signal::try_from(number) {
                Ok(signal) => write!(f, "gets the fatal signal {signal}"),
                Err(_) => write!(f, "gets the fatal signal {number}"),
            },
        }
    }
}

impl Watch {
    pub(crate) const fn new(breakpoint: Breakpoint) -> Self {
        Self { breakpoint, is_hit: false, kept_running: None, endings: VecDeque::new() }
    }

    /// The ending that has led to the last one of the first program of `host`. Supervisors and shells only pass an exit code on.
    pub(crate) fn cause_of_exit(&self, host: HostId) -> Option<Ending> {
        let endings: Vec<Ending> =
            self.endings.iter().copied().filter(|ending| ending.host == host).collect();
        let mut index = endings.iter().rposition(|ending| ending.process == ProcessId::FIRST.0)?;
        while let Some(earlier) = cause_among(&endings[..index], endings[index]) {
            index = earlier;
        }
        Some(endings[index])
    }
}

/// The position of the ending in `earlier` to which `effect` is the reaction.
fn cause_among(earlier: &[Ending], effect: Ending) -> Option<usize> {
    let code = effect.cause.code();
    let last = |parent: ProcessId, within: Duration, has_code: &dyn Fn(u8) -> bool| {
        earlier.iter().rposition(|ending| {
            ending.parent == parent && effect.time <= ending.time + within && has_code(ending.cause.code())
        })
    };
    let of_child = |has_code| last(ProcessId(effect.process), REACTION_TIME_MAX, has_code);
    let is_same = |other| other == code;
    match effect.cause {
        Cause::Signal(_) => None,
        Cause::Exit(0) if effect.process == ProcessId::FIRST.0 => {
            let of_daemon = |has_code| last(ProcessId::INIT, POLLING_TIME_MAX, has_code);
            let is_signal = |other| SIGNAL_BASE < other;
            of_daemon(&is_signal).or_else(|| of_daemon(&|_| true)).or_else(|| of_child(&is_same))
        }
        Cause::Exit(_) => of_child(&is_same).or_else(|| of_child(&|other| other != 0)),
    }
}

impl Step<'_> {
    /// Before a step. Returns whether the thread is held back. At the breakpoint, the step is abandoned as if it had been interrupted.
    pub(crate) fn check_breakpoint(&mut self) -> Result<bool, StepError> {
        let Some(watch) = &mut self.shared.trace.watch else { return Ok(false) };
        if let Breakpoint::Time { at, hosts } = &watch.breakpoint
            && at.saturating_add(PRECISION) <= self.host.now.since_start()
            && hosts.contains(&self.host.id)
        {
            watch.is_hit = true;
            return Err(StepError::Interrupted);
        }
        let process = self.thread.process;
        let Some(cause) = self.thread.tracee.pending_call().and_then(|call| cause_of(call, process)) else {
            return Ok(false);
        };
        if process == ProcessId::FIRST && watch.kept_running == Some(self.host.id) {
            self.hold();
            return Ok(true);
        }
        self.note_ending(cause).map(|()| false)
    }

    /// The same before a signal is delivered.
    pub(crate) fn check_breakpoint_at_signal(&mut self, signal: i32) -> Result<(), StepError> {
        if self.shared.trace.watch.is_some() && Status::of(self.thread.tracee.tid())?.is_fatal(signal) {
            self.note_ending(Cause::Signal(signal))?;
        }
        Ok(())
    }

    fn note_ending(&mut self, cause: Cause) -> Result<(), StepError> {
        let ending = Ending {
            host: self.host.id,
            process: self.thread.process.0,
            thread: self.thread.id.0,
            time: self.host.now.since_start(),
            cause,
            parent: self.process().parent,
        };
        let Some(watch) = &mut self.shared.trace.watch else { return Ok(()) };
        if watch.endings.len() == ENDINGS_MAX {
            watch.endings.pop_front();
        }
        watch.endings.push_back(ending);
        if watch.breakpoint == Breakpoint::Before(ending) {
            watch.is_hit = true;
            // It stays as it is while other programs run.
            self.process().is_stopped = true;
            return Err(StepError::Interrupted);
        }
        Ok(())
    }
}

/// How `call` ends the `process` that makes it, if it does.
fn cause_of(call: Call, process: ProcessId) -> Option<Cause> {
    let signal = match call.kind()? {
        Sysno::exit_group => return Some(Cause::Exit(call.args[0] as u8)),
        Sysno::kill | Sysno::tkill => call.int(1),
        Sysno::tgkill => call.int(2),
        _ => return None,
    };
    (signal == libc::SIGKILL && call.int(0) == process.0).then_some(Cause::Signal(signal))
}
