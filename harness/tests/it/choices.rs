//! What a run chooses to do: the families of `--nemesis all` and `--without`, and the choices that its test stores.

use serde_json::json;

use crate::home::{Home, items};

const RUN: &str = "run --world sim --workload append --swarm off --time-limit 2s --rate 20 --seed 1";

#[test]
fn all_is_every_family_that_the_system_promises_to_survive() {
    let results = Home::new().run(&format!("{RUN} --system vr --nemesis all --json")).json();
    let families = "partition pause kill packet membership power disk clock resource connection";
    assert_eq!(results["nemesis"], json!(Vec::from_iter(families.split(' '))));
}

#[test]
fn a_family_that_is_left_out_is_not_injected_and_is_named() {
    let home = Home::new();
    let line = format!("{RUN} --system paxos --nemesis all --without disk,partition,kill");
    home.run(&line).prints(0, &["`all` leaves out partition, kill and disk"]);
    let results = home.json("store/latest/results.json");
    let has = |family: &str| items(&results["faults"]).any(|fault| fault["family"] == family);
    assert!(has("power") && !has("disk") && !has("partition") && !has("kill"), "{results}");
}

#[test]
fn leaving_out_every_fault_or_an_unknown_family_is_refused() {
    let run = |options: &str| Home::new().run(&format!("{RUN} --system vr {options}"));
    run("--nemesis bridge --without partition").complains(254, &["leaves no fault"]);
    run("--nemesis all --without powr").complains(254, &["did you mean \"power\""]);
}

#[test]
fn a_search_without_one_family_keeps_the_others_and_churn() {
    let home = Home::with(&[
        ("kv.toml", "run = 'true'\nclient = 'true'\n"),
        (
            "search.toml",
            "[[cells]]\nsearch = true\nsystem = 'kv.toml'\nworkload = 'append'\nwithout = ['power']\n",
        ),
    ]);
    let file = campaign::file::CampaignFile::read(&home.path().join("search.toml")).unwrap();
    let cells = file.goals(&tribunal::registry()).unwrap().cells;
    let has = |name: &str| cells.iter().any(|cell| cell.settings.nemesis.split(',').any(|it| it == name));
    assert!(!has("power") && ["churn", "outage", "kill", "disk"].into_iter().all(has), "{cells:?}");
}

#[test]
fn a_run_stores_what_its_seed_has_chosen() {
    let home = Home::new();
    home.run("run vr --world sim --workload append --time-limit 1s --rate 20 --seed 34 --file-system xfs");
    let test: toml::Table = home.read("store/latest/test.toml").parse().unwrap();
    assert_eq!((&test["reads"], &test["batching"]), (&"lease".into(), &"on".into()));
    assert_eq!((&test["choices"]["start"], &test["choices"]["file-system"]), (&2.into(), &"xfs".into()));
}

#[test]
fn a_run_can_promise_a_level_between_two_others() {
    let line =
        "run vr --world sim --workload txn --time-limit 3s --seed 1 --consistency monotonic-atomic-view";
    Home::new().run(line).prints(0, &["monotonic-atomic-view"]);
}
