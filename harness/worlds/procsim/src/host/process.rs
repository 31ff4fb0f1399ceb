//! What a host knows of its processes and threads.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt;
use std::rc::Rc;

use calls::credentials::Credentials;
use nix::unistd::Pid;
use rustix::process::{PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use super::TimerId;
use super::idle_loops::Polling;
use super::monitor::Monitor;
use crate::buffered;
use crate::calls::Timeouts;
use crate::clock::Deadline;
use crate::code::ProcessCode;
use crate::code::jvm::Jvm;
use crate::code::stalls::StallId;
use crate::descriptor::{Descriptor, Kind};
use crate::disk::OpenSync;
use crate::profile::ProgramId;
use crate::spin::Spin;
use crate::time::Time;
use crate::tracee::Tracee;

/// A process id as programs see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ProcessId(pub(crate) i32);

/// A thread id as programs see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ThreadId(pub(crate) i32);

#[derive(Debug)]
pub(crate) struct Process {
    /// Its id on the machine.
    pub(crate) pid: Pid,
    pub(crate) pidfd: OwnedFd,
    pub(crate) parent: ProcessId,
    pub(crate) descriptors: BTreeMap<i32, Rc<Descriptor>>,
    pub(crate) buffered: buffered::Descriptors,
    pub(crate) code: ProcessCode,
    pub(crate) jvm: Option<Box<Jvm>>,
    /// How often each site of a call that can be buffered has stopped, by its return address.
    pub(crate) stops_by_site: BTreeMap<u64, u32>,
    /// Whether it has mapped a file of the disk as shared and read-only, which `mprotect` can change.
    pub(crate) has_read_only_mapping: bool,
    pub(crate) has_had_children: bool,
    pub(crate) monitor: Option<Monitor>,
    /// Its group and its session, as long as no process has changed its own.
    pub(crate) groups: Option<Groups>,
    /// Its `comm` in `/proc`. To read that again is much faster than to open it.
    pub(crate) name_file: Option<File>,
    /// By SIGSTOP.
    pub(crate) is_stopped: bool,
    /// Whether it has asked for SIGKILL at the death of its parent.
    pub(crate) dies_with_parent: bool,
    /// The thread that waits in `vfork` until this process calls `execve` or ends.
    pub(crate) vfork_parent: Option<ThreadId>,
    /// The Unix sockets for which it has asked for SIGIO.
    pub(crate) async_sockets: BTreeSet<i32>,
    /// The timers of `alarm` and `setitimer`, by their signals.
    pub(crate) interval_timers: BTreeMap<i32, TimerId>,
    /// By the ids that `timer_create` has returned.
    pub(crate) posix_timers: BTreeMap<i32, TimerId>,
    /// Its auxiliary vector, which names our vDSO.
    pub(crate) auxv: Rc<[u8]>,
    /// Its emulated ids, if it is in the root directory of an image.
    pub(crate) credentials: Option<Credentials>,
}

/// The ids that programs see.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Groups {
    pub(crate) group: i32,
    pub(crate) session: i32,
}

#[derive(Debug)]
pub(crate) struct Thread {
    pub(crate) id: ThreadId,
    pub(crate) process: ProcessId,
    pub(crate) tracee: Tracee,
    /// Of its pending call.
    pub(crate) progress: Progress,
    /// Whether a signal may be pending. Only the kernel knows for sure, and asking it is slow.
    pub(crate) may_have_signal: bool,
    /// The loop in which it is stalled.
    pub(crate) spin: Option<Spin>,
    /// The stall that holds it.
    pub(crate) stall: Option<StallId>,
    /// The futex that the kernel clears when the thread ends, or 0.
    pub(crate) exit_futex: u64,
    /// How often in a row it has waited for a futex, and then done nothing but sleep.
    pub(crate) idle_rounds: u32,
    /// Whether it has slept since it last waited for a futex.
    pub(crate) has_slept: bool,
    pub(crate) timeouts: Timeouts,
    pub(crate) polling: Polling,
    pub(crate) priority: Priority,
    pub(crate) program: ProgramId,
}

/// What a thread has asked of the scheduler. It has no effect.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Priority {
    pub(crate) policy: i32,
    pub(crate) nice: i32,
}

/// What the handler of a call remembers while the call waits. The handler runs again each time the thread wakes up.
#[derive(Debug, Clone, Default)]
pub(crate) struct Progress {
    pub(crate) has_waited: bool,
    pub(crate) deadline: Option<Time>,
    /// The deadline of a sleep or a futex, which moves when the clock is set.
    pub(crate) clock_deadline: Option<Deadline>,
    /// The duplicate with which the call goes on, because another thread has closed its descriptor.
    pub(crate) duplicate: Option<i32>,
    pub(crate) bytes_transferred: usize,
    pub(crate) datagrams_received: usize,
    /// Whether [`Event::AboutTo`](crate::Event::AboutTo) has been raised.
    pub(crate) is_announced: bool,
    /// The call, if it waits for the disk. A power loss describes it as in flight.
    pub(crate) on_disk: Option<nemesis_policy::disk::Call>,
    pub(crate) open_sync: Option<OpenSync>,
    /// The process whose lock it waits for.
    pub(crate) lock_holder: Option<ProcessId>,
    /// The FIFO that it has opened for reading, and for whose writer it waits.
    pub(crate) fifo: Option<i32>,
    pub(crate) after_stop: AfterStop,
}

/// What becomes of a waiting call if its process is stopped and continued.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum AfterStop {
    #[default]
    Continues,
    /// It returns the number of bytes that it has transferred, or else fails with `EINTR`.
    Ends,
    /// It ends as soon as its thread runs.
    WasStopped,
}

impl ProcessId {
    /// It is not traced, and adopts orphans.
    pub(crate) const INIT: Self = Self(1);
    /// The first program of a host.
    pub(crate) const FIRST: Self = Self(2);
}

impl ThreadId {
    pub(crate) const FIRST: Self = Self(ProcessId::FIRST.0);
}

impl Process {
    pub(super) fn first(pid: Pid) -> io::Result<Self> {
        Ok(Self {
            pid,
            pidfd: open_pidfd(pid)?,
            parent: ProcessId::INIT,
            descriptors: BTreeMap::new(),
            buffered: buffered::Descriptors::new(),
            code: ProcessCode::default(),
            jvm: None,
            stops_by_site: BTreeMap::new(),
            has_read_only_mapping: false,
            has_had_children: false,
            monitor: None,
            groups: None,
            name_file: None,
            is_stopped: false,
            dies_with_parent: false,
            vfork_parent: None,
            async_sockets: BTreeSet::new(),
            interval_timers: BTreeMap::new(),
            posix_timers: BTreeMap::new(),
            auxv: Rc::new([]),
            credentials: None,
        })
    }

    /// The child that this process, whose id is `id`, has forked.
    pub(super) fn child(&self, id: ProcessId, pid: Pid) -> io::Result<Self> {
        Ok(Self {
            parent: id,
            descriptors: self.descriptors.clone(),
            code: self.code.clone(),
            has_read_only_mapping: self.has_read_only_mapping,
            auxv: Rc::clone(&self.auxv),
            credentials: self.credentials.clone(),
            ..Self::first(pid)?
        })
    }

    pub(crate) fn name(&mut self) -> io::Result<String> {
        let file = match &mut self.name_file {
            Some(file) => file,
            None => self.name_file.insert(File::open(format!("/proc/{}/comm", self.pid))?),
        };
        let mut name = [0; 64];
        let length = file.read_at(&mut name, 0)?;
        Ok(String::from_utf8_lossy(&name[..length]).trim_end().to_owned())
    }

    pub(crate) fn has_signalfd(&self) -> bool {
        self.descriptors.values().any(|descriptor| matches!(descriptor.kind, Kind::Signals { .. }))
    }

    /// After `execve`.
    pub(super) fn forget_program(&mut self) {
        let is_open = |number| pidfd_getfd(&self.pidfd, number, PidfdGetfdFlags::empty()).is_ok();
        self.descriptors.retain(|number, _| is_open(*number));
        self.async_sockets.retain(|number| is_open(*number));
        self.buffered = buffered::Descriptors::new();
        self.code.forget_program();
        self.jvm = None;
        self.stops_by_site.clear();
        self.has_read_only_mapping = false;
        self.monitor = None;
    }
}

impl Thread {
    pub(super) fn new(id: ThreadId, process: ProcessId, tracee: Tracee) -> Box<Self> {
        Box::new(Self {
            id,
            process,
            tracee,
            progress: Progress::default(),
            may_have_signal: false,
            spin: None,
            stall: None,
            exit_futex: 0,
            idle_rounds: 0,
            has_slept: false,
            timeouts: Timeouts::default(),
            polling: Polling::default(),
            priority: Priority::default(),
            program: ProgramId::default(),
        })
    }

    pub(crate) const fn is_leader(&self) -> bool {
        self.id.0 == self.process.0
    }
}

pub(crate) fn open_pidfd(pid: Pid) -> io::Result<OwnedFd> {
    let pid = rustix::process::Pid::from_raw(pid.as_raw()).expect("a process id is positive");
    Ok(pidfd_open(pid, PidfdFlags::empty())?)
}
