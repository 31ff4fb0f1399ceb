//! Passes on the system calls that the kernel does not send to a FUSE file system: `sync`, `syncfs`, and `fallocate` with
//! `FALLOC_FL_COLLAPSE_RANGE`.
//!
//! A seccomp filter blocks them, and an ioctl takes each to the disk. So the forwarder can live in any process that sees the disk.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Child, Command};
use std::sync::Arc;
use std::{io, thread};

use calls::filter::{ARCH, ARGUMENTS, NATIVE_ARCH, NUMBER, call, hold, load, only_if};
use calls::{Call, Interceptor, Listener};
use libc::sock_filter;
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};

/// The ioctl that syncs the whole disk.
pub(crate) const SYNC_DISK: u32 = nix::request_code_none!(b't', 0xD0) as u32;

/// The ioctl that removes a range from a file. Its argument is the offset and the length.
pub(crate) const COLLAPSE_RANGE: u32 = nix::request_code_write!(b't', 0xD1, size_of::<[u64; 2]>()) as u32;

/// Passes `sync`, `syncfs` and the collapse of a range on to one disk.
#[derive(Debug, Clone)]
pub struct CallForwarder {
    directory: Arc<File>,
    device: u64,
}

impl CallForwarder {
    /// A forwarder to the disk that is mounted at `directory`, until that loses power.
    pub fn open(directory: &Path) -> io::Result<Self> {
        let directory = File::open(directory)?;
        Ok(Self { device: directory.metadata()?.dev(), directory: Arc::new(directory) })
    }

    /// Starts a program, and forwards its calls and those of its descendants in a thread.
    ///
    /// # Errors
    /// When the program cannot be started. [`io::ErrorKind::ResourceBusy`] if this process has a seccomp listener already.
    pub fn spawn(self, program: &mut Command) -> io::Result<Child> {
        calls::spawn(self, program)
    }

    fn answer(&self, listener: &Listener, call: Call) {
        let result = match i64::from(call.number) {
            // This call cannot fail. Other file systems are not synced, because they never lose power.
            libc::SYS_sync => self.sync().or(Ok(())),
            _ if !self.may_have_descriptor(call) => return listener.pass(call),
            libc::SYS_syncfs => self.sync(),
            _ => collapse(call),
        };
        match result {
            Ok(()) => listener.return_value(call, 0),
            Err(errno) => listener.refuse(call, errno as i32),
        }
    }

    /// Whether the first argument is a descriptor of this disk, or one that cannot be inspected.
    fn may_have_descriptor(&self, call: Call) -> bool {
        match fs::metadata(format!("/proc/{}/fd/{}", call.thread, call.args[0] as i32)) {
            Ok(file) => file.dev() == self.device,
            Err(error) => error.kind() == io::ErrorKind::PermissionDenied,
        }
    }

    fn sync(&self) -> Result<(), Errno> {
        // This makes the kernel write back shared mappings.
        nix::unistd::syncfs(&self.directory)?;
        // SAFETY: the request has no argument.
        Errno::result(unsafe { libc::ioctl(self.directory.as_raw_fd(), SYNC_DISK as libc::Ioctl, 0) })
            .map(drop)
    }
}

impl Interceptor for CallForwarder {
    fn filter(&self) -> Vec<sock_filter> {
        let is_collapse = only_if(&[libc::FALLOC_FL_COLLAPSE_RANGE.cast_unsigned()], hold());
        let native = [
            vec![load(NUMBER)],
            only_if(&call(libc::SYS_sync), hold()),
            only_if(&call(libc::SYS_syncfs), hold()),
            only_if(&call(libc::SYS_fallocate), [vec![load(ARGUMENTS + 8)], is_collapse].concat()),
        ];
        [vec![load(ARCH)], only_if(&[NATIVE_ARCH], native.concat())].concat()
    }

    fn intercept(&self, listener: &Listener, call: Call) -> bool {
        if !matches!(i64::from(call.number), libc::SYS_sync | libc::SYS_syncfs | libc::SYS_fallocate) {
            return false;
        }
        let forwarder = self.clone();
        let started = listener
            .0
            .try_clone()
            .and_then(|copy| thread::Builder::new().spawn(move || forwarder.answer(&Listener(copy), call)));
        if started.is_err() {
            self.answer(listener, call);
        }
        true
    }
}

fn collapse(call: Call) -> Result<(), Errno> {
    let file = call.descriptor(0).map_err(|_| Errno::EOPNOTSUPP)?;
    if fcntl(&file, FcntlArg::F_GETFL)? & libc::O_ACCMODE == libc::O_RDONLY {
        return Err(Errno::EBADF);
    }
    let range = [call.args[2], call.args[3]];
    // SAFETY: the request reads two numbers.
    Errno::result(unsafe { libc::ioctl(file.as_raw_fd(), COLLAPSE_RANGE as libc::Ioctl, range.as_ptr()) })
        .map(drop)
}
