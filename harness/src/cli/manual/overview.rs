//! What `tribunal --help` prints: the commands in groups. clap has headings only for options.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{Command, CommandFactory};

use crate::cli::Cli;

/// The headings, and the commands under each.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Test", &["search", "run", "campaign", "crash", "maelstrom"]),
    ("Findings", &["findings", "keep", "retest"]),
    ("Recorded runs", &["inspect", "replay", "shrink", "explain", "pack", "serve", "tidy"]),
    ("Histories", &["check", "verify", "convert"]),
    ("Set up", &["list", "doctor", "init", "try"]),
    ("Manual", &["help", "completions", "man"]),
];

/// The error that parsing `words` gave, with the commands in groups if it is the help. Only then are the groups rendered, because every
/// node and worker parses a command line.
pub(crate) fn grouped(
    error: clap::Error,
    words: impl IntoIterator<Item = impl Into<OsString> + Clone>,
) -> clap::Error {
    if !matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand) {
        return error;
    }
    let program = Cli::command();
    let groups: String = GROUPS.iter().map(|(heading, names)| group(&program, heading, names)).collect();
    let options = heading(&program, "Options");
    let template =
        format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{groups}{options}{{options}}");
    program.help_template(template).try_get_matches_from(words).err().unwrap_or(error)
}

/// The lines of those commands among `names` that this build has.
fn group(program: &Command, title: &str, names: &[&str]) -> String {
    let commands = names.iter().filter_map(|name| program.find_subcommand(name)).cloned();
    let mut group = Command::new("tribunal")
        .max_term_width(110)
        .disable_help_subcommand(true)
        .help_template("{subcommands}")
        .subcommands(commands.enumerate().map(|(order, command)| command.display_order(order)));
    format!("{}{}\n", heading(program, title), group.render_help().ansi())
}

fn heading(program: &Command, title: &str) -> String {
    let style = program.get_styles().get_header();
    format!("{style}{title}:{style:#}\n")
}
