//! Changes that look like a fix and are none, and failures that look like a known one. The servers are scripts.

use rustix::process::Signal;
use serde_json::{Value, json};

use super::program::{Ended, Workdir};
use super::runner::Test;
use super::wait::{LIMIT, await_that};

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_limit_that_was_only_raised_is_not_fixed", raised_limit),
    Test::long("an_action_that_no_longer_completes_proves_no_fix", broken_action),
    Test::long("each_attempt_draws_anew_what_a_program_draws_at_its_start", own_starts),
    Test::long("a_retest_follows_what_the_manifest_promises_today", changed_promise),
    Test::long("a_retest_keeps_the_rate_that_it_has_measured_on_the_old_build", kept_rate),
    Test::long("another_failure_ends_a_retest_before_the_old_build_is_measured", early_other_failure),
    Test::long("a_failure_that_ends_the_retest_of_another_build_is_a_finding", failure_of_other_build),
    Test::long("a_failure_is_a_finding_from_the_moment_at_which_it_is_announced", announced_failure),
    Test::long("a_search_says_what_it_does_and_prints_a_finding_before_it_shrinks_it", early_finding),
    Test::long("the_variations_of_a_finding_without_a_rate_end_soon_after_its_failure", cut_load),
    Test::long("a_crash_follows_a_file_that_the_new_build_has_renamed", renamed_file),
    Test::long("reruns_that_pass_are_reported_at_once_and_fix_nothing", passed_at_fork),
    Test::long("an_edit_that_saves_only_the_recorded_run_is_not_fixed", lucky_at_fork),
    Test::long("a_retest_says_why_the_builds_cannot_be_compared", early_fork),
    Test::long("a_retest_without_time_says_that_the_time_ran_out", out_of_time),
    Test::long("an_exit_with_a_random_name_is_one_finding", random_name),
    Test::long("a_base_that_does_not_start_is_not_compared", base_without_start),
    Test::long("a_regression_whose_manifest_was_renamed_names_the_missing_file", renamed_manifest),
    Test::long("a_search_of_another_manifest_closes_no_finding", other_manifest),
];

const KILL: &str = "fault = 'kill', from = '0.3s', until = '0.4s'";

const POWER_LOSS: &str = "fault = 'power', from = '0.3s', until = '0.4s'";

/// Fails in its second start.
const SECOND_START_FAILS: &str = "[ -e started ] && echo ALARM corrupt; touch started";

/// Writes the manifest of a server that runs `script` when it starts, with these further `keys`.
fn describe(workdir: &Workdir, file: &str, script: &str, keys: &str) {
    let run = toml::Value::from(format!("{script}; echo up; exec sleep 100000"));
    let manifest = format!(
        "nodes = 1\nrun = {run}\nready = 'grep -q up {{log}}'\ntests.ok = 'true'\nalarms = ['ALARM']\n{keys}"
    );
    workdir.write(file, manifest);
}

fn run(workdir: &Workdir, fault: &str, options: &str) -> Ended {
    workdir.write("faults.toml", format!("fault = [{{ {fault} }}]"));
    workdir.run(&format!("-s kv.toml --world sim -c 1 -r 2 --time-limit 1s --schedule faults.toml {options}"))
}

/// A directory in which the failure of a server with this `script` is kept as `regressions/bug.toml`.
fn with_finding(script: &str, keys: &str, fault: &str) -> Workdir {
    let workdir = Workdir::new();
    describe(&workdir, "kv.toml", script, keys);
    run(&workdir, fault, "--seed 1").exits(1);
    workdir.call("keep --output regressions/bug.toml").exits(0);
    workdir
}

fn raised_limit() {
    let restarts =
        |limit| format!("echo >>starts; [ $(wc -l <starts) -gt {limit} ] && echo ALARM too many starts");
    let workdir = with_finding(&restarts(1), "", KILL);
    describe(&workdir, "kv.toml", &restarts(20), "");
    workdir.call("retest").exits(1).says(&["NOT FIXED", "rounds of its faults"]);
}

/// A directory whose finding has this `rate`, as after a search with little time, and whose server is fixed.
fn with_short_measurement(failed: u64, attempts: u64) -> Workdir {
    let workdir = with_finding(SECOND_START_FAILS, "", KILL);
    let mut ledger = workdir.json("store/findings.json");
    *rate_in(&mut ledger) = json!({ "failed": failed, "attempts": attempts });
    workdir.write("store/findings.json", ledger.to_string());
    std::fs::remove_file(workdir.path("regressions/bug.toml")).expect("it has just been written");
    describe(&workdir, "kv.toml", "true", "");
    workdir
}

fn rate_in(ledger: &mut Value) -> &mut Value {
    &mut ledger["findings"][0]["finding"]["rate"]
}

fn kept_rate() {
    let workdir = with_short_measurement(1, 2);
    workdir.call("retest").exits(0).says(&["FIXED", "6 of 7 attempts before"]);
    assert_eq!(*rate_in(&mut workdir.json("store/findings.json")), json!({ "failed": 6, "attempts": 7 }));
}

fn early_other_failure() {
    let workdir = with_short_measurement(1, 2);
    describe(&workdir, "kv.toml", "[ -e started ] && exit 3; touch started", "");
    workdir.call("retest").exits(1).says(&["ANOTHER FAILURE", "1 of 2 attempts before, and in 0 of 6 now"]);
    workdir.call("findings").exits(0).says(&["alarm-", "departed-"]);
}

fn failure_of_other_build() {
    let workdir = with_finding(SECOND_START_FAILS, "", KILL);
    describe(&workdir, "other.toml", "[ -e started ] && exit 3; touch started", "");
    workdir
        .call("retest --system other.toml")
        .exits(1)
        .says(&["ANOTHER FAILURE", "tribunal findings departed-"]);
    workdir.call("findings").exits(0).says(&["departed-"]);
}

/// The search is killed, so it has no chance to write anything after its announcement.
fn announced_failure() {
    let workdir = Workdir::new();
    describe(&workdir, "kv.toml", SECOND_START_FAILS, "");
    let mut search = workdir.start("search", "kv.toml --nemesis kill --jobs 1 --seed 1 --budget 1h");
    assert!(await_that(LIMIT, || search.errors().contains("found kv/alarm") || search.is_over()));
    search.signal(Signal::KILL);
    search.end();
    workdir.call("tidy --to 0B");
    let findings = workdir.call("findings --json").exits(0).json();
    let [entry] = &findings.as_array().expect("it is a list")[..] else { panic!("{findings}") };
    let name = entry["finding"]["name"].as_str().expect("it has a name");
    workdir.call(&format!("replay {name}")).exits(1).says(&["ALARM corrupt"]);
}

fn early_finding() {
    let workdir = Workdir::new();
    describe(&workdir, "kv.toml", SECOND_START_FAILS, "");
    let mut search = workdir.start("search", "kv.toml --nemesis kill --jobs 1 --seed 1 --budget 1h");
    assert!(await_that(LIMIT, || search.errors().contains("tribunal replay ") || search.is_over()));
    search.signal(Signal::INT);
    let progress = search.errors();
    search.end();
    assert!(progress.contains("no run has ended yet"), "{progress}");
    assert!(progress.contains("  decided   "), "{progress}");
}

fn cut_load() {
    let workdir = Workdir::new();
    describe(&workdir, "kv.toml", SECOND_START_FAILS, "");
    workdir.write("faults.toml", format!("fault = [{{ {KILL} }}]"));
    workdir.run("-s kv.toml --world sim -c 1 -r 2 --time-limit 20s --schedule faults.toml --seed 1").exits(1);
    workdir.call("keep --budget 1us --output regressions/bug.toml").exits(2);
    let kept = workdir.read("regressions/bug.toml");
    workdir
        .write("zero.toml", kept.replace("variations-time-limit-ms = 1000", "variations-time-limit-ms = 0"));
    workdir.call("retest zero.toml").exits(254).says(&["`variations-time-limit-ms` must be above 0"]);
    // Only a variation that repeats the kill can fail now.
    describe(&workdir, "kv.toml", "echo >>starts; [ $(wc -l <starts) -gt 3 ] && echo ALARM corrupt", "");
    workdir.call("retest regressions/bug.toml").exits(1).says(&["NOT FIXED"]);
    let test: toml::Table = workdir.read("store/latest/test.toml").parse().expect("it is TOML");
    assert!(test["time-limit-s"].as_float().is_some_and(|limit| limit < 10.0), "{test}");
}

/// The server rewrites its file in place, so a kill before the write leaves it empty.
fn renamed_file() {
    let rewriting = |file: &str, target: &str| {
        format!(
            "[ -e {file} ] && [ ! -s {file} ] && echo ALARM corrupt; \
             (while sleep 0.2; do echo saved >{target}; [ {target} = {file} ] || mv {target} {file}; done) & true"
        )
    };
    let kill = "fault = 'kill', from = '0.3s', until = '0.9s', on = 'file-write state', lasts = '1ms'";
    let workdir = with_finding(&rewriting("state", "state"), "", kill);
    describe(&workdir, "kv.toml", &rewriting("table", "table"), "");
    workdir.call("retest").exits(1).says(&["NOT FIXED", "has renamed the file"]);
    describe(&workdir, "kv.toml", &rewriting("table", "draft"), "");
    workdir.call("retest").exits(0).says(&["FIXED", "has renamed the file"]);
}

/// A server with a bug that no variation shows: only its second start fails, and only if the first has drawn one number of 4 billion.
struct RareBug {
    workdir: Workdir,
    /// What the two starts of the failing run draw.
    draws: Vec<String>,
}

impl RareBug {
    fn new() -> Self {
        let mut bug = Self { workdir: Workdir::new(), draws: vec!["0".to_owned()] };
        describe(&bug.workdir, "kv.toml", "sh server.sh", "");
        bug.build("", ":");
        run(&bug.workdir, POWER_LOSS, "--seed 1").exits(0);
        let printed = bug.workdir.so_far("n1/stdout.log");
        bug.draws =
            printed.lines().filter_map(|line| line.strip_prefix("drew ")).map(str::to_owned).collect();
        bug.build("", "echo bad >state; echo ALARM corrupt");
        run(&bug.workdir, POWER_LOSS, "--seed 1").exits(1);
        bug
    }

    fn build(&self, at_start: &str, at_bug: &str) {
        let script = format!(
            "{at_start} draw=$(od -An -N4 -tu4 /dev/urandom); echo drew $draw; \
             if [ ! -e first ]; then echo $draw >first; sync; elif [ $(cat first) = {} ]; then {at_bug}; fi",
            self.draws[0]
        );
        self.workdir.write("server.sh", script);
    }

    /// Interrupts a retest when it has printed this `note`.
    fn retest_until(&self, note: &str) -> Ended {
        let mut retest = self.workdir.begin("retest latest --budget 1h");
        assert!(await_that(LIMIT, || retest.errors().contains(note) || retest.is_over()));
        assert!(retest.errors().contains(note), "{}", retest.errors());
        retest.signal(Signal::INT);
        retest.end()
    }
}

fn passed_at_fork() {
    let bug = RareBug::new();
    bug.build("", "echo fine >state");
    let line =
        "when n1 wrote other bytes to state; from there, 10 of 10 reruns failed before, and 0 of 15 now";
    bug.retest_until(line).exits(2).says(&["UNKNOWN", line]);
}

fn lucky_at_fork() {
    let bug = RareBug::new();
    bug.build("", &format!("echo worse >state; [ $draw = {} ] || echo ALARM corrupt", bug.draws[1]));
    bug.workdir
        .call("retest latest")
        .exits(1)
        .says(&["NOT FIXED", "10 of 10 reruns failed before, and 1 of 1 now"]);
    bug.workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
}

fn early_fork() {
    let bug = RareBug::new();
    bug.build("echo new >version;", "echo fine >state");
    bug.retest_until("your build leaves the failing run while the cluster starts, on n1").omits(&["FIXED"]);
}

fn out_of_time() {
    let retested = with_short_measurement(0, 0).call("retest --budget 1ms");
    retested.exits(2).says(&["the time ran out"]).omits(&["no variation has failed"]);
}

fn broken_action() {
    let script = "(until [ -e compacted ]; do sleep 0.1; done; echo ALARM corrupt) & true";
    let fault = "fault = 'action.compact', from = '0.2s', until = '0.5s'";
    let workdir = with_finding(script, "actions.compact = 'touch compacted'", fault);
    describe(&workdir, "kv.toml", script, "actions.compact = 'false'");
    workdir.call("retest").exits(2).says(&["UNKNOWN", "did not complete"]);
}

/// One start in eight fails. Five starts would miss that in half of the retests.
fn own_starts() {
    let workdir = with_finding("echo ALARM collision", "", KILL);
    for skipped in 1..=4 {
        let script = format!(
            "[ -e drawn ] || od -An -N{skipped} -tu1 /dev/urandom >drawn; [ $(awk '{{ print $NF }}' drawn) -lt 32 ] && echo ALARM collision"
        );
        describe(&workdir, "kv.toml", &script, "");
        workdir.call("retest").exits(1).says(&["NOT FIXED"]);
    }
}

fn changed_promise() {
    let workdir = with_finding(SECOND_START_FAILS, "recovers-within = '12s'", KILL);
    describe(&workdir, "kv.toml", "true", "recovers-within = '30s'");
    workdir.call("retest").exits(0).says(&["FIXED", "now promises a recovery within 30s instead of 12s"]);
    // An option is not a promise of the manifest.
    let kept = workdir.read("regressions/bug.toml");
    workdir.write("regressions/bug.toml", kept.replacen("recovery-s = 12.0", "recovery-s = 15.0", 1));
    workdir.call("retest regressions/bug.toml --bisect").exits(0).omits(&["now promises"]);
}

fn random_name() {
    let script = "[ -e started ] && { echo error: cannot open journal.$(od -An -N6 -tx1 /dev/urandom | tr 0-9 g-p | tr -d ' ') >&2; exit 1; }; touch started";
    let workdir = with_finding(script, "", KILL);
    run(&workdir, KILL, "--seed 17").exits(1);
    workdir.call("keep --output regressions/bug.toml").exits(0);
    assert_eq!(workdir.call("findings --json").json().as_array().map(Vec::len), Some(1));
    assert!(workdir.read("regressions/bug.toml").contains("cannot open journal <random>"));
    workdir.call("retest").exits(1).says(&["NOT FIXED"]);
}

fn base_without_start() {
    let workdir = Workdir::new();
    describe(&workdir, "kv.toml", SECOND_START_FAILS, "");
    describe(&workdir, "base/kv.toml", "exit 127", "");
    run(&workdir, KILL, "--seed 1 --runs 1 --base base/kv.toml")
        .exits(1)
        .says(&["not compared"])
        .omits(&["failed on the base"]);
}

fn renamed_manifest() {
    let workdir = Workdir::new();
    describe(&workdir, "kv.toml", SECOND_START_FAILS, "");
    run(&workdir, KILL, "--seed 1").exits(1);
    workdir.write("regressions/README.md", "");
    std::fs::rename(workdir.latest(), workdir.path("regressions/corrupt"))
        .expect("both are in one directory");
    std::fs::remove_file(workdir.path("kv.toml")).expect("it was written");
    describe(&workdir, "store.toml", "true", "");
    workdir.write("ci.toml", "regressions = 'regressions'");
    workdir.call("campaign ci.toml").exits(254).says(&["lacks the manifest of corrupt", "kv.toml"]);
    let test = workdir.read("regressions/corrupt/test.toml");
    let renamed = test.lines().map(|line| {
        if line.starts_with("manifest =") { line.replace("kv.toml", "store.toml") } else { line.to_owned() }
    });
    workdir.write("regressions/corrupt/test.toml", Vec::from_iter(renamed).join("\n"));
    workdir.call("campaign ci.toml").exits(0);
}

fn other_manifest() {
    let workdir = with_finding(SECOND_START_FAILS, "", KILL);
    describe(&workdir, "release/kv.toml", "true", "");
    let cell = "[[cells]]\nsystem = 'release/kv.toml'\nworld = 'sim'\nschedule = 'faults.toml'\nruns = 1\ntime-limit = '1s'";
    workdir.write("ci.toml", format!("regressions = 'regressions'\n{cell}"));
    workdir.call("campaign ci.toml --seed 1").says(&["valid; it failed in"]);
    workdir.call("findings").omits(&["fixed since"]);
}
