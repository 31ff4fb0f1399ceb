//! The processes in which copies of a simulation run.
#![expect(clippy::disallowed_methods, reason = "it polls its child processes")]

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::time::Duration;

use record::exit_code::HARNESS_FAILURE;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};
use worlds::traced::{Forked, TracedWorld};

use super::interrupted;

/// With the value `off`, every run begins at its start.
const SNAPSHOTS_VARIABLE: &str = "TRIBUNAL_SNAPSHOTS";

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Forks `world`, unless the user has turned that off.
pub(super) fn fork(world: &mut TracedWorld) -> io::Result<Forked> {
    if std::env::var_os(SNAPSHOTS_VARIABLE).is_some_and(|value| value == "off") {
        return Ok(Forked::Refused(format!("{SNAPSHOTS_VARIABLE} is off")));
    }
    world.fork()
}

/// Ends a child after its `work`. It must never return to the callers that it shares with its parent, not even by a panic.
pub(super) fn exit_after<T>(work: impl FnOnce() -> io::Result<T>) -> ! {
    let has_succeeded = matches!(catch_unwind(AssertUnwindSafe(work)), Ok(Ok(_)));
    std::process::exit(if has_succeeded { 0 } else { HARNESS_FAILURE.into() })
}

/// Waits until at most `count` of the `children` run. An interruption of this process is passed on to them.
pub(super) fn wait_until_at_most(count: usize, children: &mut Vec<Pid>) -> io::Result<()> {
    let interrupted = interrupted()?;
    let mut has_passed_it_on = false;
    loop {
        children.retain(|child| matches!(waitpid(Some(*child), WaitOptions::NOHANG), Ok(None)));
        if children.len() <= count {
            return Ok(());
        }
        if interrupted.load(Ordering::Relaxed) && !has_passed_it_on {
            has_passed_it_on = true;
            children.iter().try_for_each(|child| kill_process(*child, Signal::TERM))?;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}
