//! Files that earlier versions wrote, and the commands they offered: all of them still work. `tests/released` has the files, in a directory
//! for the commit that wrote them.

use std::fs;
use std::path::Path;

use crate::files::files_in;
use crate::home::Home;

const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released");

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
