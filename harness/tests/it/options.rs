//! Each idea has one option in all commands, and long lists of options have headings.

use clap::{Command, CommandFactory, Parser};
use tribunal::cli::Cli;

use crate::home::{Ended, Home};

/// The most options that a command lists without headings.
const UNGROUPED_MAX: usize = 7;

fn parsed(line: &str) -> String {
    let words = ["tribunal"].into_iter().chain(line.split(' '));
    format!("{:?}", Cli::try_parse_from(words).unwrap_or_else(|error| panic!("{line}: {error}")))
}

/// `command` and its subcommands, unless they are hidden.
fn visible(command: &Command) -> Vec<&Command> {
    let subcommands = command.get_subcommands().filter(|command| !command.is_hide_set());
    [command].into_iter().chain(subcommands.flat_map(visible)).collect()
}

#[test]
fn jepsens_test_count_is_the_number_of_runs() {
    for line in ["run --system pb --workload append", "maelstrom test --bin b"] {
        assert_eq!(parsed(&format!("{line} --test-count 7")), parsed(&format!("{line} --runs 7")));
    }
}

#[test]
fn a_long_list_of_options_has_headings() {
    for command in visible(&Cli::command()) {
        let options: Vec<_> =
            command.get_arguments().filter(|it| !it.is_positional() && !it.is_hide_set()).collect();
        for option in &options {
            let is_grouped = option.get_help_heading().is_some();
            assert!(
                is_grouped || options.len() <= UNGROUPED_MAX,
                "{command} --{:?} has no heading",
                option.get_long()
            );
        }
    }
}

#[test]
fn the_overview_lists_every_command_under_a_heading() {
    let home = Home::new();
    let overview = home.run("--help");
    overview
        .prints(0, &["<COMMAND>\n\nStart here:\n  init ", "Histories:\n  check ", "--version"])
        .omits(&["Commands:"]);
    for command in Cli::command().get_subcommands().filter(|command| !command.is_hide_set()) {
        assert_eq!(overview.out.matches(&format!("\n  {command} ")).count(), 1, "{command}");
    }
    assert_eq!(home.run("help"), overview);
}

#[test]
fn the_short_help_of_every_command_fits_on_a_screen() {
    let home = Home::new();
    let mut lines = vec![String::new()];
    for command in Cli::command().get_subcommands().filter(|command| !command.is_hide_set()) {
        lines.push(command.to_string());
        lines.extend(command.get_subcommands().map(|part| format!("{command} {part}")));
    }
    let screens =
        lines.iter().map(|line| Ended::of(home.command(&format!("{line} -h")).env("COLUMNS", "80")).out);
    let wrong = Vec::from_iter(screens.filter(|screen| !(3..=24).contains(&screen.lines().count())));
    assert!(wrong.is_empty(), "{}", wrong.concat());
}

#[test]
fn a_run_is_the_latest_one_by_default() {
    for command in ["inspect", "replay", "shrink", "explain", "pack", "keep", "verify"] {
        assert_eq!(parsed(command), parsed(&format!("{command} latest")));
    }
}

#[test]
#[ignore = "long"]
fn a_history_is_found_by_the_name_of_its_run_in_any_store() {
    let home = Home::new();
    home.run("run --world sim --system pb --workload register --time-limit 1s --seed 1 --store runs")
        .prints(0, &[]);
    for command in ["check latest", "verify latest", "convert latest --to edn"] {
        home.run(&format!("{command} --store runs")).prints(0, &[]);
        home.run(command).complains(254, &["latest"]);
    }
}
