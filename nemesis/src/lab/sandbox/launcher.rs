//! The launcher creates the namespaces and starts process 1 in them. It stays outside the new PID namespace itself.

use std::ffi::OsString;
use std::io;

use nix::sched::{CloneFlags, unshare};
use nix::unistd::Pid;

use super::capabilities;
use super::lifeline::{Failure, Instruction, Lifeline, Progress, Step};
use super::reaper::exit_code;
use super::role::Role;
use super::signals::{die_with, expect_children, ignore_terminal_output_stops};

/// Runs the launcher and returns the engine's exit code.
pub(crate) fn run(lifeline: &Lifeline, outer: Pid, engine: &[OsString]) -> Result<u8, Failure> {
    die_with(outer).map_err(Failure::at(Step::Spawn))?;
    expect_children().map_err(Failure::at(Step::Spawn))?;
    enter_user_namespace(lifeline).map_err(Failure::at(Step::Users))?;
    let others = CloneFlags::CLONE_NEWPID
        | CloneFlags::CLONE_NEWNS
        | CloneFlags::CLONE_NEWNET
        | CloneFlags::CLONE_NEWUTS
        | CloneFlags::CLONE_NEWIPC;
    unshare(others).map_err(Failure::at(Step::Namespaces))?;
    // Changing the user may have undone this.
    die_with(outer).map_err(Failure::at(Step::Spawn))?;
    run_init(lifeline, engine).map_err(Failure::at(Step::Spawn))
}

fn enter_user_namespace(lifeline: &Lifeline) -> io::Result<()> {
    unshare(CloneFlags::CLONE_NEWUSER)?;
    lifeline.send_progress(&Progress::MapIds)?;
    match lifeline.receive_order()? {
        Instruction::Mapped => capabilities::keep(),
        Instruction::Signal(_) => Err(io::ErrorKind::Interrupted.into()),
    }
}

fn run_init(lifeline: &Lifeline, engine: &[OsString]) -> io::Result<u8> {
    ignore_terminal_output_stops()?;
    let number = lifeline.hand_down()?;
    let mut init = Role::Init.command().arg(number.to_string()).args(engine).spawn()?;
    init.wait().map(exit_code)
}
