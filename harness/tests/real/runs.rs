//! Whole runs of the program, from the command line to the verdict.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use engine::Case;
use record::store::RunDirectory;
use serde_json::Value;

use super::needs;
use super::program::{Ended, SCHEDULES, Workdir};
use super::results::{expect_fields, expect_files, list, recorded, results};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("a_run_under_all_faults_is_valid_and_writes_all_its_files", || all_faults(&Workdir::new())),
    Test::long("a_run_under_all_faults_is_valid_without_privileges", || {
        needs::root();
        if let Some(missing) = missing_for_others() {
            skipped::stop("unprivileged-lab", missing);
        }
        all_faults(&Workdir::unprivileged());
    }),
    Test::long("two_runs_at_the_same_time_do_not_disturb_each_other", side_by_side),
    Test::long("a_real_group_changes_its_members_while_it_works", || changing_members("real")),
    Test::long("a_campaign_reduces_a_failing_run_of_real_processes", reduced),
    Test::long("a_run_can_be_repeated_with_its_own_schedule", run_again),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("a_simulated_run_under_all_faults_is_valid", || {
        let workdir = Workdir::new();
        let ended = workdir.run(&format!("{} --world sim", short(5))).exits(0);
        expect_verified(&results_of_correct_system(ended, &workdir.latest()));
    }),
    Test::long("a_simulated_group_makes_every_change_of_its_members", || changing_members("sim")),
];

/// A short run with fixed faults. In so few seconds, drawn faults might keep all clients from being answered, and such a run shows nothing.
fn short(seed: u64) -> String {
    let faults = format!("--nemesis partition,pause,kill --schedule '{SCHEDULES}/mild.toml'");
    format!("--system pb --workload append --rate 100 --time-limit 5s --seed {seed} {faults}")
}

/// Checks that the run in `directory` found nothing. Returns its results.
fn results_of_correct_system(ended: Ended, directory: &Path) -> Value {
    let ended = ended.finds_nothing().omits(&["INVALID"]);
    let results = results(directory);
    if ended.is_valid() {
        ended.says(&["VALID"]);
        assert_eq!((&results["verdict"], &results["cause"]), (&Value::from("valid"), &Value::Null));
    }
    results
}

/// A system that raises an alarm at every start. Every smaller case shows that too, so shrinking ends by itself.
const ALARMED: &str = r#"
nodes = 2
alarms = ['PANIC']
run = 'echo PANIC; exec sleep 1000'
ready = 'grep -q PANIC {log}'
client = '''while read -r line; do echo '{"ok": 1}'; done'''
"#;

const ONE_RUN: &str = r#"
[[cells]]
system = "alarmed.toml"
workload = "echo.toml"
nemesis = "pause"
concurrency = 1
rate = 20
time-limit = "4s"
runs = 1
"#;

fn reduced() {
    let workdir = Workdir::new();
    workdir.write("campaign.toml", ONE_RUN);
    workdir.write("alarmed.toml", ALARMED);
    workdir.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
    workdir.start("campaign campaign.toml", "").end().exits(1);
    let failure = &workdir.json("store/latest/summary.json")["failures"][0];
    let size = |run: &Value| {
        let path = run.as_str().unwrap_or_else(|| panic!("no run was kept: {failure:#}"));
        let case = Case::load(&RunDirectory::open(Path::new(path)), &tribunal::registry())
            .expect("a run can be repeated");
        (case.test.time_limit, case.schedule.episodes().len())
    };
    let smaller = size(&failure["shrunk"]["record"]);
    let original = size(&failure["record"]);
    assert!(smaller.0 < original.0 && smaller.1 < original.1, "{smaller:?} {original:?} {failure:#}");
}

fn all_faults(workdir: &Workdir) {
    let last_screen = ["system ", "workload ", "nemesis ", "seed 5", "record ", "next "];
    let ended = workdir.run(&short(5)).says(&last_screen);
    let directory = workdir.latest();
    let results = results_of_correct_system(ended, &directory);
    expect_fields(&results);
    expect_files(&directory, &["n1", "n2", "n3", "vs"]);
    expect_verified(&results);
    assert_eq!(results["seed"], 5);
    assert_eq!(results["ops"]["invoked"], recorded(&directory).expect("a run has a journal"));
    for link in [workdir.path("store/latest"), directory.with_file_name("latest")] {
        assert!(link.is_symlink(), "{}", link.display());
        assert_eq!(link.canonicalize().ok().as_ref(), Some(&directory));
    }
    let test: toml::Table = workdir.read("store/latest/test.toml").parse().expect("test.toml is TOML");
    assert_eq!((test["system"].as_str(), test["workload"].as_str()), (Some("pb"), Some("append")));
    assert_eq!(test["nemesis"].as_array().map(Vec::len), Some(3));
    assert_eq!((test["seed"].as_integer(), test["time-limit-s"].as_float()), (Some(5), Some(5.0)));
    assert_eq!((test["nodes"].as_integer(), test["concurrency"].as_integer()), (Some(3), Some(6)));
}

/// There are no other faults, so a membership change is skipped only if a real one before it was slow.
fn changing_members(world: &str) {
    let workdir = Workdir::new();
    let options = format!("--world {world} --system vr --workload append --rate 50 --time-limit 9s --seed 5");
    let ended = workdir.run(&format!("{options} --schedule '{SCHEDULES}/members.toml'")).passes_in(world);
    let faults = &results_of_correct_system(ended, &workdir.latest())["faults"];
    let changes = || list(faults).iter().filter(|fault| fault["family"] == "membership");
    assert_eq!(changes().count(), 3, "{faults}");
    let made = || changes().filter(|change| change["skipped"].is_null());
    assert!(made().all(|change| change["verified"] == true), "{faults}");
    if made().count() < 3 {
        assert_eq!(world, "real", "{faults}");
        return;
    }
    for node in ["n1", "n2", "n3", "n4", "n5"] {
        let events = workdir.read(&format!("store/latest/{node}/events.jsonl"));
        assert!(events.contains("epoch-began"), "{node} never entered an epoch");
    }
}

/// Checks that every injected fault was verified, and that there were faults of all three families.
fn expect_verified(results: &Value) {
    let faults = list(&results["faults"]);
    let injected = || faults.iter().filter(|fault| fault["skipped"].is_null());
    for fault in injected() {
        assert_eq!(fault["verified"], true, "{fault}");
        assert!(fault["begin_ns"].as_u64() < fault["end_ns"].as_u64(), "{fault}");
        assert_ne!(fault["resolved"], "", "{fault}");
    }
    for family in ["partition", "pause", "kill"] {
        assert!(injected().any(|fault| fault["family"] == family), "there was no {family}: {faults:?}");
    }
    if results["verdict"] == "valid" {
        assert!(Some(0) < results["under_fault"]["append"]["ok"].as_u64(), "{results:#}");
        // A cluster that has lost every copy has no primary, so there is no final kill.
        let last = faults.last().map(|fault| &fault["fault"]);
        assert!(last == Some(&Value::from("final-kill")) || results["excuse"].is_string(), "{results:#}");
    }
}

/// What users other than root lack on this machine.
fn missing_for_others() -> Option<String> {
    const OTHERS_MAY_READ_AND_WRITE: u32 = 0o006;
    match fs::metadata("/dev/net/tun").map(|device| device.mode() & OTHERS_MAY_READ_AND_WRITE) {
        Ok(OTHERS_MAY_READ_AND_WRITE) => None,
        Ok(_) => Some("/dev/net/tun is closed to them; to enable it: chmod 666 /dev/net/tun".to_owned()),
        Err(error) => Some(format!("/dev/net/tun: {error}")),
    }
}

fn side_by_side() {
    let workdir = Workdir::new();
    let ended = [21, 22].map(|seed| workdir.start("run", &short(seed))).map(|run| run.end());
    let directories = workdir.runs();
    assert_eq!(directories.len(), 2, "{directories:?}");
    for (ended, seed) in ended.into_iter().zip(["-21", "-22"]) {
        let directory = directories.iter().find(|directory| directory.to_string_lossy().ends_with(seed));
        expect_verified(&results_of_correct_system(ended, directory.expect("a run has a directory")));
    }
    assert!(directories.contains(&workdir.latest()));
}

fn run_again() {
    let workdir = Workdir::new();
    let options = "--system pb --workload register --rate 50 --time-limit 2s --seed 31";
    let first = workdir.run(&format!("{options} --schedule '{SCHEDULES}/repeated.toml' --pcap"));
    let directory = workdir.latest();
    let packets = fs::read(directory.join("packets.pcapng")).expect("--pcap writes the packets");
    assert_eq!(packets.first_chunk(), Some(&[0x0a, 0x0d, 0x0d, 0x0a]), "a file in the format pcapng");
    let first = results_of_correct_system(first, &directory);
    let journal = workdir.read("store/latest/journal.jsonl");
    let mut answers = journal.lines().filter(|line| line.contains(r#""type":"ok""#));
    assert!(answers.all(|line| line.contains(r#""node":"n"#)), "an answer lacks the node that gave it");
    let schedule = workdir.read("store/latest/schedule.toml");
    let again = workdir.run(&format!("{options} --schedule {:?}", directory.join("schedule.toml")));
    let second = results_of_correct_system(again, &workdir.latest());
    assert_ne!(workdir.latest(), directory);
    assert_eq!(workdir.read("store/latest/schedule.toml"), schedule, "the schedule is kept as it was given");
    assert_eq!(on_backups(&first), on_backups(&second));
    assert_eq!(on_backups(&first).len(), 4, "three pauses and a kill");
}

/// The numbers and names of the faults on a backup. Each has hit exactly one node, unless there was no backup.
fn on_backups(results: &Value) -> BTreeMap<Option<u64>, &Value> {
    let on_backups = list(&results["faults"]).iter().filter(|fault| fault["target"] == "backups");
    let has_one_node = |fault: &Value| list(&fault["nodes"]).len() == 1 || fault["skipped"].is_string();
    assert!(on_backups.clone().all(has_one_node), "{}", results["faults"]);
    on_backups.map(|fault| (fault["id"].as_u64(), &fault["fault"])).collect()
}
