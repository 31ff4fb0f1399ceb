//! The simulation's copies of a process's descriptors.
//!
//! A copy is taken when a call first needs it, and dropped before the process closes the descriptor. So most calls need no question to
//! the kernel about their descriptor, and no copy keeps a file open.

use std::cell::Cell;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, OFlags, Stat, fcntl_getfl, fcntl_setfl, fstat, makedev};
use rustix::io::retry_on_intr;

use crate::host::TimerId;
use crate::net::SocketRef;
use crate::procfs::SignalSet;
use crate::readiness::Answer;

/// Identifies a file on the machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Inode {
    pub(crate) device: u64,
    pub(crate) number: u64,
}

#[derive(Debug)]
pub(crate) struct Descriptor {
    pub(crate) file: OwnedFd,
    pub(crate) inode: Inode,
    pub(crate) kind: Kind,
    /// Also true for another anonymous file if `/proc` does not tell its type.
    pub(crate) may_be_epoll: bool,
    pub(crate) last_answer: Cell<Option<Answer>>,
    /// Its status flags, and the [`FlagsVersion`] at which they were read.
    flags: Cell<Option<(FlagsVersion, OFlags)>>,
}

#[derive(Debug)]
pub(crate) enum Kind {
    /// A regular file, a directory, or a device that never blocks.
    File,
    /// `/dev/random` or `/dev/urandom`.
    Random,
    Pipe,
    /// A Unix socket that stands for a TCP or UDP socket.
    Internet(SocketRef),
    /// Any other socket.
    Socket,
    /// A pipe that stands for a timerfd. It holds the number of expirations, unless that is 0.
    Timer {
        id: TimerId,
        writer: OwnedFd,
    },
    /// A pipe that stands for a signalfd.
    Signals {
        signals: Cell<SignalSet>,
        writer: OwnedFd,
    },
    /// An eventfd, or an instance of epoll or inotify.
    Anonymous,
}

/// Counts the calls on a host that may have changed status flags, which several descriptors can share.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct FlagsVersion(u64);

/// Changes whenever a descriptor of a host may need the simulation's attention again: it may block, or has an error to report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct DescriptorsVersion {
    pub(crate) revocations: u64,
    pub(crate) connection_failures: u64,
}

impl Inode {
    pub(crate) const fn of(stat: &Stat) -> Self {
        Self { device: stat.st_dev, number: stat.st_ino }
    }
}

impl FlagsVersion {
    pub(crate) const fn advance(&mut self) {
        self.0 += 1;
    }
}

impl Descriptor {
    /// `find_socket` tells which sockets stand for TCP or UDP sockets.
    pub(crate) fn new(
        file: OwnedFd,
        find_socket: impl FnOnce(Inode) -> Option<SocketRef>,
    ) -> io::Result<Self> {
        let stat = fstat(&file)?;
        Ok(Self::with_status(file, &stat, find_socket))
    }

    /// The same for a file that the simulation knows by the inode in `stat`.
    pub(crate) fn with_status(
        file: OwnedFd,
        stat: &Stat,
        find_socket: impl FnOnce(Inode) -> Option<SocketRef>,
    ) -> Self {
        let inode = Inode::of(stat);
        let kind = match FileType::from_raw_mode(stat.st_mode) {
            FileType::CharacterDevice if [makedev(1, 8), makedev(1, 9)].contains(&stat.st_rdev) => {
                Kind::Random
            }
            FileType::Fifo => Kind::Pipe,
            FileType::Socket => find_socket(inode).map_or(Kind::Socket, Kind::Internet),
            FileType::Unknown => Kind::Anonymous,
            _ => Kind::File,
        };
        let may_be_epoll = matches!(kind, Kind::Anonymous) && may_be_epoll(&file);
        Self { file, inode, kind, may_be_epoll, last_answer: Cell::new(None), flags: Cell::new(None) }
    }

    /// A duplicate, after its file has been replaced by one with this `inode`.
    pub(crate) fn with_inode(&self, inode: Inode) -> io::Result<Self> {
        let kind = match &self.kind {
            Kind::File => Kind::File,
            Kind::Random => Kind::Random,
            Kind::Pipe => Kind::Pipe,
            Kind::Internet(socket) => Kind::Internet(socket.clone()),
            Kind::Socket => Kind::Socket,
            Kind::Timer { id, writer } => Kind::Timer { id: *id, writer: writer.try_clone()? },
            Kind::Signals { signals, writer } => {
                Kind::Signals { signals: signals.clone(), writer: writer.try_clone()? }
            }
            Kind::Anonymous => Kind::Anonymous,
        };
        Ok(Self {
            file: self.file.try_clone()?,
            inode,
            kind,
            may_be_epoll: self.may_be_epoll,
            last_answer: Cell::new(None),
            flags: self.flags.clone(),
        })
    }

    /// Whether the simulation knows more about it than the kernel does.
    pub(crate) const fn is_simulated(&self) -> bool {
        matches!(self.kind, Kind::Internet(_) | Kind::Timer { .. } | Kind::Signals { .. })
    }

    pub(crate) fn flags(&self, version: FlagsVersion) -> io::Result<OFlags> {
        if let Some((read_at, flags)) = self.flags.get()
            && read_at == version
        {
            return Ok(flags);
        }
        let flags = fcntl_getfl(&self.file)?;
        self.flags.set(Some((version, flags)));
        Ok(flags)
    }

    /// Runs `work` while the file does not block.
    pub(crate) fn without_blocking<T>(&self, work: impl FnOnce() -> T) -> io::Result<T> {
        let flags = fcntl_getfl(&self.file)?;
        fcntl_setfl(&self.file, flags | OFlags::NONBLOCK)?;
        let result = work();
        fcntl_setfl(&self.file, flags)?;
        Ok(result)
    }

    /// Empties the pipe that stands for a timerfd, and returns the number that it held.
    pub(crate) fn take_expirations(&self) -> io::Result<u64> {
        let mut count = [0; _];
        if self.is_ready(PollFlags::IN)? {
            rustix::io::read(&self.file, &mut count)?;
        }
        Ok(u64::from_ne_bytes(count))
    }

    pub(crate) fn is_ready(&self, events: PollFlags) -> io::Result<bool> {
        Ok(0 < poll_now(&mut [PollFd::new(&self.file, events)])?)
    }
}

fn may_be_epoll(file: &OwnedFd) -> bool {
    let target = std::fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).ok();
    target.is_none_or(|target| target.as_os_str() == "anon_inode:[eventpoll]")
}

/// Polls without waiting, and returns the number of ready descriptors.
pub(crate) fn poll_now(descriptors: &mut [PollFd<'_>]) -> io::Result<usize> {
    Ok(retry_on_intr(|| poll(descriptors, Some(&Timespec::default())))?)
}
