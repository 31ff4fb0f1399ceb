//! File locks and System V semaphores. A call that would block is tried again and again without blocking.

use std::time::Duration;

use nix::errno::Errno;
use syscalls::Sysno;

use super::Handled;
use super::time::Unit;
use crate::error::StepError;
use crate::host::{Outcome, Step, Wait};
use crate::time::Time;
use crate::tracee::Call;
use crate::vdso::SCRATCH_ADDRESS;

/// The time between two attempts.
const RETRY_INTERVAL: Duration = Duration::from_millis(2);

/// The offset of the flags in a `sembuf`.
const SEMAPHORE_FLAGS: usize = 4;

impl Step<'_> {
    pub(super) fn fcntl(&mut self, call: Call) -> Handled {
        match call.int(1) {
            libc::F_SETLKW => self.retry(call.with(1, libc::F_SETLK as u64), Time::NEVER),
            libc::F_OFD_SETLKW => self.retry(call.with(1, libc::F_OFD_SETLK as u64), Time::NEVER),
            libc::F_SETFL => {
                self.host.flags_version.advance();
                // With O_ASYNC the kernel would send signals that the simulation does not know of.
                Ok(Outcome::Return(self.execute(call.with(2, call.args[2] & !(libc::O_ASYNC as u64)))?))
            }
            _ => Ok(Outcome::Pass),
        }
    }

    pub(super) fn lock(&mut self, call: Call) -> Handled {
        if call.kind() == Some(Sysno::flock) {
            let may_block = call.int(1) & (libc::LOCK_NB | libc::LOCK_UN) == 0;
            let attempt = call.with(1, call.args[1] | libc::LOCK_NB as u64);
            return if may_block { self.retry(attempt, Time::NEVER) } else { Ok(Outcome::Pass) };
        }
        let first = self.thread.tracee.read(call.args[1], size_of::<libc::sembuf>())?;
        if i32::from(i16::from_ne_bytes([first[SEMAPHORE_FLAGS], first[SEMAPHORE_FLAGS + 1]]))
            & libc::IPC_NOWAIT
            != 0
        {
            return Ok(Outcome::Pass);
        }
        let timeout = if call.kind() == Some(Sysno::semtimedop) { call.args[3] } else { 0 };
        let deadline = self.deadline(|step| Ok(step.after(step.read_time(timeout, Unit::Nanoseconds)?)))?;
        self.write_time(SCRATCH_ADDRESS, Duration::ZERO, Unit::Nanoseconds)?;
        let attempt =
            Call::new(Sysno::semtimedop, &[call.args[0], call.args[1], call.args[2], SCRATCH_ADDRESS]);
        self.retry(attempt, deadline)
    }

    /// Makes `attempt` in place of the pending call until it succeeds.
    fn retry(&mut self, attempt: Call, deadline: Time) -> Handled {
        match self.execute(attempt) {
            Err(StepError::Errno(Errno::EAGAIN)) if self.host.now < deadline => {
                self.wait_for_restart(Wait::until(deadline.min(self.host.now + RETRY_INTERVAL)))
            }
            result => result.map(Outcome::Return),
        }
    }
}
