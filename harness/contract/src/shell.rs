//! Shells that run the commands of a user. Each leads a process group, so that what it starts ends with it.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::sync::OnceLock;

use crate::os::kill_group;

static SANDBOX: OnceLock<fn(&str, Reach<'_>) -> Command> = OnceLock::new();

/// What a command in the sandbox gets beside its working directory, which it can read.
#[derive(Debug, Clone, Copy, Default)]
pub struct Reach<'a> {
    pub readable: &'a [PathBuf],
    /// The names of the caller's variables that it gets.
    pub variables: &'a [String],
}

/// Makes [`sandboxed_shell`] use `sandbox`, which starts this executable again. A test of a Rust protocol cannot do that, and runs only
/// the programs of its own project.
pub fn set_sandbox(sandbox: fn(&str, Reach<'_>) -> Command) {
    SANDBOX.get_or_init(|| sandbox);
}

/// A shell that runs `command` in `directory`, in a sandbox of its own.
pub fn sandboxed_shell(command: &str, directory: &Path, reach: Reach<'_>) -> Command {
    let Some(sandbox) = SANDBOX.get() else { return shell(command, directory) };
    let mut shell = sandbox(command, reach);
    shell.current_dir(directory).process_group(0);
    shell
}

/// The same for a caller that is in a sandbox itself.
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
