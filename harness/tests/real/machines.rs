//! Power losses, disk faults and clock faults of a node, as its program and the report see them.

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;

use super::needs;
use super::program::{Ended, MANY_CHANCES, Workdir};
use super::results::results;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_power_loss_is_silent_changes_the_boot_id_and_is_described", || power_loss("real")),
    Test::long("a_full_disk_has_room_again_while_the_server_runs", || full_disk("real")),
    Test::long("a_server_that_repeats_a_failed_fsync_is_found", || repeated_fsync("real")),
    Test::long("a_stalled_sync_blocks_writes_until_the_fault_ends", || stalled_sync("real")),
    Test::long("a_slow_or_stalled_sync_has_no_effect_on_a_server_that_never_syncs", || no_sync("real")),
    Test::long("bit_rot_is_verified_in_the_files", || bit_rot("real")),
    Test::long("all_does_without_power_losses_on_a_machine_without_fuse_and_says_so", without_fuse),
    Test::short("all_clocks_and_file_times_of_a_node_agree", || clocks("real")),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::long("a_simulated_power_loss_is_silent_changes_the_boot_id_and_is_described", || power_loss("sim")),
    Test::long("a_simulated_full_disk_has_room_again_while_the_server_runs", || full_disk("sim")),
    Test::long("a_simulated_server_that_repeats_a_failed_fsync_is_found", || repeated_fsync("sim")),
    Test::short("a_simulated_stalled_sync_blocks_writes_until_the_fault_ends", || stalled_sync("sim")),
    Test::long("a_simulated_slow_or_stalled_sync_has_no_effect_on_a_server_that_never_syncs", || {
        no_sync("sim")
    }),
    Test::long("a_server_that_never_syncs_fails_under_all_faults_and_in_a_default_campaign", all_faults),
    Test::long("an_outage_injects_no_fault_of_a_family_that_is_left_out", outage_without_pauses),
    Test::long("a_search_drops_stalled_syncs_if_the_server_never_syncs", search_without_sync),
    Test::long("simulated_bit_rot_is_verified_in_the_files", || bit_rot("sim")),
    Test::long("the_power_nemesis_aims_at_a_rare_fsync", aiming),
    Test::long("all_simulated_clocks_and_file_times_of_a_node_agree", || clocks("sim")),
];

/// Writes the manifest of `log_store.py` in this mode. Returns the options that run it.
fn store(workdir: &Workdir, mode: &str) -> &'static str {
    workdir.write("log_store.py", include_str!("log_store.py"));
    let manifest = format!(
        "nodes = 1\nrun = 'exec python3 -S log_store.py {mode}'\nready = 'grep -q serving {{log}}'\n\
         client = 'exec python3 -S log_store.py client'\noffers = ['read', 'add']\n"
    );
    workdir.write("store.toml", manifest);
    "--system store.toml --workload set --rate 30 --seed 1"
}

/// Runs `log_store.py` in this mode.
fn run(workdir: &Workdir, mode: &str, options: &str) -> Ended {
    let ended = workdir.call(&format!("run {} --progress none {options}", store(workdir, mode)));
    if ended.said.contains("nemesis power and disk: ") {
        needs::fuse();
    }
    ended
}

/// The same for four seconds with one fault, from the second to the third.
fn run_with(workdir: &Workdir, mode: &str, options: &str, fault: &str) -> Ended {
    let schedule = format!("format = 2\n[[fault]]\nfrom = '1s'\nuntil = '2s'\ntarget = ['n1']\n{fault}\n");
    workdir.write("faults.toml", schedule);
    run(workdir, mode, &format!("{options} --schedule faults.toml --time-limit 4s"))
}

/// The options for finding an anomaly in `world`. A real fault may come before any write.
fn search_in(world: &str) -> &'static str {
    if world == "sim" { "--world sim" } else { MANY_CHANCES }
}

fn of_run(workdir: &Workdir, name: &str) -> String {
    fs::read_to_string(workdir.latest().join(name)).expect("the run has this file")
}

fn power_loss(world: &str) {
    let workdir = Workdir::new();
    // With this seed, the power loss takes everything that was not synced.
    let fault = "fault = 'power'\nseed = 7";
    let ended = run_with(&workdir, "unsynced", search_in(world), fault);
    let ended = ended.exits(1);
    if world == "sim" {
        ended.says(&[
            "did to the disk of n1",
            "`log` lost bytes",
            "ext4",
            "`n1/before-recovery/1`",
            "1 power loss, of which 1",
        ]);
        let page = of_run(&workdir, "report.html");
        assert!(page.contains("<code>log</code> lost bytes") && page.contains("store under power"));
    }
    let loss = &results(&workdir.latest())["faults"][0]["losses"][0];
    let kept = fs::metadata(workdir.latest().join("n1/before-recovery/1/log")).expect("the state is kept");
    assert_eq!(loss["files"][0]["path"], "log");
    assert_eq!(loss["files"][0]["length_after"], kept.len());

    let output = of_run(&workdir, "n1/stdout.log");
    let boot_ids: BTreeSet<&str> = output.lines().filter_map(|line| line.strip_prefix("serving ")).collect();
    assert_eq!(boot_ids.len(), 2, "{output}");

    // While the power is off, an operation can only time out.
    let fault = &results(&workdir.latest())["faults"][0];
    let begin = fault["begin_ns"].as_u64();
    // A fault that began late is shorter. The power is back before its end is recorded, but never before it is due.
    let silence = begin..begin.map(|begin| (begin + 500_000_000).min(2_000_000_000));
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
    let options = format!("--world {world}");
    let ended = run_with(&workdir, "synced", &options, "fault = 'disk-full'");
    let ended = ended.passes_in(world);
    let fault = &results(&workdir.latest())["faults"][0];
    let repaired = fault["repaired_ns"].as_u64().expect("the server has outlived the fault");
    assert!(Some(repaired) < fault["end_ns"].as_u64() && fault["losses"][0]["node"] == "n1", "{fault}");
    let has_data = workdir.latest().join("n1/before-recovery").exists();
    assert!(!(ended.is_valid() && has_data), "nobody needs the data of a valid run");
    // On a busy machine, no request may arrive before the power fails.
    let output = of_run(&workdir, "n1/stdout.log");
    assert!(world == "real" || output.contains("failed to add\nadded\n"), "{output}");
}

fn repeated_fsync(world: &str) {
    let workdir = Workdir::new();
    let ended = run_with(&workdir, "retrying", search_in(world), "fault = 'failed-sync'");
    let ended = ended.exits(1);
    if world == "sim" {
        ended.says(&[
            "n1 had the disk fault `failed-sync`",
            "n1 lost power",
            "marked clean by a failed fsync",
        ]);
    }
}

fn stalled_sync(world: &str) {
    let workdir = Workdir::new();
    let options = format!("--world {world}");
    let ended = run_with(&workdir, "synced", &options, "fault = 'stalled-sync'");
    ended.passes_in(world);
    let fault = &results(&workdir.latest())["faults"][0];
    assert!(fault["verified"] == true && fault["losses"][0].is_null(), "{fault}");
    let during = fault["begin_ns"].as_u64()..fault["end_ns"].as_u64();
    let journal = of_run(&workdir, "journal.jsonl");
    let events = journal.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let adds = events.filter(|event| event["type"] == "ok" && event["f"] == "add");
    let (stalled, others): (Vec<Value>, Vec<Value>) =
        adds.partition(|add| during.contains(&add["t"].as_u64()));
    assert!(world == "real" || stalled.is_empty() && !others.is_empty(), "{stalled:?}");
}

fn no_sync(world: &str) {
    for fault in ["slow-sync", "stalled-sync"] {
        let workdir = Workdir::new();
        run_with(&workdir, "unsynced", &format!("--world {world}"), &format!("fault = '{fault}'")).exits(2);
        let fault = &results(&workdir.latest())["faults"][0];
        assert!(
            fault["no_effect"] == "no-sync" || world == "real" && fault["skipped"].is_string(),
            "{fault}"
        );
    }
}

fn all_faults() {
    let workdir = Workdir::new();
    let options = "--world sim --time-limit 20s";
    run(&workdir, "unsynced", &format!("{options} --nemesis all")).exits(1).says(&["leaves out resource"]);
    workdir.call(&format!("campaign store.toml --workload set {options} --runs 1 --seed 1")).exits(1);
    run(&workdir, "unsynced", &format!("{options} --nemesis all --without power,disk")).finds_nothing();
}

fn outage_without_pauses() {
    let first_family = |without: &str| {
        let workdir = Workdir::new();
        // The first outage of the list pauses the primary.
        workdir.write("outage.toml", "reactive = 'outage'\noutage = 0");
        let options = "--workload append --schedule outage.toml --time-limit 3s --rate 5";
        workdir.call(&format!("run --world sim --system vr-processes {options} {without}"));
        results(&workdir.latest())["faults"][0]["family"].clone()
    };
    assert_eq!(first_family(""), "pause");
    assert_eq!(first_family("--without pause"), "kill");
}

fn without_fuse() {
    needs::root();
    needs::fuse();
    let workdir = Workdir::new();
    let call = |line: &str| {
        let script =
            format!("mount --bind /dev/null /dev/fuse && exec \"$0\" {line} --time-limit 1s --seed 1");
        let mut unshare = workdir.command("unshare");
        workdir.spawn(unshare.args(["--mount", "sh", "-c", &script, env!("CARGO_BIN_EXE_tribunal")])).end()
    };
    let lack = "this machine cannot inject power and disk";
    call("run pb --workload append --nemesis all").finds_nothing().says(&[lack]);
    call("campaign pb --workload append --world real --runs 1").finds_nothing().says(&[lack]);
    call("run pb --workload append --nemesis all,power")
        .says(&["nemesis power and disk: "])
        .omits(&["VALID"]);
}

fn search_without_sync() {
    let workdir = Workdir::new();
    let search = format!("search {} --nemesis stalled-sync", store(&workdir, "unsynced"));
    workdir
        .call(&format!("{search} --time-limit 2s --budget 1h --jobs 1"))
        .exits(2)
        .says(&["these faults found nothing to affect in store: stalled-sync"]);
}

/// The server has no checksums, so the verdict depends on which bits are hit.
fn bit_rot(world: &str) {
    let workdir = Workdir::new();
    let options = format!("--world {world} --recovery 2s");
    let ended = run_with(&workdir, "synced", &options, "fault = 'bit-rot'");
    ended.omits(&["exited by itself"]);
    let fault = &results(&workdir.latest())["faults"][0];
    assert!(fault["verified"] == true && fault["losses"][0]["node"] == "n1", "{fault}");
}

fn aiming() {
    let workdir = Workdir::new();
    run(&workdir, "checkpointing", "--world sim --nemesis power --time-limit 6s");
    let faults = results(&workdir.latest())["faults"].clone();
    let hits = |fault: &Value| fault["losses"][0]["in_flight"][0]["path"] == "summary";
    assert!(faults.as_array().is_some_and(|faults| faults.iter().any(hits)), "{faults}");
    assert!(of_run(&workdir, "journal.jsonl").contains("no answer before the power came back"));
}

fn clocks(world: &str) {
    let workdir = Workdir::new();
    if world == "real" {
        needs::fuse();
    }
    // The faults follow the samples that the server prints, so that it takes some under each of them.
    let schedule = "format = 2
        [[fault]]\nfrom = '0s'\nuntil = '10m'\non = '3 log sampled'\noff = '5 log sampled'\ntarget = ['n1']\nfault = 'jump'
        [[fault]]\nfrom = '0s'\nuntil = '10m'\non = 'log jumped back'\ntarget = ['n1']\nfault = 'drift'\nseed = 1";
    workdir.write("faults.toml", schedule);
    let options = format!("{} --world {world} --schedule faults.toml", store(&workdir, "clocks"));
    let samples = || -> Vec<Value> {
        workdir.so_far("n1/stderr.log").lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
    };
    let has_drifted = || {
        let is_drifting = workdir.so_far("journal.jsonl").lines().skip(1).any(|line| line.contains("drift"));
        let output = workdir.so_far("n1/stdout.log");
        let since = output.split_once("jumped back").map_or("", |(_, since)| since);
        is_drifting && 10 <= since.matches("sampled").count()
    };
    if world == "sim" {
        workdir.run(&format!("{options} --time-limit 4s")).exits(0);
        assert!(has_drifted());
    } else {
        workdir.run_until(&options, has_drifted);
    }
    let faults = &results(&workdir.latest())["faults"];
    assert!(faults[0]["verified"] == true && faults[1]["verified"] == true, "{faults}");

    let samples = samples();
    let number = |sample: &Value, name: &str| sample[name].as_f64().expect("it is a number");
    let count = |name: &str, limit: f64| samples.iter().filter(|sample| limit < number(sample, name)).count();
    // The clock steps when the jump begins and when each fault ends, which may fall between two readings.
    assert!(count("file", 0.05) <= 3 && count("gained", 0.001) <= 3, "{samples:?}");
}
