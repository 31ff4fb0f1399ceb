//! Runs one more program on a host that runs.

use std::io;
use std::process::Command;

use syscalls::Sysno;

use super::{Host, Process, ProcessId, Shared, Step, Thread, ThreadId};
use crate::descriptor::Inode;
use crate::error::Error;
use crate::launch;
use crate::procfs::Status;

impl Host {
    /// If the host is paused, only the guest and its children will run. In an image, it has the ids of the oldest process there.
    pub(crate) fn start_guest(&mut self, command: Command, shared: &mut Shared) -> Result<ProcessId, Error> {
        let first = self.processes.get(&ProcessId::FIRST);
        let first = first.ok_or_else(|| io::Error::other(format!("{} does not run", self.name)))?;
        let tracee = launch::guest::start(first.pid, self.software, command)?;
        if std::mem::take(&mut self.is_paused) {
            self.processes.values_mut().for_each(|process| process.is_stopped = true);
        }
        let id = ProcessId(Status::of(tracee.tid())?.id("NStgid"));
        let of_server = self.processes.values().find_map(|process| process.credentials.clone());
        let credentials = self.software.root().map(|_| of_server.unwrap_or_default());
        self.processes.insert(id, Process { credentials, ..Process::first(tracee.tid())? });
        let mut thread = Thread::new(ThreadId(id.0), id, tracee);
        let prepared = Step::new(self, &mut thread, shared).prepare_first_program();
        let prepared = prepared.map_err(|error| self.explain(error, &thread));
        self.add_thread(thread);
        prepared.map(|()| id)
    }

    /// Whether a thread waits until something is written to the pipe `input`.
    pub(crate) fn awaits(&self, input: Inode) -> bool {
        self.threads.values().filter(|thread| thread.progress.has_waited).any(|thread| {
            let descriptors = &self.processes[&thread.process].descriptors;
            awaited_descriptor(thread)
                .and_then(|number| descriptors.get(&number))
                .is_some_and(|file| file.inode == input)
        })
    }
}

/// The descriptor that a thread reads. Line editors wait for their standard input with `select` instead.
fn awaited_descriptor(thread: &Thread) -> Option<i32> {
    let call = thread.tracee.pending_call()?;
    match call.kind()? {
        Sysno::read | Sysno::readv => Some(call.int(0)),
        Sysno::select | Sysno::pselect6 if call.int(0) == 1 && call.args[4] == 0 => Some(libc::STDIN_FILENO),
        _ => None,
    }
}
