//! Series of simulated runs: they name every run that is not valid, lose no result, and end on Ctrl-C.

use rustix::process::{Pid, Signal, kill_process};

use crate::home::{Ended, Home, contains, items, text};

/// A known bug that some of the first twelve seeds show.
const SERIES: &str = "run --world sim --system pb --workload append --flaw vs-volatile --time-limit 3s --seed 1 --progress none";

/// The command that makes a series of this many runs.
fn series(runs: usize) -> String {
    let faults = skipped::by_size("kill,partition --swarm on --rate 50", "all");
    format!("{SERIES} --nemesis {faults} --runs {runs}")
}

#[test]
#[ignore = "long"]
fn a_series_names_every_run_that_is_not_valid_and_keeps_some_of_each_kind() {
    let home = Home::new();
    let runs = skipped::by_size(12, 40);
    let summary = home.run(&format!("{} --json", series(runs))).prints(1, &[]).json();
    let failure: Vec<_> = items(&summary["not_valid"]).collect();
    assert!(summary["runs"] == runs && summary["valid"] == runs - failure.len(), "{summary}");
    assert!(items(&summary["results"]).any(|run| run["verdict"] == "invalid" && run["ops"]["invoked"] != 0));
    for kind in items(&summary["failures"]) {
        let first = failure.iter().find(|run| run["seed"] == kind["seed"]).expect("its seed is named");
        assert_eq!(first["record"], text(&kind["record"]));
    }
    let records = Vec::from_iter(failure.iter().filter_map(|run| run["record"].as_str()));
    assert!(records.iter().all(|run| home.path().join(run).join("results.json").is_file()), "{records:?}");
    let buckets = items(&summary["total"]["buckets"]).count();
    assert!(records.len() <= buckets + 1, "only the first run of each bucket is kept, and the last one");
    assert!(items(&summary["results"]).any(|run| run["seed"] == runs));

    let Ended { out: text, .. } = home.run(&series(runs));
    let last = String::from_iter(text.lines().filter(|line| line.starts_with("  seed")));
    for run in failure {
        let seed = run["seed"].to_string();
        assert!(last.split([' ', ',', '\n']).any(|word| word == seed), "seed {seed} is not in {last}");
    }
}

#[test]
#[ignore = "long"]
fn fail_fast_ends_a_series_with_its_first_invalid_run() {
    let summary = Home::new().run(&format!("{} --json --fail-fast", series(40))).prints(1, &[]).json();
    let last = items(&summary["not_valid"]).last().expect("a run was invalid");
    assert!(summary["invalid"] == 1 && summary["runs"] == last["seed"], "{summary}");
}

#[test]
fn junit_changes_neither_the_files_nor_the_output_of_a_series() {
    let home = Home::new();
    let line = "run pb --world sim -w register --flaw pb-get-local-read --nemesis primaries --time-limit 4s --rate 30 --seed 1";
    let summary =
        home.run(&format!("{line} --runs 20 --fail-fast --junit junit.xml --json")).prints(1, &[]).json();
    assert!(summary["asked"] == 20 && summary["verdict"] == "invalid", "{summary}");
    assert!(text(&summary["not_valid"][0]["record"]).starts_with("store/pb-register-"), "{summary}");
    assert!(!home.path().join("store/campaigns").exists());
    contains(&home.read("junit.xml"), &["<failure message=\"pb/", "tribunal replay store/pb-register-"]);
}

#[test]
fn a_store_that_cannot_be_written_does_not_hide_the_verdict() {
    let line = "run --world sim --system pb --workload append --time-limit 2s --seed 1 --store taken/store";
    let ended = Home::with(&[("taken", "a file")]).run(line);
    ended.prints(255, &["VALID"]).complains(255, &["seed 1", "taken/store"]);
}

#[test]
#[ignore = "long"]
fn an_interrupted_series_reports_that_and_is_not_valid() {
    let home = Home::new();
    let running = home.start("run --world sim --system pb --workload append --time-limit 1s --seed 1 --runs 1000000 --progress plain");
    kill_process(Pid::from_child(&running), Signal::INT).expect("it runs");
    let ended = Ended::with(running.wait_with_output().expect("it ends"));
    ended.prints(2, &["interrupted", "of 1000000 runs"]).omits(&["\nVALID"]);
}

#[test]
#[ignore = "long"]
fn a_rate_that_was_not_reached_is_a_warning_with_its_reason() {
    let line =
        "run --world sim --system pb --workload append --time-limit 1s --rate 100000 --keys 100 --seed 1";
    let ended = Home::new().run(line);
    ended.prints(0, &["per second (100000 planned)", "no faults", "killed at the end"]);
    // The final kill is no fault of the load.
    let out = &ended.omits(&["under faults"]).out;
    let warning = out.lines().find(|line| line.contains("warning")).expect("a warning");
    contains(
        warning,
        &["of the wanted 100000 operations per second (", "each of the 6 clients took", "--concurrency"],
    );
    let next = out.lines().find(|line| line.trim_start().starts_with("next ")).expect("a next command");
    contains(next, &["--world sim", "--rate 100000", "--keys 100", "--seed 2"]);
}

#[test]
fn explain_finds_the_fault_that_exposes_a_flaw_of_a_built_in_system() {
    let home = Home::new();
    let line = "run --world sim --system pb --workload register --nemesis primaries --flaw pb-get-local-read";
    home.run(&format!("{line} --time-limit 4s --rate 30 --seed 1 --runs 20 --fail-fast")).prints(1, &[]);
    home.run("explain latest").prints(1, &["The failure became ", "Faults then"]).omits(&["--stacks"]);
    let jump = &home.json("store/latest/causality.json")["jump"];
    assert!(jump["before"]["failed"].as_u64() < jump["after"]["failed"].as_u64(), "{jump}");
    home.run("inspect latest --at 0.1s").prints(0, &["when the nodes were:", "  n3   ", "primary in view "]);
}

#[test]
#[ignore = "long"]
#[expect(clippy::disallowed_methods, reason = "the index tells by the time whether a run is going on")]
fn a_series_has_a_page_with_its_failures_and_the_index_counts_its_valid_runs() {
    let home = Home::new();
    let summary = home.run(&format!("{} --json --fail-fast", series(40))).prints(1, &[]).json();
    let page = home.read("store/latest/series.html");
    let valid = format!("{} valid", summary["valid"]);
    contains(&page, &["<span class=\"verdict invalid\">", ", in 1 ", &valid, "tribunal replay store/"]);
    let has_proof = |page: &str| page.contains("<h2>The operations that prove it</h2>");
    assert_eq!(has_proof(&page), has_proof(&home.read("store/latest/report.html")));
    let link = page.split("href=\"").nth(1).and_then(|rest| rest.split('"').next()).expect(&page);
    assert!(home.path().join("store/latest").join(link).is_file(), "{link}");

    home.run("run --world sim --system pb --workload append --time-limit 1s --runs 3")
        .prints(0, &["series.html"]);
    let mut index = report::Index::of(&home.path().join("store"));
    let all: serde_json::Value =
        serde_json::from_slice(&index.read(std::time::SystemTime::now()).unwrap().text).unwrap();
    let series = &all["campaigns"][0];
    assert_eq!(series["valid"], 3);
    contains(
        &home.read(&format!("store/{}", text(&series["page"]))),
        &["series of pb append", "3 simulated runs"],
    );
}
