//! The entry point of the lab's own processes: this executable, whose first argument names its role.

use std::ffi::OsString;
use std::process::ExitCode;

use nix::unistd::Pid;

use super::lifeline::{Failure, Lifeline, Progress};
use super::role::Role;
use super::{init, launcher, subreaper};
use crate::lab::confinement::command;
use crate::lab::doctor;
use crate::lab::node::supervisor;

/// The exit code when a user types a hidden role by hand.
const NOT_BY_HAND: u8 = 255;

/// Runs the lab's role that the first argument names, if it names one.
///
/// Call it first in `main`, before there is any thread: `if let Some(code) = lab::entry() { return code; }`.
pub fn entry() -> Option<ExitCode> {
    let mut args = std::env::args_os().skip(1);
    let name = args.next()?;
    let role = Role::ALL.into_iter().find(|role| name == role.name())?;
    let args: Vec<OsString> = args.collect();
    let played = match role {
        Role::Launcher => run_as_launcher(&args),
        Role::Init => run_as_init(&args),
        Role::Subreaper => run_as_subreaper(&args),
        Role::Supervisor => supervisor::run(&args),
        Role::Probe => doctor::run_probe(&args),
        Role::Command => command::run_as_command(&args),
        Role::Shell => command::run_as_shell(&args),
    };
    let code = played.unwrap_or_else(|| {
        eprintln!("{} is for the lab's own processes; it cannot be started by hand", role.name());
        NOT_BY_HAND
    });
    Some(ExitCode::from(code))
}

fn run_as_launcher(args: &[OsString]) -> Option<u8> {
    let [lifeline, outer, engine @ ..] = args else {
        return None;
    };
    let lifeline = Lifeline::inherited(number(lifeline)?).ok()?;
    let outer = Pid::from_raw(number(outer)?);
    Some(report(&lifeline, launcher::run(&lifeline, outer, engine)))
}

fn run_as_init(args: &[OsString]) -> Option<u8> {
    let [lifeline, engine @ ..] = args else { return None };
    let lifeline = Lifeline::inherited(number(lifeline)?).ok()?;
    Some(report(&lifeline, init::run(&lifeline, engine)))
}

fn run_as_subreaper(args: &[OsString]) -> Option<u8> {
    let [lifeline, _missing, engine @ ..] = args else { return None };
    let lifeline = Lifeline::inherited(number(lifeline)?).ok()?;
    Some(report(&lifeline, subreaper::run(&lifeline, engine)))
}

fn report(lifeline: &Lifeline, result: Result<u8, Failure>) -> u8 {
    result.unwrap_or_else(|failure| {
        // If this fails, the outer process has ended, and no process is left to read the report.
        let _ = lifeline.send_progress(&Progress::Failed(failure));
        NOT_BY_HAND
    })
}

fn number(argument: &OsString) -> Option<i32> {
    argument.to_str()?.parse().ok()
}
