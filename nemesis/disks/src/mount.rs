//! Mounts a FUSE file system with mount(2), which needs no helper program, only a user namespace.
//!
//! A thread that waits for a FUSE reply cannot be killed. Only closing the device ends its wait, and a killed process closes its files only
//! when the last thread that shares them has exited. So the threads that serve the file system have a private descriptor table, and no
//! other thread has the device open. When the process is killed they exit, which unblocks all others.

use std::fs::{self, File, OpenOptions};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::path::Path;
use std::sync::mpsc::{self, Receiver, Sender};
use std::{io, thread};

use fuser::{Config, Filesystem, INodeNo, Notifier, Session, SessionACL};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{getegid, geteuid};

use crate::volume::FileId;

/// The device through which the kernel passes requests.
const DEVICE: &str = "/dev/fuse";

/// The kernel's page cache of a mounted file system.
#[derive(Debug, Clone)]
pub(crate) struct Cache(Sender<Invalidation>);

/// A request to the thread that has the device.
#[derive(Debug)]
struct Invalidation {
    files: Vec<FileId>,
    done: Sender<()>,
}

impl Cache {
    /// Makes the kernel read `files` again. This may write to the file system.
    pub(crate) fn invalidate(&self, files: Vec<FileId>) {
        let (done, wait) = mpsc::channel();
        // Both fail only if the thread has ended, and the file system with it.
        let _ = self.0.send(Invalidation { files, done });
        let _ = wait.recv();
    }
}

/// Mounts `filesystem` at `path`, and serves it in a thread until it is unmounted everywhere.
pub(crate) fn serve(filesystem: impl Filesystem, path: &Path) -> io::Result<Cache> {
    let (report, mounted) = mpsc::channel();
    let (requests, invalidations) = mpsc::channel();
    let path = path.to_owned();
    thread::Builder::new().spawn(move || match start(filesystem, &path) {
        Ok(kernel) => {
            drop(report.send(Ok(())));
            invalidate(&kernel, &invalidations);
        }
        Err(error) => drop(report.send(Err(error))),
    })?;
    mounted.recv().map_err(io::Error::other)??;
    Ok(Cache(requests))
}

fn start(filesystem: impl Filesystem, path: &Path) -> io::Result<Notifier> {
    leave_descriptor_table()?;
    let device = OpenOptions::new().read(true).write(true).open(DEVICE)?;
    attach(&device, path)?;
    let session = Session::from_fd(filesystem, OwnedFd::from(device), SessionACL::All, Config::default());
    // The thread exits when the kernel releases the file system.
    session.and_then(Session::spawn).map(|session| session.notifier()).inspect_err(|_| detach(path))
}

/// Gives this thread and its children a private descriptor table that holds only the standard streams.
fn leave_descriptor_table() -> io::Result<()> {
    unshare(CloneFlags::CLONE_FILES)?;
    let entries = fs::read_dir("/proc/thread-self/fd")?.collect::<io::Result<Vec<_>>>()?;
    let copies: Vec<RawFd> =
        entries.into_iter().filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
    for copy in copies.into_iter().filter(|copy| libc::STDERR_FILENO < *copy) {
        // SAFETY: the owners of these numbers are in other threads, whose table is not affected. That of the listing is closed already.
        unsafe { libc::close(copy) };
    }
    Ok(())
}

fn invalidate(kernel: &Notifier, invalidations: &Receiver<Invalidation>) {
    for Invalidation { files, done } in invalidations {
        for FileId(file) in files {
            // This fails if the kernel has not cached the file.
            let _ = kernel.inval_inode(INodeNo(file), 0, 0);
        }
        let _ = done.send(());
    }
}

fn attach(device: &File, path: &Path) -> io::Result<()> {
    let options = format!(
        "fd={},rootmode=40000,user_id={},group_id={},default_permissions,allow_other",
        device.as_raw_fd(),
        geteuid(),
        getegid()
    );
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    mount(Some("tribunal"), path, Some("fuse"), flags, Some(options.as_str())).map_err(io::Error::from)
}

/// Bind-mounts the directory `source` at `path`.
pub(crate) fn bind(source: &Path, path: &Path) -> io::Result<()> {
    let nothing = None::<&str>;
    mount(Some(source), path, nothing, MsFlags::MS_BIND, nothing).map_err(io::Error::from)
}

/// Lazily unmounts the topmost mount at `path`. Processes that still use it keep it.
pub(crate) fn detach(path: &Path) {
    // This fails only if nothing is mounted there.
    let _ = umount2(path, MntFlags::MNT_DETACH);
}
