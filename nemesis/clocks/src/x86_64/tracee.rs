//! A thread under `ptrace`. It is traced only briefly: from its `execve` until the clock is injected, or while a timed wait is restarted.

use std::io;
use std::ptr;

use libc::{c_int, c_long, c_void, user_regs_struct};
use nix::errno::Errno;
use nix::sys::ptrace::{self, AddressType, Options};
use nix::unistd::Pid;

/// A thread that this process traces.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Tracee(pub(crate) i32);

/// The number of bytes that `ptrace` reads or writes at once.
pub(crate) const WORD: u64 = 8;

/// The requests that end a ptrace-stop. The wrappers of `nix` cannot deliver real-time signals, and lack `PTRACE_LISTEN`.
#[derive(Debug, Clone, Copy)]
enum Restart {
    Continue,
    Listen,
    Detach,
}

impl Tracee {
    /// Attaches to a running thread. It stops after its next successful `execve`.
    pub(crate) fn seize(thread: i32) -> io::Result<Self> {
        let tracee = Self(thread);
        ptrace::seize(tracee.pid(), Options::PTRACE_O_TRACEEXEC)?;
        Ok(tracee)
    }

    /// Stops it as soon as it is outside a system call.
    pub(crate) fn interrupt(self) -> io::Result<()> {
        Ok(ptrace::interrupt(self.pid())?)
    }

    /// Resumes it until its next stop, and delivers `signal` unless that is 0.
    pub(crate) fn resume(self, signal: i32) -> io::Result<()> {
        self.restart(Restart::Continue, signal)
    }

    /// Leaves it in its group-stop. It reports another stop when the process continues.
    pub(crate) fn listen(self) -> io::Result<()> {
        self.restart(Restart::Listen, 0)
    }

    /// Detaches, and delivers `signal` unless that is 0.
    pub(crate) fn detach(self, signal: i32) {
        // Fails only when it was killed.
        let _ = self.restart(Restart::Detach, signal);
    }

    /// Replaces its signal mask, and returns the previous one. SIGKILL and SIGSTOP cannot be blocked.
    pub(crate) fn replace_signal_mask(self, mask: u64) -> io::Result<u64> {
        let mut previous = 0_u64;
        let size = ptr::without_provenance_mut::<c_void>(size_of::<u64>());
        // SAFETY: the kernel writes `size` bytes to `previous`.
        Errno::result(unsafe { libc::ptrace(libc::PTRACE_GETSIGMASK, self.0, size, &raw mut previous) })?;
        // SAFETY: the kernel reads `size` bytes from `mask`.
        Errno::result(unsafe { libc::ptrace(libc::PTRACE_SETSIGMASK, self.0, size, &raw const mask) })?;
        Ok(previous)
    }

    /// The thread id that it had before `execve`.
    pub(crate) fn former_id(self) -> io::Result<i32> {
        Ok(ptrace::getevent(self.pid())? as i32)
    }

    pub(crate) fn registers(self) -> io::Result<user_regs_struct> {
        Ok(ptrace::getregs(self.pid())?)
    }

    pub(crate) fn set_registers(self, registers: &user_regs_struct) -> io::Result<()> {
        Ok(ptrace::setregs(self.pid(), *registers)?)
    }

    /// Reads one word of its memory.
    pub(crate) fn read(self, address: u64) -> io::Result<u64> {
        Ok(ptrace::read(self.pid(), remote(address))?.cast_unsigned())
    }

    /// Writes one word to its memory, even to a read-only mapping.
    pub(crate) fn write(self, address: u64, word: u64) -> io::Result<()> {
        Ok(ptrace::write(self.pid(), remote(address), word.cast_signed())?)
    }

    fn restart(self, how: Restart, signal: c_int) -> io::Result<()> {
        let request = match how {
            Restart::Continue => libc::PTRACE_CONT,
            Restart::Listen => libc::PTRACE_LISTEN,
            Restart::Detach => libc::PTRACE_DETACH,
        };
        // SAFETY: these requests ignore the address, and take a number as their data.
        Errno::result(unsafe {
            libc::ptrace(request, self.0, ptr::null_mut::<c_void>(), c_long::from(signal))
        })?;
        Ok(())
    }

    const fn pid(self) -> Pid {
        Pid::from_raw(self.0)
    }
}

/// An address in the tracee. This process never dereferences it.
const fn remote(address: u64) -> AddressType {
    ptr::without_provenance_mut(address as usize)
}
