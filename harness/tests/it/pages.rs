//! The documentation that is part of the program.

use std::collections::BTreeSet;

use clap::CommandFactory;
use tribunal::cli::Cli;
use tribunal::page;

use crate::home::Home;

/// The names of the pages in the release 24145522.
const RELEASED: &str = "\
    anomalies builtin-workloads campaigns checker checker-algorithms checker-proofs ci clients clocks \
    compose compose-file concepts coverage crash-safety crash-testing debug detection disks exact-replay \
    faults files find-a-bug first-trial images invariants jepsen kafka kill-all.toml lab locks \
    maelstrom-programs manifest pages paxos pb performance primary-cut-off.toml process-simulation \
    protocol-testing pysyncobj.toml real-systems redis-waitaof.py redis-waitaof.toml roles rsm \
    rust-protocols scenarios schedules scripts simulate simulation stability systems test-commands \
    transactions understand unknown verdicts vr workloads your-protocol your-system your-workload \
    zookeeper-4643.toml";

#[test]
fn every_released_name_leads_to_a_page() {
    let names = RELEASED.split_whitespace();
    let lost: Vec<&str> = names.filter(|name| page::Page::named(name).is_none()).collect();
    assert!(lost.is_empty(), "{lost:?}");
}

#[test]
fn the_name_of_a_merged_page_leads_to_its_text() {
    let home = Home::new();
    home.run("help unknown").prints(0, &["## What to do about UNKNOWN"]);
    home.run("help simulate").prints(0, &["## Find a bug with simulated runs"]);
}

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
