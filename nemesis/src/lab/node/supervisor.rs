//! The supervisor: process 1 of one node. It starts the server, reaps orphans, and signals all processes of the node when the engine asks.
//!
//! Signals reach all processes of the node (see [`processes`]), including daemons that have left every group and session. Without a namespace of
//! its own the supervisor is not process 1, and does the same for the processes below it. When the server ends, the node ends: the
//! supervisor kills all processes that the server has left behind.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Instant;

use calls::Interceptor;
use clocks::Clock;
use disks::CallForwarder;
use nemesis_policy::node_files::{Files, Users};
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl::set_child_subreaper;
use nix::sys::signal::Signal;
use nix::sys::socket::{AddressFamily, SockaddrLike, UnixAddr, getsockname};
use nix::unistd::{Pid, dup2_stdin, sethostname, setsid};

use super::boot_id::set_boot_id;
use super::connections;
use super::cpu_throttle::CpuThrottle;
use super::messages::{Report, Request, UNLIMITED};
use super::mounts::FileView;
use super::processes;
use super::rlimits::{Resource, Rlimits};
use super::users::EmulatedUsers;
use crate::lab::error::named;
use crate::lab::sandbox::capabilities;
use crate::lab::sandbox::init::make_mounts;
use crate::lab::sandbox::isolation::is_first_process;
use crate::lab::sandbox::reaper::{reap, reap_all};
use crate::lab::sandbox::signals::{Signals, expect_children};
use crate::programs::Variables;

/// Runs the supervisor of a node; its standard input is a socket to the engine. `None` when the lab did not start it.
pub(crate) fn run(args: &[OsString]) -> Option<u8> {
    let (name, args) = args.split_first()?;
    let (clock, args) = args.split_first()?;
    let (boot_id, args) = args.split_first()?;
    let (disk, args) = args.split_first()?;
    let (files, args) = Files::of_arguments(args)?;
    let (program, args) = args.split_first()?;
    let engine = take_engine()?;
    let mut server = Command::new(program);
    server.args(args).stdin(Stdio::null());
    if files != Files::Shared {
        server.env_clear().envs(Variables::carried().unwrap_or_default().0);
    }
    let clock = clock.to_str()?.parse().ok().map(Clock::inherited);
    let disk = (!disk.is_empty()).then(|| CallForwarder::open(Path::new(disk)));
    let last = match start(name, boot_id.to_str()?, &files, clock, disk, &mut server) {
        Ok(mut supervisor) => {
            let last = supervisor.supervise(&engine);
            // The kernel kills what is left in a namespace of its own.
            if !is_first_process() {
                processes::kill();
            }
            last
        }
        Err(error) => Some(Report::Failed(error.to_string())),
    };
    if let Some(report) = last {
        // If this fails, the engine has ended, and this process is about to.
        let _ = report.send(&engine);
    }
    Some(0)
}

/// The socket that is our standard input; `None` when that is something else.
fn take_engine() -> Option<UnixStream> {
    let address: UnixAddr = getsockname(libc::STDIN_FILENO).ok()?;
    if address.family() != Some(AddressFamily::Unix) {
        return None;
    }
    let engine = io::stdin().as_fd().try_clone_to_owned().ok()?;
    dup2_stdin(File::open("/dev/null").ok()?).ok()?;
    Some(UnixStream::from(engine))
}

struct Supervisor {
    signals: Signals,
    server: Pid,
    /// The processes that are part of this program, and not of the server.
    ours: ProcessScope,
    is_paused: bool,
    /// Set if its CPU is throttled.
    throttle: Option<CpuThrottle>,
    rlimits: Rlimits,
}

/// The processes of a node that belong to the lab's own program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ProcessScope {
    None,
    /// The tracer of its clock, which is our child.
    Tracer,
    /// All that run the supervisor's own program.
    SameProgram,
}

/// Makes the node's own namespaces, if it has any, and starts its server, with this clock if it has one of its own. An empty `boot_id`
/// stands for the machine's.
fn start(
    name: &OsString,
    boot_id: &str,
    files: &Files,
    clock: Option<io::Result<Clock>>,
    disk: Option<io::Result<CallForwarder>>,
    server: &mut Command,
) -> io::Result<Supervisor> {
    expect_children()?;
    setsid()?;
    if is_first_process() {
        unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWUTS | CloneFlags::CLONE_NEWIPC)?;
        make_mounts()?;
        sethostname(name)?;
        if !boot_id.is_empty() {
            set_boot_id(boot_id)?;
        }
        files.apply(server)?;
        capabilities::give_up()?;
    } else {
        set_child_subreaper(true)?;
        files.apply_without_mounts(server)?;
    }
    let ours = match &clock {
        _ if files.has_supervisor_only() => ProcessScope::SameProgram,
        Some(_) => ProcessScope::Tracer,
        None => ProcessScope::None,
    };
    let mut interceptors: Vec<Box<dyn Interceptor + Send>> = Vec::new();
    if let Some(disk) = disk {
        interceptors.push(Box::new(disk?));
    }
    let emulates_users = files.root().is_some_and(|root| root.users == Users::Emulated);
    if emulates_users {
        interceptors.push(Box::<EmulatedUsers>::default());
    }
    let pid = |server: Child| Pid::from_raw(server.id().cast_signed());
    let started = match clock {
        // The supervisor's child is the tracer of the clock then. It ends as the server does.
        Some(clock) => clocks::spawn_with(&clock?, server, Some(&interceptors)),
        None if interceptors.is_empty() => server.spawn().map(pid),
        None if emulates_users => calls::spawn(interceptors, server).map(pid),
        None => spawn_with_disk(server, interceptors).map(pid),
    };
    let server = started.map_err(named(Path::new(server.get_program())))?;
    let signals = Signals::take(&[Signal::SIGCHLD])?;
    let rlimits = Rlimits::default();
    Ok(Supervisor { signals, server, ours, is_paused: false, throttle: None, rlimits })
}

/// Starts a server that uses the machine's clock, and can do without the forwarder of its disk.
fn spawn_with_disk(server: &mut Command, disk: Vec<Box<dyn Interceptor + Send>>) -> io::Result<Child> {
    match calls::spawn(disk, server) {
        Err(error) if error.kind() == io::ErrorKind::ResourceBusy => {
            eprintln!(
                "tribunal: sync and syncfs do not reach this node's disk, because another seccomp listener is installed"
            );
            server.spawn()
        }
        started => started,
    }
}

impl Supervisor {
    /// Supervises the node until its end, and returns the last report.
    fn supervise(&mut self, engine: &UnixStream) -> Option<Report> {
        Report::Ready.send(engine).ok()?;
        loop {
            if let Some(status) = self.servers_status(reap()) {
                return Some(Report::Exited(status));
            }
            let limit = self.throttle_step();
            let mut sources = [
                PollFd::new(self.signals.as_fd(), PollFlags::POLLIN),
                PollFd::new(engine.as_fd(), PollFlags::POLLIN),
            ];
            match poll(&mut sources, limit) {
                Ok(_) | Err(Errno::EINTR) => {}
                Err(_) => return None,
            }
            while self.signals.next().is_some() {}
            if sources[1].any() == Some(true) {
                let request = Request::receive(engine).ok()?;
                self.execute(request);
                Report::Done.send(engine).ok()?;
                if request == Request::Kill {
                    return self.servers_status(reap_all()).map(Report::Exited);
                }
            }
        }
    }

    fn execute(&mut self, request: Request) {
        match request {
            Request::Stop => {
                self.is_paused = true;
                processes::send(Signal::SIGSTOP);
            }
            Request::Continue => {
                self.is_paused = false;
                self.throttle = self.throttle.map(|throttle| throttle.again(Instant::now()));
                processes::send(Signal::SIGCONT);
            }
            Request::PowerOff => {
                self.execute(Request::Stop);
                connections::abort_on_close();
            }
            Request::Terminate => processes::send(Signal::SIGTERM),
            Request::TerminateWatcher => {
                for (pid, process) in processes::others() {
                    if self.ours.includes(pid, &process, self.server.as_raw().cast_unsigned()) {
                        // A process that has ended meanwhile needs no signal.
                        let _ = nix::sys::signal::kill(Pid::from_raw(pid.cast_signed()), Signal::SIGTERM);
                    }
                }
            }
            Request::Kill => processes::send(Signal::SIGKILL),
            Request::Run(percent) => {
                let percent = u32::try_from(percent).ok().filter(|percent| *percent < 100);
                self.throttle = percent.map(|percent| CpuThrottle::begin(percent, Instant::now()));
                if !self.is_paused {
                    processes::send(Signal::SIGCONT);
                }
            }
            Request::Memory(more) => self.allow(Resource::Memory, more),
            Request::Descriptors(more) => self.allow(Resource::Descriptors, more),
        }
    }

    /// Stops and continues the processes of a throttled node. Returns the time until the next change.
    fn throttle_step(&mut self) -> PollTimeout {
        if self.is_paused {
            return PollTimeout::NONE;
        }
        let Some(throttle) = &mut self.throttle else { return PollTimeout::NONE };
        let now = Instant::now();
        throttle.next(now).into_iter().for_each(processes::send);
        throttle.wait(now)
    }

    fn allow(&mut self, resource: Resource, more: u64) {
        let ours = self.ours;
        let server = self.server.as_raw().cast_unsigned();
        match more {
            UNLIMITED => self.rlimits.restore(resource),
            more => self.rlimits.lower(resource, more, |pid, process| ours.includes(pid, process, server)),
        }
    }

    /// How the server ended, if it is one of these processes. Reads the whole list, so that all of them are reaped.
    fn servers_status(&self, ended: impl Iterator<Item = (Pid, ExitStatus)>) -> Option<ExitStatus> {
        ended.filter(|(child, _)| *child == self.server).map(|(_, status)| status).last()
    }
}

impl ProcessScope {
    /// Whether the process with this directory of `/proc` is one of them. `child` is the supervisor's.
    fn includes(self, pid: u32, process: &Path, child: u32) -> bool {
        match self {
            Self::None => false,
            Self::Tracer => pid == child,
            Self::SameProgram => {
                fs::read_link(process.join("exe")).ok() == fs::read_link("/proc/self/exe").ok()
            }
        }
    }
}
