//! The end of threads and processes. The kernel takes a process apart in its own time, so nothing else runs until it has finished.

use std::rc::Rc;

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};

use super::{Event, Host, ProcessId, Shared, ThreadId};
use crate::cpu_time;
use crate::descriptor::Kind;
use crate::inotify::remove_watches;
use crate::launch::reap;
use crate::readiness::Change;

/// What is ending.
#[derive(Debug, Clone, Copy)]
pub(super) enum Exit {
    /// Only the thread. It has been reaped, unless it is the first of its process.
    Thread,
    Process,
    /// The process is gone, with this wait status.
    ReapedProcess(i32),
}

impl Host {
    pub(super) fn finish_exit(&mut self, id: ThreadId, exit: Exit, shared: &mut Shared) {
        let process = self.threads[&id].process;
        let status = match exit {
            Exit::Thread => {
                let exit_futex = self.threads[&id].exit_futex;
                self.forget_thread(id);
                self.wake_exit_futex(process, exit_futex);
                self.wake_robust_futexes();
                if self.threads.values().any(|other| other.process == process) {
                    return;
                }
                self.reap_process(process, None)
            }
            Exit::Process => self.reap_process(process, None),
            Exit::ReapedProcess(status) => self.reap_process(process, Some(status)),
        };
        if process == ProcessId::FIRST {
            shared.events.push(Event::Exited { host: self.id, status: ExitStatus::from_raw(status) });
            self.kill();
        }
    }

    /// The CPU time of the processes that have not ended.
    pub(crate) fn cpu_time(&self) -> Duration {
        self.processes.values().map(|process| cpu_time::of(process.pid)).sum()
    }

    /// Kills every process.
    pub(crate) fn kill(&mut self) {
        for descriptor in self.processes.values().flat_map(|process| process.descriptors.values()) {
            if matches!(descriptor.kind, Kind::Anonymous) && remove_watches(&descriptor.file) {
                self.unwatched.push(Rc::clone(descriptor));
            }
        }
        while let Some(process) = self.processes.keys().next_back().copied() {
            self.kill_process(process);
        }
        self.boot = None;
        self.is_paused = false;
    }

    /// Does nothing if the process has ended.
    pub(crate) fn kill_process(&mut self, id: ProcessId) {
        let Some(process) = self.processes.get(&id) else { return };
        self.image = None;
        // It fails only if something else has killed the process.
        let _ = kill(process.pid, Signal::SIGKILL);
        self.reap_process(id, None);
    }

    /// Waits until a process that is ending is gone, and returns its wait status.
    fn reap_process(&mut self, id: ProcessId, status: Option<i32>) -> i32 {
        let process = self.processes.remove(&id).expect("it exists until now");
        let threads = self.threads.values().filter(|thread| thread.process == id);
        let threads: Vec<_> = threads.map(|thread| (thread.id, thread.tracee.tid())).collect();
        for (thread, tid) in threads {
            if tid != process.pid {
                reap(tid);
            }
            self.forget_thread(thread);
        }
        cpu_time::note_end(process.pid);
        let status = status.or_else(|| reap(process.pid)).unwrap_or(libc::SIGKILL);
        for timer in process.interval_timers.values().chain(process.posix_timers.values()) {
            self.timers.remove(*timer);
        }
        if let Some(parent) = process.vfork_parent {
            self.scheduler.end_vfork(parent);
        }
        self.wake_robust_futexes();
        self.scheduler.poll_after(Change::Local);
        self.network.note_activity();
        self.note_child_exit(process.parent);
        self.orphan_children_of(id);
        status
    }

    fn orphan_children_of(&mut self, parent: ProcessId) {
        let children = self.processes.iter().filter(|(_, process)| process.parent == parent);
        let children: Vec<ProcessId> = children.map(|(id, _)| *id).collect();
        for id in children {
            let Some(child) = self.processes.get_mut(&id) else { continue };
            child.parent = ProcessId::INIT;
            if child.dies_with_parent {
                self.kill_process(id);
            } else {
                // It may have asked for another signal at the death of its parent.
                self.note_signal(id, None);
            }
        }
    }

    pub(super) fn forget_thread(&mut self, id: ThreadId) {
        self.threads.remove(&id);
        self.scheduler.remove(id);
        self.futexes.remove(id);
    }
}
