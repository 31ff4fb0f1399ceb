//! Init: process 1 inside the lab. It reaps orphans, forwards signals to the engine, and ends everything when the lifeline closes or the
//! engine ends. It is not the engine itself, because a process that reaps every child cannot also wait for a child of its own.

use std::ffi::OsString;
use std::io;
use std::os::fd::AsFd;
use std::process::ExitStatus;

use nix::errno::Errno;
use nix::mount::{MsFlags, mount};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, sethostname};

use super::lifeline::{Failure, Instruction, Lifeline, Step};
use super::reaper::{exit_code, reap};
use super::role;
use super::signals::{Signals, die_with, expect_children};

/// What a process sees as its parent's id when the parent is outside its PID namespace.
const OUTSIDE: Pid = Pid::from_raw(0);

/// Init's exit code when the lifeline closed. No process is left to read it.
pub(crate) const ABANDONED: u8 = 255;

/// Runs init and returns the engine's code.
pub(crate) fn run(lifeline: &Lifeline, engine: &[OsString]) -> Result<u8, Failure> {
    die_with(OUTSIDE).map_err(Failure::at(Step::Spawn))?;
    make_mounts().map_err(Failure::at(Step::Mounts))?;
    sethostname("lab").map_err(Failure::at(Step::Namespaces))?;
    expect_children().map_err(Failure::at(Step::Spawn))?;
    let engine = role::this_program().args(engine).spawn().map_err(Failure::at(Step::Spawn))?;
    let engine = Pid::from_raw(engine.id().cast_signed());
    let signals = Signals::take(&[Signal::SIGCHLD]).map_err(Failure::at(Step::Spawn))?;
    let status = watch(lifeline, &signals, engine).map_err(Failure::at(Step::Spawn))?;
    Ok(status.map_or(ABANDONED, exit_code))
}

/// Hides the mounts from outside, and makes /proc show the processes of this namespace.
pub(crate) fn make_mounts() -> io::Result<()> {
    let nothing = None::<&str>;
    mount(nothing, "/", nothing, MsFlags::MS_REC | MsFlags::MS_PRIVATE, nothing)?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("proc"), "/proc", Some("proc"), flags, nothing)?;
    Ok(())
}

/// Waits for the engine's end; `None` when the lifeline closed before.
pub(crate) fn watch(lifeline: &Lifeline, signals: &Signals, engine: Pid) -> io::Result<Option<ExitStatus>> {
    loop {
        if let Some((_, status)) = reap().find(|(child, _)| *child == engine) {
            return Ok(Some(status));
        }
        let mut sources = [
            PollFd::new(signals.as_fd(), PollFlags::POLLIN),
            PollFd::new(lifeline.as_fd(), PollFlags::POLLIN),
        ];
        match poll(&mut sources, PollTimeout::NONE) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(error) => return Err(error.into()),
        }
        while signals.next().is_some() {}
        if sources[1].any() == Some(true) {
            match lifeline.receive_order() {
                // If the engine has just ended, the loop finds that out above.
                Ok(Instruction::Signal(signal)) => drop(kill(engine, signal)),
                Ok(Instruction::Mapped) => {}
                Err(_) => return Ok(None),
            }
        }
    }
}
