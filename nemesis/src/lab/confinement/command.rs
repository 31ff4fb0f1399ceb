//! Runs one shell command in the sandbox, in a lab of its own that has no network.
//!
//! ```text
//! lab-command    waits for the lab; the caller kills it to end everything
//!   ...          the chain of `sandbox`
//!     lab-shell  enters the view of the files, and becomes the shell
//! ```

use std::ffi::OsString;
use std::os::fd::IntoRawFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{self, Command, Stdio};
use std::{env, io};

use nemesis_policy::node_files::{Access, Directory, Files};
use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::unistd::{Pid, getppid, mkdtemp};

use super::hidden::with_hidden;
use super::{carry_only, landlock};
use crate::lab::network::host::bring_up_loopback;
use crate::lab::node::mounts::FileView;
use crate::lab::sandbox::role::Role;
use crate::lab::sandbox::{EngineCommand, capabilities, confine};
use crate::programs::Variables;

/// What a shell returns for a command that it has found, but cannot execute.
const CANNOT_EXECUTE: u8 = 126;

/// A shell that runs `script` in the sandbox. It can read its working directory and the `readable` ones, and gets the `passed` variables.
pub fn confined_shell(script: &str, readable: &[PathBuf], passed: &[String]) -> Command {
    let mut command = Role::Command.command();
    carry_only(&Variables::in_sandbox(passed), &mut command);
    command.envs(env::var_os("HOME").map(|home| ("HOME", home)));
    command.arg(script).args(readable);
    command
}

pub(in crate::lab) fn run_as_command(args: &[OsString]) -> Option<u8> {
    args.first()?;
    let args = [&[Role::Shell.name().into()], args].concat();
    Some(confine(&EngineCommand { args, env: Vec::new() }).unwrap_or_else(|error| refuse(&error)))
}

/// Returns only if the shell cannot be started.
pub(in crate::lab) fn run_as_shell(args: &[OsString]) -> Option<u8> {
    let (script, readable) = args.split_first()?;
    let mut shell = Command::new("sh");
    shell.arg("-c").arg(script).env_clear().envs(Variables::carried()?.0);
    let error = match enter(readable, &mut shell) {
        Ok(()) => shell.exec(),
        Err(error) => error,
    };
    Some(refuse(&error))
}

fn enter(readable: &[OsString], shell: &mut Command) -> io::Result<()> {
    let paths = readable.iter().map(PathBuf::from).chain([env::current_dir()?]);
    let files =
        Files::Isolated(with_hidden(paths.map(|path| Directory::at(path, Access::ReadOnly)).collect()));
    let has_namespaces = getppid() == Pid::from_raw(1);
    if has_namespaces {
        bring_up_loopback()?;
        files.apply(shell)?;
        return capabilities::give_up();
    }
    let scratch = mkdtemp(&env::temp_dir().join(format!("tribunal-{}-XXXXXX", process::id())))?;
    remove_at_end(&scratch)?;
    shell.envs(landlock::restrict(&files, &scratch, landlock::Network::None)?.0);
    Ok(())
}

/// Removes `directory` when this process and its children have ended. They may be killed, and cannot remove it from within the sandbox.
fn remove_at_end(directory: &Path) -> io::Result<()> {
    let (reader, writer) = io::pipe()?;
    let mut remover = Command::new("/bin/sh");
    remover.args(["-c", r#"cat; rm -rf -- "$0""#]).arg(directory).process_group(0);
    remover.stdin(reader).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    fcntl(&writer, FcntlArg::F_SETFD(FdFlag::empty()))?;
    let _inherited = writer.into_raw_fd();
    Ok(())
}

fn refuse(error: &dyn std::error::Error) -> u8 {
    eprintln!("tribunal: {error}");
    CANNOT_EXECUTE
}
