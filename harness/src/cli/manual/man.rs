//! `tribunal man`: manual pages.

use std::path::PathBuf;

use clap::{Args, CommandFactory};
use clap_mangen::generate_to;
use record::text::quoting::path;
use report::terminal::print;

use crate::cli::{Cli, CliError};

/// Where to write them.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal man ~/.local/share/man/man1 && man tribunal-run")]
pub struct ManArgs {
    /// Directory for the pages, one for each command
    directory: PathBuf,
}

impl ManArgs {
    /// Writes a page for each command.
    pub fn execute(self) -> Result<u8, CliError> {
        let write = || {
            std::fs::create_dir_all(&self.directory)?;
            generate_to(Cli::command(), &self.directory)
        };
        write().map_err(|error| CliError::harness(format!("{}: {error}", self.directory.display())))?;
        print(&format!("The pages are in {}: man tribunal\n", path(&self.directory)))?;
        Ok(0)
    }
}
