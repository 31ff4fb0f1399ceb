//! Any value in the file of a campaign or a schedule gives a verdict or a sentence, never a panic. Every option of `run` can stand in a cell.

use crate::home::{Ended, Home};

const CELL: &str =
    "[[cells]]\nsystem = 'rsm'\nworkload = 'lock'\nnemesis = 'none'\ntime-limit = '1s'\nruns = 1\n";

fn expect_no_panic(ended: &Ended, input: &str) {
    assert!([0, 1, 2, 254].contains(&ended.code) && !ended.err.contains("panicked"), "{input}\n{ended:?}");
}

#[test]
#[ignore = "long"]
fn a_flag_of_run_is_true_or_false_in_a_cell() {
    let home = Home::new();
    let plan = |line: &str, directory: &str| {
        home.write("ci.toml", &format!("{CELL}{line}\n"));
        home.run(&format!("campaign plan ci.toml --shards 1 --directory {directory}"))
    };
    for (value, count) in [("true", 1), ("false", 0)] {
        plan(&format!("keep-locks = {value}"), value).prints(0, &[]);
        assert_eq!(home.read(&format!("{value}/plan.json")).matches("--keep-locks").count(), count);
        home.run(&format!("campaign work {value} --shard 0")).prints(0, &[]);
    }
    for (line, words) in [
        ("keep-locks = 'true'", "must be true or false"),
        ("nodes = false", "needs a value"),
        ("keep-lock = false", "not an option"),
        ("pcap = true", "a simulated run has no packets"),
    ] {
        plan(line, "refused").expect_sentence(254, &["line 7", words]);
    }
}

#[test]
#[ignore = "long"]
fn the_schedule_of_a_cell_is_beside_its_file_and_is_copied_for_other_machines() {
    let fault = "[[fault]]\nfrom = '200ms'\nuntil = '400ms'\nfault = 'pause'\n";
    let home = Home::with(&[
        ("ci/ci.toml", &format!("{CELL}schedule = 'faults.toml'\n")),
        ("ci/faults.toml", fault),
    ]);
    home.run("campaign plan ci/ci.toml --shards 1 --directory parts").prints(0, &[]);
    std::fs::remove_dir_all(home.path().join("ci")).unwrap();
    home.run("campaign work parts --shard 0").prints(0, &[]);
}

#[test]
#[ignore = "long"]
fn extreme_values_of_a_campaign_cause_no_panic() {
    let home = Home::new();
    let of_cells = [
        "weight = 1e308",
        "weight = 5e-324",
        "weight = 1e9",
        "nodes = -1",
        "rate = nan",
        "'' = 1",
        "hold = '30d'",
    ];
    let of_cells = of_cells.map(|line| format!("budget = '720h'\n{CELL}{line}\n{CELL}{line}\n"));
    let others = [
        "cells = [{ system = [] }]",
        "cells = [{ workload = [] }]",
        "fail-fast = 0",
        "real-jobs = 0",
        "real-runs = 0",
        "budget = '2562047788015215h'",
        "shrink = '2562047788015215h'",
    ];
    for text in of_cells.iter().map(String::as_str).chain(others) {
        home.write("ci.toml", text);
        let ended = home.run("campaign ci.toml --seed 1");
        expect_no_panic(&ended, text);
        assert!(ended.code == 254 || !others.contains(&text), "{text}\n{ended:?}");
    }
    let last = format!(
        "{CELL}[[canaries]]\nsystem = 'pb'\nflaw = 'pb-handler-lock-deadlock'\nwithin = 2\nstart = {}\n",
        u64::MAX
    );
    home.write("ci.toml", &last);
    home.run("campaign ci.toml --seed 1").omits(&["worker"]);
}

#[test]
fn extreme_values_of_a_schedule_cause_no_panic() {
    let home = Home::new();
    let longest = "'2562047788015215h'";
    for lines in [
        format!("on = 'acknowledgement'\nlasts = {longest}"),
        format!("every = {longest}"),
        format!("on = '{} acknowledgement'", u64::MAX),
        format!("every = '1ns'\nseed = {}", u64::MAX),
        format!("id = {0}\nseed = {0}", u64::MAX),
    ] {
        home.write(
            "faults.toml",
            &format!("[[fault]]\nfrom = '0s'\nuntil = '1s'\nfault = 'kill'\n{lines}\n"),
        );
        let line = "run --world sim --system vr --workload append --rate 20 --time-limit 1s --seed 1 --schedule faults.toml";
        expect_no_panic(&home.run(line), &lines);
    }
}
