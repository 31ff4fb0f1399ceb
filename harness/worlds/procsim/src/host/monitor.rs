//! Lets `sysmon`, the monitor thread of Go's runtime, sleep while it has nothing to do.
//!
//! The monitor waits for a futex until the program has work, sleeps for 20 us, finds nothing to do, and waits again. After some such
//! rounds, the first sleep of a round lasts a [`TICK`]. The monitor only acts on a thread that is blocked in a call or keeps running, so
//! it skips the ticks at which there is none.

use std::time::Duration;

use syscalls::Sysno;

use super::{Host, ProcessId, Step, ThreadId};
use crate::time::{Time, nanos};
use crate::tracee::Call;

/// What the monitor asks for.
pub(crate) const REQUEST: Duration = Duration::from_micros(20);

/// A thread is taken for a monitor after so many idle rounds.
pub(crate) const IDLE_ROUNDS_MAX: u32 = 16;

pub(crate) const TICK: Duration = Duration::from_millis(10);
const SKIPPED_TICKS_MAX: u32 = 9;

/// A monitor that sleeps beyond its first tick.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Monitor {
    thread: ThreadId,
    first_tick: Time,
}

impl Host {
    /// Wakes the monitor of `process` now, if it skips ticks.
    pub(crate) fn wake_monitor(&mut self, process: ProcessId) {
        if let Some(monitor) = self.processes.get_mut(&process).and_then(|process| process.monitor.take()) {
            self.scheduler.wake_by(monitor.thread, self.now);
        }
    }
}

impl Step<'_> {
    /// When the thread, which is a monitor, wakes up unless its process needs it earlier.
    pub(crate) fn skip_ticks_after(&mut self, first_tick: Time) -> Time {
        let mut siblings = self.host.threads.values().filter(|other| other.process == self.thread.process);
        let is_needed = siblings.any(|other| {
            let is_blocked = other.tracee.pending_call().is_some_and(is_watched)
                && self.host.scheduler.deadline_of(other.id).is_some_and(|deadline| first_tick <= deadline);
            is_blocked || other.spin.is_some() || other.stall.is_some()
        });
        if is_needed {
            return first_tick;
        }
        self.process().monitor = Some(Monitor { thread: self.thread.id, first_tick });
        first_tick + SKIPPED_TICKS_MAX * TICK
    }

    /// Wakes the monitor at its next tick, if the thread is blocked or running until then.
    pub(super) fn need_monitor_until(&mut self, until: Time) {
        let Some(Monitor { thread, first_tick }) = self.process().monitor else { return };
        if thread == self.thread.id {
            return;
        }
        let ticks = nanos(self.host.now.since(first_tick)).div_ceil(nanos(TICK));
        let tick = first_tick + Duration::from_nanos(ticks * nanos(TICK));
        if tick <= until {
            self.host.scheduler.wake_by(thread, tick);
            self.process().monitor = None;
        }
    }
}

/// Whether the monitor cares about a thread that waits in `call`. In the others, the runtime's scheduler waits for work.
pub(super) fn is_watched(call: Call) -> bool {
    !matches!(call.kind(), Some(Sysno::futex | Sysno::epoll_pwait))
}
