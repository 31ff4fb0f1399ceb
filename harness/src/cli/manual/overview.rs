//! What `--help` and `-h` print beyond clap's layout: the commands in groups, and a short form that fits on a screen.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{Arg, Command, CommandFactory};

use crate::cli::Cli;

/// The headings, and the commands under each. The short form explains only the first group.
const GROUPS: [(&str, &[&str]); 7] = [
    ("Start here", &["init", "try", "search", "retest", "run", "inspect"]),
    ("Other tests", &["campaign", "crash", "maelstrom"]),
    ("Findings", &["findings", "keep"]),
    ("Recorded runs", &["replay", "shrink", "explain", "pack", "serve", "tidy"]),
    ("Histories", &["check", "verify", "convert"]),
    ("Set up", &["doctor", "list"]),
    ("Manual", &["help", "completions", "man"]),
];

/// The options of the short form, for the commands that have too many.
const MAIN_OPTIONS: [(&str, &[&str]); 16] = [
    ("run", &["workload", "nemesis", "world", "nodes", "time-limit", "runs", "budget", "seed", "json"]),
    ("search", &["budget", "fail-fast", "workload", "nemesis", "junit", "json"]),
    ("campaign", &["budget", "junit", "json"]),
    ("plan", &["shards", "directory", "budget"]),
    ("submit", &["jobs", "junit"]),
    ("emit", &["jobs", "image", "claim"]),
    ("crash", &["workload", "check", "setup", "budget", "json"]),
    ("test", &["workload", "bin", "node-count", "nemesis"]),
    ("inspect", &["key", "node", "around", "stacks", "exec", "json"]),
    ("replay", &["runs", "system", "recorded", "json"]),
    ("retest", &["system", "budget", "bisect", "json"]),
    ("check", &["model", "consistency", "workload", "format", "budget", "json"]),
    ("shrink", &["anomaly", "budget", "json"]),
    ("verify", &["format", "json"]),
    ("convert", &["to", "format"]),
    ("init", &["name", "run", "nodes", "language", "from"]),
];

/// In the help of an option, the details begin with one of these.
const DETAILS: [&str; 4] = [" [default", " (see", ". ", ": "];

/// The error that parsing `words` gave, in this layout if it is the help. Only then is the layout made, because every node and worker
/// parses a command line.
pub(crate) fn grouped(
    error: clap::Error,
    words: impl IntoIterator<Item = impl Into<OsString>>,
) -> clap::Error {
    if !matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand) {
        return error;
    }
    let words: Vec<OsString> = words.into_iter().map(Into::into).collect();
    let program = Cli::command();
    let (body, program) = if words.iter().any(|word| word == "--help") {
        let groups: String = GROUPS.iter().map(|(title, names)| group(&program, title, names)).collect();
        (format!("{groups}{}{{options}}", heading(&program, "Options")), program)
    } else {
        (short_groups(&program), program.mut_subcommands(shortened))
    };
    let template = format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{body}");
    program.help_template(template).try_get_matches_from(words).err().unwrap_or(error)
}

fn short_groups(program: &Command) -> String {
    let [(title, names), others @ ..] = GROUPS;
    let line = |(title, names): &(&str, &[&str])| {
        let names =
            Vec::from_iter(names.iter().copied().filter(|name| program.find_subcommand(name).is_some()));
        format!("{:<15}{}\n", format!("{title}:"), names.join(", "))
    };
    let others: String = others.iter().map(line).collect();
    format!("{}{others}\n--help explains all commands.", group(program, title, names))
}

/// `command` with only its main options, without their details, and with one example.
fn shortened(command: Command) -> Command {
    let main = MAIN_OPTIONS.iter().find(|(name, _)| *name == command.get_name()).map(|(_, options)| *options);
    let shorten = |option: Arg| {
        let is_minor = main.zip(option.get_long()).is_some_and(|(main, name)| !main.contains(&name));
        let mut help = option.get_help().map(ToString::to_string).unwrap_or_default();
        help.truncate(DETAILS.iter().filter_map(|mark| help.find(mark)).min().unwrap_or(help.len()));
        let takes_value = option.get_action().takes_values();
        option.help(help).help_heading(None).hide_short_help(is_minor).hide_possible_values(takes_value)
    };
    let after = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let example =
        after.split_once("Example").and_then(|(_, rest)| rest[rest.find("tribunal")?..].lines().next());
    let example = example.map(|example| format!("Example: {example}")).unwrap_or_default();
    // With a long text, clap's own line for -h points to --help.
    command.mut_args(shorten).mut_subcommands(shortened).after_help(example).after_long_help(after)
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
