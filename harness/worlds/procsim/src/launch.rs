//! Starts the first program of a host, in new PID, mount and IPC namespaces.
//!
//! That takes three processes. The first enters the host's namespaces and waits. The second is process 1 of the new PID namespace. It is
//! not traced and does nothing: it ignores SIGCHLD, so the kernel reaps orphans at once, and it ends when the simulation closes a pipe,
//! also by being killed. The third is traced, and becomes the program.

pub(crate) mod guest;

use std::fs::File;
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, IntoRawFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use nix::sys::personality::{self, Persona};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::stat::{Mode, umask};
use nix::sys::{prctl, ptrace};
use nix::unistd::{Pid, setpgid};
use rustix::fs::{OFlags, openat};
use rustix::thread::{CapabilitySet, CapabilitySets, configure_capability_in_ambient_set, set_capabilities};

use crate::namespaces::Namespaces;
use crate::software::Software;
use crate::tracee::{Stop, Tracee};
use crate::{filter, sys};

/// The same on every machine, because programs size tables by them.
const LIMITS: [(Resource, u64); 3] =
    [(Resource::RLIMIT_CORE, 0), (Resource::RLIMIT_NOFILE, 16_384), (Resource::RLIMIT_STACK, 8 << 20)];

/// A descriptor that `prepare` leaves to the program gets a number above this. A lower one would depend on what the simulation has open,
/// and would change the numbers of the program's own.
const PASSED_DESCRIPTOR_MIN: i32 = 128;

/// The path by which programs open their vDSO: process 1 has it open.
pub(crate) const VDSO_PATH: &[u8] = b"/proc/1/fd/1\0";

/// The first program of a host.
pub struct Program<'a> {
    pub command: Command,
    pub role: Role,
    /// Runs before the program, in its mount namespace and with all capabilities. It decides which files the program can change.
    pub prepare: &'a dyn Fn(&mut Command) -> io::Result<()>,
}

/// Whether the first program of a host is subject to the faults of its clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Ordinary,
    /// It records what the programs do that it starts, so its own process reads the correct time.
    Observer,
}

/// The processes that keep a host's PID namespace. Its traced processes must have been reaped before it is dropped.
#[derive(Debug)]
pub(crate) struct Boot {
    child: Pid,
    lifeline: Option<PipeWriter>,
}

/// What the three processes get from the simulation.
struct Launch<'a> {
    program: Program<'a>,
    software: Software,
    vdso: &'a OwnedFd,
    /// For the program's process id, and for errors. Each process closes it last.
    report: PipeWriter,
    /// Has a byte when the program is traced.
    traced: PipeReader,
    /// Is closed to end process 1.
    lifeline: PipeReader,
    machine_proc: File,
    /// For a stub: the id that the newest thread of the original has.
    last_id: Option<i32>,
}

/// Tries whether this machine can run simulations.
pub fn check() -> io::Result<()> {
    let namespaces = Namespaces::create("check", Ipv4Addr::new(10, 0, 0, 1), Software::Machine)?;
    let mut command = Command::new("sh");
    command.args(["-c", ":"]);
    let vdso = crate::vdso::Vdso::new()?;
    let (boot, tracee) =
        start(&namespaces, vdso.file(), Program { command, role: Role::Ordinary, prepare: &|_| Ok(()) })?;
    tracee.kill();
    reap(tracee.tid());
    drop(boot);
    Ok(())
}

/// Returns the program's thread, stopped in its `execve`.
pub(crate) fn start(
    namespaces: &Namespaces,
    vdso: &OwnedFd,
    program: Program<'_>,
) -> io::Result<(Boot, Tracee)> {
    launch(namespaces, vdso, program, None)
}

/// The same for the stub from which a snapshot builds its processes. It keeps the capability to choose ids, and has no seccomp filter.
pub(crate) fn start_stub(
    namespaces: &Namespaces,
    vdso: &OwnedFd,
    command: Command,
    prepare: &dyn Fn(&mut Command) -> io::Result<()>,
    last_id: i32,
) -> io::Result<(Boot, Tracee)> {
    launch(namespaces, vdso, Program { command, role: Role::Ordinary, prepare }, Some(last_id))
}

fn launch(
    namespaces: &Namespaces,
    vdso: &OwnedFd,
    program: Program<'_>,
    last_id: Option<i32>,
) -> io::Result<(Boot, Tracee)> {
    let name = program.command.get_program().display().to_string();
    let (mut reports, report) = io::pipe()?;
    let (traced, mut traced_writer) = io::pipe()?;
    let (lifeline, lifeline_writer) = io::pipe()?;
    let launch = Launch {
        program,
        software: namespaces.software,
        vdso,
        report,
        traced,
        lifeline,
        machine_proc: File::open("/proc")?,
        last_id,
    };
    let child = sys::fork(|| {
        // With a copy of this end, the program would wait forever for a tracer that was killed.
        let _ = nix::unistd::close(traced_writer.as_raw_fd());
        launch.run(namespaces)
    })?;
    let boot = Boot { child, lifeline: Some(lifeline_writer) };
    let mut pid = [0; 4];
    reports.read_exact(&mut pid)?;
    let pid = Pid::from_raw(i32::from_ne_bytes(pid));
    if pid.as_raw() != 0 {
        let options = ptrace::Options::PTRACE_O_TRACESECCOMP
            | ptrace::Options::PTRACE_O_TRACESYSGOOD
            | ptrace::Options::PTRACE_O_TRACEEXEC
            | ptrace::Options::PTRACE_O_TRACECLONE
            | ptrace::Options::PTRACE_O_TRACEFORK
            | ptrace::Options::PTRACE_O_TRACEVFORK
            | ptrace::Options::PTRACE_O_EXITKILL;
        ptrace::seize(pid, options)
            .map_err(|errno| io::Error::other(format!("cannot use ptrace: {errno}")))?;
        traced_writer.write_all(&[0])?;
        let mut tracee = Tracee::new(pid);
        loop {
            match tracee.wait_without_limit()? {
                Stop::Exec => {
                    // Until the pipe ends, the other two processes have copies of our descriptors, which keep files open.
                    reports.read_to_end(&mut Vec::new())?;
                    return Ok((boot, tracee));
                }
                Stop::Ended(_) => break,
                _ => tracee.resume(0)?,
            }
        }
    }
    drop(boot);
    let mut error = String::new();
    reports.read_to_string(&mut error)?;
    Err(io::Error::other(format!("cannot start {name}: {}", error.trim_matches('\0'))))
}

/// Waits until a child or a traced thread has ended, and returns its wait status.
pub(crate) fn reap(pid: Pid) -> Option<i32> {
    loop {
        match sys::wait(pid) {
            Ok(status) if libc::WIFSTOPPED(status) => {}
            Ok(status) => return Some(status),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(_) => return None,
        }
    }
}

impl Drop for Boot {
    fn drop(&mut self) {
        drop(self.lifeline.take());
        reap(self.child);
    }
}

impl Launch<'_> {
    /// The first process.
    fn run(mut self, namespaces: &Namespaces) -> i32 {
        let Ok(report) = self.report.try_clone() else { return libc::EXIT_FAILURE };
        reporting(&report, || {
            sys::reset_signal_actions(None);
            // The terminal and its signals are for the simulation. A new session would do the same, but it gets a scheduling group
            // of its own (sched(7), autogroup), which makes each context switch slower.
            sys::leave_terminal()?;
            setpgid(Pid::from_raw(0), Pid::from_raw(0))?;
            namespaces.enter()?;
            unshare(CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWIPC)?;
            let init = sys::fork(|| reporting(&report, || self.run_init()))?;
            sys::close_all_but(&[report.as_raw_fd()]);
            sys::close_all_but(&[]);
            reap(init);
            sys::exit(libc::EXIT_SUCCESS)
        })
    }

    /// Process 1.
    fn run_init(&mut self) -> io::Result<()> {
        let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
        mount(Some("proc"), "/proc", Some("proc"), flags, None::<&str>)?;
        sys::close_all_on_exec()?;
        umask(Mode::from_bits_truncate(0o022));
        while self.machine_proc.try_clone()?.into_raw_fd() < PASSED_DESCRIPTOR_MIN {}
        (self.program.prepare)(&mut self.program.command)?;
        // The program starts when this pipe is closed, after process 1 has put its vDSO in place.
        let (mut ready, ready_writer) = io::pipe()?;
        let report = self.report.try_clone()?;
        sys::fork(|| {
            reporting(&report, || {
                nix::unistd::close(ready_writer.as_raw_fd())?;
                ready.read_to_end(&mut Vec::new())?;
                self.run_program()
            })
        })?;
        sys::reset_signal_actions(Some(libc::SIGCHLD));
        // Programs can open the descriptors of process 1 only if it has no capability that they lack.
        let none = CapabilitySet::empty();
        set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none })?;
        nix::unistd::dup2_stdin(&self.lifeline)?;
        nix::unistd::dup2_stdout(self.vdso)?;
        sys::close_all_but(&[libc::STDIN_FILENO, libc::STDOUT_FILENO, report.as_raw_fd()]);
        sys::close_all_but(&[libc::STDIN_FILENO, libc::STDOUT_FILENO]);
        let _ = rustix::io::read(rustix::stdio::stdin(), &mut [0]);
        sys::exit(libc::EXIT_SUCCESS)
    }

    /// The third process. It returns only if it fails.
    fn run_program(&mut self) -> io::Result<()> {
        let pid = rustix::fs::readlinkat(&self.machine_proc, "self", Vec::new())?;
        let pid: i32 = pid.to_string_lossy().parse().map_err(io::Error::other)?;
        self.report.write_all(&pid.to_ne_bytes())?;
        self.traced.read_exact(&mut [0])?;
        setpgid(Pid::from_raw(0), Pid::from_raw(0))?;
        for (resource, wanted) in LIMITS {
            let limit = wanted.min(getrlimit(resource)?.1);
            setrlimit(resource, limit, limit)?;
        }
        personality::set(Persona::ADDR_NO_RANDOMIZE)?;
        prctl::set_no_new_privs()?;
        match self.last_id {
            None => {
                keep(first_capabilities(self.software))?;
                sys::install_seccomp_filter(&filter::instructions(self.software))?;
            }
            Some(last_id) => self.become_stub(last_id)?,
        }
        Err(self.program.command.exec())
    }

    fn become_stub(&self, last_id: i32) -> io::Result<()> {
        // The file is about the writer's namespace. The host's own `/proc` may be read-only.
        let file =
            openat(&self.machine_proc, "sys/kernel/ns_last_pid", OFlags::WRONLY, rustix::fs::Mode::empty())?;
        File::from(file).write_all(last_id.to_string().as_bytes())?;
        keep(first_capabilities(self.software) | CapabilitySet::CHECKPOINT_RESTORE)
    }
}

/// What the first program of a host may do, and its descendants until they enter the root directory.
pub(crate) const fn first_capabilities(software: Software) -> CapabilitySet {
    if software.root().is_some() { CapabilitySet::SYS_CHROOT } else { CapabilitySet::empty() }
}

/// Leaves these capabilities to the next program.
fn keep(kept: CapabilitySet) -> io::Result<()> {
    if kept.is_empty() {
        return Ok(());
    }
    set_capabilities(None, CapabilitySets { effective: kept, permitted: kept, inheritable: kept })?;
    Ok(kept.iter().try_for_each(|capability| configure_capability_in_ambient_set(capability, true))?)
}

/// Runs `work` in a child process, and returns its exit code. An error goes to `report`, after a process id of 0.
fn reporting(mut report: &PipeWriter, work: impl FnOnce() -> io::Result<()>) -> i32 {
    let Err(error) = work() else { return libc::EXIT_SUCCESS };
    let _ = report.write_all(format!("\0\0\0\0{error}").as_bytes());
    libc::EXIT_FAILURE
}
