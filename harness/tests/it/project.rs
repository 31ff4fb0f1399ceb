//! `run`, `search` and `campaign` take their system and their options in the same way, and from `tribunal.toml`.

use serde_json::json;

use crate::home::{Home, contains};

const SMALL: &str = "--world sim -w append --nemesis none --time-limit 1s --seed 1";

const FLAWED: &str =
    "--world sim -w append --nemesis partition --flaw pb-execute-before-backup --time-limit 3s --seed 1";

#[test]
fn the_system_can_be_the_first_argument() {
    let home = Home::with(&[("kv.toml", "run = 7")]);
    for command in ["run", "search", "campaign"] {
        for system in ["kv.toml", "pbb"] {
            let first = home.run(&format!("{command} {system}"));
            assert_eq!(first.complains(254, &[system]), &home.run(&format!("{command} --system {system}")));
        }
        home.run(&format!("{command} pb --system vr")).complains(254, &["cannot be used with"]);
        home.run(&format!("{command} pb --upgrade-from old.toml"))
            .complains(254, &["an upgrade needs a system with a manifest"]);
    }
}

#[test]
fn a_run_is_the_same_with_junit_and_gets_the_summary_of_a_campaign_with_a_budget() {
    let home = Home::new();
    let line = format!("run pb {SMALL} --rate 50 -c 2n --json");
    let results = home.run(&line).json();
    assert_eq!(home.run(&format!("{line} --junit junit.xml")).json(), results);
    contains(&home.read("junit.xml"), &["1 simulated run, 1 valid"]);

    let summary = home.run(&format!("{line} --runs 1 --budget 1h")).complains(0, &["VALID"]).json();
    assert_eq!(summary, home.json("store/campaigns/latest/summary.json"));
    assert_eq!(summary["total"]["cells"][0]["operations"], results["ops"]["invoked"]);
    assert!(Some(0.0) < summary["total"]["time"]["runs"].as_f64(), "{summary}");
    contains(&home.read("store/campaigns/latest/report.html"), &["campaign of pb", "time of all workers"]);
}

#[test]
fn a_campaign_beside_the_file_of_a_project_tests_that_project() {
    let cell = "system = 'vr'\nworkload = 'append'\nnemesis = 'none'\ntime-limit = '1s'\nruns = 1";
    let home = Home::with(&[("tribunal.toml", &format!("[[cells]]\n{cell}"))]);
    let systems = |options: &str| {
        home.run(&format!("campaign {options}")).prints(0, &["VALID"]);
        let plan = home.json("store/campaigns/latest/plan.json");
        Vec::from_iter(plan["goals"]["cells"].as_array().unwrap().iter().map(|cell| cell["system"].clone()))
    };
    assert_eq!(systems("--seed 1"), ["vr"]);
    assert_eq!(systems(&format!("{SMALL} --runs 1")), ["vr"]);
    assert_eq!(systems(&format!("--system pb {SMALL} --runs 1")), ["pb"]);
}

#[test]
fn no_output_replaces_a_file_of_the_project() {
    let manifest = "run = './server'";
    let home =
        Home::with(&[("kv.toml", manifest), ("h.edn", "{:type :ok, :f :write, :value 1, :process 0}")]);
    let commands = [
        "run pb -w append --world sim --junit",
        "search pb --junit",
        "check h.edn --report",
        "check h.edn --certificate",
        "convert h.edn --to jsonl",
    ];
    for command in commands {
        home.run(&format!("{command} kv.toml")).complains(254, &["kv.toml exists, and is not a"]);
    }
    assert_eq!(home.read("kv.toml"), manifest);

    let home = Home::with(&[("store/orders.py", "pass")]);
    for command in ["run pb --world sim", "search pb"] {
        home.run(command).complains(254, &["`store` has files of your own", "--store"]);
    }
}

#[test]
fn init_writes_the_file_of_the_project_once() {
    let home = Home::new();
    home.run("search").complains(254, &["tribunal init"]);
    home.run("init").prints(0, &["tribunal.toml"]);
    home.run("init --from etcd").prints(0, &[]).omits(&["tribunal.toml"]);
    contains(&home.read("tribunal.toml"), &["search = true\nsystem = \"kv.toml\""]);
    home.write("tribunal.toml", "cells = [{ system = 'pb,vr' }]");
    home.run("run").complains(254, &["exactly one system"]);
    home.run("search").complains(254, &["no cell with `search = true`"]);
}

#[test]
#[ignore = "long"]
fn a_project_goes_from_a_search_to_a_retest_without_naming_its_system() {
    let project = "regressions = 'bugs'\ncells = [{ search = true, system = 'pb' }]";
    let home = Home::with(&[("tribunal.toml", project), ("bugs/README", "")]);
    home.run(&format!("run {SMALL}")).prints(0, &[]);
    assert_eq!(home.run("verify --json").json()["verdict"], "valid");

    let summary = home.run(&format!("search {FLAWED} --fail-fast --jobs 1 --json")).json();
    let name = summary["failures"][0]["finding"]["name"].as_str().unwrap();
    assert_eq!(home.run("keep --json").json()["file"], format!("bugs/{name}.toml"));
    std::fs::remove_dir_all(home.path().join("store")).unwrap();
    home.run("retest").prints(1, &["NOT FIXED", name]);
}

#[test]
#[ignore = "long"]
fn a_series_prints_a_failure_once_and_scripts_can_examine_it() {
    let home = Home::new();
    let series = home.run(&format!("run pb {FLAWED} --runs 6"));
    assert_eq!(series.prints(1, &["6 invalid"]).out.matches("run again").count(), 1, "{}", series.out);
    let replayed = home.run("replay --runs 2 --json").json();
    assert_eq!([&replayed["exit_code"], &replayed["reproduced"]], [&json!(1), &json!(2)]);
    assert_eq!(home.run("shrink --runs 20 --json").json()["results"]["verdict"], "invalid");
    assert!(home.run("explain --budget 1s --json").json().get("decided").is_some());
}
