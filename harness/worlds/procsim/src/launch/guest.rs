//! Starts a program in the namespaces of a host that runs.
//!
//! The first process enters the namespaces. The second is in the host's PID namespace, and ends at once, so that process 1 adopts the
//! third. That one is traced, and becomes the program.

use std::fs::File;
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::sched::{CloneFlags, setns};
use nix::sys::personality::{self, Persona};
use nix::sys::ptrace::{self, Options};
use nix::sys::resource::{getrlimit, setrlimit};
use nix::unistd::{Pid, chdir, chroot, setpgid};

use super::{LIMITS, reap, reporting};
use crate::software::Software;
use crate::tracee::{Stop, Tracee};
use crate::{filter, sys};

/// In the order in which they must be entered.
const NAMESPACES: [&str; 6] = ["user", "net", "uts", "ipc", "pid", "mnt"];

const OPTIONS: Options = Options::PTRACE_O_TRACESECCOMP
    .union(Options::PTRACE_O_TRACESYSGOOD)
    .union(Options::PTRACE_O_TRACEEXEC)
    .union(Options::PTRACE_O_TRACECLONE)
    .union(Options::PTRACE_O_TRACEFORK)
    .union(Options::PTRACE_O_TRACEVFORK)
    .union(Options::PTRACE_O_EXITKILL);

/// Starts `command` in the namespaces of the process `beside`, and in the root directory of its image. Returns its thread, stopped in its `execve`.
pub(crate) fn start(beside: Pid, software: Software, mut command: Command) -> io::Result<Tracee> {
    let name = command.get_program().display().to_string();
    let open = |kind| File::open(format!("/proc/{beside}/ns/{kind}"));
    let namespaces: Vec<File> = NAMESPACES.into_iter().map(open).collect::<io::Result<_>>()?;
    let machine_proc = File::open("/proc")?;
    let (mut reports, report) = io::pipe()?;
    let (traced, mut traced_writer) = io::pipe()?;
    let child = sys::fork(|| {
        reporting(&report, || {
            // With a copy of this end, the program would wait forever for a tracer that was killed.
            nix::unistd::close(traced_writer.as_raw_fd())?;
            sys::reset_signal_actions(None);
            sys::leave_terminal()?;
            for namespace in &namespaces {
                setns(namespace, CloneFlags::empty())?;
            }
            let program = || {
                reporting(&report, || run_program(&mut command, software, &machine_proc, &report, &traced))
            };
            reap(sys::fork(|| reporting(&report, || sys::fork(program).map(drop)))?);
            Ok(())
        })
    })?;
    drop(report);
    reap(child);
    let mut pid = [0; 4];
    reports.read_exact(&mut pid)?;
    let pid = Pid::from_raw(i32::from_ne_bytes(pid));
    if pid.as_raw() != 0 {
        let mut tracee = Tracee::new(pid);
        if let Err(errno) = ptrace::seize(pid, OPTIONS) {
            tracee.kill();
            return Err(io::Error::other(format!("cannot use ptrace: {errno}")));
        }
        traced_writer.write_all(&[0])?;
        loop {
            match tracee.wait_without_limit()? {
                Stop::Exec => return Ok(tracee),
                Stop::Ended(_) => break,
                _ => tracee.resume(0)?,
            }
        }
    }
    let mut error = String::new();
    reports.read_to_string(&mut error)?;
    Err(io::Error::other(format!("cannot start {name}: {}", error.trim_matches('\0'))))
}

/// The third process. It returns only if it fails.
fn run_program(
    command: &mut Command,
    software: Software,
    machine_proc: &File,
    mut report: &PipeWriter,
    mut traced: &PipeReader,
) -> io::Result<()> {
    let pid = rustix::fs::readlinkat(machine_proc, "self", Vec::new())?;
    let pid: i32 = pid.to_string_lossy().parse().map_err(io::Error::other)?;
    report.write_all(&pid.to_ne_bytes())?;
    traced.read_exact(&mut [0])?;
    sys::close_all_on_exec()?;
    setpgid(Pid::from_raw(0), Pid::from_raw(0))?;
    for (resource, wanted) in LIMITS {
        let limit = wanted.min(getrlimit(resource)?.1);
        setrlimit(resource, limit, limit)?;
    }
    if let Some(root) = software.root() {
        chroot(root.path)?;
        chdir("/")?;
    }
    personality::set(Persona::ADDR_NO_RANDOMIZE)?;
    nix::sys::prctl::set_no_new_privs()?;
    sys::install_seccomp_filter(&filter::instructions(software))?;
    Err(command.exec())
}
