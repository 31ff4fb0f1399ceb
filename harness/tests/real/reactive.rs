//! The nemesis that reacts to the system, against a Raft server that tribunal knows only through a manifest.

use std::collections::BTreeSet;
use std::fs;

use buggy_raft::Bug;
use serde_json::Value;

use super::program::{UNTIL_FOUND, Workdir};
use super::results::{list, results};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_real_run_draws_every_family_in_reaction_to_the_system_and_records_it", || {
        let workdir = raft(None);
        workdir.run_until(ALL_FAULTS, || {
            let journal = workdir.so_far("journal.jsonl");
            let events = journal.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let faults = events.filter(|event| event["verified"] == true);
            let names: BTreeSet<String> = faults.map(|event| event["f"].to_string()).collect();
            FAMILIES.len() <= names.len()
        });
        expect_every_family(&workdir);
    }),
    Test::long(
        "a_stale_read_from_a_deposed_leader_is_found_and_a_replay_injects_the_recorded_faults",
        || {
            let workdir = raft(Some(Bug::ReadWithoutQuorum));
            workdir.run(&format!("-s raft.toml -w append -r 100 --nemesis primaries {UNTIL_FOUND}")).exits(1);
            let original = workdir.latest();
            let schedule = workdir.read("store/latest/schedule.toml");
            // Whether a client asks the old leader in time is left to chance, so the verdict may differ.
            workdir.call("replay latest --recorded");
            assert!(workdir.latest() != original && workdir.read("store/latest/schedule.toml") == schedule);
            // The fault is skipped if no leader is elected in time.
            let fault = &results(&workdir.latest())["faults"][0];
            assert!(fault["verified"] == true || fault["skipped"].is_string(), "{fault}");
        },
    ),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("a_simulated_run_draws_every_family_and_skips_no_fault", || {
        let workdir = raft(None);
        workdir.run(&format!("{ALL_FAULTS} --world sim --time-limit 12s")).exits(0);
        expect_every_family(&workdir);
        let faults = &results(&workdir.latest())["faults"];
        // A stall is skipped if no thread happens to reach one of its places.
        let (stalls, others): (Vec<&Value>, Vec<&Value>) =
            list(faults).iter().partition(|fault| fault["family"] == "stall");
        assert!(!stalls.is_empty() && others.iter().all(|fault| fault["skipped"].is_null()), "{faults}");
    }),
    Test::short("a_run_whose_nemesis_finds_nothing_to_affect_is_not_valid", || {
        let workdir = raft(None);
        // Its only node holds the last copy of the data, which no kill may hit.
        workdir.write("raft.toml", format!("durable = false\n{}", workdir.read("raft.toml")));
        let ended = workdir.run(&format!("{SIMULATED_RAFT} --nodes 1 --nemesis kill --time-limit 2s"));
        ended.exits(2).says(&["No fault took place"]);
    }),
    Test::long("a_fault_on_the_primary_waits_until_there_is_one", || {
        let workdir = raft(None);
        let total_kill = "[[fault]]\nfrom = '500ms'\nuntil = '1s'\nfault = 'kill'\ntarget = 'all'";
        let cut = "[[fault]]\nfrom = '600ms'\nuntil = '6s'\nfault = 'primaries'";
        workdir.write("faults.toml", format!("{total_kill}\n{cut}"));
        workdir.run(&format!("{SIMULATED_RAFT} --schedule faults.toml --time-limit 7s")).exits(0);
        let cut = &results(&workdir.latest())["faults"][1];
        assert!(cut["verified"] == true && cut["begin_ns"].as_u64() > Some(1_000_000_000), "{cut}");
    }),
    Test::long("clients_return_to_nodes_that_were_down", || {
        all_nodes_are_asked_after_kill_of("['n2', 'n3']")
    }),
    Test::long("clients_return_after_they_have_asked_a_new_primary", || {
        all_nodes_are_asked_after_kill_of("['n1']")
    }),
];

const ALL_FAULTS: &str =
    "-s raft.toml -w append -r 50 --nemesis all --without power,disk,clock,resource,connection --seed 1";
const FAMILIES: [&str; 4] = ["kill", "packet", "partition", "pause"];
const SIMULATED_RAFT: &str = "--world sim -s raft.toml -w append -r 20 --seed 1";

/// Checks that the last run had faults of every family, and that its schedule has all faults that took place.
fn expect_every_family(workdir: &Workdir) {
    let results = results(&workdir.latest());
    let is_drawn = |fault: &&Value| fault["fault"] != "final-kill" && fault["skipped"].is_null();
    let faults: Vec<&Value> = list(&results["faults"]).iter().filter(is_drawn).collect();
    let families: BTreeSet<&str> = faults.iter().filter_map(|fault| fault["family"].as_str()).collect();
    assert_eq!(&families - &["stall"].into(), FAMILIES.into());
    let schedule = workdir.read("store/latest/schedule.toml");
    let recorded = schedule.matches("[[fault]]").count();
    let drawn = list(&results["faults"]).iter().filter(|fault| fault["fault"] != "final-kill").count();
    assert!((faults.len()..=drawn).contains(&recorded), "{schedule}");
}

fn all_nodes_are_asked_after_kill_of(nodes: &str) {
    let workdir = Workdir::new();
    // These nodes store nothing, so the verdict is of no interest.
    workdir.write("client.py", CLIENT);
    workdir.write("three.toml", MANIFEST);
    workdir.write(
        "faults.toml",
        format!("[[fault]]\nfrom = '500ms'\nuntil = '1s'\nfault = 'kill'\ntarget = {nodes}"),
    );
    workdir
        .run("--world sim --seed 1 -s three.toml -w register -r 30 --schedule faults.toml --time-limit 6s");
    let journal = fs::read_to_string(workdir.latest().join("journal.jsonl")).expect("there is a journal");
    let events = journal.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let is_late = |event: &Value| (2e9..6e9).contains(&event["t"].as_f64().unwrap_or(0.0));
    let asked: BTreeSet<String> =
        events.filter(is_late).filter_map(|it| Some(it["node"].as_str()?.to_owned())).collect();
    assert_eq!(Vec::from_iter(asked), ["n1", "n2", "n3"]);
}

/// Nodes that only accept connections.
const MANIFEST: &str = r#"
spares = 0
run = "exec python3 -S -m http.server 7000"
ready = { tcp = "{ip}:7000" }
client = "exec python3 -S client.py"
offers = ["read", "write"]
"#;

const CLIENT: &str = r#"
import json, socket, sys
for line in sys.stdin:
    try:
        socket.create_connection((json.loads(line)["ip"], 7000), timeout=1).close()
        print('{"ok": null}', flush=True)
    except OSError:
        print('{"fail": "connection-refused"}', flush=True)
"#;

fn raft(bug: Option<Bug>) -> Workdir {
    let workdir = Workdir::new();
    let program = std::env::current_exe().expect("this binary has a path");
    workdir.write("raft.toml", buggy_raft::manifest(&program, bug));
    workdir
}
