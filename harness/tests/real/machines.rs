//! Power losses, disk faults and clock faults of a node, as its program and the report see them.

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;

use crate::program::{Ended, Workdir};
use crate::results::results;
use crate::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    ("a_power_loss_is_silent_changes_the_boot_id_and_is_described", || power_loss("real")),
    ("a_simulated_power_loss_is_silent_changes_the_boot_id_and_is_described", || power_loss("sim")),
    ("a_full_disk_has_room_again_while_the_server_runs", || full_disk("real")),
    ("a_simulated_full_disk_has_room_again_while_the_server_runs", || full_disk("sim")),
    ("a_server_that_repeats_a_failed_fsync_is_found", repeated_fsync),
    ("the_power_nemesis_aims_at_a_rare_fsync", aiming),
    ("all_clocks_and_file_times_of_a_node_agree", || clocks("real")),
    ("all_simulated_clocks_and_file_times_of_a_node_agree", || clocks("sim")),
];

/// Runs `log_store.py` in this mode. `None` if this machine has no FUSE.
fn run(workdir: &Workdir, mode: &str, options: &str) -> Option<Ended> {
    workdir.write("log_store.py", include_str!("log_store.py"));
    let manifest = format!(
        "nodes = 1\nrun = 'exec python3 -S log_store.py {mode}'\nready = 'grep -q serving {{log}}'\n\
         client = 'exec python3 -S log_store.py client'\noffers = ['read', 'add']\n"
    );
    workdir.write("store.toml", manifest);
    let ended = workdir.call(&format!(
        "run --system store.toml --workload set --rate 30 --seed 1 --progress none {options}"
    ));
    let lacks_fuse =
        ["nemesis power and disk: ", "file times do not follow"].iter().any(|text| ended.said.contains(text));
    if skipped::unless(!lacks_fuse, "fuse", "a run with disks that fail") { None } else { Some(ended) }
}

/// The same for four seconds with one fault, from the second to the third.
fn run_with(workdir: &Workdir, mode: &str, world: &str, fault: &str) -> Option<Ended> {
    let schedule = format!("format = 2\n[[fault]]\nfrom = '1s'\nuntil = '2s'\ntarget = ['n1']\n{fault}\n");
    workdir.write("faults.toml", schedule);
    run(workdir, mode, &format!("--world {world} --schedule faults.toml --time-limit 4s"))
}

fn of_run(workdir: &Workdir, name: &str) -> String {
    fs::read_to_string(workdir.latest().join(name)).expect("the run has this file")
}

fn power_loss(world: &str) {
    let workdir = Workdir::new();
    // With this seed, the power loss takes everything that was not synced.
    let Some(ended) = run_with(&workdir, "unsynced", world, "fault = 'power'\nseed = 7") else { return };
    ended.exits(1).says(&[
        "did to the disk of n1",
        "`log` lost bytes",
        "ext4",
        "`n1/before-recovery/1`",
        "1 power loss, of which 1",
    ]);
    let loss = &results(&workdir.latest())["faults"][0]["losses"][0];
    let kept = fs::metadata(workdir.latest().join("n1/before-recovery/1/log")).expect("the state is kept");
    assert_eq!(loss["files"][0]["path"], "log");
    assert_eq!(loss["files"][0]["length_after"], kept.len());
    let page = of_run(&workdir, "report.html");
    assert!(page.contains("<code>log</code> lost bytes") && page.contains("store under power"));

    let output = of_run(&workdir, "n1/stdout.log");
    let boot_ids: BTreeSet<&str> = output.lines().filter_map(|line| line.strip_prefix("serving ")).collect();
    assert_eq!(boot_ids.len(), 2, "{output}");

    // While the power is off, an operation can only time out.
    let fault = &results(&workdir.latest())["faults"][0];
    let silence = fault["begin_ns"].as_u64()..fault["begin_ns"].as_u64().map(|begin| begin + 500_000_000);
    for line in of_run(&workdir, "journal.jsonl").lines() {
        let event: Value = serde_json::from_str(line).expect("a journal is JSON");
        let error = event["error"].as_str().unwrap_or_default();
        let is_closed = error.contains("closed by the node");
        assert!(
            !(silence.contains(&event["t"].as_u64()) && (is_closed || error.contains("Errno"))),
            "{line}"
        );
        // After the restart, a request gets a reset. A simulated socket shows that as the end of its input.
        assert!(!is_closed || world == "sim", "{line}");
    }
}

fn full_disk(world: &str) {
    let workdir = Workdir::new();
    let Some(ended) = run_with(&workdir, "synced", world, "fault = 'disk-full'") else { return };
    ended.exits(0);
    let fault = &results(&workdir.latest())["faults"][0];
    let repaired = fault["repaired_ns"].as_u64().expect("the server has outlived the fault");
    assert!(Some(repaired) < fault["end_ns"].as_u64() && fault["losses"][0]["node"] == "n1", "{fault}");
    assert!(!workdir.latest().join("n1/before-recovery").exists(), "nobody needs the data of a valid run");
    // On a busy machine, no request may arrive before the power fails.
    let output = of_run(&workdir, "n1/stdout.log");
    assert!(world == "real" || output.contains("failed to add\nadded\n"), "{output}");
}

fn repeated_fsync() {
    let workdir = Workdir::new();
    let Some(ended) = run_with(&workdir, "retrying", "real", "fault = 'failed-sync'") else { return };
    ended.exits(1).says(&["failed-sync of n1", "n1 lost power", "marked clean by a failed fsync"]);
}

fn aiming() {
    let workdir = Workdir::new();
    run(&workdir, "checkpointing", "--world sim --nemesis power --time-limit 6s");
    let faults = results(&workdir.latest())["faults"].clone();
    let hits = |fault: &Value| fault["losses"][0]["in_flight"][0]["path"] == "summary";
    assert!(faults.as_array().is_some_and(|faults| faults.iter().any(hits)), "{faults}");
    assert!(of_run(&workdir, "journal.jsonl").contains("no answer before the power came back"));
}

/// Each fault is verified by a process, which takes a while to start on a busy machine.
const CLOCK_FAULTS: &str = "format = 2
[[fault]]
from = '1s'
until = '4s'
target = ['n1']
fault = 'jump'

[[fault]]
from = '4s'
until = '10s'
target = ['n1']
fault = 'drift'
seed = 1
";

fn clocks(world: &str) {
    let workdir = Workdir::new();
    workdir.write("faults.toml", CLOCK_FAULTS);
    let options = format!("--world {world} --schedule faults.toml --time-limit 10s");
    let Some(ended) = run(&workdir, "clocks", &options) else { return };
    ended.exits(0);
    let output = of_run(&workdir, "n1/stderr.log");
    let samples: Vec<Value> = output.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
    let number = |sample: &Value, name: &str| sample[name].as_f64().expect("it is a number");
    let has_jumped = |sample: &Value| 30.0 < (number(sample, "wall") - number(&samples[0], "wall")).abs();
    assert!(samples.iter().any(has_jumped), "{output}");
    // The clock steps three times, which may fall between two readings. So may a wait for a CPU.
    let count =
        |name: &str, limit: f64| samples.iter().filter(|sample| limit < number(sample, name).abs()).count();
    assert!(count("age", 30.0) <= 2 && count("gained", 0.009) <= samples.len() / 6, "{output}");
}
