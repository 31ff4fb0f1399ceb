//! `tribunal completions`: completions of the command line for a shell.

use clap::{Args, CommandFactory};
use clap_complete::{Shell, generate};
use report::terminal::print_exactly;

use crate::cli::{Cli, CliError};

/// Which shell.
#[derive(Debug, Args)]
#[command(
    after_help = "Example: tribunal completions bash > ~/.local/share/bash-completion/completions/tribunal"
)]
pub struct CompletionsArgs {
    /// Name of the shell
    shell: Shell,
}

impl CompletionsArgs {
    /// Prints the completions.
    pub fn execute(self) -> Result<u8, CliError> {
        let mut script = Vec::new();
        generate(self.shell, &mut Cli::command(), "tribunal", &mut script);
        print_exactly(&String::from_utf8_lossy(&script))?;
        Ok(0)
    }
}
