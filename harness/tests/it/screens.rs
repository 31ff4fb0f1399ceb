//! What people read after a run is true: on the terminal, on the page, and in the files that both name.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use contract::Recording;
use engine::Test;
use engine::config::test::WorldKind;
use engine::interpreter::faults::Faults;
use engine::runner::progress::{Phase, Progress};
use engine::runner::sim::{SimRun, SimRunOptions};
use engine::workload::Workload;
use record::results::{Cause, OpCounts};
use serde_json::Value;

use crate::home::{Ended, Home, contains, items, text};
use crate::sim::{system, template};

const VALID: &str = "run --world sim --system pb --workload append --nemesis none --time-limit 1s --seed 1";

/// Clients are answered before the backup has executed their requests.
const INVALID: &str = "run --world sim --system pb --workload append --nemesis partition --flaw pb-execute-before-backup --time-limit 3s --seed 1";

/// The output of the command `line`, and the directory in which it ran.
fn shown(line: &str) -> (String, Home) {
    let home = Home::new();
    let Ended { out, err, .. } = home.run(line);
    assert!(err.is_empty(), "{err}");
    (out, home)
}

#[test]
#[ignore = "long"]
fn a_named_line_of_the_journal_has_that_operation() {
    let (_, home) = shown(VALID);
    let Ended { out: timeline, .. } = home.run("inspect latest --key k1");
    let journal = home.read("store/latest/journal.jsonl");
    let lines: Vec<&str> = journal.lines().collect();
    let appends = timeline.lines().filter_map(|line| line.split_once("k1: append ")?.1.split_once(' '));
    let mut count = 0;
    for (value, text) in appends {
        let number = text.rsplit_once("journal line ").expect("it names the line").1.trim_end_matches(')');
        let line = lines[number.parse::<usize>().expect("it is a number") - 1];
        let event: Value = serde_json::from_str(line).expect("it is JSON");
        assert_eq!((&event["type"], &event["value"]), (&"invoke".into(), &value.into()), "line {number}");
        count += 1;
    }
    assert!(0 < count, "{timeline}");
}

#[test]
#[ignore = "long"]
fn scripts_get_the_story_with_the_operations_that_prove_it() {
    check_story(INVALID);
    let rate = skipped::by_size(100, 500);
    check_story(&format!(
        "run --world sim --system pb --workload txn-short --nemesis partition,kill --flaw pb-restarted-backup-not-resynced --time-limit 3s --nemesis-interval 1s --seed 2 --rate {rate}"
    ));
}

fn check_story(line: &str) {
    let (_, home) = shown(line);
    let description = home.run("inspect latest --json").json();
    assert!(
        description["verdict"] == "invalid" && description["story"]["findings"].is_array(),
        "{description}"
    );
    let journal = home.read("store/latest/journal.jsonl");
    assert_ne!(items(&description["operations"]).count(), 0, "{description}");
    for operation in items(&description["operations"]) {
        let number = format!("{{\"i\":{},", operation["operation"]);
        let line = journal.lines().find(|line| line.starts_with(&number)).expect("the journal has the event");
        let event: Value = serde_json::from_str(line).expect("it is JSON");
        assert!(
            ["f", "value", "key"].iter().all(|name| event[name] == operation[name]),
            "{event}, {operation}"
        );
    }
    let replay = text(&description["next"]["replay"]).trim_start_matches("tribunal ");
    assert_eq!(home.run(replay).code, 1);
}

#[test]
#[ignore = "long"]
fn the_final_kill_is_not_counted_as_a_fault() {
    let (out, home) = shown(VALID);
    contains(&out, &["no faults; n", " killed at the end"]);
    let page = home.read("store/latest/report.html");
    assert!(page.contains("<dt>Faults</dt><dd>0; n"), "the page counts a fault");
    let (series, _) = shown(&format!("{VALID} --runs 2 --progress none"));
    assert!(series.contains(" operations, 0 faults"), "{series}");
}

#[test]
fn a_simulated_run_shows_no_times_that_were_not_measured() {
    let (out, _) = shown(VALID);
    let words: Vec<&str> = out.split([' ', '\n', ',', ';']).collect();
    let is_zero = |pair: &[&str]| pair[1] == "ms" && pair[0].parse() == Ok(0.0);
    assert!(words.contains(&"ms") && !words.windows(2).any(is_zero), "{out}");
    assert!(out.contains(" s simulated; seed 1"), "{out}");
}

#[test]
#[ignore = "long"]
fn what_happened_inside_is_told_with_node_and_time() {
    let (out, home) = shown(INVALID);
    let findings = &home.json("store/latest/results.json")["story"]["findings"];
    let inside = items(findings).filter(|finding| finding["seen"] == "inside");
    let inside: Vec<&str> = inside.map(|finding| text(&finding["sentence"])).collect();
    assert!(!inside.is_empty(), "{out}");
    for sentence in inside {
        let has_node = (1..=5).any(|node| sentence.contains(&format!("n{node} ")));
        let has_time = sentence.split("at ").any(|rest| rest.starts_with(|char: char| char.is_ascii_digit()));
        assert!(has_node && has_time, "{sentence}");
        assert_eq!(out.matches(sentence).count(), 1, "{sentence} is not shown once in {out}");
    }
}

#[test]
#[ignore = "long"]
fn the_page_names_only_files_that_are_in_its_directory() {
    let (_, home) = shown(INVALID);
    let page = home.read("store/latest/report.html");
    let is_of_name = |char: char| char.is_ascii_alphanumeric() || "._-/".contains(char);
    let endings = [".json", ".jsonl", ".toml", "/stderr.log", ".html", ".edn", ".pcapng"];
    let names =
        page.split(|char| !is_of_name(char)).filter(|word| endings.iter().any(|end| word.ends_with(end)));
    // The scripts put the name of a node before it, if that node wrote anything.
    let names: Vec<&str> = names.filter(|name| *name != "/stderr.log").collect();
    assert!(names.contains(&"journal.jsonl"), "{names:?}");
    for name in names {
        assert!(home.path().join("store/latest").join(name).is_file(), "{name} is not in the directory");
    }
}

/// Interrupts a run at this time.
struct Interruption {
    at: Duration,
    flag: Arc<AtomicBool>,
}

impl Progress for Interruption {
    fn tick(&mut self, _: Phase, now: Duration, _: OpCounts, _: &Faults) {
        self.flag.fetch_or(self.at <= now, Ordering::Relaxed);
    }
}

#[test]
fn an_interrupted_run_took_as_long_as_it_ran() {
    let test = Test::new(system("pb"), Workload::Append, WorldKind::Sim);
    let template = template(Test { time_limit: Duration::from_secs(60), ..test }, "none");
    let options = SimRunOptions::recording(Recording::Events);
    let mut interruption =
        Interruption { at: Duration::from_secs(2), flag: Arc::clone(&options.interrupted) };
    let case = template.case(1, 0).expect("the template makes a case");
    let results = SimRun::run(&case, &options, &mut interruption).judgement.results;
    assert_eq!(results.cause, Some(Cause::Interrupted));
    let took = results.duration().as_secs_f64();
    assert!((1.9..2.2).contains(&took), "{took} s");
}
