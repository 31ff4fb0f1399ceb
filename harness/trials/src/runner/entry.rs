//! A real run starts the program again: as the processes of the lab, as its engine, and as each node.

use std::fmt::Display;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use clap::Parser;
use contract::shell::{Reach, set_sandbox};
use histories::plain;
use real_world::node_args::NodeError;
use record::exit_code::{BAD_ARGUMENTS, HARNESS_FAILURE};

use crate::Registry;
use crate::runner::node_command::NodeCommand;
use crate::shrink::run_directory;

#[derive(Parser)]
enum Role {
    #[cfg(target_os = "linux")]
    Engine(super::inside_lab::Engine),
    /// Waits for one of several labs.
    #[command(name = "run-folder")]
    RunDirectory { directory: PathBuf },
    /// Runs the clients inside a simulation.
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    Clients { directory: PathBuf },
    #[command(subcommand)]
    Node(NodeCommand),
}

/// Runs the role that the arguments of this process name, if they name one. A program that makes real runs calls it first in `main`: `if
/// let Some(code) = trials::entry_with(&registry) { return code; }`.
pub fn entry_with(registry: &Registry) -> Option<ExitCode> {
    #[cfg(target_os = "linux")]
    if let Some(code) = nemesis::lab::entry() {
        return Some(code);
    }
    set_sandbox(sandboxed_shell);
    let ended = match Role::try_parse().ok()? {
        #[cfg(target_os = "linux")]
        Role::Engine(engine) => engine.run(registry),
        Role::RunDirectory { directory } => run_directory(&directory, registry),
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        Role::Clients { directory } => super::traced::serve_clients(&directory, registry).map(|()| 0),
        Role::Node(command) => Ok(node(command, registry)),
    };
    Some(ExitCode::from(ended.unwrap_or_else(|error| refuse(HARNESS_FAILURE, &error))))
}

#[cfg(target_os = "linux")]
fn sandboxed_shell(script: &str, reach: Reach<'_>) -> Command {
    nemesis::lab::confined_shell(script, reach.readable, reach.variables)
}

/// Only Linux has a sandbox.
#[cfg(not(target_os = "linux"))]
fn sandboxed_shell(script: &str, _: Reach<'_>) -> Command {
    use nemesis::programs::{NoSandbox, may_run_without_sandbox};

    let mut shell = Command::new("sh");
    if may_run_without_sandbox() {
        shell.args(["-c", script]);
    } else {
        shell.args(["-c", r#"echo "tribunal: $0" >&2; exit 126"#, &NoSandbox.to_string()]);
    }
    shell
}

/// Runs a node. Returns its exit code.
pub fn node(command: NodeCommand, registry: &Registry) -> u8 {
    command.run(registry).unwrap_or_else(|error| match error {
        NodeError::System(_) | NodeError::Address(_) => refuse(BAD_ARGUMENTS, &error),
        NodeError::Io(_) => refuse(HARNESS_FAILURE, &error),
    })
}

/// Prints why the program ends with `code`, and returns the code.
pub fn refuse(code: u8, sentence: &impl Display) -> u8 {
    let line = format!("tribunal: {}", plain(&sentence.to_string()));
    // If standard error is closed, the exit code still shows the failure.
    drop(writeln!(io::stderr(), "{}", report::terminal::fitted(&line, io::stderr())));
    code
}
