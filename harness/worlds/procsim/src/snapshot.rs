//! Copies the programs and kernel objects of a host, for [`Simulation::fork`](crate::Simulation::fork).
//!
//! A snapshot is a process, not a file. The process that runs the simulation forks, which copies all that is in its memory: the
//! scheduler, the network, the disks, and its owner's state. What remains to be copied is what the kernel keeps for the traced programs.
//! A `fork` in a program could not give the copy the right parent, id or threads, so processes are built anew, as CRIU does.
//!
//! # The steps
//!
//! 1. The parent takes an [`Image`] of what only the tracer of a thread can learn, such as its registers and signal handlers. Every thread
//!    is stopped, by the crate's invariant, so the image is consistent. It serves further forks until a program runs again.
//! 2. The parent forks, and waits. Meanwhile the child reads memory, files and descriptors from the originals.
//! 3. The child creates new namespaces, and copies the host's file systems with their inode numbers (`tmpfs`, `mounts`).
//! 4. A stub process clones itself into the same tree of processes and threads, with the same ids (`family`).
//! 5. Each open file description is copied once, with what it has buffered (`descriptions`, `pipes`, `sockets`, `epoll`, `inotify`).
//! 6. Each process of the stub gets the memory, descriptors and attributes of its original, and each thread its registers (`memory`,
//!    `process`, `thread`). The stub makes the system calls for that itself, in batches (`script`).
//! 7. The child reports to its parent, and both go on independently.
//!
//! # Exactness
//!
//! A copy must go on exactly as its original would, down to the order of `epoll`'s events and the moment at which a pipe is full. Whatever
//! is not known to be copied is therefore refused. A refusal only costs time, because the caller can run the same case from its start. It
//! also does that for every new failure, so that a flaw of a copy is never blamed on the system under test.

mod bound_sockets;
mod descriptions;
mod epoll;
mod family;
mod inotify;
mod memory;
mod mounts;
mod pipes;
mod process;
mod script;
mod shared_memory;
mod sockets;
mod thread;
mod tmpfs;

use std::collections::BTreeMap;
use std::io;
use std::os::fd::RawFd;
use std::process::Command;

use nix::unistd::Pid;

use self::descriptions::{Descriptions, OwnDescriptors};
use self::family::{Family, Stub};
use self::mounts::View;
use self::process::ProcessImage;
use self::shared_memory::SharedPages;
use crate::descriptor::Inode;
use crate::host::{Host, ProcessId};
use crate::launch::Boot;
use crate::namespaces::Namespaces;
use crate::vdso::Vdso;

pub(crate) use self::descriptions::own_descriptors;
pub(crate) use self::memory::original_path;

/// A snapshot is refused if the memory and the files of all hosts take more.
const COPIED_BYTES_MAX: u64 = 2 << 30;

/// Why there is no copy.
#[derive(Debug)]
pub(crate) enum Failure {
    /// The original is unchanged.
    Refused(String),
    /// The original may have been changed.
    Broken(io::Error),
}

/// What the processes of a host were like when it was taken. It is valid until one of them runs, ends or gets a signal.
#[derive(Debug, Default)]
pub(crate) struct Image {
    processes: BTreeMap<ProcessId, ProcessImage>,
    shared_pages: SharedPages,
    /// `None` if the host does not run.
    family: Option<Family>,
}

/// The bytes that may still be copied.
#[derive(Debug)]
pub(crate) struct Budget(u64);

/// The copy of each file.
#[derive(Debug, Default)]
pub(crate) struct Translation {
    /// The files of a tmpfs keep their numbers.
    devices: BTreeMap<u64, u64>,
    inodes: BTreeMap<Inode, Inode>,
}

/// What replaces the originals in a [`Host`].
pub(crate) struct Copy {
    pub(crate) namespaces: Namespaces,
    pub(crate) vdso: Vdso,
    pub(crate) boot: Option<Boot>,
    /// The ids on the machine, by those that programs see.
    pub(crate) threads: BTreeMap<i32, Pid>,
    pub(crate) translation: Translation,
}

/// What the copy of a host needs from outside.
pub(crate) struct Context<'a> {
    pub(crate) prepare: &'a dyn Fn(&mut Command) -> io::Result<()>,
    /// Further descriptors of this process that belong to the host.
    pub(crate) pipes: Vec<RawFd>,
    pub(crate) own: &'a mut OwnDescriptors,
    pub(crate) budget: &'a mut Budget,
}

impl Failure {
    pub(crate) fn on(self, host: &str) -> Self {
        match self {
            Self::Refused(what) => Self::Refused(format!("on {host}: {what}")),
            broken @ Self::Broken(_) => broken,
        }
    }
}

impl From<io::Error> for Failure {
    #[track_caller]
    fn from(error: io::Error) -> Self {
        Self::Refused(format!("the copy failed at {}: {error}", std::panic::Location::caller()))
    }
}

impl From<rustix::io::Errno> for Failure {
    #[track_caller]
    fn from(errno: rustix::io::Errno) -> Self {
        Self::from(io::Error::from(errno))
    }
}

impl Image {
    pub(crate) fn of(host: &mut Host) -> Result<Self, Failure> {
        if host.software.root().is_some_and(|root| root.shared_device.is_some()) {
            return refuse("a shared volume");
        }
        if !host.is_running() {
            return Ok(Self::default());
        }
        if let Some(what) = host.uncopied {
            return refuse(what);
        }
        let page = host.vdso.save();
        let image = Self::of_running(host);
        host.vdso.load(&page);
        image
    }

    /// Overwrites the host's shared page.
    fn of_running(host: &mut Host) -> Result<Self, Failure> {
        let mut processes = BTreeMap::new();
        for id in Vec::from_iter(host.processes.keys().copied()) {
            processes.insert(id, ProcessImage::of(host, id)?);
        }
        shared_memory::assign_segments(&mut processes, &host.segments)?;
        let shared_pages = SharedPages::of(host, &processes)?;
        Ok(Self { processes, shared_pages, family: Some(Family::of(host)?) })
    }

    /// Without privileges, `/proc` shows little of a process that is not dumpable. So those are dumpable while they are copied.
    pub(crate) fn set_dumpable(&self, host: &mut Host, dumpable: u64) -> Result<(), Failure> {
        let page = host.vdso.save();
        let mut hidden = self.processes.iter().filter(|(_, process)| !process.is_dumpable);
        let result = hidden.try_for_each(|(id, _)| process::set_dumpable(host, *id, dumpable));
        host.vdso.load(&page);
        result
    }

    /// Runs in the child. The descriptors of this process then refer to the copies. After a failure, the process must exit.
    pub(crate) fn copy(&self, host: &Host, context: Context<'_>) -> Result<Copy, Failure> {
        let mut descriptions = Descriptions::of(host, &context.pipes, context.own)?;
        let namespaces = Namespaces::create(&host.hostname, host.address, host.software)?;
        let vdso = Vdso::new()?;
        let mut view = View::new(host, &namespaces, &descriptions, context.budget)?;
        let mut stub = None;
        let mut threads = BTreeMap::new();
        if let Some(family) = &self.family {
            // Beside its mapped files, a process gets its program and its working directory.
            let mapped = self.processes.values().map(|process| process.memory.file_count() + 2);
            let descriptors_max = mapped.fold(descriptions.numbers_end(), usize::max);
            let stub =
                stub.insert(Stub::start(&namespaces, &vdso, context.prepare, family, descriptors_max)?);
            view.add_mounts(host, &namespaces, stub, &descriptions, context.budget)?;
            if host.software.masked_cpu().is_some() {
                stub.trap_cpuid()?;
            }
            stub.create_segments(&host.segments)?;
            threads = stub.become_family(family)?;
            descriptions.copy(host, &mut view, Some(stub), &threads, context.budget)?;
            let mapped = memory::open_files(self, &descriptions, &mut view, context.budget)?;
            for process in self.processes.values() {
                process.fill(&threads, &stub.control, (&descriptions, &mapped), context.budget)?;
            }
        } else {
            descriptions.copy(host, &mut view, None, &threads, context.budget)?;
        }
        view.finish()?;
        descriptions.finish(&view)?;
        let translation = view.into_translation();
        vdso.load(&host.vdso.save());
        Ok(Copy { namespaces, vdso, boot: stub.map(Stub::into_boot), threads, translation })
    }
}

impl Budget {
    pub(crate) const fn new() -> Self {
        Self(COPIED_BYTES_MAX)
    }

    fn spend(&mut self, bytes: u64) -> Result<(), Failure> {
        let Some(left) = self.0.checked_sub(bytes) else {
            return refuse(format!("more than {} GiB of memory and files", COPIED_BYTES_MAX >> 30));
        };
        self.0 = left;
        Ok(())
    }
}

impl Translation {
    /// `None` unless it is a file system of the host's own.
    pub(crate) fn device(&self, device: u64) -> Option<u64> {
        self.devices.get(&device).copied()
    }

    /// A file that was not copied stays itself.
    pub(crate) fn inode(&self, inode: Inode) -> Inode {
        let on_device = self.device(inode.device).map(|device| Inode { device, ..inode });
        on_device.or_else(|| self.inodes.get(&inode).copied()).unwrap_or(inode)
    }
}

fn refuse<T>(what: impl AsRef<str>) -> Result<T, Failure> {
    Err(Failure::Refused(format!("cannot copy {}", what.as_ref())))
}

/// A number that the kernel has printed.
fn number(text: &str, radix: u32) -> io::Result<u64> {
    u64::from_str_radix(text.trim(), radix)
        .map_err(|_| io::Error::other(format!("/proc has {text:?} in place of a number")))
}
