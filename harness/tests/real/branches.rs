//! Runs that branch from simulated runs: the search of narrow windows, and shrinking.

use std::fs;

use rustix::process::Signal;
use serde_json::Value;

use super::program::Workdir;
use super::runner::Test;
use super::search::LISTS;
use super::wait::{LIMIT, await_that};

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_branch_finds_a_window_that_its_trunk_misses_and_replays_from_the_start", narrow_window),
    Test::long("a_branch_stalls_one_thread_while_the_others_go_on", stalled_thread),
    Test::long("a_branch_tears_a_file_that_a_node_rewrites_when_a_peer_is_gone", torn_peer_list),
    Test::long("a_series_reports_a_failure_while_it_goes_on", early_report),
    Test::long("an_interrupted_series_reports_the_crash_of_an_unfinished_run", interrupted_series),
    Test::long("a_branch_follows_an_assertion_that_is_reached_for_the_first_time", new_state),
    Test::long("a_series_stops_a_run_only_at_a_violation_that_it_has_not_reported", early_stop),
    Test::long("a_simulated_run_stops_at_an_alarm", stop_at_alarm),
    Test::long("branches_give_the_same_run_without_snapshots", without_snapshots),
    Test::long("the_branches_of_a_correct_system_are_valid", correct_system),
    Test::long("shrinking_replaces_faults_of_which_none_is_enough_by_one_that_is", one_simpler_fault),
    Test::long("shrinking_opens_the_window_of_a_crash_with_one_long_absence", one_long_absence),
    Test::long("interrupted_shrinking_keeps_its_smallest_failing_run", interrupted_shrinking),
];

/// With so many keys, later writes do not hide a loss.
pub(crate) const LOAD: &str =
    "run --world sim --system planted.toml --workload register --concurrency 2 --rate 20 --keys 30";

/// Seed 1 has branches, and seed 2 has none.
const KILLS: &str = "--nemesis kill --time-limit 4s --seed 1";

pub(crate) fn planted(bug: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("planted.py", include_str!("planted.py"));
    let manifest = format!(
        "nodes = 1\nrun = 'exec python3 -S planted.py {bug}'\nready = {{ tcp = '{{ip}}:8000' }}\ndetects-within = '200ms'\n\
         client = 'exec python3 -S planted.py client {{name}}'\noffers = ['read', 'write']\n"
    );
    workdir.write("planted.toml", manifest);
    workdir
}

/// The directory of the first invalid run of a series, and its journal.
pub(crate) fn first_failure(workdir: &Workdir, summary: &str) -> (String, String) {
    let summary: Value = serde_json::from_str(summary).expect("the summary is JSON");
    let run = summary["not_valid"][0]["record"].as_str().expect("a failing run is kept").to_owned();
    let journal = workdir.read(&format!("{run}/journal.jsonl"));
    (run, journal)
}

fn narrow_window() {
    let workdir = planted("rewrite");
    workdir.call(&format!("{LOAD} {KILLS}")).exits(0);
    let series = workdir.call(&format!("{LOAD} {KILLS} --runs 2 --json")).exits(1);
    let (run, _) = first_failure(&workdir, &series.printed);
    assert_eq!(workdir.json(&format!("{run}/results.json"))["repetition"]["result"], "exact");
    let schedule = workdir.read(&format!("{run}/schedule.toml"));
    assert!(schedule.contains("on = \"file-write log at n1\""), "{schedule}");
    workdir.call(&format!("replay {run}")).exits(1).says(&["exact       1 of 1"]);
    let left: Vec<_> = fs::read_dir(workdir.path("store")).expect("there is a store").flatten().collect();
    assert_eq!(left.len(), 3, "only the runs, a link to the latest and .gitignore are left: {left:?}");
}

/// No other write of this server is unsynced, so the power losses of the runs themselves drop all of that file.
fn torn_peer_list() {
    let workdir = Workdir::new();
    workdir.write("server.py", include_str!("peer_list.py"));
    let manifest = LISTS.replace("nodes = 1", "spares = 0\ndetects-within = '300ms'");
    workdir.write("kv.toml", manifest.replace("server.py", "server.py {name} n1 n2 n3"));
    let options = "--nemesis power --branching any-moment --time-limit 4s --seed 1 --runs 16 --fail-fast";
    let series = workdir.call(&format!("run kv.toml --world sim -w append -r 10 {options}"));
    series.exits(1).says(&["in a branch of seed", "JSONDecodeError"]);
}

fn stalled_thread() {
    let workdir = planted("hasty");
    let options = "--nemesis kill,pause --time-limit 4s --seed 1 --runs 8 --fail-fast --json";
    let series = workdir.call(&format!("{LOAD} {options}")).exits(1);
    let (run, _) = first_failure(&workdir, &series.printed);
    assert_eq!(workdir.read("store/latest/results.json"), workdir.read(&format!("{run}/results.json")));
    assert!(workdir.read(&format!("{run}/simulation.json")).contains("stall-thread"));
    let results = workdir.json(&format!("{run}/results.json"));
    assert_eq!(results["repetition"]["result"], "exact");
    assert!(results["notes"].to_string().contains("a branch stalled the thread"), "{}", results["notes"]);
    workdir.call(&format!("inspect {run}")).says(&["a thread of n1"]);
    assert!(workdir.read(&format!("{run}/schedule.toml")).contains("a thread of n1 was stalled"));
}

fn early_report() {
    let workdir = planted("certain");
    let mut command = workdir.command(env!("CARGO_BIN_EXE_tribunal"));
    command.args(format!("{LOAD} --time-limit 4s --seed 1 --runs 1000000").split(' '));
    let mut series = workdir.spawn(&mut command);
    let has_reported = await_that(LIMIT, || series.printed().contains("INVALID ("));
    let goes_on = !series.is_over();
    series.signal(Signal::TERM);
    series.end().says(&["interrupted after"]);
    assert!(has_reported && goes_on);
}

fn interrupted_series() {
    let workdir = planted("none");
    workdir
        .write("planted.toml", workdir.read("planted.toml").replace("run = 'exec", "run = 'exec timeout 2"));
    let mut command = workdir.command(env!("CARGO_BIN_EXE_tribunal"));
    command.args(format!("{LOAD} --time-limit 10h --seed 1 --runs 2").split(' '));
    let series = workdir.spawn(&mut command);
    let runs = || fs::read_dir(workdir.path("store/planted-register-none")).into_iter().flatten().flatten();
    let has_crashed = |run: fs::DirEntry| {
        fs::read_to_string(run.path().join("journal.jsonl"))
            .is_ok_and(|journal| 10 < journal.matches("refused").count())
    };
    assert!(await_that(LIMIT, || runs().any(has_crashed)));
    series.signal(Signal::INT);
    series.end().exits(1).says(&["n1 exited by itself"]);
    assert!(runs().all(|run| !run.path().join("branches").exists()));
}

fn new_state() {
    let workdir = planted("none");
    workdir.write("planted.toml", include_str!("compacting.toml"));
    let options =
        "--nemesis kill --nemesis-interval 4s --time-limit 10s --seed 1 --runs 8 --fail-fast --json";
    let series = workdir.call(&format!("{LOAD} {options}")).exits(1);
    let (run, _) = first_failure(&workdir, &series.printed);
    let schedule = workdir.read(&format!("{run}/schedule.toml"));
    assert!(schedule.contains("on = \"file-write log at n1\""), "{schedule}");
}

fn early_stop() {
    let workdir = planted("certain");
    // The last run begins when another one has ended.
    let runs = campaign::pool::processors() + 1;
    let series = workdir.call(&format!("{LOAD} --time-limit 15s --seed 1 --runs {runs} --json")).exits(1);
    let summary: Value = serde_json::from_str(&series.printed).expect("the summary is JSON");
    let results = summary["results"].as_array().expect("it lists the runs that were kept");
    let has_stopped = |run: &Value| run["stopped_early_ns"].is_u64();
    // Any of the first seeds may end first. Its run is reported; the others are replaced by their runs to the end.
    let (stopped, whole): (Vec<&Value>, Vec<&Value>) = results.iter().partition(|run| has_stopped(run));
    assert_eq!(Vec::from_iter(stopped.iter().map(|run| &run["repetition"]["result"])), ["exact"]);
    let last = whole.last().expect("the last run is kept");
    assert_eq!((&last["seed"], &last["repetition"]), (&runs.into(), &Value::Null));
    let (run, _) = first_failure(&workdir, &series.printed);
    workdir.call(&format!("replay {run}")).exits(1).says(&["exact       1 of 1"]);
}

fn stop_at_alarm() {
    let workdir = planted("certain");
    workdir.write("planted.toml", workdir.read("planted.toml") + "alarms = ['doomed']\n");
    workdir
        .call(&format!("{LOAD} --time-limit 15s --seed 1 --fail-fast"))
        .exits(1)
        .says(&["stopped   early"]);
    let anomalies = &workdir.json("store/latest/results.json")["anomalies"];
    assert!(anomalies[0]["kind"] == "alarm" && anomalies[1].is_null(), "{anomalies}");
}

fn without_snapshots() {
    let [with, without] = ["on", "off"].map(|snapshots| {
        let workdir = planted("rewrite");
        let mut command = workdir.command(env!("CARGO_BIN_EXE_tribunal"));
        command
            .args(format!("{LOAD} {KILLS} --runs 2 --json").split(' '))
            .env("TRIBUNAL_SNAPSHOTS", snapshots);
        let series = workdir.spawn(&mut command).end().exits(1);
        let (run, journal) = first_failure(&workdir, &series.printed);
        (journal, workdir.json(&format!("{run}/simulation.json"))["hash"].clone())
    });
    assert_eq!(with, without);
}

fn correct_system() {
    planted("none")
        .call(&format!("{LOAD} {KILLS} --runs 4"))
        .exits(0)
        .says(&["4 valid", " more runs that interrupted a node"])
        .omits(&["snapshots"]);
}

/// A directory whose latest run has failed because of three pauses in a row.
fn failed_with_pauses() -> Workdir {
    let workdir = planted("idle");
    let pause = |(from, until)| {
        format!("[[fault]]\nfrom = '{from}s'\nuntil = '{until}s'\nfault = 'pause'\ntarget = ['n1']\n")
    };
    workdir.write("faults.toml", [(1.0, 1.7), (1.6, 2.3), (2.2, 2.9)].map(pause).concat());
    workdir.call(&format!("{LOAD} --schedule faults.toml --time-limit 4s --seed 1")).exits(1);
    workdir
}

fn interrupted_shrinking() {
    let workdir = failed_with_pauses();
    let mut command = workdir.command(env!("CARGO_BIN_EXE_tribunal"));
    let shrinking = workdir.spawn(command.args(["shrink", "latest", "--jobs", "1"]));
    assert!(await_that(LIMIT, || shrinking.errors().contains("1 fault,")));
    shrinking.signal(Signal::INT);
    shrinking.end().says(&["to 1 fault"]).omits(&["the run was interrupted"]);
    assert_eq!(workdir.json("store/latest/results.json")["verdict"], "invalid");
}

fn one_simpler_fault() {
    let workdir = failed_with_pauses();
    workdir.call("shrink latest --runs 4 --jobs 1").exits(1).says(&[
        "From 3 faults",
        "to 1 fault",
        "it replays exactly",
    ]);
}

/// The node is away for long enough only because of three pauses and a kill. None of the five faults can simply be removed.
fn one_long_absence() {
    let workdir = planted("dormant");
    let faults = "fault = [
        { from = '1s', until = '1.9s', fault = 'pause' },
        { from = '1.8s', until = '2.7s', fault = 'pause' },
        { from = '2.6s', until = '3.3s', fault = 'pause' },
        { from = '3.2s', until = '3.5s', fault = 'kill' },
        { from = '3.5s', until = '5s', on = 'file-write log at n1', lasts = '1ms', fault = 'kill' },
    ]";
    workdir.write("faults.toml", faults);
    workdir.call(&format!("{LOAD} --schedule faults.toml --time-limit 5s --seed 1")).exits(1);
    workdir.call("shrink latest --runs 20 --jobs 1").exits(1).says(&[
        "From 5 faults",
        "to 2 faults",
        "it replays exactly",
    ]);
}
