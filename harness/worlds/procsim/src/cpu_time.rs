//! The CPU time of simulated programs. The kernel does not add it to that of the tracer's children, because process 1 of a host waits for
//! none of them.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use nix::time::ClockId;
use nix::unistd::Pid;

static ENDED_NS: AtomicU64 = AtomicU64::new(0);

/// The CPU time of the programs that have ended in all simulations of this process. Nothing in a run may depend on it.
pub fn cpu_time_of_ended_programs() -> Duration {
    Duration::from_nanos(ENDED_NS.load(Ordering::Relaxed))
}

/// Counts a process that is ending.
pub(crate) fn note_end(process: Pid) {
    ENDED_NS.fetch_add(of(process).as_nanos() as u64, Ordering::Relaxed);
}

/// Of all its threads so far. Zero once it has been reaped.
pub(crate) fn of(process: Pid) -> Duration {
    ClockId::pid_cpu_clock_id(process).and_then(ClockId::now).map(Duration::from).unwrap_or_default()
}
