//! File locks and System V semaphores. A call that would block is tried again and again without blocking.

use std::iter::successors;
use std::time::Duration;

use nix::errno::Errno;
use syscalls::Sysno;

use super::Handled;
use super::time::Unit;
use crate::error::StepError;
use crate::host::{Outcome, ProcessId, Step, Wait};
use crate::time::Time;
use crate::tracee::Call;
use crate::vdso::SCRATCH_ADDRESS;

/// The time between two attempts.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(2);

/// Linux looks no further for a deadlock.
const DEADLOCK_STEPS_MAX: usize = 11;

/// The offset of the flags in a `sembuf`.
const SEMAPHORE_FLAGS: usize = 4;

impl Step<'_> {
    /// `F_SETLKW`. It fails if the holder of the lock waits for this process, also by way of others.
    pub(super) fn wait_for_record_lock(&mut self, call: Call) -> Handled {
        let outcome = self.retry(call.with(1, libc::F_SETLK as u64), Time::NEVER)?;
        if !matches!(outcome, Outcome::Wait(_)) {
            return Ok(outcome);
        }
        let lock = self.thread.tracee.read(call.args[2], size_of::<libc::flock>())?;
        self.thread.tracee.write(SCRATCH_ADDRESS, &lock)?;
        self.execute(call.with(1, libc::F_GETLK as u64).with(2, SCRATCH_ADDRESS))?;
        let holder =
            self.thread.tracee.read_u32(SCRATCH_ADDRESS + std::mem::offset_of!(libc::flock, l_pid) as u64)?;
        let holder = ProcessId(holder as i32);
        let next = |process: &ProcessId| {
            let mut threads = self.host.threads.values().filter(|thread| thread.process == *process);
            threads.find_map(|thread| thread.progress.lock_holder)
        };
        if successors(Some(holder), next)
            .take(DEADLOCK_STEPS_MAX)
            .any(|process| process == self.thread.process)
        {
            return Err(Errno::EDEADLK.into());
        }
        self.thread.progress.lock_holder = Some(holder);
        Ok(outcome)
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
    pub(super) fn retry(&mut self, attempt: Call, deadline: Time) -> Handled {
        match self.execute(attempt) {
            Err(StepError::Errno(Errno::EAGAIN)) if self.host.now < deadline => {
                self.wait_for_restart(Wait::until(deadline.min(self.host.now + RETRY_INTERVAL)))
            }
            result => result.map(Outcome::Return),
        }
    }
}
