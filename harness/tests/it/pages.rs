//! The documentation that is part of the program.

use std::collections::BTreeSet;

use clap::CommandFactory;
use tribunal::cli::Cli;
use tribunal::page;

use crate::home::Home;

#[test]
fn every_page_has_a_name_of_its_own_that_is_no_command() {
    let names: BTreeSet<&str> = page::ALL.iter().map(|page| page.name()).collect();
    assert!(names.len() == page::ALL.len() && names.contains("manifest"), "{names:?}");
    let commands = Cli::command();
    assert!(commands.get_subcommands().all(|command| !names.contains(command.get_name())));
}

#[test]
fn help_prints_pages_and_explains_commands() {
    let home = Home::new();
    home.run("help manifest").begins(0, "# Manifests and clients\n");
    assert!(home.run("help schema").json().is_object());
    home.run("help pages").prints(0, &["(tribunal help manifest)"]);
    for (asked, option) in [("help run", "run --help"), ("help campaign plan", "campaign plan --help")] {
        assert_eq!(home.run(asked).prints(0, &["Usage: tribunal"]), &home.run(option));
    }
    home.run("help manifesto").complains(254, &["did you mean \"manifest\""]);
}
