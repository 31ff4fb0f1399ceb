//! What a run leaves is enough to judge it again: `tribunal check` gives the verdict of the run, for every workload and promise.

use std::process::Command;

use engine::workload::Workload;
use serde_json::{Value, json};

use crate::home::{Ended, Home, items};

/// The verdicts that the records of a run must have.
struct Expected {
    /// With the run log.
    of_run: Value,
    /// Of the checkers that judge what clients saw.
    of_checkers: Value,
    /// The same with what the workload has to exercise.
    of_journal: Value,
}

/// Makes a run with `options`.
fn run(home: &Home, options: &str) -> Expected {
    let run = home.run(&format!("run --world sim --time-limit 3s --seed 7 --json {options}")).json();
    let checkers = || items(&run["checkers"]).filter(|checker| checker["name"] != record::results::ORACLES);
    let is_given = |verdict: &&str| checkers().any(|checker| checker["verdict"] == *verdict);
    let worst = ["invalid", "unknown", "valid"].into_iter().find(is_given).expect("it was judged");
    let lacks = run["reason"].as_str().is_some_and(|reason| reason.starts_with("not exercised"));
    Expected {
        of_run: run["verdict"].clone(),
        of_checkers: json!(worst),
        of_journal: json!(if lacks { "unknown" } else { worst }),
    }
}

fn check(home: &Home, file: &str) -> Value {
    home.run(&format!("check {file} --certificate none --json")).json()[0].clone()
}

/// Packs the directory `name` as `run.tgz`.
fn pack(home: &Home, name: &str) {
    Ended::of(Command::new("tar").args(["-czhf", "run.tgz", name]).current_dir(home.path())).prints(0, &[]);
}

#[test]
#[ignore = "long"]
fn a_record_has_the_verdict_of_its_run_in_every_format() {
    let home = Home::new();
    let systems = tribunal::registry().systems();
    // By default the systems take turns with the workloads.
    let step = skipped::by_size(systems.len(), 1);
    for (index, system) in systems.into_iter().enumerate() {
        for workload in Workload::offered_by(&*system).skip(index % step).step_by(step) {
            let what = format!("--system {} --workload {}", system.name(), workload.name());
            let Expected { of_run, of_checkers, of_journal } =
                run(&home, &format!("{what} --nemesis kill --rate 100"));
            home.run("convert store/latest --to edn a.edn").prints(0, &[]);
            home.run("convert store/latest/history.edn --to jsonl a.jsonl").prints(0, &[]);
            for file in ["store/latest", "store/latest/history.edn"] {
                assert_eq!(check(&home, file)["verdict"], of_run, "{what}: {file}");
            }
            assert_eq!(check(&home, "a.jsonl")["verdict"], of_journal, "{what}: it has no run log");
            // Without a successful read or write, a history is unknown whatever its workload was.
            let bare = check(&home, "a.edn");
            let is_vacuous =
                bare["reason"].as_str().is_some_and(|reason| reason.starts_with("vacuous: none"));
            let expected = if is_vacuous { of_journal } else { of_checkers };
            assert_eq!(bare["verdict"], expected, "{what}: it names no workload");
        }
    }
}

#[test]
#[ignore = "long"]
fn a_record_of_many_megabytes_has_the_verdict_of_its_run() {
    let home = Home::new();
    let expected = run(&home, "--system paxos --workload log-high --nemesis kill").of_run;
    assert_eq!(check(&home, "store/latest")["verdict"], expected);
}

#[test]
#[ignore = "long"]
fn a_record_is_judged_for_the_consistency_of_its_run_wherever_it_is() {
    let home = Home::new();
    for (workload, consistency) in
        [("register", "eventual"), ("append", "sequential"), ("txn-short", "read-committed")]
    {
        let Expected { of_run, of_journal, .. } =
            run(&home, &format!("--system pb --workload {workload} --consistency {consistency} --rate 50"));
        pack(&home, "store/latest");
        home.write("alone.jsonl", &home.read("store/latest/journal.jsonl"));
        for file in ["store/latest", "store/latest/history.edn", "run.tgz", "alone.jsonl"] {
            let expected = if file == "alone.jsonl" { &of_journal } else { &of_run };
            let checked = check(&home, file);
            assert_eq!(
                [&checked["verdict"], &checked["consistency"]],
                [expected, &json!(consistency)],
                "{file}"
            );
        }
    }
}

/// A run whose history is correct, while its oracles find a violation.
const FOUND_INSIDE: &str = "--system pb --workload append --rate 50 --flaw pb-get-local-read";

#[test]
#[ignore = "long"]
fn what_the_history_does_not_show_is_judged_from_the_run_log() {
    let never = "[[fault]]\nfrom = '1s'\nuntil = '2s'\nfault = 'kill'\non = '100000 acknowledgement'\n";
    let home = Home::with(&[("never.toml", never)]);
    for (options, verdict) in [
        (FOUND_INSIDE, "invalid"),
        ("--system vr --workload append --rate 50 --schedule never.toml", "unknown"),
    ] {
        assert_eq!(run(&home, options).of_run, verdict, "{options}");
        let results = home.json("store/latest/results.json");
        pack(&home, "store/latest");
        for file in ["store/latest", "store/latest/journal.jsonl", "store/latest/history.edn", "run.tgz"] {
            let checked = check(&home, file);
            assert_eq!(checked["verdict"], verdict, "{options}: {file}");
            assert_eq!(checked["anomalies"], results["anomalies"], "{options}: {file}");
            assert!(!checked["warnings"].to_string().contains("only"), "{options}: {checked}");
        }
        home.write("alone.jsonl", &home.read("store/latest/journal.jsonl"));
        home.run("check alone.jsonl").prints(0, &["only the history was judged", "run-log.json"]);
        home.run("check store/latest --consistency linearizable").prints(0, &[]);
    }
}

#[test]
fn a_damaged_run_log_is_refused_and_that_of_another_run_is_not_used() {
    let home = Home::new();
    run(&home, FOUND_INSIDE);
    let log = home.read("store/latest/run-log.json");
    home.write("store/latest/run-log.json", &log[..log.len() / 2]);
    home.run("check store/latest").complains(254, &["the run log cannot be used"]);
    home.write("store/latest/run-log.json", &log.replace("\"seed\":7", "\"seed\":8"));
    home.run("check store/latest").prints(0, &["only the history was judged", "the run itself was invalid"]);
}

/// A journal with these `settings`, in which one client does the `operations`: function, key, argument and answer.
fn journal(settings: &Value, operations: &[(&str, &str, Value, Value)]) -> String {
    let events = operations
        .iter()
        .flat_map(|(f, key, call, answer)| [("invoke", f, key, call), ("ok", f, key, answer)]);
    let line = |(t, (kind, f, key, value))| json!({"i": t, "t": t, "type": kind, "process": 0, "f": f, "key": key, "value": value});
    let lines = [json!({"format": 1, "test": settings})].into_iter().chain(events.enumerate().map(line));
    lines.map(|line| format!("{line}\n")).collect()
}

#[test]
fn a_stale_read_is_invalid_only_if_the_run_promised_more_than_eventual_consistency() {
    let read = |value| ("read", "k", Value::Null, value);
    let operations = [("write", "k", json!(1), json!(1)), read(Value::Null), read(json!(1))];
    let home = Home::with(&[(
        "a.jsonl",
        &journal(&json!({"workload": "register", "consistency": "eventual"}), &operations),
    )]);
    home.run("check a.jsonl").prints(0, &["(eventual)"]);
    home.run("check a.jsonl --consistency linearizable").prints(1, &[]);
}

#[test]
fn the_key_of_a_transaction_in_a_journal_names_no_object() {
    let write = json!([["append", "a", 1], ["append", "b", 1]]);
    let operations = [
        ("txn", "a", write.clone(), write),
        ("txn", "b", json!([["r", "b", null]]), json!([["r", "b", [1]]])),
    ];
    let text = journal(&json!({"workload": "txn-short"}), &operations);
    let home = Home::with(&[("a.jsonl", &text), ("torn.jsonl", &text[..text.len() - 20])]);
    home.run("check a.jsonl --model multi-register").begins(0, "VALID");
    home.run("check torn.jsonl").prints(0, &["is torn"]);
}

/// A run of the workload `rules`, whose client answered 1 twice. Its system cannot be loaded, and would leave a file if it were.
fn own_run(rules: &str, recorded_text: Option<&str>) -> Home {
    let settings = json!({
        "system": "./system/s.toml", "workload": "own", "workload-file": "./workload/ids.toml", "workload-text": recorded_text,
    });
    let text = journal(&settings, &[0, 1].map(|_| ("txn", "generate", Value::Null, json!(1))));
    let home = Home::with(&[
        ("run/journal.jsonl", &text),
        ("alone.jsonl", &text),
        ("run/test.toml", "system = \"./system/s.toml\"\n"),
        ("run/system/s.toml", "run = 'true'\nclient = 'true'\nneeds.'touch loaded; false' = 'install it'\n"),
        ("run/workload/ids.toml", rules),
    ]);
    pack(&home, "run");
    home
}

#[test]
fn the_rules_of_a_workload_judge_its_directory_its_archive_and_its_journal() {
    let rules = "[operations.generate]\n[[rules]]\nunique = \"generate\"\n";
    let home = own_run(rules, Some(rules));
    for file in ["run", "run.tgz", "alone.jsonl"] {
        home.run(&format!("check {file}")).prints(1, &["both returned 1"]);
        home.run(&format!("verify {file}")).complains(254, &["rules of its workload have no certificate"]);
    }
    home.run("check run --consistency serializable").complains(254, &["its own rules"]);
    assert!(
        ["loaded", "run/loaded", "run/system/loaded"].iter().all(|name| !home.path().join(name).exists())
    );
    let older = own_run(rules, None);
    older.run("check run.tgz").prints(1, &["both returned 1"]);
    older.run("check alone.jsonl").complains(254, &["the rules of its workload are unavailable", "ids.toml"]);
}

#[test]
fn a_judging_program_runs_only_in_the_directory_of_its_run_and_is_announced() {
    let rules = "[operations.generate]\n[[rules]]\nprogram = '''echo '{\"valid\": false, \"because\": \"I say so\"}' '''\n";
    let home = own_run(rules, Some(rules));
    home.run("check run").prints(1, &["I say so"]).complains(1, &["running the judging program", "echo"]);
    for file in ["run.tgz", "alone.jsonl"] {
        home.run(&format!("check {file}")).complains(254, &["is judged by the program `echo"]);
    }
}

#[test]
fn a_certificate_for_less_than_the_run_promised_says_so() {
    let call = |key| json!([["r", key, null], ["r", "c", null]]);
    let write = json!([["append", "a", 1], ["append", "b", 1]]);
    let operations = [("txn", "a", write.clone(), write), ("txn", "a", call("a"), call("a"))];
    let home = Home::with(&[("a.jsonl", &journal(&json!({"workload": "txn-short"}), &operations))]);
    home.run("check a.jsonl").prints(1, &["missed its own earlier write"]);
    home.run("check a.jsonl --consistency serializable").prints(0, &[]);
    home.run("verify a.jsonl").prints(0, &["keep serializable", "not what the run promised"]);
}
