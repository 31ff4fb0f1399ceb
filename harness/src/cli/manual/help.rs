//! `tribunal help`: explains a command, or prints a page of the documentation.

use clap::{Args, CommandFactory, Parser};
use foreign::manifest::SCHEMA;
use nemesis::UnknownName;
use report::terminal::print_exactly;

use super::overview;
use crate::cli::{Cli, CliError};
use crate::page::{self, Page};

/// The name of the JSON schema of manifests.
const SCHEMA_NAME: &str = "schema";

/// What to explain.
#[derive(Debug, Args)]
#[command(after_help = "Examples: tribunal help run\n          tribunal help pages")]
pub struct HelpArgs {
    /// A command, or a page: `tribunal help pages` lists them
    #[arg(value_name = "COMMAND OR PAGE")]
    topic: Vec<String>,
}

impl HelpArgs {
    /// Prints the help of the command, or the page.
    pub fn execute(self) -> Result<u8, CliError> {
        let name = self.topic.first().map_or("", String::as_str);
        if name == SCHEMA_NAME {
            print_exactly(SCHEMA)?;
        } else if let Some(page) = Page::named(name) {
            print_exactly(&page.text())?;
        } else if name.is_empty() || Cli::command().find_subcommand(name).is_some() {
            self.explain_command()?;
        } else {
            let commands = Cli::command();
            let commands = commands.get_subcommands().filter(|command| !command.is_hide_set());
            let known = commands.map(clap::Command::get_name).chain(page::ALL.iter().map(|page| page.name()));
            return Err(UnknownName::new("command or page", name, known).into());
        }
        Ok(0)
    }

    /// Prints what `--help` after the command prints.
    fn explain_command(&self) -> Result<(), CliError> {
        let words = ["tribunal"].into_iter().chain(self.topic.iter().map(String::as_str));
        let words = words.chain(["--help"]);
        match Cli::try_parse_from(words.clone()) {
            Err(help) if !help.use_stderr() => Ok(overview::grouped(help, words).print()?),
            Err(error) => Err(CliError::of_first_line(&error)),
            Ok(_) => unreachable!("--help is never a command"),
        }
    }
}
