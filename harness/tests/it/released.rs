//! Files that earlier versions wrote, and the commands they offered: all of them still work. `tests/released` has the files, in a directory
//! for the commit that wrote them.

use std::fs;
use std::path::{Path, PathBuf};

use campaign::file::CampaignFile;
use engine::Case;
use record::aggregate::history::Entry;
use record::aggregate::shard::Counts;
use record::causality::Causality;
use record::clues::Clues;
use record::finding::Ledger;
use record::results::Results;
use record::services::ServiceSummary;
use record::store::RunDirectory;
use serde_json::{Value, json};
use trials::Registry;

use crate::files::files_in;
use crate::home::{Home, items};

const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released");

/// A run of each release: its directory, its exit code, and its numbers of operations and faults.
const RUNS: [(&str, u8, u64, usize); 8] = [
    ("2f612f4/runs/real-pb-get-local-read", 1, 225, 3),
    ("5b9bd5c/runs/sim-pb", 0, 47, 3),
    ("28361700/runs/real-own-drawn", 0, 2, 0),
    ("9d0df289/runs/real-maelstrom-malformed", 1, 1, 0),
    ("24145522/runs/sim-commands-fail", 1, 30, 2),
    ("14461556/runs/series", 0, 36, 4),
    ("2ac11c35/runs/sim-vr", 1, 9, 2),
    ("da9d6559/runs/sim", 1, 16, 1),
];

fn stored(name: &str) -> PathBuf {
    Path::new(RELEASED).join(name)
}

/// A copy of the files, in which commands may write.
fn released() -> Home {
    let home = Home::new();
    for file in files_in(Path::new(RELEASED)) {
        let name = file.strip_prefix(RELEASED).expect("it is in the directory").to_string_lossy();
        home.write(&name, &fs::read_to_string(&file).expect("it is text"));
    }
    home
}

#[test]
fn the_case_and_the_results_of_a_run_of_each_release_open() {
    for (name, exit_code, operations, faults) in RUNS {
        let run = RunDirectory::open(stored(name));
        let case = Case::load(&run, &Registry::standard()).expect(name);
        let results = Results::read(&run.results()).expect(name);
        assert_eq!(case.test.seed, results.seed, "{name}");
        let episodes = fs::read_to_string(run.schedule()).unwrap().matches("[[fault]]").count();
        assert_eq!(case.schedule.episodes().len(), episodes, "{name}");
        let found = (results.exit_code(), results.ops.invoked, results.faults.len());
        assert_eq!(found, (exit_code, operations, faults), "{name}");
    }
}

#[test]
fn a_run_with_a_log_gets_its_verdict_again() {
    let home = released();
    for (name, exit_code, ..) in
        RUNS.into_iter().filter(|(name, ..)| stored(name).join("run-log.json").exists())
    {
        home.run(&format!("check {name} --certificate none")).prints(exit_code.into(), &[]);
    }
}

#[test]
fn a_replay_says_that_an_older_case_runs_under_the_models_of_today() {
    let note = "runs with today's load, fault models and checks";
    let home = released();
    home.run("replay 5b9bd5c/runs/sim-pb").complains(0, &[note]);
    home.run("run pb --world sim --workload append --time-limit 1s --seed 1");
    assert!(!home.run("replay latest").err.contains(note));
}

#[test]
#[ignore = "long"]
fn an_older_failure_that_no_longer_replays_exactly_is_explained_in_a_new_run() {
    let explained = released().run("explain 14461556/runs/smallest --jobs 1");
    explained.prints(1, &["A new run of the case is explained instead: store/"]);
}

#[test]
fn the_other_files_of_old_runs_open() {
    let run = |name| RunDirectory::open(stored(name));
    assert!(!Clues::of(&run("da9d6559/runs/sim")).is_empty());
    assert!(Results::read(&run("da9d6559/runs/sim").results()).unwrap().otherwise_unknown.is_some());
    assert!(Causality::read(&run("2ac11c35/runs/sim-vr")).unwrap().jump.is_some());
    assert_eq!(Counts::read_series(&run("14461556/runs/series")).unwrap().valid, 2);
    assert_eq!(ServiceSummary::read_all(&run("14461556/operated")).len(), 2);
    let crash_test = Results::read(&stored("9d0df289/crash-lazy.json")).unwrap().crash_test.unwrap();
    assert!(!crash_test.failures.is_empty());
}

#[test]
fn the_plan_and_the_shard_of_each_release_give_the_summary_that_they_gave() {
    let home = released();
    let check = |release: &str, exit_code: i32, runs: u64, failures| {
        let line = format!("campaign merge {release}/campaign --json --store {release}/store");
        let summary = home.run(&line).prints(exit_code, &[]).json();
        let counted: u64 = items(&summary["total"]["cells"]).filter_map(|cell| cell["runs"].as_u64()).sum();
        let found = items(&summary["failures"])
            .map(|it| json!([it["signature"], it["runs"], it["shrunk"].is_object()]));
        assert_eq!((counted, Value::from_iter(found)), (runs, failures), "{release}");
    };
    check("5b9bd5c", 1, 25, json!([["paxos/hole", 5, true]]));
    check("28361700", 0, 7, json!([["pb/not-replicated", 3, false]]));
    check("9d0df289", 0, 2, json!([]));
    check("14461556", 1, 51, json!([["pb/divergent-state", 1, true], ["pb/vacuous", 1, false]]));
    check("2ac11c35", 1, 1, json!([["vr/stale-read", 1, true]]));
    check("da9d6559", 1, 1, json!([["native/lost-append", 1, true]]));
}

#[test]
fn old_campaign_files_and_histories_open() {
    for release in ["5b9bd5c", "28361700", "9d0df289", "14461556", "2ac11c35"] {
        let file = CampaignFile::read(&stored(release).join("campaign.toml")).expect(release);
        assert!(!file.cells.is_empty(), "{release}");
    }
    for (release, runs) in [("14461556", 51), ("da9d6559", 1)] {
        let history = fs::read_to_string(stored(release).join("history.jsonl")).unwrap();
        let first: Entry = serde_json::from_str(history.lines().next().unwrap()).expect(release);
        assert_eq!(first.runs, runs, "{release}");
    }
}

#[test]
fn the_findings_of_each_release_open() {
    for (release, count, name) in [("2ac11c35", 4, "lost-append-8b9c"), ("da9d6559", 2, "lost-append-615b")] {
        let catalog = Ledger::of(&stored(release)).read().expect(release);
        assert_eq!(catalog.entries().count(), count, "{release}");
        let kept = trials::finding::read(&stored(release).join("kept.toml")).expect(release);
        assert_eq!(kept.symptom, catalog.get(name).expect(name).finding.symptom);
    }
}

#[test]
#[ignore = "long"]
fn a_recorded_failure_comes_again_whatever_kill_meant() {
    let home = released();
    let cases = fs::read_dir(home.path().join("2f612f4/regressions")).expect("the cases");
    let cases: Vec<String> =
        cases.map(|case| case.expect("a case").file_name().into_string().expect("a name")).collect();
    assert_eq!(cases.len(), 5);
    for case in cases {
        let line = format!("replay 2f612f4/regressions/{case}");
        home.run(&line).prints(1, &["INVALID", "reproduced  1 of 1 times"]);
    }
}

#[test]
fn a_valid_run_is_valid_again_and_its_certificate_holds() {
    let home = released();
    home.run("replay 5b9bd5c/runs/sim-pb").prints(0, &["VALID"]);
    home.run("verify 5b9bd5c/runs/sim-pb").prints(0, &["HOLDS"]);
    home.run("check 5b9bd5c/runs/sim-pb/history.edn --certificate none").prints(0, &["VALID"]);
}

#[test]
fn an_old_run_shows_what_its_nodes_believed() {
    let home = released();
    let run = "inspect 2f612f4/runs/real-pb-get-local-read";
    home.run(run).prints(0, &["INVALID", "n2   primary in view 2"]);
    home.run(&format!("{run} --node n2")).prints(0, &["n2 was: primary in view 2", "took office: view 2"]);
}

#[test]
fn old_histories_have_the_verdict_they_had() {
    let home = released();
    let judged = |file: &str, code: i32, word: &str| {
        home.run(&format!("check 2f612f4/histories/{file} --certificate none")).prints(code, &[word]);
    };
    judged("tie.edn", 0, "VALID");
    judged("kv.txt", 0, "VALID");
    judged("etcd.log", 1, "INVALID");
    judged("lock-holder.jsonl --json", 1, "mutual-exclusion");
}

#[test]
#[ignore = "long"]
fn a_kill_of_an_old_schedule_spares_what_the_system_needs() {
    let home = released();
    let line = "run --world sim --system vr --workload append --time-limit 12s --seed 1 --rate 100 --progress none --json \
                --schedule 2f612f4/schedules/kill.toml";
    let results = home.run(line).json();
    let first = &results["faults"][0];
    assert_eq!(first["target"], "all");
    assert_eq!(first["nodes"].as_array().map(Vec::len), Some(1), "{first}");
}
