//! What a run leaves is enough to judge it again: `tribunal check` gives the verdict of the run, for every workload over every system.

use serde_json::Value;
use trials::test::SystemOnTrial;
use trials::workload::Workload;

use crate::home::Home;

/// Makes a run with `options`, and returns its verdict on what clients saw.
fn run(home: &Home, options: &str) -> Value {
    let run = home.run(&format!("run --world sim --time-limit 3s --seed 7 --json {options}")).json();
    let is_default = |checker: &&Value| {
        ["linearizable", "strict-serializable"].iter().any(|name| checker["name"] == *name)
    };
    let strongest = run["checkers"].as_array().into_iter().flatten().find(is_default);
    strongest.expect("every workload is judged for it")["verdict"].clone()
}

fn check(home: &Home, file: &str) -> Value {
    home.run(&format!("check {file} --certificate none --json")).json()[0]["verdict"].clone()
}

#[test]
fn a_record_has_the_verdict_of_its_run_in_every_format() {
    let home = Home::new();
    for system in SystemOnTrial::all() {
        for workload in Workload::offered_by(&*system) {
            let what = format!("--system {} --workload {}", system.name(), workload.name());
            let expected = run(&home, &format!("{what} --nemesis kill --rate 100"));
            home.run("convert store/latest --to edn a.edn").prints(0, &[]);
            home.run("convert store/latest/history.edn --to jsonl a.jsonl").prints(0, &[]);
            for file in ["store/latest", "store/latest/history.edn", "a.edn", "a.jsonl"] {
                assert_eq!(check(&home, file), expected, "{what}: {file}");
            }
        }
    }
}

#[test]
fn a_record_of_many_megabytes_has_the_verdict_of_its_run() {
    let home = Home::new();
    let expected = run(&home, "--system paxos --workload log-high --nemesis kill");
    assert_eq!(check(&home, "store/latest"), expected);
}
