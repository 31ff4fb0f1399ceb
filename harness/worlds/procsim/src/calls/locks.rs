//! File locks and System V semaphores. A call that would block is tried again and again without blocking.

use std::iter::successors;
use std::mem::offset_of;
use std::time::Duration;

use nix::errno::Errno;
use syscalls::Sysno;

use super::Handled;
use super::time::Unit;
use crate::error::StepError;
use crate::host::{AfterStop, Outcome, ProcessId, Step, Wait};
use crate::time::Time;
use crate::tracee::Call;
use crate::vdso::SCRATCH_ADDRESS;

/// The time between two attempts.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(2);

/// Linux looks no further for a deadlock.
const DEADLOCK_STEPS_MAX: usize = 11;

/// The default of `SEMOPM`.
const OPERATIONS_MAX: usize = 500;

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
        let holder = self.thread.tracee.read_u32(SCRATCH_ADDRESS + offset_of!(libc::flock, l_pid) as u64)?;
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
        let count = call.args[2] as u32 as usize;
        if OPERATIONS_MAX < count {
            return Err(Errno::E2BIG.into());
        }
        let bytes = self.thread.tracee.read(call.args[1], count * size_of::<libc::sembuf>())?;
        let operations = bytes.as_chunks::<{ size_of::<libc::sembuf>() }>().0;
        // An increment never waits.
        let flags: Vec<i16> = operations
            .iter()
            .filter(|&&[_, _, low, high, ..]| i16::from_le_bytes([low, high]) <= 0)
            .map(|&[.., low, high]| i16::from_le_bytes([low, high]))
            .collect();
        let is_nowait = |flags: &i16| i32::from(*flags) & libc::IPC_NOWAIT != 0;
        if flags.iter().all(is_nowait) {
            return Ok(Outcome::Pass);
        }
        let timeout = if call.kind() == Some(Sysno::semtimedop) { call.args[3] } else { 0 };
        let deadline = self.deadline(|step| Ok(step.after(step.read_time(timeout, Unit::Nanoseconds)?)))?;
        self.write_time(SCRATCH_ADDRESS, Duration::ZERO, Unit::Nanoseconds)?;
        let attempt =
            Call::new(Sysno::semtimedop, &[call.args[0], call.args[1], call.args[2], SCRATCH_ADDRESS]);
        self.thread.progress.after_stop = AfterStop::Ends;
        match self.retry(attempt, deadline) {
            Ok(Outcome::Wait(_)) if flags.iter().any(is_nowait) => {
                Err(StepError::unsupported("semop with IPC_NOWAIT for only some operations"))
            }
            // It is never restarted after a signal (signal(7)).
            Ok(Outcome::Return(..0)) => Err(Errno::EINTR.into()),
            Err(StepError::Errno(Errno::EINVAL)) if self.thread.progress.has_waited => {
                Err(Errno::EIDRM.into())
            }
            handled => handled,
        }
    }

    pub(super) fn control_semaphores(&mut self, call: Call) -> Handled {
        if matches!(call.int(2), libc::GETNCNT | libc::GETZCNT) {
            return Err(StepError::unsupported("semctl for the number of waiting processes"));
        }
        let result = self.execute(call)?;
        if matches!(call.int(2), libc::IPC_STAT | libc::SEM_STAT | libc::SEM_STAT_ANY) {
            let times = [offset_of!(libc::semid_ds, sem_otime), offset_of!(libc::semid_ds, sem_ctime)];
            self.replace_real_times(call.args[3], &times)?;
        }
        Ok(Outcome::Return(result))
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
