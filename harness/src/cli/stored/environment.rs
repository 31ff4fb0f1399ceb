//! Gives a command the environment variables of the simulated run that it repeats.
//!
//! The program executes itself again, and carries them to the programs on trial. They never become its own variables: a pack may name
//! any `PATH`, and the program runs outside the sandbox.

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::{env, io};

use histories::plain;
use nemesis::programs::Variables;
use processes::host::this_program;
use record::store::RunDirectory;
use traced::Recorded;
use traced::world::Environment;

/// Returns only if the variables are those of the run in `directory` already, or cannot be used. It may `print` a row that says so.
pub(super) fn restore_with(directory: &RunDirectory, print: fn(&str) -> io::Result<()>) -> io::Result<()> {
    let Some(recorded) = Recorded::read(directory)? else { return Ok(()) };
    let Some(environment) = recorded.environment() else { return Ok(()) };
    let differences = plain(&environment.differences(&Environment::current()).join(", "));
    if differences.is_empty() || Variables::carried().is_some() {
        return Ok(());
    }
    let lost = plain(&recorded.lost_programs().join(", "));
    if !lost.is_empty() {
        return print(&format!(
            "  variables   the current {differences}, because the recorded PATH no longer finds {lost}\n"
        ));
    }
    print(&format!("  variables   the recorded {differences}\n"))?;
    let mut arguments = env::args_os();
    let mut command = Command::new(this_program()?);
    command.arg0(arguments.next().unwrap_or_default()).args(arguments);
    environment.carry(&mut command);
    let error = command.exec();
    Err(io::Error::new(error.kind(), format!("cannot start again with the recorded {differences}: {error}")))
}
