//! `tribunal help`: explains a command, or prints a page or a section of the documentation.

use clap::{Args, CommandFactory, Parser};
use foreign::manifest::SCHEMA;
use nemesis_policy::UnknownName;
use report::terminal::{fitted, print_exactly};

use super::overview;
use crate::cli::{Cli, CliError};
use crate::page::{self, Topic};

/// Prints a JSON schema, by default that of manifests.
const SCHEMA_NAME: &str = "schema";

const SCHEMAS: [(&str, &str); 4] = [
    ("manifest", SCHEMA),
    ("campaign", include_str!("../../../docs/schemas/campaign.json")),
    ("workload", include_str!("../../../docs/schemas/workload.json")),
    ("schedule", include_str!("../../../docs/schemas/schedule.json")),
];

/// What to explain.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples: tribunal help run\n          tribunal help pages\n          tribunal help schema campaign"
)]
pub struct HelpArgs {
    /// A command, a page or a section, such as churn: `tribunal help pages` lists the pages
    #[arg(value_name = "COMMAND OR PAGE")]
    topic: Vec<String>,
}

impl HelpArgs {
    /// Prints the help of the command, or the page or section.
    pub fn execute(self) -> Result<u8, CliError> {
        let name = self.topic.first().map_or("", String::as_str);
        if name == SCHEMA_NAME {
            let kind = self.topic.get(1).map_or("manifest", String::as_str);
            let schema = SCHEMAS.iter().find(|(known, _)| *known == kind);
            let (_, text) =
                schema.ok_or_else(|| UnknownName::new("schema", kind, SCHEMAS.map(|(known, _)| known)))?;
            print_exactly(text)?;
        } else if name.is_empty() || Cli::command().find_subcommand(name).is_some() {
            self.explain_command()?;
        } else if let Some(topic) = Topic::named(name) {
            let text = topic.text();
            print_exactly(&if topic.page.is_markdown() {
                fitted(&text, std::io::stdout()).into()
            } else {
                text
            })?;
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
