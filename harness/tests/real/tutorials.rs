//! Reads the commands and the quoted output of the tutorials, and follows those that need no files.
//!
//! The output of processes depends on the machine, even in a simulation. So a quote must have the words of the
//! output, in their order, but may have other numbers. `tests/it/documents.rs` compares exact screens.

use std::collections::BTreeSet;
use std::fs;

use rustix::process::Signal;

use super::foreign::block;
use super::needs;
use super::program::{COMMAND_TIME_MAX, Ended, MANY_CHANCES, Workdir};
use super::runner::Test;
use super::wait::await_that;

pub(crate) const TESTS: &[Test] = &[
    Test::short("every_tutorial_has_a_test", all_followed),
    Test::short("a_quote_of_a_tutorial_may_differ_only_in_its_numbers", comparison),
    Test::long("the_first_run_of_the_tutorial_finds_its_flaw_with_real_processes", first_run),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("the_first_run_of_the_tutorial_prints_what_is_quoted", first_simulated_run),
    Test::long("the_search_of_the_tutorial_finds_the_bug_of_ovsdb", ovsdb_found),
    Test::long("the_bug_of_ovsdb_is_examined_as_in_the_tutorial", ovsdb_examined),
];

/// Makes a command of a tutorial deterministic.
pub(crate) const SIMULATION: &str = "--world sim --seed 1";

const FIRST_RUN: &str = include_str!("../../../docs/tutorial/first-trial.md");
const OVSDB: &str = include_str!("../../../docs/tutorial/find-a-bug.md");

/// The sources of the tests that follow a tutorial.
const FOLLOWERS: [&str; 6] = [
    include_str!("compose.rs"),
    include_str!("crash.rs"),
    include_str!("findings.rs"),
    include_str!("foreign.rs"),
    include_str!("tutorials.rs"),
    include_str!("../../embedding/tests/it/tutorial.rs"),
];

/// The arguments of all commands of tribunal on a page. One more command fails the test that takes them.
#[track_caller]
pub(crate) fn commands<const COUNT: usize>(page: &str) -> [String; COUNT] {
    let page = page.replace("\\\n", " ");
    let commands = page.lines().filter_map(|line| line.strip_prefix("    tribunal ")).map(str::to_owned);
    Vec::from_iter(commands).try_into().expect("the test knows every command of the page")
}

/// Runs a search until it announces a failure. How far its diagnosis would get depends on the machine's speed.
pub(crate) fn search_until_found(workdir: &Workdir, search: &str) -> Ended {
    let mut running = workdir.begin(&format!("{search} --seed 1 --progress plain"));
    await_that(COMMAND_TIME_MAX, || running.errors().contains(" found ") || running.is_over());
    if !running.is_over() {
        running.signal(Signal::INT);
    }
    running.end()
}

impl Ended {
    /// Checks that it said all of `quote`, in that order.
    #[track_caller]
    pub(crate) fn shows(self, quote: &str) -> Self {
        assert_eq!(first_missing(quote, &self.said), None, "{}", self.said);
        self
    }
}

/// The first part of `quote` that is not at its place in `output`. `...` stands for any text.
///
/// Of a row in a drawing, only the label counts. Which nodes a fault hits is left to chance, so the rows of
/// faults do not count.
fn first_missing<'a>(quote: &'a str, output: &str) -> Option<&'a str> {
    let output = without_numbers(output);
    let mut rest = output.as_str();
    let lines = quote.lines().filter(|line| !line.contains("====="));
    let labels = lines.map(|line| line.split_once("|-").map_or(line, |(label, _)| label));
    for part in labels.flat_map(|label| label.split("...")) {
        let Some((_, after)) = rest.split_once(&without_numbers(part)) else { return Some(part) };
        rest = after;
    }
    None
}

/// `text` with `0` for each sequence of digits, and one space between words.
fn without_numbers(text: &str) -> String {
    let words = Vec::from_iter(text.split_whitespace()).join(" ");
    let mut letters = Vec::from_iter(words.replace(|letter: char| letter.is_ascii_digit(), "0").chars());
    letters.dedup_by(|next, before| *next == '0' && *before == '0');
    String::from_iter(letters)
}

fn comparison() {
    let output = "VALID\n  nemesis   14 faults, 14 verified\n  > 4 n1  write 24   |-|";
    let check = |quote, expected| assert_eq!(first_missing(quote, output), expected);
    check("VALID\nnemesis 3 faults, ...\n> 0 n2  write 7  |-----|", None);
    check("nemesis 3 kills", Some("nemesis 3 kills"));
    check("3 verified\nVALID", Some("VALID"));
    check("> 0 n2  read |-|", Some("> 0 n2  read "));
}

fn all_followed() {
    let pages = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/tutorial")).expect("it exists");
    let names: BTreeSet<_> = pages.map(|page| page.expect("it can be read").file_name()).collect();
    assert!(!names.is_empty(), "no tutorial was found");
    for name in names {
        let included = format!("/docs/tutorial/{}\")", name.display());
        assert!(
            FOLLOWERS.iter().any(|source| source.contains(&included)),
            "no test reads {}",
            name.display()
        );
    }
}

fn first_run() {
    let [correct, flawed, inspect, _replay] = commands(FIRST_RUN);
    let workdir = Workdir::new();
    workdir.call(&correct).finds_nothing();
    workdir.call(&format!("{flawed} {MANY_CHANCES}")).exits(1);
    workdir.call(&inspect).says(&["INVALID"]);
}

fn first_simulated_run() {
    let [correct, flawed, inspect, replay] = commands(FIRST_RUN);
    let workdir = Workdir::new();
    workdir.call(&format!("{correct} {SIMULATION}")).exits(0).shows(&block(FIRST_RUN, "This starts"));
    let failure = block(FIRST_RUN, "Now a primary");
    workdir.call(&format!("{flawed} {SIMULATION}")).exits(1).shows(&failure);
    workdir.call(&inspect).shows(&failure).says(&["What each node believed"]);
    assert!(workdir.path("store/latest/report.html").is_file());
    workdir.call(&replay).exits(1);
}

fn ovsdb_found() {
    needs::program("servers", "ovsdb-server");
    let [search, _shrink, _explain, _inspect, _pack, _replay] = commands(OVSDB);
    search_until_found(&Workdir::new(), &format!("{search} --nemesis partition --workload append"))
        .shows(&block(OVSDB, "Unmodified servers"));
}

fn ovsdb_examined() {
    needs::program("servers", "ovsdb-server");
    let [_search, shrink, explain, inspect, pack, replay] = commands(OVSDB);
    let workdir = Workdir::new();
    // The failing run stands in for the one that a search has found. Only a fourth of the runs fail.
    workdir.write(
        "faults.toml",
        "fault = [{ from = '0.5s', until = '3s', fault = 'partition.one-way-in', target = 'primaries' }]",
    );
    let options = "-w append -r 20 -c 2 --time-limit 4s --schedule faults.toml --runs 200 --fail-fast";
    workdir.run(&format!("ovsdb {options} {SIMULATION}")).exits(1);
    workdir.call(&shrink).exits(1).shows(&block(OVSDB, "One fault is left"));
    workdir.call(&explain).exits(1).shows(&block(OVSDB, "tribunal branches"));
    workdir.call(&inspect).exits(0).shows(&block(OVSDB, "The run is replayed"));
    workdir.call(&pack).exits(0);
    workdir.call(&replay).exits(1).says(&["exact       1 of 1"]);
}
