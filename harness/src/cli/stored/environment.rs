//! Gives a command the environment variables of the simulated run that it repeats.
//!
//! The program executes itself again with them. So they also hold where it looks for the system's programs, and in its child processes.

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::{env, io};

use foreign::image;
use histories::plain;
use processes::host::this_program;
use record::store::RunDirectory;
use traced::Recorded;
use traced::world::Environment;

/// Marks the process that has the recorded variables. Simulated programs do not inherit it.
const RESTORED_VARIABLE: &str = "TRIBUNAL_RESTORED_VARIABLES";

/// Returns only if the variables are those of the run in `directory` already, or cannot be used. It may `print` a row that says so.
pub(super) fn restore_with(directory: &RunDirectory, print: fn(&str) -> io::Result<()>) -> io::Result<()> {
    let Some(recorded) = Recorded::read(directory)? else { return Ok(()) };
    let Some(environment) = recorded.environment() else { return Ok(()) };
    let differences = plain(&environment.differences(&Environment::current()).join(", "));
    if differences.is_empty() || env::var_os(RESTORED_VARIABLE).is_some() {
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
    command.arg0(arguments.next().unwrap_or_default()).args(arguments).env(RESTORED_VARIABLE, "1");
    environment.apply(&mut command);
    // The recorded home directory may be that of another user.
    command.envs(image::cache_directory().map(|cache| (image::DIRECTORY_VARIABLE, cache)));
    let error = command.exec();
    Err(io::Error::new(error.kind(), format!("cannot start again with the recorded {differences}: {error}")))
}
