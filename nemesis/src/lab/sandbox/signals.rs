//! Signals that can be polled, and processes that die with their parent.

use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::process;

use nix::sys::prctl;
use nix::sys::signal::{SigHandler, SigSet, Signal, signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::unistd::{Pid, getppid};

/// The exit code of a process whose parent ended before the process could be set to die with it. No process is left to read it.
const ORPHANED: i32 = 255;

/// Signals that are read from a queue instead of delivered, until this is dropped.
pub(crate) struct Signals {
    queue: SignalFd,
    mask_before: SigSet,
}

impl Signals {
    /// Blocks these signals for the calling thread, which must be the only one.
    ///
    /// Start children first, because they would inherit the blocked signals. Then check what they did before this call.
    pub(crate) fn take(signals: &[Signal]) -> io::Result<Self> {
        let mask: SigSet = signals.iter().copied().collect();
        let mask_before = SigSet::thread_get_mask()?;
        mask.thread_block()?;
        let queue = SignalFd::with_flags(&mask, SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK)?;
        Ok(Self { queue, mask_before })
    }

    /// The next signal that has arrived, if any.
    pub(crate) fn next(&self) -> Option<Signal> {
        let info = self.queue.read_signal().ok()??;
        Signal::try_from(info.ssi_signo.cast_signed()).ok()
    }
}

impl Drop for Signals {
    fn drop(&mut self) {
        // Signals that were not read are delivered now.
        let _ = self.mask_before.thread_set_mask();
    }
}

impl AsFd for Signals {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.queue.as_fd()
    }
}

/// Makes sure that the end of a child is reported: the process that started us may have set SIGCHLD to be ignored.
pub(crate) fn expect_children() -> io::Result<()> {
    // SAFETY: the default action is no handler of ours.
    unsafe { signal(Signal::SIGCHLD, SigHandler::SigDfl) }?;
    Ok(())
}

/// Makes the kernel kill the calling process when its parent ends. Ends the process at once if `parent` has already ended.
///
/// The kernel watches the *thread* that started the process: that thread must live as long as the process.
pub(crate) fn die_with(parent: Pid) -> io::Result<()> {
    prctl::set_pdeathsig(Signal::SIGKILL)?;
    if getppid() == parent {
        return Ok(());
    }
    process::exit(ORPHANED)
}

/// Lets this process and its children write to the terminal from a background group. The engine draws a progress line there.
pub(crate) fn ignore_terminal_output_stops() -> io::Result<()> {
    // SAFETY: ignoring is no handler of ours.
    unsafe { signal(Signal::SIGTTOU, SigHandler::SigIgn) }?;
    Ok(())
}
