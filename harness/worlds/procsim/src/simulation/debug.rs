//! What a debugger asks of a simulation.

use std::collections::VecDeque;
use std::io::{self, PipeReader, Read, Write};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use rustix::io::{ioctl_fionbio, ioctl_fionread};

use super::Simulation;
use crate::debug::breakpoint::Watch;
use crate::debug::core_file::Dump;
use crate::debug::{
    Breakpoint, Cause, Console, CoreFile, Ending, Goroutine, Modules, ProcessInfo, Stack, goroutines, threads,
};
use crate::descriptor::Inode;
use crate::host::{Process, ProcessId, Thread};
use crate::net::LATENCY_MIN;
use crate::{Divergence, Error, Event, HostId};

/// How often the simulation looks whether a guest has ended or waits for input.
const GUEST_INTERVAL: Duration = Duration::from_micros(500);

/// A guest may take so much virtual time, counted from its last input.
const GUEST_TIME_MAX: Duration = Duration::from_mins(10);

impl Simulation {
    /// Sets where [`Self::run_to_breakpoint`] stops. From now on, the endings of processes are recorded.
    pub fn set_breakpoint(&mut self, breakpoint: Breakpoint) {
        self.shared.trace.watch = Some(Watch::new(breakpoint));
    }

    /// The same as [`Self::run_until`], but `None` if it has reached the breakpoint. Calls are then no longer compared.
    pub fn run_to_breakpoint(&mut self, until: Duration) -> Result<Option<Vec<Event>>, Error> {
        let at = match self.watch().breakpoint {
            Breakpoint::Time { at, .. } => at,
            Breakpoint::Before(_) | Breakpoint::Never => Duration::MAX,
        };
        // An earlier limit would change the order in which hosts run before the breakpoint.
        let limit = at.saturating_add(LATENCY_MIN);
        let events = self.run_until(until.min(limit));
        if !std::mem::take(&mut self.watch().is_hit) {
            let events = events?;
            if self.now() < at {
                return Ok(Some(events));
            }
        }
        let reached = match std::mem::replace(&mut self.watch().breakpoint, Breakpoint::Never) {
            Breakpoint::Before(ending) => ending.time,
            Breakpoint::Time { .. } | Breakpoint::Never => at,
        };
        self.shared.trace.end_comparison(reached);
        // Other hosts may be behind.
        while !self.run_until(reached)?.is_empty() {}
        Ok(None)
    }

    /// The first call so far that differs from the earlier run.
    pub const fn divergence(&self) -> Option<&Divergence> {
        self.shared.trace.divergence()
    }

    /// The process whose end has caused the last [`Event::Exited`] of a host since the breakpoint was set.
    pub fn cause_of_exit(&self, host: HostId) -> Option<Ending> {
        self.shared.trace.watch.as_ref()?.cause_of_exit(host)
    }

    /// The processes of a host, by their ids.
    pub fn processes(&self, host: HostId) -> Vec<ProcessInfo> {
        let info = |(id, process): (&ProcessId, &Process)| ProcessInfo {
            id: id.0,
            parent: process.parent.0,
            name: threads::name(process.pid),
            is_first: *id == ProcessId::FIRST,
            threads: self.threads(host, id.0).len(),
            directory: format!("/proc/{}", process.pid).into(),
        };
        self.host(host).processes.iter().map(info).collect()
    }

    /// The stacks of all threads of a process.
    pub fn stacks(&mut self, host: HostId, process: i32) -> io::Result<Vec<Stack>> {
        let mut modules: Modules = std::mem::take(&mut self.shared.trace.describer.modules);
        let stacks = Stack::of_all(&self.threads(host, process), &mut modules);
        self.shared.trace.describer.modules = modules;
        stacks
    }

    /// The goroutines of a process that are on no thread.
    pub fn goroutines(&mut self, host: HostId, process: i32) -> io::Result<Vec<Goroutine>> {
        let mut threads = self.hosts[usize::from(host.0)].threads.values();
        let Some(thread) = threads.find(|thread| thread.process.0 == process) else { return Ok(Vec::new()) };
        goroutines::parked(&thread.tracee, &mut self.shared.trace.describer.modules)
    }

    /// Writes a core file of a process to `directory`, which exists.
    pub fn write_core(&self, host: HostId, process: i32, directory: &Path) -> io::Result<CoreFile> {
        self.remove_breakpoints(host, process)?;
        let found = self.process(host, process)?;
        let ending = if found.is_stopped { self.last_ending(host, process) } else { None };
        Dump { id: ProcessId(process), process: found, threads: self.threads(host, process), ending }
            .write(directory)
    }

    /// Stops tracing a process, so that a debugger can attach to it. Returns its id on the machine.
    ///
    /// The process stays stopped. If it is resumed, its system calls fail. The simulation must not run any more.
    pub fn detach(&mut self, host: HostId, process: i32) -> io::Result<i32> {
        self.remove_breakpoints(host, process)?;
        let pid = self.process(host, process)?.pid;
        self.threads(host, process).iter().try_for_each(|thread| threads::detach(pid, &thread.tracee))?;
        Ok(pid.as_raw())
    }

    /// Runs `command` on a host that runs, and all hosts with it, until it ends. Returns the exit code that a shell would report.
    ///
    /// The first program of the host cannot exit meanwhile. Events are dropped.
    pub fn run_guest(
        &mut self,
        host: HostId,
        mut command: Command,
        console: &mut dyn Console,
    ) -> Result<u8, Error> {
        let (their_input, input) = io::pipe()?;
        let (mut output, their_output) = io::pipe()?;
        let (mut errors, their_errors) = io::pipe()?;
        let input_inode = Inode::of(&rustix::fs::fstat(&input).map_err(io::Error::from)?);
        for pipe in [&output, &errors] {
            ioctl_fionbio(pipe, true).map_err(io::Error::from)?;
            self.watch_writes(host, pipe)?;
        }
        command.stdin(their_input).stdout(their_output).stderr(their_errors);
        self.watch().kept_running = Some(host);
        self.watch().endings.clear();
        self.shared.file_filter = None;
        self.host_at_present(host);
        let guest = self.hosts[usize::from(host.0)].start_guest(command, &mut self.shared)?;

        let mut input = Some(input);
        let mut unsent = VecDeque::new();
        let mut deadline = self.now() + GUEST_TIME_MAX;
        while self.host(host).processes.contains_key(&guest) {
            if deadline <= self.now() {
                let minutes = GUEST_TIME_MAX.as_secs() / 60;
                return Err(io::Error::other(format!(
                    "the command has not ended within {minutes} simulated minutes"
                ))
                .into());
            }
            self.run_until(self.now() + GUEST_INTERVAL)?;
            let mut has_changed = forward(&mut output, |bytes| console.write_output(bytes))?;
            has_changed |= forward(&mut errors, |bytes| console.write_error(bytes))?;
            if let Some(pipe) = &mut input
                && self.host(host).awaits(input_inode)
                && ioctl_fionread(&*pipe) == Ok(0)
            {
                if unsent.is_empty() {
                    unsent.extend(console.read()?);
                }
                // So much fits into an empty pipe.
                let bytes: Vec<u8> = unsent.drain(..unsent.len().min(libc::PIPE_BUF)).collect();
                pipe.write_all(&bytes)?;
                if bytes.is_empty() {
                    input = None;
                }
                deadline = self.now() + GUEST_TIME_MAX;
                has_changed = true;
            }
            if has_changed {
                self.notify(host)?;
            }
        }
        Ok(self.last_ending(host, guest.0).map_or(Cause::Signal(libc::SIGKILL), |ending| ending.cause).code())
    }

    /// A debugger should see the code as it is in the files.
    fn remove_breakpoints(&self, host: HostId, process: i32) -> io::Result<()> {
        let code = &self.process(host, process)?.code;
        self.threads(host, process).first().map_or(Ok(()), |thread| code.remove_breakpoints(&thread.tracee))
    }

    fn watch(&mut self) -> &mut Watch {
        self.shared.trace.watch.get_or_insert_with(|| Watch::new(Breakpoint::Never))
    }

    fn last_ending(&self, host: HostId, process: i32) -> Option<Ending> {
        let endings = &self.shared.trace.watch.as_ref()?.endings;
        endings.iter().copied().rfind(|ending| ending.host == host && ending.process == process)
    }

    fn process(&self, host: HostId, id: i32) -> io::Result<&Process> {
        let host = self.host(host);
        host.processes
            .get(&ProcessId(id))
            .ok_or_else(|| io::Error::other(format!("{} has no process {id}", host.name)))
    }

    fn threads(&self, host: HostId, process: i32) -> Vec<&Thread> {
        self.host(host)
            .threads
            .values()
            .map(|thread| &**thread)
            .filter(|thread| thread.process.0 == process)
            .collect()
    }
}

/// Passes on what `pipe` has. Returns whether that was anything.
fn forward(pipe: &mut PipeReader, write: impl FnOnce(&[u8]) -> io::Result<()>) -> io::Result<bool> {
    let mut bytes = Vec::new();
    match pipe.read_to_end(&mut bytes) {
        Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(error),
        _ if bytes.is_empty() => Ok(false),
        _ => write(&bytes).map(|()| true),
    }
}
