//! Priorities and affinities. Programs can set and read them as an ordinary user can, but the kernel never sees them: they would only
//! change the speed of the real machine.

use std::fs::File;

use binaries::Binary;
use nix::errno::Errno;
use syscalls::Sysno;

use super::{Handled, SUCCESS};
use crate::host::{Outcome, Priority, ProcessId, Step, ThreadId};
use crate::tracee::Call;

/// `getpriority` returns this minus the nice value.
const PRIORITY_OFFSET: i32 = 20;
const NICE_MAX: i32 = 19;

/// Its type in `libc` differs between C libraries.
const PRIO_PROCESS: i32 = 0;

const TIME_SLICE_NS: u64 = 3_000_000;

impl Step<'_> {
    /// A host has one CPU. A Go program may be told of more, because it would otherwise run all goroutines on one thread.
    pub(super) fn affinity(&mut self, call: Call) -> Handled {
        self.priority_of(call.int(0))?;
        if call.kind() == Some(Sysno::sched_getaffinity) {
            let is_go = self.process().code.is_under_test && self.runs_go();
            self.shared.has_go_counted_cpus |= is_go;
            let cpus = if is_go { self.shared.cpus_of_go } else { 1 };
            self.thread.tracee.write_words(call.args[2], &[(1 << cpus) - 1])?;
            return Ok(Outcome::Return(size_of::<u64>() as i64));
        }
        let has_first_cpu = call.args[1] != 0 && self.thread.tracee.read(call.args[2], 1)?[0] & 1 != 0;
        if has_first_cpu { SUCCESS } else { Err(Errno::EINVAL.into()) }
    }

    pub(super) fn scheduling_policy(&mut self, call: Call) -> Handled {
        if call.int(0) < 0 {
            return Err(Errno::EINVAL.into());
        }
        let old = self.priority_of(call.int(0))?.policy;
        let (policy, parameters) = match call.kind() {
            Some(Sysno::sched_getscheduler) => return Ok(Outcome::Return(old.into())),
            Some(Sysno::sched_getparam) => {
                return self.thread.tracee.write(call.args[1], &[0; 4]).map_err(Into::into).and(SUCCESS);
            }
            Some(Sysno::sched_rr_get_interval) => {
                return self
                    .thread
                    .tracee
                    .write_words(call.args[1], &[0, TIME_SLICE_NS])
                    .map_err(Into::into)
                    .and(SUCCESS);
            }
            Some(Sysno::sched_setparam) => (old, call.args[1]),
            _ => (call.int(1), call.args[2]),
        };
        match (policy & !libc::SCHED_RESET_ON_FORK, self.thread.tracee.read_u32(parameters)?) {
            (libc::SCHED_OTHER | libc::SCHED_BATCH | libc::SCHED_IDLE, 0) => {
                self.priority_of(call.int(0))?.policy = policy
            }
            (libc::SCHED_FIFO | libc::SCHED_RR, 1..=99) => return Err(Errno::EPERM.into()),
            _ => return Err(Errno::EINVAL.into()),
        }
        SUCCESS
    }

    /// That of a group or a user is taken to be the caller's own.
    pub(super) fn priority(&mut self, call: Call) -> Handled {
        let id = if call.int(0) == PRIO_PROCESS { call.int(1) } else { 0 };
        let priority = self.priority_of(id)?;
        if call.kind() == Some(Sysno::getpriority) {
            return Ok(Outcome::Return((PRIORITY_OFFSET - priority.nice).into()));
        }
        if call.int(2) < priority.nice {
            return Err(Errno::EACCES.into());
        }
        priority.nice = call.int(2).min(NICE_MAX);
        SUCCESS
    }

    fn runs_go(&self) -> bool {
        let program = File::open(format!("/proc/{}/exe", self.thread.tracee.tid()));
        program.ok().and_then(Binary::open).is_some_and(|program| program.is_go())
    }

    /// 0 is the calling thread.
    fn priority_of(&mut self, thread: i32) -> Result<&mut Priority, Errno> {
        if thread == 0 || thread == self.thread.id.0 {
            return Ok(&mut self.thread.priority);
        }
        if thread == ProcessId::INIT.0 {
            return Ok(&mut self.host.init_priority);
        }
        self.host.threads.get_mut(&ThreadId(thread)).map(|thread| &mut thread.priority).ok_or(Errno::ESRCH)
    }
}
