//! The registers and the stack of a stopped thread, as its program would see them without the simulation.

use std::{fmt, io};

use libc::user_regs_struct;
use nix::sys::ptrace;
use nix::unistd::Pid;

use super::address_space::{AddressSpace, Modules};
use super::printable;
use super::unwind::{Detail, Unwinder, outside_trampoline};
use crate::host::Thread;
use crate::tracee::{SYSCALL_INSTRUCTION, Tracee};
use crate::{procfs, sys};

/// Of a deeper stack, only the innermost frames are given.
pub(crate) const FRAMES_MAX: usize = 128;

/// What a thread is doing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stack {
    /// As the programs of the host see it.
    pub thread: i32,
    pub name: String,
    /// The system call that it is about to make, or waits in.
    pub call: Option<String>,
    /// The arguments of that call.
    pub arguments: String,
    pub is_waiting: bool,
    /// Whether a stall holds it.
    pub is_stalled: bool,
    /// The innermost comes first. There is none if the thread is blocked in the kernel.
    pub frames: Vec<Frame>,
}

/// A function that has been called and has not returned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Frame {
    /// Where it goes on.
    pub address: u64,
    pub function: Option<String>,
    /// From the start of the function. If that is unknown, the address for which the file was linked.
    pub offset: u64,
    /// Such as `main.go:12`.
    pub source: Option<String>,
    /// The name of the program or library. Generated code has none.
    pub file: Option<String>,
    /// Whether its code is part of that of the next frame.
    pub is_inlined: bool,
}

impl Stack {
    pub(crate) fn of_all(threads: &[&Thread], modules: &mut Modules) -> io::Result<Vec<Self>> {
        let Some(first) = threads.first() else { return Ok(Vec::new()) };
        let space = AddressSpace::of(first.tracee.tid())?;
        let stack = |thread: &&Thread| {
            let tracee = &thread.tracee;
            let mut unwinder = Unwinder { tracee, space: &space, modules, detail: Detail::Source };
            let call = tracee.pending_call();
            Self {
                thread: thread.id.0,
                name: name(tracee.tid()),
                call: call.map(|call| call.name()),
                arguments: call.map(|call| super::call_details::arguments(tracee, call)).unwrap_or_default(),
                is_waiting: thread.progress.has_waited,
                is_stalled: thread.stall.is_some(),
                frames: registers(tracee).map(|regs| unwinder.frames(&regs, FRAMES_MAX)).unwrap_or_default(),
            }
        };
        Ok(threads.iter().map(stack).collect())
    }
}

impl Frame {
    /// The frame that the kernel puts between a signal handler and the code that it has interrupted.
    pub(super) fn of_signal(address: u64) -> Self {
        Self {
            address,
            function: Some("<signal handler called>".to_owned()),
            offset: 0,
            source: None,
            file: None,
            is_inlined: false,
        }
    }

    /// Its function, or else its place in its file.
    pub(super) fn name(&self) -> String {
        match (&self.function, &self.file) {
            (Some(function), _) => function.clone(),
            (None, Some(file)) => format!("{file}+{:#x}", self.offset),
            (None, None) => format!("{:#x}", self.address),
        }
    }
}

impl fmt::Display for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.name();
        match (&self.function, &self.source, &self.file) {
            (_, Some(source), _) if self.is_inlined => write!(f, "{name} (inlined)  {source}"),
            (_, Some(source), _) => write!(f, "{name}  {source}"),
            (Some(_), None, Some(file)) => write!(f, "{name}+{:#x}  {file}", self.offset),
            (None, _, None) => write!(f, "{name}  not in a file"),
            _ => write!(f, "{name}"),
        }
    }
}

pub(crate) fn name(tid: Pid) -> String {
    printable(procfs::name(tid).as_bytes())
}

/// Without the traces of calls that the simulation has made in its name, and outside any trampoline.
pub(crate) fn registers(tracee: &Tracee) -> io::Result<user_regs_struct> {
    let mut regs = tracee.registers()?;
    if let Some(call) = tracee.pending_call() {
        [regs.rdi, regs.rsi, regs.rdx, regs.r10, regs.r8, regs.r9] = call.args;
        regs.orig_rax = call.number;
        regs.rip = tracee.return_address();
    }
    regs.rip = outside_trampoline(tracee, regs.rip);
    Ok(regs)
}

/// Stops tracing a thread of the process `pid`, and leaves it stopped before its pending call.
pub(crate) fn detach(pid: Pid, tracee: &Tracee) -> io::Result<()> {
    if let Some(call) = tracee.pending_call() {
        let regs = registers(tracee)?;
        let rip = regs.rip.wrapping_sub(SYSCALL_INSTRUCTION.len() as u64);
        tracee.set_registers(user_regs_struct { rip, rax: call.number, orig_rax: u64::MAX, ..regs })?;
    }
    // No handler may run before it stops.
    sys::swap_signal_mask(tracee.tid(), u64::MAX)?;
    sys::signal_thread(pid, tracee.tid(), libc::SIGSTOP)?;
    Ok(ptrace::detach(tracee.tid(), None)?)
}
