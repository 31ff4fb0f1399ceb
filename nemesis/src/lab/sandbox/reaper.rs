//! Reaping: process 1 becomes the parent of orphans, and must wait for each of them.

use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::unistd::Pid;
use rustix::process::{WaitOptions, wait};

/// The children that have ended by now.
pub(crate) fn reap() -> impl Iterator<Item = (Pid, ExitStatus)> {
    std::iter::from_fn(|| next_child(WaitOptions::NOHANG))
}

/// The children as they end, until none is left.
pub(crate) fn reap_all() -> impl Iterator<Item = (Pid, ExitStatus)> {
    std::iter::from_fn(|| next_child(WaitOptions::empty()))
}

fn next_child(options: WaitOptions) -> Option<(Pid, ExitStatus)> {
    let (child, status) = wait(options).ok()??;
    Some((Pid::from_raw(child.as_raw_pid()), ExitStatus::from_raw(status.as_raw())))
}

/// The exit code a shell reports for this status: 128 and the signal's number if a signal killed the process.
pub(crate) fn exit_code(status: ExitStatus) -> u8 {
    let code = status.code().or_else(|| status.signal().map(|signal| 128 + signal)).unwrap_or(255);
    u8::try_from(code).unwrap_or(255)
}
