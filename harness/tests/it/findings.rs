//! The life of a finding in a built-in system.

use std::fs;

use crate::home::{Home, items, text};

/// As the first version of `tribunal keep` wrote it.
const KEPT: &str = include_str!("finding.toml");

#[test]
fn a_kept_finding_fails_until_it_is_fixed_and_its_state_follows() {
    let home = Home::with(&[("regressions/read.toml", KEPT)]);
    home.run("retest stale").prints(1, &["NOT FIXED  stale failed in "]);
    assert_eq!(items(&home.run("retest --json").json()).count(), 1);
    home.run("findings").prints(0, &["ongoing since"]);
    home.run("inspect stale").prints(0, &["A read returned an old value"]);
    home.run("retest stale --without-flaw --budget 1us").prints(2, &["UNKNOWN", "attempts must pass"]);
    home.run("retest stale --without-flaw").prints(0, &["FIXED  stale", "and in 0 of "]);
    home.run("findings").prints(0, &["fixed since"]);
    home.write("ci.toml", "regressions = 'regressions'");
    home.run("campaign ci.toml").prints(1, &["1 regression"]);
    home.run("findings stale --markdown")
        .prints(0, &["### Faults", "tribunal retest stale.toml"])
        .omits(&["store/"]);
    assert_eq!(home.run("findings stale --json").json()["state"], "back");
    home.run("findings stale --close").prints(0, &["fixed since"]);
}

#[test]
fn a_fresh_checkout_lists_its_kept_findings() {
    let home = Home::with(&[("regressions/read.toml", KEPT)]);
    home.run("findings").prints(0, &["stale", "kept"]);
    assert_eq!(home.run("findings stale --json").json()["state"], "kept");
    home.run("findings stale --close").expect_sentence(254, &["delete its file"]);

    home.write("other.toml", &KEPT.replacen("name = \"stale\"", "name = 'other'", 1));
    home.run("retest other.toml").prints(1, &["NOT FIXED"]);
    assert_eq!(items(&home.run("findings --json").json()).count(), 1, "only the store's findings are rows");
}

#[test]
fn a_fresh_checkout_finds_a_known_finding_by_the_name_that_a_summary_prints() {
    let home = Home::with(&[("regressions/read.toml", KEPT)]);
    home.write(
        "ci.toml",
        "regressions = 'regressions'\nknown = [{ finding = 'vr/stale', until = '2999-01-01' }]\n\
         cells = [{ system = 'pb', workload = 'append', nemesis = 'none', time-limit = '1s', runs = 1 }]",
    );
    home.run("campaign ci.toml --seed 1").prints(0, &[]);
}

#[test]
fn tidy_removes_an_old_search_but_not_the_run_of_its_open_finding() {
    let home = Home::new();
    home.run("search vr --flaw vr-read-without-lease --fail-fast --budget 10m --seed 1").prints(1, &[]);
    let name = text(&home.run("findings --json").json()[0]["finding"]["name"]).to_owned();
    home.run("campaign pb --workload register --nemesis none --runs 1").prints(0, &[]);
    assert_eq!(home.run("tidy --to 1KB --json").json()["campaigns_removed"], 1);
    home.run(&format!("replay {name}")).prints(1, &["A node served a stale read"]);
}

#[test]
fn a_wrong_file_or_name_is_refused_with_its_cause() {
    let home = Home::new();
    for (old, new, cause) in [
        ("format = 1", "format = 2", "format 2"),
        ("name = \"stale\"", "name = '../stale'", "`name`"),
        ("reduced", "reducd", "line 6"),
        ("system = \"vr\"", "system = 'kv.toml'", "kv.toml, which is not in this checkout"),
    ] {
        home.write("wrong.toml", &KEPT.replacen(old, new, 1));
        home.run("retest wrong.toml").expect_sentence(254, &[cause]);
    }
    home.run("retest").expect_sentence(254, &["no open finding"]);
    home.run("retest nothing --bisect").expect_sentence(254, &["nothing"]);
    home.write("ci.toml", "known = [{ finding = 'nothing', until = '2999-01-01' }]\ncells = [{ system = 'pb', workload = 'append' }]");
    home.run("campaign ci.toml").expect_sentence(254, &["the known finding \"nothing\""]);
}

#[test]
#[ignore = "long"]
fn a_search_begins_with_the_open_findings_also_in_shards_and_without_their_runs() {
    let home = Home::with(&[
        ("stale.toml", KEPT),
        ("ci.toml", "cells = [{ search = true, system = 'vr', flaw = 'vr-read-without-lease' }]"),
    ]);
    home.run("retest stale.toml").prints(1, &[]);
    let ledger = home.read("store/findings.json");
    fs::remove_dir_all(home.path().join("store")).unwrap();
    home.write("store/findings.json", &ledger);
    home.run("inspect stale").complains(254, &["tribunal retest stale"]);
    home.run("campaign plan ci.toml --budget 1us --shards 2 --directory night").prints(0, &[]);
    for shard in 0..2 {
        home.run(&format!("campaign work night --shard {shard}")).prints(0, &[]);
    }
    home.run("campaign merge night").prints(1, &["vr/stale (ongoing since "]);
    let findings = home.run("findings --json").json();
    assert_eq!(Vec::from_iter(items(&findings).map(|entry| text(&entry["finding"]["name"]))), ["stale"]);
    home.run("replay stale").prints(1, &["byte for byte"]);
    home.run("search --system vr --budget 1us").prints(2, &[]).omits(&["stale"]);
}
