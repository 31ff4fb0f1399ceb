//! The command line of `tribunal`: its commands parse their arguments, call the libraries, and print.

pub mod cli;
pub mod page;
pub mod summary;

use std::process::ExitCode;

use clap::Parser;
use cli::manual::overview;
use cli::{Cli, CliError};
use record::exit_code::BAD_ARGUMENTS;
use trials::Registry;

/// The whole program with the built-in systems. Call it before there is a second thread.
pub fn main() -> ExitCode {
    main_with(&registry())
}

/// The built-in systems, or none without the feature `builtin`.
pub fn registry() -> Registry {
    Registry::standard()
}

/// The whole program with the systems of `registry`. Call it before there is a second thread.
pub fn main_with(registry: &Registry) -> ExitCode {
    #[cfg(target_os = "linux")]
    if let Some(code) = crash_test::entry() {
        return code;
    }
    if let Some(code) = trials::entry_with(registry) {
        return code;
    }
    match Cli::try_parse() {
        Ok(cli) => ExitCode::from(cli.execute_with(registry)),
        Err(error) => ExitCode::from(refuse(&overview::grouped(error, std::env::args_os()))),
    }
}

/// Prints an error of the command line, the help or the version.
fn refuse(error: &clap::Error) -> u8 {
    if let Some(cli_error) = CliError::of_value(error) {
        return cli_error.report();
    }
    // If the terminal is closed, the exit code still shows the error.
    drop(error.print());
    if error.use_stderr() { BAD_ARGUMENTS } else { 0 }
}
