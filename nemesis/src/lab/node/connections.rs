//! The connections of a node that loses power.
//!
//! The kernel outlives the node. It would go on sending the data and the FIN of every socket, and succeed as soon as the node is back.

use std::io;
use std::os::fd::RawFd;
use std::path::Path;

use nix::sys::socket::{setsockopt, sockopt};
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use super::processes;
use super::state::numbered_entries;

/// Makes the kernel forget each connection of the supervisor's processes when they end. It then sends a single reset, which the switch drops.
pub(super) fn abort_on_close() {
    for (pid, directory) in processes::others() {
        // A process that has ended meanwhile has no connections.
        let _ = abort_those_of(pid, &directory);
    }
}

fn abort_those_of(pid: u32, directory: &Path) -> io::Result<()> {
    let pid = Pid::from_raw(pid.cast_signed()).ok_or(io::ErrorKind::NotFound)?;
    let process = pidfd_open(pid, PidfdFlags::empty())?;
    for (number, link) in numbered_entries(&directory.join("fd")) {
        let is_socket = link.read_link().is_ok_and(|target| target.to_string_lossy().starts_with("socket:"));
        if !is_socket {
            continue;
        }
        if let Ok(socket) = pidfd_getfd(&process, number as RawFd, PidfdGetfdFlags::empty()) {
            setsockopt(&socket, sockopt::Linger, &libc::linger { l_onoff: 1, l_linger: 0 })?;
        }
    }
    Ok(())
}
