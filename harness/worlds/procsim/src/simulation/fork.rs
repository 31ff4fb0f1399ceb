//! Forks the process that runs a simulation, and gives the child copies of all hosts.

use std::fs;
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::{AsRawFd, BorrowedFd};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;
use std::rc::Rc;

use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::Signal;
use nix::unistd::{Pid, getppid};

use super::Simulation;
use crate::HostId;
use crate::cpu::Pin;
use crate::disk::Disk;
use crate::launch::reap;
use crate::snapshot::{Budget, Context, Failure, Image, own_descriptors};
use crate::sys::{self, Ticker};

// The first byte of what the child reports. A reason follows the last two.
const COPIED: u8 = b'C';
const REFUSED: u8 = b'R';
const BROKEN: u8 = b'B';

/// On which side of [`Simulation::fork`] a process is.
#[derive(Debug)]
pub enum Forked {
    /// The simulation is unchanged. The caller waits for the child process with this id.
    Parent(rustix::process::Pid),
    /// The simulation has copies of all programs and files, and shares nothing with the parent's.
    Child,
    /// A host has something that cannot be copied, as this text says. The simulation is unchanged, and there is no child.
    Refused(String),
}

/// What the owner of a simulation has given to its hosts.
#[derive(Clone, Copy)]
pub struct Surroundings<'a> {
    /// Does for a host that runs what [`Program::prepare`](crate::Program::prepare) did when it was started.
    pub prepare: &'a dyn Fn(HostId, &mut Command) -> io::Result<()>,
    /// The owner's ends of pipes that are meant for a host. Those whose other end a program has open need not be listed.
    pub pipes: &'a [(HostId, BorrowedFd<'a>)],
}

impl Simulation {
    /// Forks this process, which must have one thread. Both go on exactly as this one would have. The child dies with its parent.
    ///
    /// In the child, all descriptors of the hosts' files and pipes refer to their copies, and so do the paths from [`Self::storage`].
    /// The writers and readers of the trace are inherited as they are.
    ///
    /// # Errors
    /// When the machine lacks resources. The simulation cannot go on then.
    pub fn fork(&mut self, surroundings: Surroundings<'_>) -> io::Result<Forked> {
        match self.try_fork(surroundings) {
            Ok(forked) => Ok(forked),
            Err(Failure::Refused(reason)) => Ok(Forked::Refused(reason)),
            Err(Failure::Broken(error)) => Err(error),
        }
    }

    /// Takes a CPU again, after [`Self::fork`] has left it to the children.
    pub(super) fn pin(&mut self) -> io::Result<()> {
        if self.pin.is_none() {
            self.pin = Some(Pin::new()?);
            let mut threads = self.hosts.iter().flat_map(|host| host.threads.values());
            threads.try_for_each(|thread| crate::cpu::follow(thread.tracee.tid()))?;
        }
        Ok(())
    }

    fn try_fork(&mut self, surroundings: Surroundings<'_>) -> Result<Forked, Failure> {
        if fs::read_dir("/proc/self/task")?.count() != 1 {
            return Err(Failure::Refused("cannot fork a process that has several threads".to_owned()));
        }
        let mut images = Vec::new();
        for host in &mut self.hosts {
            host.disk.iter_mut().try_for_each(Disk::queue_notifications).map_err(Failure::Broken)?;
            let image = match host.image.take() {
                Some(image) => image,
                None => Rc::new(Image::of(host).map_err(|failure| failure.on(&host.name))?),
            };
            images.push(Rc::clone(host.image.insert(image)));
        }
        let (reader, writer) = io::pipe()?;
        self.set_dumpable(&images, 1)?;
        self.pin = None;
        let parent = Pid::this();
        let forked = match sys::snapshot::fork_and_return() {
            Ok(None) => {
                drop(reader);
                self.become_copy(&images, surroundings, parent, writer);
                return Ok(Forked::Child);
            }
            Ok(Some(child)) => {
                drop(writer);
                wait_for_copy(child, reader)
            }
            Err(error) => Err(error.into()),
        };
        self.set_dumpable(&images, 0)?;
        forked
    }

    fn set_dumpable(&mut self, images: &[Rc<Image>], dumpable: u64) -> Result<(), Failure> {
        self.hosts.iter_mut().zip(images).try_for_each(|(host, image)| image.set_dumpable(host, dumpable))
    }

    /// Returns only if the copy is complete. Until then, a destructor could kill the parent's programs.
    fn become_copy(
        &mut self,
        images: &[Rc<Image>],
        surroundings: Surroundings<'_>,
        parent: Pid,
        mut report: PipeWriter,
    ) {
        if set_pdeathsig(Signal::SIGKILL).is_err() || getppid() != parent {
            sys::exit(libc::EXIT_FAILURE);
        }
        let (kind, reason) = match catch_unwind(AssertUnwindSafe(|| self.copy_hosts(images, surroundings))) {
            Ok(Ok(())) => (COPIED, String::new()),
            Ok(Err(Failure::Refused(reason))) => (REFUSED, reason),
            Ok(Err(Failure::Broken(error))) => (BROKEN, error.to_string()),
            Err(_) => (BROKEN, "it has panicked".to_owned()),
        };
        let reported = report.write_all(&[&[kind], reason.as_bytes()].concat());
        if reported.is_err() || kind != COPIED {
            sys::exit(libc::EXIT_FAILURE);
        }
    }

    fn copy_hosts(&mut self, images: &[Rc<Image>], surroundings: Surroundings<'_>) -> Result<(), Failure> {
        let mut own = own_descriptors()?;
        // A child has none of its parent's timers.
        std::mem::forget(std::mem::replace(&mut self.watchdog, Ticker::new()?));
        self.pin = Some(Pin::new()?);
        let mut budget = Budget::new();
        let mut copies = Vec::new();
        for (host, image) in self.hosts.iter().zip(images) {
            let pipes = surroundings.pipes.iter().filter(|(id, _)| *id == host.id);
            let context = Context {
                prepare: &|command| (surroundings.prepare)(host.id, command),
                pipes: pipes.map(|(_, pipe)| pipe.as_raw_fd()).collect(),
                own: &mut own,
                budget: &mut budget,
            };
            // To drop one would wait for its programs.
            copies.push(std::mem::ManuallyDrop::new(
                image.copy(host, context).map_err(|failure| failure.on(&host.name))?,
            ));
        }
        self.shared
            .hardware_rng
            .forget_devices(|device| self.hosts.iter().any(|host| host.devices.is_storage(device)));
        for (host, copy) in self.hosts.iter_mut().zip(copies) {
            host.adopt(std::mem::ManuallyDrop::into_inner(copy))?;
        }
        Ok(())
    }
}

/// When the pipe ends, the child has closed all that it had of the originals.
fn wait_for_copy(child: Pid, mut reader: PipeReader) -> Result<Forked, Failure> {
    let mut report = Vec::new();
    reader.read_to_end(&mut report).map_err(Failure::Broken)?;
    if report == [COPIED] {
        return Ok(Forked::Parent(
            rustix::process::Pid::from_raw(child.as_raw()).expect("a process id is positive"),
        ));
    }
    reap(child);
    let reason = String::from_utf8_lossy(report.get(1..).unwrap_or(b"it was killed")).into_owned();
    Err(match report.first() {
        Some(&REFUSED) => Failure::Refused(reason),
        _ => Failure::Broken(io::Error::other(format!(
            "the process that copies a simulation has failed: {reason}"
        ))),
    })
}
