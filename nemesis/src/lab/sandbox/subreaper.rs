//! The subreaper replaces the launcher and init where the machine allows no namespaces.
//!
//! It adopts all orphans, so every process of the lab is its descendant. It kills them when the lifeline closes or the engine exits. Some
//! can survive only if the subreaper itself gets SIGKILL.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;

use nix::sys::prctl;
use nix::sys::signal::Signal;
use nix::unistd::Pid;

use super::init::{ABANDONED, watch};
use super::lifeline::{Failure, Lifeline, Step};
use super::reaper::exit_code;
use super::role;
use super::signals::{Signals, expect_children, ignore_terminal_output_stops};
use crate::lab::node::processes;

/// Runs the subreaper and returns the engine's exit code.
pub(crate) fn run(lifeline: &Lifeline, engine: &[OsString]) -> Result<u8, Failure> {
    let failed = || Failure::at(Step::Spawn);
    expect_children().map_err(failed())?;
    ignore_terminal_output_stops().map_err(failed())?;
    prctl::set_child_subreaper(true).map_err(|error| failed()(error.into()))?;
    let mut command = role::this_program();
    // SAFETY: makes one system call and touches no memory of the parent.
    unsafe { command.pre_exec(|| Ok(prctl::set_pdeathsig(Signal::SIGKILL)?)) };
    let engine = command.args(engine).spawn().map_err(failed())?;
    let engine = Pid::from_raw(engine.id().cast_signed());
    let signals = Signals::take(&[Signal::SIGCHLD]).map_err(failed())?;
    let status = watch(lifeline, &signals, engine).map_err(failed())?;
    processes::kill();
    Ok(status.map_or(ABANDONED, exit_code))
}
