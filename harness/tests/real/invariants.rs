//! The values, invariants and assertions of a user's system.

use serde_json::{Value, json};

use super::needs;
use super::program::{UNTIL_FOUND, Workdir};
use super::results::results;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("a_power_loss_that_waits_for_log_lines_takes_an_unsynced_term", real_power_loss),
    Test::short("try_shows_the_values_of_logs_and_commands_and_what_they_violate", tried),
    Test::long("built_in_probes_find_readiness_the_primary_and_values", || super::probes::check("real")),
    Test::short("an_assertion_that_cannot_be_read_makes_the_run_unknown", unreadable),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("an_unsynced_term_survives_a_kill_but_not_a_power_loss_and_both_wait_for_log_lines", unsynced),
    Test::long("a_failed_assertion_outlasts_a_restart_that_empties_the_file", asserted),
    Test::short("an_invariant_without_any_value_cannot_pass", unobserved),
];

const CLIENT: &str = r#"client = """while read -r line; do echo '{"ok": 1}'; done""""#;

const RUN: &str = "--system kv.toml --workload echo.toml --schedule faults.toml -c 1 -r 20 --seed 1";

/// A working directory with the system of `manifest`, whose client answers everything correctly.
fn workdir(manifest: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("kv.toml", format!("{CLIENT}\n{manifest}"));
    workdir.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
    workdir
}

/// The status of each property in the last run.
fn statuses(workdir: &Workdir) -> Vec<Value> {
    let results = results(&workdir.latest());
    results["properties"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|property| property["status"].clone())
        .collect()
}

/// Writes each term to a file before it logs it, and never syncs.
const UNSYNCED: &str = r#"
nodes = 1
run = 'term=$(cat term); while :; do term=$((term + 1)); echo $term > new; mv new term; echo "candidate in term $term."; sleep 0.05; done'
ready = 'grep -q term {log}'
election = 'candidate'
values = ['term (?<term>\d+)\.', 'id (?<id>\w+)']
invariants = [
  { never-decreases = "term", survives = "restart" },
  { never-decreases = "term", survives = "power-loss" },
  { never-changes = "id", survives = "restart" },
]"#;

fn real_power_loss() {
    needs::fuse();
    let workdir = workdir(UNSYNCED);
    let fault = "from = '0s'\nuntil = '10m'\nevery = '5s'\nlasts = '200ms'\non = '3 view-change'\nfault = 'power'\ntarget = 'that-node'";
    workdir.write("faults.toml", format!("format = 2\n[[fault]]\n{fault}\nseed = 7"));
    workdir.run(&format!("{RUN} {UNTIL_FOUND}")).exits(1);
    assert_eq!(statuses(&workdir)[1], "violated");
}

fn unsynced() {
    let workdir = workdir(UNSYNCED);
    // With this seed, the power loss takes everything that was not synced.
    let faults = "format = 2
        [[fault]]\nfrom = '0s'\nuntil = '500ms'\non = '3 change term'\nfault = 'kill'\ntarget = 'that-node'
        [[fault]]\nfrom = '600ms'\nuntil = '1500ms'\non = '3 view-change'\nfault = 'power'\ntarget = 'that-node'\nseed = 7";
    workdir.write("faults.toml", faults.replace("change term", "change trem"));
    workdir.run(RUN).exits(254).says(&["waits for a change of \"trem\""]);
    workdir.write("faults.toml", faults);
    let ended = workdir.run(&format!("{RUN} --world sim --time-limit 2s"));
    ended.exits(1).says(&["on n1 after a restart; n1 at ", ": `candidate in term ", "2 faults, 2 verified"]);
    assert_eq!(statuses(&workdir), ["held", "violated", "not-exercised"]);
}

/// The command is slower than the log, and its failing runs print a wrong value.
const TWO_LEADERS: &str = r#"
nodes = 2
run = 'echo leader in term 7; echo commit 9; exec sleep 1000'
ready = 'grep -q "id.:" ../events.jsonl && grep -q "term.:" ../events.jsonl'
values = [
  'leader in term (?<term>\d+)',
  'commit (?<commit>\d+)',
  { command = 'if mkdir once; then echo 99 x; false; else echo 3 {name}; fi', pattern = '(?m)^(?<commit>\d+) (?<id>\w+)', every = '20ms' },
]
invariants = [{ one-primary-per = "term" }, { never-decreases = "commit", survives = "restart" }]"#;

fn tried() {
    let expected = ["n2: commit 3, id n2, term 7", "invariants: 1 violated", "were both primary for term 7"];
    workdir(TWO_LEADERS)
        .call("try kv.toml --workload echo.toml")
        .exits(0)
        .says(&expected)
        .omits(&["back to"]);
}

fn asserted() {
    let line = |assert_type: &str, message: &str, condition: bool| {
        let entry = json!({"assert_type": assert_type, "must_hit": true, "hit": true, "condition": condition, "message": message});
        format!("{}\n", json!({ "antithesis_assert": entry }))
    };
    let server = "[ -e started ] && file=second.jsonl || file=first.jsonl; cat $file > $ANTITHESIS_SDK_LOCAL_OUTPUT; touch started";
    let workdir =
        workdir(&format!("nodes = 1\nrun = '{server}; exec sleep 1000'\nready = 'test -e started'"));
    workdir.write("first.jsonl", line("always", "<no holes>", false) + &line("sometimes", "snapshot", false));
    workdir.write("second.jsonl", line("always", "<no holes>", true) + &line("sometimes", "recovery", true));
    workdir.write(
        "faults.toml",
        "format = 2\n[[fault]]\nfrom = '0s'\nuntil = '300ms'\nfault = 'kill'\ntarget = ['n1']",
    );
    workdir
        .run(&format!("{RUN} --world sim --time-limit 2s"))
        .exits(1)
        .says(&["`always: <no holes>` failed on n1"]);
    assert_eq!(statuses(&workdir), ["violated", "held", "not-exercised"]);
    assert_eq!(
        results(&workdir.latest())["not_exercised"][0]["situation"],
        "assertion `sometimes: snapshot`"
    );
    assert!(workdir.read("store/latest/report.html").contains("<td>always: &lt;no holes&gt;</td>"));
}

fn unreadable() {
    let workdir = workdir(
        "nodes = 1\nrun = 'cat line > $ANTITHESIS_SDK_LOCAL_OUTPUT; touch started; exec sleep 1000'\nready = 'test -e started'",
    );
    workdir.write(
        "line",
        r#"{"antithesis_assert": {"assert_type": "always", "hit": true, "condition": <Voters>}}"#,
    );
    let run = workdir.run("--system kv.toml --workload echo.toml -c 1 -r 50 --time-limit 500ms");
    run.exits(2).says(&["assertion of n1 may have failed"]);
    assert_eq!(results(&workdir.latest())["cause"], "broken-program");
    workdir.call("check store/latest").exits(2).says(&["may have failed"]);
}

fn unobserved() {
    let run = |line: &str, keys: &str, runs: u64| {
        let workdir = workdir(&format!(
            "nodes = 1\nrun = 'echo {line}; exec sleep 1000'\nvalues = ['term (?<term>\\w+)']\n\
             invariants = [{{ never-changes = 'term', survives = 'restart'{keys} }}]"
        ));
        workdir.run(&format!(
            "--system kv.toml --workload echo.toml --world sim -c 1 -r 20 --time-limit 500ms --seed 1 --runs {runs}"
        ))
    };
    run("term=5", "", 1).exits(2).says(&["no node reported its values"]);
    run("term=5", "", 2).exits(2).says(&["no run observed invariant `term never changes"]);
    if skipped::is_full_suite() {
        run("term=5", ", optional = true", 1).exits(0);
        run("term 5", "", 2).exits(0);
        run(&format!("term 5; echo term {}", "x".repeat(201)), "", 1)
            .exits(2)
            .says(&["a report was skipped"]);
    }
}
