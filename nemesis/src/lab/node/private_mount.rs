//! A directory that a node sees read-only, while its first program can write to it. So that program can keep records that no other program
//! of the node changes.
//!
//! The first program inherits the descriptor of a mount that lies outside the node's view. Every program that it starts loses the descriptor.

use std::env;
use std::ffi::CString;
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use nix::fcntl::{FcntlArg, FdFlag, fcntl};

use crate::lab::error::named;

/// The environment variable with the number of the descriptor.
pub(super) const DESCRIPTOR: &str = "TRIBUNAL_ENTRUSTED";

/// The same for a writable `/proc`, through which it sets up user namespaces.
pub(super) const PROC_DESCRIPTOR: &str = "TRIBUNAL_PROC";

/// For open_tree(2): a detached copy of the mount.
const OPEN_TREE_CLONE: libc::c_uint = 1;

/// Lets `program` write to `directory`, although its view of the machine's files will not. `variable` names the descriptor.
pub(crate) fn pass_mount_fd(directory: &Path, variable: &str, program: &mut Command) -> io::Result<()> {
    let name = CString::new(directory.as_os_str().as_bytes())?;
    // SAFETY: `name` is a C string that outlives the call.
    let number =
        unsafe { libc::syscall(libc::SYS_open_tree, libc::AT_FDCWD, name.as_ptr(), OPEN_TREE_CLONE) };
    if number < 0 {
        return Err(named(directory)(io::Error::last_os_error()));
    }
    // With a fixed length, so that the addresses on the stack of a simulated program do not depend on it.
    program.env(variable, format!("{number:07}"));
    Ok(())
}

/// The path of the private mount that this program has inherited, if any. Only this program can use it.
pub fn private_mount() -> io::Result<Option<PathBuf>> {
    Ok(inherited_mount(DESCRIPTOR)?
        .map(|mount| PathBuf::from(format!("/proc/self/fd/{}", mount.as_raw_fd()))))
}

/// The descriptor that `variable` names, which no other program gets.
pub(super) fn inherited_mount(variable: &str) -> io::Result<Option<BorrowedFd<'static>>> {
    let Some(number) = env::var(variable).ok().and_then(|number| number.parse::<RawFd>().ok()) else {
        return Ok(None);
    };
    // SAFETY: the supervisor has opened it for this program, which closes it only when it ends.
    let directory = unsafe { BorrowedFd::borrow_raw(number) };
    fcntl(directory, FcntlArg::F_SETFD(FdFlag::FD_CLOEXEC))?;
    // Otherwise other programs of the same user could reach the descriptor through /proc, or change this program.
    nix::sys::prctl::set_dumpable(false)?;
    Ok(Some(directory))
}
