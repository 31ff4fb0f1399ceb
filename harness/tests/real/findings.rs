//! Findings of systems with a manifest: one for each cause, and retests of changed programs.

use std::fs;

use serde_json::Value;

use super::foreign::block;
use super::program::{Ended, Workdir};
use super::runner::Test;
use super::tutorials::search_until_found;

pub(crate) const TESTS: &[Test] = &[
    Test::long("the_tutorial_goes_from_a_finding_to_its_fix_and_to_the_commit_that_undoes_it", tutorial),
    Test::long(
        "a_second_way_to_lose_appends_is_a_finding_that_neither_a_base_nor_the_first_excuses",
        two_causes,
    ),
    Test::long("a_recorded_run_tests_this_checkout_and_fails_after_a_harmless_edit", recorded_run),
];

pub(crate) const REAL: &[Test] = &[
    Test::long("a_finding_of_real_processes_is_retested", real),
    Test::long("a_real_replay_that_misses_its_failure_is_retested", missed_by_replay),
];

/// Compiles the store of the benchmark with these `flags`, in this `directory`.
fn build(workdir: &Workdir, directory: &str, flags: &str) {
    workdir.write("store.c", include_str!("../../benches/fixes/store.c"));
    workdir.write(&format!("{directory}/kv.toml"), include_str!("../../benches/fixes/kv.toml"));
    shell(workdir, &format!("cc -g -pthread {flags} -o {directory}/server store.c")).exits(0);
}

fn shell(workdir: &Workdir, script: &str) -> Ended {
    let mut command = workdir.command("sh");
    command
        .args(["-ec", &script.replace("tribunal ", "\"$PROGRAM\" ")])
        .env("PROGRAM", env!("CARGO_BIN_EXE_tribunal"));
    let identity = ["GIT_AUTHOR_NAME", "GIT_AUTHOR_EMAIL", "GIT_COMMITTER_NAME", "GIT_COMMITTER_EMAIL"];
    workdir
        .spawn(command.envs(identity.map(|name| (name, "test"))).env("GIT_CONFIG_GLOBAL", "/dev/null"))
        .end()
}

fn tutorial() {
    let page = include_str!("../../../docs/how-to/fix.md");
    let workdir = Workdir::new();
    let follow = |paragraph| shell(&workdir, &block(page, paragraph));
    let server = block(page, "In an empty directory");
    let replace_save = |paragraph| {
        workdir.write(
            "server.py",
            server.replace("entries = ", &format!("{}\nentries = ", block(page, paragraph))),
        )
    };
    workdir.write("server.py", &server);
    workdir.write("kv.toml", block(page, "Describe it"));
    follow("Commit both").exits(0);
    let search = block(page, "The server never calls");
    search_until_found(&workdir, search.trim().trim_start_matches("tribunal "))
        .says(&["found kv/lost-append"]);
    fs::remove_dir_all(workdir.path("store")).expect("the search has made it");
    // How far a search gets with its diagnosis depends on the speed of the machine. So this run stands in for its first failure.
    workdir.write(
        "faults.toml",
        "fault = [{ from = '0.5s', until = '1s', on = 'file-write', lasts = '1ms', fault = 'kill' }]",
    );
    workdir.run("-s kv.toml -w append --world sim -c 1 --keys 1 -r 10 --time-limit 1.5s --schedule faults.toml --seed 1").exits(1);
    // `keep` prints the same rows as a search, under a shorter headline.
    let finding = block(page, "The search ends");
    let (_headline, rows) = finding.trim().split_once('\n').expect("the finding has rows");
    follow("Write the finding")
        .exits(0)
        .says(&["lost-append-8b9c: An acknowledged append was lost", "needs     kill at file-write lists"])
        .shows(rows);
    assert!(workdir.read("regressions/lost-append.toml").contains("system = \"kv.toml\""));
    replace_save("Data was lost");
    follow("Then ask").exits(1).says(&["NOT FIXED  lost-append-8b9c"]).shows(&block(page, "The window"));
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
    replace_save("Write a new file");
    follow("Commit the change").exits(0).says(&["FIXED  lost-append-8b9c"]).shows(&block(page, "Now all"));
    follow("Suppose that").exits(0);
    follow("`tribunal retest` fails").exits(0).says(&["is the first bad commit", "This reverts commit"]);
    workdir.call("findings").says(&["fixed since"]);
    workdir.call("retest").exits(1);
    workdir.call("findings").says(&["back again since"]);
}

/// The only run has both faults, and its first loss needs only a kill.
fn two_causes() {
    let workdir = Workdir::new();
    build(&workdir, "base", "-DLOSSY_RECOVERY=2");
    build(&workdir, ".", "-DLOSSY_RECOVERY=2 -DLOSSY_VACUUM=2");
    workdir.write("faults.toml", "fault = [{ from = '0.4s', until = '0.5s', fault = 'power' }, { from = '1.2s', until = '1.3s', fault = 'action.vacuum' }]");
    let cell = "[[cells]]\nsystem = 'kv.toml'\nworld = 'sim'\nworkload = 'append'\nschedule = 'faults.toml'\nruns = 1\n\
                concurrency = 1\nkeys = 1\nrate = 15\ntime-limit = '2s'\n";
    workdir.write("ci.toml", cell);
    let finding = |status: &str| {
        let summary = workdir.json("store/campaigns/latest/summary.json");
        let failures = summary["failures"].as_array().expect("it lists the failures");
        assert_eq!(failures.len(), 2, "{failures:#?}");
        let has_status = |it: &&Value| it["status"] == status || it["status"].get(status).is_some();
        let found = failures.iter().find(has_status).expect(status);
        [&found["finding"]["name"], &found["shrunk"]["needs"]]
            .map(|text| text.as_str().expect("it was diagnosed").to_owned())
    };
    workdir.call("campaign ci.toml --seed 1 --jobs 1 --base base/kv.toml").exits(1);
    let [old, new] = ["old", "new"].map(finding);
    assert_eq!([&old[1], &new[1]], ["kill", "action.vacuum"]);
    let junit = workdir.read("store/campaigns/latest/junit.xml");
    assert!([&old, &new].iter().all(|[name, _]| junit.contains(&format!("name=\"kv/{name}\""))), "{junit}");

    workdir.write("ci.toml", format!("{cell}[[known]]\nfinding = '{}'\nuntil = '2999-01-01'", old[0]));
    workdir.call("campaign ci.toml --seed 1 --jobs 1").exits(1);
    assert_eq!(["known", "new"].map(finding), [old, new]);
}

/// With the longer interval, the checkpoint comes after the recorded fault has given up.
fn recorded_run() {
    let first = Workdir::new();
    build(&first, ".", "-DEARLY_TRUNCATION=2");
    first.write(
        "faults.toml",
        "fault = [{ from = '0s', until = '2s', on = 'file-rename snapshot', lasts = '1ms', fault = 'kill' }]",
    );
    first
        .run("-s kv.toml -w append --world sim -c 1 -r 20 --time-limit 3s --schedule faults.toml --seed 1")
        .exits(1);
    build(&first, ".", "");
    let second = Workdir::new();
    build(&second, ".", "-DEARLY_TRUNCATION=2 -DINTERVAL=50");
    second.write("regressions/README.md", "");
    fs::rename(first.latest(), second.path("regressions/loss")).expect("both are temporary directories");
    fs::remove_file(second.path("regressions/loss/calls.bin")).expect("it was written");
    second.call("retest regressions/loss --budget 1us").exits(2).says(&["attempts must pass"]);
    second.call("replay regressions/loss --runs 10").exits(1).says(&["reproduced  0 of 1 ", "NOT FIXED"]);
    second.write("ci.toml", "regressions = 'regressions'");
    second.call("campaign ci.toml").exits(1).says(&["1 regression"]).omits(&["its own copy"]);
    fs::remove_file(second.path("regressions/loss/results.json")).expect("it was written");
    second.call("retest regressions/loss --budget 1us").exits(2).says(&["attempts must pass"]);
}

fn real() {
    let workdir = Workdir::new();
    let describe = |line: &str| {
        workdir.write("kv.toml", format!("nodes = 1\nrun = 'echo {line}; exec sleep 1000'\nready = 'grep -q . {{log}}'\ntests.ok = 'true'\nalarms = ['ALARM']"));
    };
    describe("ALARM corrupt page");
    workdir.run("-s kv.toml --nemesis none -c 1 -r 5 --time-limit 500ms").exits(1);
    workdir.call("keep --output regressions/bug.toml").exits(0).says(&["needs     no fault"]);
    workdir.call("retest").exits(1).says(&["NOT FIXED"]);
    describe("ALARM disk full");
    let other = workdir.call("retest --attempts 1").exits(1);
    other.says(&["ANOTHER FAILURE", "disk full", "tribunal findings alarm-"]);
    workdir.call("retest regressions/bug.toml --attempts 1 --bisect").exits(125);
    describe("ready");
    workdir.call("retest regressions/bug.toml --attempts 1").exits(2).says(&["attempts must pass"]);
    assert_eq!(workdir.call("retest").exits(0).printed.matches("FIXED").count(), 2);
}

/// The program is outside the directory of the manifest.
fn missed_by_replay() {
    let installed = Workdir::new();
    let workdir = Workdir::new();
    installed.write("bin/server", "echo ALARM");
    workdir.write("kv.toml", format!("nodes = 1\nrun = 'sh {0}/server; exec sleep 1000'\nready = 'grep -q . {{log}}'\ntests.ok = 'true'\nalarms = ['ALARM']\nreadable = ['{0}']", installed.path("bin").display()));
    workdir.run("-s kv.toml --nemesis none -c 1 -r 5 --time-limit 500ms").exits(1);
    installed.write("bin/server", "echo ready");
    workdir.call("replay latest").exits(0).says(&["Variations of the case follow", "PASSED"]);
}
