//! Signals. The kernel queues them, and delivers them when a thread is resumed. The simulation only has to end the waits that they interrupt.
//!
//! SIGKILL and SIGSTOP would take effect in the kernel's own time, so the simulation carries them out itself.

use std::io;
use std::ops::Range;

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use syscalls::Sysno;

use super::time::Unit;
use super::{Handled, SUCCESS};
use crate::error::StepError;
use crate::host::{AfterStop, Host, Outcome, ProcessId, Step, ThreadId, Wait};
use crate::procfs::{SignalSet, Status};
use crate::sys::SignalInfo;
use crate::tracee::Call;
use crate::vdso::SCRATCH_ADDRESS;

/// The kernel turns this result into a restart or into `EINTR`, as the handler of the signal wants.
const ERESTARTSYS: i64 = 512;

/// The CPU times in the `siginfo_t` of SIGCHLD. They are real.
const CHILD_TIMES: Range<usize> = 32..48;

/// In the scratch memory, a signal set and a timeout of zero come first.
const TIMEOUT_ADDRESS: u64 = SCRATCH_ADDRESS + 8;
const INFO_ADDRESS: u64 = TIMEOUT_ADDRESS + 16;

/// The processes of a host that get a signal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recipients {
    All,
    /// The one that the host was started with.
    First,
}

impl Host {
    /// Sends SIGTERM to every process, or to the first.
    pub(crate) fn terminate(&mut self, recipients: Recipients) -> io::Result<()> {
        self.image = None;
        let processes: Vec<_> = self.processes.iter().map(|(id, process)| (*id, process.pid)).collect();
        for (id, pid) in processes {
            if recipients == Recipients::First && id != ProcessId::FIRST {
                continue;
            }
            kill(pid, Signal::SIGTERM)?;
            self.note_signal(id, None);
            self.refresh_signalfds(id, None)?;
        }
        Ok(())
    }

    /// Wakes one thread of a process, or all, to see whether a signal interrupts its call.
    pub(crate) fn note_signal(&mut self, process: ProcessId, only: Option<ThreadId>) {
        for thread in self.threads.values_mut() {
            if thread.process == process && only.is_none_or(|only| only == thread.id) {
                thread.may_have_signal = true;
                self.scheduler.wake(thread.id);
            }
        }
        // The first thread that runs takes the signal. Linux prefers the main one.
        if only.is_none() {
            self.scheduler.run_next(ThreadId(process.0));
        }
    }

    /// The kernel has sent SIGCHLD to `parent`.
    pub(crate) fn note_child_exit(&mut self, parent: ProcessId) {
        self.note_signal(parent, None);
        // It fails only if something else has killed the parent, which its next step shows.
        let _ = self.refresh_signalfds(parent, None);
    }
}

impl Step<'_> {
    /// Whether a pending signal ends the thread's wait. `blocked` replaces its signal mask.
    pub(super) fn is_interrupted(&mut self, blocked: Option<SignalSet>) -> Result<bool, StepError> {
        if !self.thread.may_have_signal {
            return Ok(false);
        }
        let status = Status::of(self.thread.tracee.tid())?;
        let pending = status.pending();
        self.thread.may_have_signal = !pending.is_empty();
        let blocked = blocked.unwrap_or_else(|| status.blocked());
        Ok(!pending.without(blocked).without(status.ignored()).is_empty())
    }

    /// For calls that a signal handler may restart. With a signal pending, the kernel does not block, and does what the handler wants.
    pub(super) fn wait_unless_interrupted(&mut self, wait: Wait) -> Handled {
        Ok(if self.is_interrupted(None)? { Outcome::Pass } else { Outcome::Wait(wait) })
    }

    /// The same for calls that must not be passed to the kernel.
    pub(crate) fn wait_for_restart(&mut self, wait: Wait) -> Handled {
        if !self.is_interrupted(None)? {
            return Ok(Outcome::Wait(wait));
        }
        // The kernel restarts only a call that it has made, so it makes a harmless one.
        self.execute(Call::new(Sysno::getpid, &[]))?;
        Ok(Outcome::Return(-ERESTARTSYS))
    }

    pub(super) fn send_signal(&mut self, call: Call) -> Handled {
        let (processes, thread, signal) = match call.kind() {
            Some(Sysno::tkill) => (
                Vec::from_iter(self.process_of(ThreadId(call.int(0)))),
                Some(ThreadId(call.int(0))),
                call.int(1),
            ),
            Some(Sysno::tgkill | Sysno::rt_tgsigqueueinfo) => (
                Vec::from_iter(self.process_of(ThreadId(call.int(1)))),
                Some(ThreadId(call.int(1))),
                call.int(2),
            ),
            _ => (self.processes_named(call.int(0))?, None, call.int(1)),
        };
        if signal == 0 || processes.is_empty() {
            return Ok(Outcome::Pass);
        }
        if signal == libc::SIGKILL {
            return self.kill_processes(&processes);
        }
        for id in &processes {
            let process = self.host.processes.get_mut(id).expect("it was just found");
            match signal {
                libc::SIGSTOP => process.is_stopped = true,
                libc::SIGCONT => process.is_stopped = false,
                _ => {}
            }
        }
        if signal == libc::SIGSTOP {
            self.host.interrupt_waits(|id| processes.contains(&id));
            for id in &processes {
                // Its parent may wait for that.
                self.host.note_signal(self.host.processes[id].parent, None);
            }
            // A process that stops itself does not return from the call.
            return Ok(Outcome::Yield(0));
        }
        let sender = self.thread.process;
        let main_thread_comes_first =
            thread.is_none() && processes.contains(&sender) && !self.thread.is_leader();
        for id in &processes {
            // The woken threads run after this step, and so after the call.
            self.host.note_signal(*id, thread);
            self.thread.may_have_signal |=
                *id == sender && thread.is_none_or(|thread| thread == self.thread.id);
        }
        if !main_thread_comes_first && !processes.iter().any(|id| self.host.processes[id].has_signalfd()) {
            return Ok(Outcome::Pass);
        }
        let result = self.execute(call)?;
        for id in processes {
            self.host.refresh_signalfds(id, (id == sender).then(|| self.thread.tracee.tid()))?;
        }
        Ok(if main_thread_comes_first { Outcome::Yield(result) } else { Outcome::Return(result) })
    }

    pub(super) fn wait_for_signal(&mut self, call: Call) -> Handled {
        // A signal may have been pending since before the thread began.
        self.thread.may_have_signal |= !self.thread.progress.has_waited;
        if call.kind() == Some(Sysno::pause) {
            return self.wait_unless_interrupted(Wait::FOREVER);
        }
        let [signals] = self.thread.tracee.read_words(call.args[0])?;
        if call.kind() == Some(Sysno::rt_sigsuspend) {
            return Ok(if self.is_interrupted(Some(SignalSet(signals)))? {
                Outcome::Pass
            } else {
                Outcome::Wait(Wait::FOREVER)
            });
        }
        if self.thread.may_have_signal
            && Status::of(self.thread.tracee.tid())?.pending().0 & signals != 0
            && let Some(info) = self.take_signal(SignalSet(signals))?
        {
            self.refresh_own_signalfds()?;
            if call.args[1] != 0 {
                self.thread.tracee.write(call.args[1], &info)?;
            }
            return Ok(Outcome::Return(signal_of(&info).into()));
        }
        let deadline =
            self.deadline(|step| Ok(step.after(step.read_time(call.args[2], Unit::Nanoseconds)?)))?;
        if self.is_interrupted(None)? {
            Err(Errno::EINTR.into())
        } else if deadline <= self.host.now {
            Err(Errno::EAGAIN.into())
        } else {
            self.thread.progress.after_stop = AfterStop::Ends;
            Ok(Outcome::Wait(Wait::until(deadline)))
        }
    }

    /// Dequeues one of `signals`, if one is pending.
    pub(super) fn take_signal(&mut self, signals: SignalSet) -> Result<Option<SignalInfo>, StepError> {
        self.thread.tracee.write_words(SCRATCH_ADDRESS, &[signals.0, 0, 0])?;
        let args = [SCRATCH_ADDRESS, INFO_ADDRESS, TIMEOUT_ADDRESS, size_of::<u64>() as u64];
        match self.execute(Call::new(Sysno::rt_sigtimedwait, &args)) {
            Err(StepError::Errno(Errno::EAGAIN)) => return Ok(None),
            result => result?,
        };
        let mut info: SignalInfo = [0; _];
        self.thread.tracee.read_some(INFO_ADDRESS, &mut info);
        self.correct_signal_info(&mut info);
        Ok(Some(info))
    }

    /// Before the thread gets the `info` of a signal.
    pub(crate) fn correct_signal_info(&mut self, info: &mut SignalInfo) {
        if signal_of(info) == libc::SIGCHLD {
            info[CHILD_TIMES].fill(0);
        }
        self.host.complete_timer_info(self.thread.process, info);
    }

    /// Kills one process after the other, the thread's own last.
    fn kill_processes(&mut self, processes: &[ProcessId]) -> Handled {
        let own = self.thread.process;
        if processes.contains(&ProcessId::FIRST) && own != ProcessId::FIRST {
            return Err(StepError::unsupported("kill with SIGKILL for the first program of the host"));
        }
        // Otherwise the end of its parent would end the process in the middle of its step.
        let dies_with_parent = std::mem::take(&mut self.process().dies_with_parent);
        let parent = self.process().parent;
        for id in processes.iter().filter(|id| **id != own) {
            self.host.kill_process(*id);
        }
        if processes.contains(&own) || dies_with_parent && self.process().parent != parent {
            self.thread.tracee.kill();
            return Ok(Outcome::Killed);
        }
        self.process().dies_with_parent = dies_with_parent;
        self.thread.may_have_signal = true;
        SUCCESS
    }

    fn process_of(&self, thread: ThreadId) -> Option<ProcessId> {
        if thread == self.thread.id {
            Some(self.thread.process)
        } else {
            Some(self.host.threads.get(&thread)?.process)
        }
    }

    /// The living processes that the first argument of `kill` names.
    fn processes_named(&self, target: i32) -> io::Result<Vec<ProcessId>> {
        let all = self.host.processes.iter();
        let group = match target {
            1.. => return Ok(all.map(|(id, _)| *id).filter(|id| id.0 == target).collect()),
            -1 => return Ok(all.map(|(id, _)| *id).filter(|id| *id != self.thread.process).collect()),
            0 => Status::of(self.thread.tracee.tid())?.id("NSpgid"),
            _ => target.saturating_neg(),
        };
        let mut members = Vec::new();
        for (id, process) in all {
            if Status::of(process.pid)?.id("NSpgid") == group {
                members.push(*id);
            }
        }
        Ok(members)
    }
}

fn signal_of(info: &SignalInfo) -> i32 {
    i32::from_ne_bytes(*info.first_chunk().expect("the structure begins with it"))
}
