//! Enters the lab from outside: starts the chain of processes, maps its ids, forwards signals and waits for the engine's exit code.
//!
//! ```text
//! outer      the command line: this file
//!   gate     makes the namespaces                                    dies with outer
//!     init   process 1 inside: mounts, reaps, watches the lifeline   dies with gate, or when the lifeline closes
//!       engine   the harness: opens the lab                          dies with init
//!         supervisor   process 1 of a node: pauses, kills, reaps     dies with init, or with the engine
//!           server, and whatever it has started                      dies with its supervisor
//! ```
//!
//! The kernel ends a PID namespace with its first process, and network namespaces, mounts and TUN devices with their last user. None of
//! them is ever bound to a file, so there is nothing to clean up, no matter which process is killed and when.

pub(super) mod capabilities;
pub(super) mod entry;
pub(super) mod environment;
mod idmap;
pub(super) mod init;
pub(super) mod isolation;
mod launcher;
mod lifeline;
pub(super) mod reaper;
pub(super) mod role;
pub(super) mod signals;
mod subreaper;

use std::ffi::OsString;
use std::fs;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{self, Child, ExitStatus};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::Signal;
use nix::unistd::Pid;

use self::lifeline::{Failure, Instruction, Lifeline, Progress, Step};
use self::reaper::exit_code;
use self::role::Role;
use self::signals::{Signals, expect_children};
use super::doctor::feature::Feature;
use super::doctor::missing::MissingFeature;
use super::error::LabError;

/// How long the rest of the chain may take to end after its upper part was killed.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

/// The signals that end a run. After the first the engine still writes its results; the second kills it.
const TERMINATION_SIGNALS: [Signal; 3] = [Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP];

/// Whether one of them has arrived. Signals are for the whole process.
static TERMINATION_REQUESTED: AtomicBool = AtomicBool::new(false);

/// What runs inside: the calling executable again, with other arguments.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EngineCommand {
    pub args: Vec<OsString>,
    /// Added to the environment of the caller.
    pub env: Vec<(OsString, OsString)>,
}

/// Runs the engine in namespaces of its own and returns its exit code, or 128 and the number of the signal that killed it.
///
/// Blocks until everything inside has ended. The engine inherits the standard streams, but it is in a process group of its own, so that it
/// gets Ctrl-C only through this process: it may write to a terminal and must not read from it. The first SIGINT or SIGTERM is passed on to
/// the engine (SIGHUP as SIGTERM), the second one kills everything.
///
/// Where the machine allows no namespaces, the engine shares its network and processes, and fewer faults are possible.
///
/// # Errors
/// When the caller has more than one thread, or when the chain could not be started. The engine did not run then.
pub fn confine(engine: &EngineCommand) -> Result<u8, LabError> {
    match confine_to_namespaces(engine) {
        Err(LabError::Missing(missing)) if missing.part.is_for_separation() => share(engine, &missing),
        ended => ended,
    }
}

/// Whether this process got SIGINT, SIGTERM or SIGHUP while it waited for a lab. [`confine`] takes these signals, and an engine that is just
/// starting or ending does not report them. So a caller that enters one lab after another has to ask.
pub fn termination_requested() -> bool {
    TERMINATION_REQUESTED.load(Ordering::Relaxed)
}

/// Runs the engine like [`confine`], but only in namespaces.
pub(super) fn confine_to_namespaces(engine: &EngineCommand) -> Result<u8, LabError> {
    enter(Role::Launcher, process::id().to_string(), engine)
}

/// The same, but without namespaces, because this is `missing`.
pub(super) fn share(engine: &EngineCommand, missing: &MissingFeature) -> Result<u8, LabError> {
    enter(Role::Subreaper, missing.format(), engine)
}

/// Starts the chain with a process of this role, which gets `argument`.
fn enter(first: Role, argument: String, engine: &EngineCommand) -> Result<u8, LabError> {
    let threads = fs::read_dir("/proc/self/task").map_err(LabError::os("count threads"))?.count();
    if threads != 1 {
        return Err(LabError::Threads(threads));
    }
    let signals: Vec<Signal> = TERMINATION_SIGNALS.into_iter().chain([Signal::SIGCHLD]).collect();
    expect_children().map_err(LabError::os("expect children"))?;
    let (lifeline, launcher) =
        start_first(first, argument, engine).map_err(LabError::os("start the lab's first process"))?;
    // If this fails, the lifeline is closed, which ends the chain.
    let signals = Signals::take(&signals).map_err(LabError::os("take signals"))?;
    // A subreaper has no ids to map.
    let mapped = first == Role::Subreaper;
    Outer { signals, lifeline, chain_speaks: true, launcher, mapped, asked_to_end: None, failure: None }
        .watch()
}

fn start_first(role: Role, argument: String, engine: &EngineCommand) -> io::Result<(Lifeline, Child)> {
    let (ours, theirs) = Lifeline::pair()?;
    let number = theirs.hand_down()?;
    let mut command = role.command();
    command.args([number.to_string(), argument]).args(&engine.args);
    environment::set(&mut command);
    let launcher = command.envs(engine.env.iter().cloned()).process_group(0).spawn()?;
    Ok((ours, launcher))
}

struct Outer {
    signals: Signals,
    lifeline: Lifeline,
    chain_speaks: bool,
    launcher: Child,
    mapped: bool,
    asked_to_end: Option<Signal>,
    failure: Option<LabError>,
}

impl Outer {
    fn watch(mut self) -> Result<u8, LabError> {
        loop {
            if let Some(status) = self.launcher.try_wait().map_err(LabError::os("wait for the lab"))? {
                return self.conclude(status);
            }
            if self.wait()? {
                self.listen();
            }
            while let Some(signal) = self.signals.next() {
                match signal {
                    Signal::SIGCHLD => {}
                    ending => self.end(ending),
                }
            }
        }
    }

    /// Waits for a signal or a message of the chain. True for a message.
    fn wait(&self) -> Result<bool, LabError> {
        let mut sources = [
            PollFd::new(self.lifeline.as_fd(), PollFlags::POLLIN),
            PollFd::new(self.signals.as_fd(), PollFlags::POLLIN),
        ];
        let awaited = if self.chain_speaks { &mut sources[..] } else { &mut sources[1..] };
        match poll(awaited, PollTimeout::NONE) {
            Ok(_) | Err(Errno::EINTR) => Ok(self.chain_speaks && sources[0].any() == Some(true)),
            Err(error) => Err(LabError::Os("wait for the lab", error.into())),
        }
    }

    /// Acts on the chain's next message, or on its end.
    fn listen(&mut self) {
        match self.lifeline.receive_progress() {
            Ok(Progress::MapIds) => self.map_ids(),
            Ok(Progress::Failed(failure)) => {
                self.failure.get_or_insert_with(|| explain(failure));
            }
            Err(_) => self.chain_speaks = false,
        }
    }

    fn map_ids(&mut self) {
        let launcher = Pid::from_raw(self.launcher.id().cast_signed());
        match idmap::map_ids_of(launcher).and_then(|()| self.lifeline.send_order(Instruction::Mapped)) {
            Ok(()) => self.mapped = true,
            Err(error) => {
                self.failure = Some(MissingFeature::of(Feature::Users, &error).into());
                // The launcher exits when it gets this order, unless it has been killed. Its exit status tells the two apart.
                if self.lifeline.send_order(Instruction::Signal(Signal::SIGTERM)).is_err() {
                    self.kill();
                }
            }
        }
    }

    fn end(&mut self, signal: Signal) {
        TERMINATION_REQUESTED.store(true, Ordering::Relaxed);
        let first = self.asked_to_end.replace(signal).is_none();
        // The engine handles SIGTERM; a closed terminal means the same.
        let signal = if signal == Signal::SIGHUP { Signal::SIGTERM } else { signal };
        if !(first && self.mapped && self.lifeline.send_order(Instruction::Signal(signal)).is_ok()) {
            self.kill();
        }
    }

    fn kill(&mut self) {
        // The launcher is our child and has not been waited for, so this fails only if it has already ended.
        let _ = self.launcher.kill();
    }

    /// The run is over only after the chain's last messages have been read.
    fn conclude(mut self, status: ExitStatus) -> Result<u8, LabError> {
        // A launcher that was killed may have left an init behind that was not yet set to die with it.
        self.lifeline.shut_down().map_err(LabError::os("end the lab"))?;
        self.lifeline.limit_reads(EXIT_TIMEOUT).map_err(LabError::os("wait for the lab"))?;
        while self.chain_speaks {
            self.listen();
        }
        match self.failure {
            // A step that fails because the launcher was killed says nothing about the features of the machine.
            Some(failure) if status.signal().is_none() => Err(failure),
            Some(_) | None => Ok(exit_code(status)),
        }
    }
}

fn explain(failure: Failure) -> LabError {
    let Failure { step, error } = failure;
    match step {
        Step::Users => MissingFeature::of(Feature::Users, &error).into(),
        Step::Namespaces => MissingFeature::of(Feature::Namespaces, &error).into(),
        Step::Mounts => MissingFeature::of(Feature::Mounts, &error).into(),
        Step::Spawn => LabError::Os("start the next process of the lab", error),
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// The launcher asks for its ids, and ends with this shell command before they are mapped.
    fn end_before_ids_are_mapped(command: &str) -> Result<u8, LabError> {
        let mut launcher = Command::new("/bin/sh").args(["-c", command]).spawn().unwrap();
        launcher.wait().unwrap();
        let (lifeline, theirs) = Lifeline::pair().unwrap();
        theirs.send_progress(&Progress::MapIds).unwrap();
        drop(theirs);
        let signals = Signals::take(&[]).unwrap();
        Outer {
            signals,
            lifeline,
            chain_speaks: true,
            launcher,
            mapped: false,
            asked_to_end: None,
            failure: None,
        }
        .watch()
    }

    #[test]
    fn a_killed_launcher_is_not_taken_for_a_machine_without_namespaces() {
        assert_eq!(end_before_ids_are_mapped("kill -9 $$").unwrap(), 128 + 9);
        assert!(matches!(end_before_ids_are_mapped("exit 255"), Err(LabError::Missing(_))));
    }
}
