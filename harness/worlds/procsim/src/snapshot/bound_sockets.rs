//! Unix sockets that are bound to a path.
//!
//! Only `bind` can create the file of such a socket, and the socket keeps the path that it was given. But the copy of the file must be
//! created when its inode number is due, before its directory is in place. So a child process binds the socket, with a root directory in
//! which the same path leads to the top of the new file system.

use std::ffi::OsStr;
use std::fs;
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{chroot, symlink};
use std::os::unix::net::UnixStream;
use std::path::{Component, Path, PathBuf};

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use rustix::fs::{fstat, renameat};
use rustix::net::sockopt::socket_type;
use rustix::net::{
    AddressFamily, SocketAddrUnix, SocketFlags, accept, bind, connect, getsockname, socket_with,
};
use rustix::process::{PidfdGetfdFlags, chdir, fchdir, pidfd_getfd};

use super::{Failure, refuse};
use crate::descriptor::Inode;
use crate::host::open_pidfd;
use crate::launch::reap;
use crate::namespaces::{Namespaces, STORAGE};
use crate::sys;
use crate::sys::snapshot::file_of_socket;

/// Where the child has `/proc`, through which it reaches the new file system.
const PROC: &str = ".procsim-proc";

/// The file to which `socket` is bound, if there is one.
pub(super) fn file_of(socket: &OwnedFd) -> Option<Inode> {
    Some(Inode::of(&fstat(file_of_socket(socket).ok()?).ok()?))
}

/// A socket with the type and the address of `original`, whose file is `name` in the directory `top`.
pub(super) fn copy(
    original: &OwnedFd,
    namespaces: &Namespaces,
    top: &OwnedFd,
    name: &str,
) -> Result<OwnedFd, Failure> {
    let address = SocketAddrUnix::try_from(getsockname(original)?)?;
    let path = Path::new(OsStr::from_bytes(address.path_bytes().unwrap_or_default()));
    let goes_up = path.components().any(|component| component == Component::ParentDir);
    let (Some(parent), Some(bound_name), false) = (path.parent(), path.file_name(), goes_up) else {
        return refuse(format!("the Unix socket {path:?}"));
    };
    let socket = create_in_child(|| {
        namespaces.enter()?;
        lead_to(parent, top)?;
        let socket = socket_like(original)?;
        bind(&socket, &address)?;
        Ok(socket)
    })?;
    renameat(top, bound_name, top, name)?;
    Ok(socket)
}

/// Makes a `listener` readable, until [`take_connection`].
pub(super) fn queue_connection(listener: &OwnedFd) -> io::Result<()> {
    let file = file_of_socket(listener)?;
    let address = SocketAddrUnix::new(format!("/proc/self/fd/{}", file.as_raw_fd()))?;
    Ok(connect(socket_like(listener)?, &address)?)
}

pub(super) fn take_connection(listener: &OwnedFd) -> io::Result<()> {
    Ok(accept(listener).map(drop)?)
}

fn socket_like(original: &OwnedFd) -> io::Result<OwnedFd> {
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    Ok(socket_with(AddressFamily::UNIX, socket_type(original)?, flags, None)?)
}

/// Gives this process a root and a working directory in which `path` leads to `directory`.
fn lead_to(path: &Path, directory: &OwnedFd) -> io::Result<()> {
    let link: PathBuf =
        path.components().filter(|component| matches!(component, Component::Normal(_))).collect();
    let Some(parent) = link.parent() else {
        fchdir(directory)?;
        return chroot(".");
    };
    let none = None::<&str>;
    unshare(CloneFlags::CLONE_NEWNS)?;
    mount(Some("tmpfs"), STORAGE, Some("tmpfs"), MsFlags::empty(), none)?;
    chdir(STORAGE)?;
    fs::create_dir(PROC)?;
    mount(Some("/proc"), PROC, none, MsFlags::MS_BIND | MsFlags::MS_REC, none)?;
    chroot(".")?;
    fs::create_dir_all(parent)?;
    symlink(format!("/{PROC}/self/fd/{}", directory.as_raw_fd()), link)
}

fn create_in_child(create: impl FnOnce() -> io::Result<OwnedFd>) -> io::Result<OwnedFd> {
    let (mut ours, mut theirs) = UnixStream::pair()?;
    let our_number = ours.as_raw_fd();
    let child = sys::fork(move || {
        // With a copy of this end, it would wait forever for a parent that was killed, and keep all hosts alive.
        let _ = nix::unistd::close(our_number);
        let created = create();
        let number = match &created {
            Ok(file) => file.as_raw_fd(),
            Err(error) => -error.raw_os_error().unwrap_or(libc::EIO),
        };
        let taken = theirs.write_all(&number.to_ne_bytes()).and_then(|()| theirs.read_exact(&mut [0]));
        i32::from(taken.is_err())
    })?;
    let mut number = [0; 4];
    let file = ours.read_exact(&mut number).and_then(|()| match i32::from_ne_bytes(number) {
        errno @ ..0 => Err(io::Error::from_raw_os_error(-errno)),
        number => Ok(pidfd_getfd(open_pidfd(child)?, number, PidfdGetfdFlags::empty())?),
    });
    ours.write_all(&[0])?;
    reap(child);
    file
}
