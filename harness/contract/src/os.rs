//! The few system calls that the standard library lacks. A crate of safe wrappers would add three crates to every user of `tribunal-test`.

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd};
use std::time::Duration;

/// Makes writes to a pipe fail instead of blocking.
pub(crate) fn set_nonblocking(pipe: BorrowedFd<'_>) -> io::Result<()> {
    // SAFETY: the descriptor is open, and the call takes no pointer.
    checked(unsafe { libc::fcntl(pipe.as_raw_fd(), libc::F_SETFL, libc::O_NONBLOCK) }).map(drop)
}

/// Waits at most for `limit` until a pipe has something to read, or is closed. Returns whether that is so.
pub(crate) fn await_readable(pipe: BorrowedFd<'_>, limit: Duration) -> io::Result<bool> {
    let mut request = libc::pollfd { fd: pipe.as_raw_fd(), events: libc::POLLIN, revents: 0 };
    let limit_ms = libc::c_int::try_from(limit.as_millis()).unwrap_or(libc::c_int::MAX);
    // SAFETY: the pointer is to one request, which outlives the call.
    match checked(unsafe { libc::poll(&raw mut request, 1, limit_ms) }) {
        Err(error) if error.kind() == io::ErrorKind::Interrupted => Ok(false),
        ready => Ok(0 < ready?),
    }
}

/// Kills the process group that `leader` leads.
pub(crate) fn kill_group(leader: u32) -> io::Result<()> {
    let group = libc::pid_t::try_from(leader).map_err(io::Error::other)?;
    // SAFETY: the call takes no pointer.
    checked(unsafe { libc::killpg(group, libc::SIGKILL) }).map(drop)
}

/// An empty file in memory.
#[cfg(target_os = "linux")]
pub(crate) fn unnamed_file() -> io::Result<File> {
    use std::os::fd::FromRawFd;

    // SAFETY: the name ends with a null byte.
    let descriptor = checked(unsafe { libc::memfd_create(c"tribunal".as_ptr(), libc::MFD_CLOEXEC) })?;
    // SAFETY: the descriptor is new, so nothing else owns it.
    Ok(unsafe { File::from_raw_fd(descriptor) })
}

/// An empty file that is deleted when it is closed.
#[cfg(not(target_os = "linux"))]
pub(crate) fn unnamed_file() -> io::Result<File> {
    tempfile::tempfile()
}

fn checked(result: libc::c_int) -> io::Result<libc::c_int> {
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(result) }
}
