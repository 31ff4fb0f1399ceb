//! Shells that run the commands of a user. Each leads a process group, so that what it starts ends with it.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command};

use crate::os::kill_group;

/// A shell that runs `command` in `directory`.
pub fn shell(command: &str, directory: &Path) -> Command {
    let mut shell = Command::new("sh");
    shell.arg("-c").arg(command).current_dir(directory).process_group(0);
    shell
}

/// Ends a shell and everything that it has started.
pub fn end(shell: &mut Child) {
    // This fails only if all of them have ended.
    let _ = kill_group(shell.id());
    let _ = shell.wait();
}
