//! The documentation that is part of the program.

use std::collections::BTreeSet;

use clap::CommandFactory;
use tribunal::cli::Cli;
use tribunal::page::{self, Topic};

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

/// Every name that a page of the manual has had, with the heading that `help` prints for it.
const SUBJECTS: [(&str, &str); 75] = [
    ("anomalies", "Anomalies"),
    ("blind-spots", "Coverage"),
    ("branches", "Branches and snapshots"),
    ("builtin-workloads", "Built-in workloads"),
    ("campaigns", "Campaigns"),
    ("checker", "How histories are checked"),
    ("choose", "Four commands"),
    ("ci", "Run tribunal in CI"),
    ("clients", "Built-in clients"),
    ("clocks", "Clocks"),
    ("commands", "Commands"),
    ("comparison", "Compared with other tools"),
    ("compose", "Compose files"),
    ("compose-file", "Test an application"),
    ("concepts", "Concepts"),
    ("consensus", "Test your own Raft or Paxos"),
    ("coverage", "Coverage"),
    ("crash-safety", "Test a storage engine"),
    ("crash-testing", "Crash testing"),
    ("debug", "Debug a failure"),
    ("detection", "Flaw detection"),
    ("disks", "Disks"),
    ("environment", "Environment variables"),
    ("exact-replay", "Replay a run"),
    ("faults", "Faults"),
    ("files", "Files and JSON"),
    ("find-a-bug", "Find a bug in a real database"),
    ("find-the-cause", "Find the cause"),
    ("first-trial", "Your first run"),
    ("fix", "Verify a fix"),
    ("fix-a-bug", "Verify a fix"),
    ("images", "Images"),
    ("install", "Install tribunal"),
    ("invariants", "Invariants"),
    ("jepsen", "Check a recorded history"),
    ("json", "JSON output"),
    ("kafka", "Kafka-style logs"),
    ("lab", "The sandbox"),
    ("locks", "Locks"),
    ("maelstrom-programs", "Run a Maelstrom program"),
    ("manifest", "Manifests and clients"),
    ("manifest-keys", "Manifest keys"),
    ("messages", "Messages"),
    ("operate", "Maintenance and upgrades"),
    ("pages", "The tribunal manual"),
    ("performance", "Performance"),
    ("process-simulation", "The simulation"),
    ("races", "Races"),
    ("real-bug", "Is it a real bug?"),
    ("real-systems", "Real systems"),
    ("roles", "Services and roles"),
    ("runtimes", "Supported runtimes"),
    ("rust-protocols", "Options of a Rust test"),
    ("sandbox", "The sandbox"),
    ("scenarios", "How faults are chosen"),
    ("schedules", "Schedules"),
    ("scripts", "Scripts"),
    ("search-policy", "What a search tries"),
    ("searching", "Search for bugs"),
    ("share", "Share a failure"),
    ("simulate", "Rust protocols and built-in systems"),
    ("simulation", "The simulation"),
    ("stability", "What is stable"),
    ("systems", "Real systems"),
    ("test-commands", "Test commands"),
    ("transactions", "Transactions"),
    ("troubleshooting", "Troubleshooting"),
    ("understand", "Debug a failure"),
    ("unknown", "What to do about UNKNOWN"),
    ("unreached", "Unreached code"),
    ("verdicts", "Verdicts and troubleshooting"),
    ("workloads", "Workloads"),
    ("your-protocol", "Test your own protocol"),
    ("your-system", "Test your own system"),
    ("your-workload", "Tutorial: write your own workload"),
];

#[test]
fn every_released_name_leads_to_a_page() {
    let names = RELEASED.split_whitespace();
    let lost: Vec<&str> = names.filter(|name| Topic::named(name).is_none()).collect();
    assert!(lost.is_empty(), "{lost:?}");
}

#[test]
fn every_name_of_a_page_leads_to_its_subject() {
    let commands = Cli::command();
    for (name, heading) in SUBJECTS {
        let text = Topic::named(name).map(Topic::text).unwrap_or_default();
        let first_line = text.lines().next().unwrap_or_default();
        assert_eq!(first_line.trim_start_matches(['#', ' ']), heading, "{name}");
        assert!(commands.find_subcommand(name).is_none(), "{name} is a command");
    }
}

#[test]
fn help_prints_a_section_with_its_subsections_and_nothing_else() {
    let home = Home::new();
    home.run("help unknown").begins(0, "## What to do about UNKNOWN\n");
    home.run("help disks").prints(0, &["## Disks\n", "### File systems\n"]).omits(&["# Faults", "## Clocks"]);
    home.run("help file-systems").prints(0, &["### File systems\n"]).omits(&["### Disk errors"]);
    home.run("help consensus").prints(0, &["(tribunal help churn)"]);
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
