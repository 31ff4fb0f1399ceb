//! Inside unmodified programs: threads that stall between system calls, and functions that no run has entered.

use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::branches::{first_failure, planted};
use super::image_builder::ImageBuilder;
use super::program::Workdir;
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_race_in_c_is_found_and_shrinks_to_one_stall_in_its_window", || {
        shrinks(&in_c("-g"), "append", "race.c")
    }),
    Test::long("a_race_in_stripped_go_is_found_and_shrinks_to_one_stall_in_its_window", || {
        shrinks(&in_go(), "main.add", "race.go");
    }),
    Test::long("a_race_in_java_is_found_and_shrinks_to_one_stall_in_its_window", || {
        shrinks(&in_java(), "Race.add", "Race.java");
    }),
    Test::long("a_jvm_with_a_debugger_runs_without_stalls", with_debugger),
    Test::long("a_race_of_a_stripped_program_in_an_image_is_found", in_image),
    Test::long("most_stalls_end_in_a_crash_if_a_run_has_only_those_two_faults", with_crashes),
    Test::long("programs_without_a_race_survive_their_stalls", fixed),
    Test::long("a_stall_that_stops_no_thread_is_no_test", no_stall),
    Test::short("a_series_lists_the_functions_of_c_that_no_run_has_entered", || {
        unreached(&in_c("-g"), "forget_everything");
    }),
    Test::long("a_series_lists_the_functions_of_go_that_no_run_has_entered", || {
        unreached(&in_go(), "main.forgetEverything");
    }),
    Test::long(
        "the_functions_of_go_are_found_although_its_table_lacks_their_base_address",
        go_linked_with_lld,
    ),
    Test::long("a_search_without_a_finding_lists_the_functions_that_no_run_has_entered", unreached_by_search),
    Test::long("go_has_parked_goroutines_and_two_cpus_in_runs_with_stalls", goroutines),
];

const SERVER: &str = "nodes = 1\ndurable = false\nready = { tcp = '{ip}:8000' }\n\
    client = { protocol = 'http', port = 8000, operations.read.path = '/{key}', \
    operations.append = { method = 'POST', path = '/{key}/{value|text}' } }\n";

/// The tests share it, so that the standard library is compiled once.
pub(crate) const GO_CACHE: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/go");

const RUN: &str = "run --world sim --system kv.toml --workload append --seed 1";

/// Nothing here says what kind of bug to look for.
const SEARCH: &str = "--nemesis all --without power,disk,clock,connection --runs 100 --fail-fast --json";

pub(crate) fn in_c(flag: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("race.c", include_str!("race.c"));
    workdir
        .spawn(workdir.command("cc").args(["-O2", "-pthread", flag, "-o", "race", "race.c"]))
        .end()
        .exits(0);
    workdir.write("kv.toml", format!("run = ['./race']\n{SERVER}"));
    workdir
}

fn in_go() -> Workdir {
    in_go_with(&["-ldflags=-s -w"], "0")
}

fn in_go_with(flags: &[&str], cgo_enabled: &str) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("race.go", include_str!("race.go"));
    let mut go = workdir.command("go");
    go.arg("build").args(flags).arg("race.go").env("CGO_ENABLED", cgo_enabled).env("GOCACHE", GO_CACHE);
    let Ok(status) = go.status() else {
        skipped::stop("go", "it is not installed");
    };
    assert!(status.success());
    workdir.write("kv.toml", format!("run = ['./race']\n{SERVER}"));
    workdir
}

fn in_java() -> Workdir {
    let workdir = Workdir::new();
    workdir.write("Race.java", include_str!("Race.java"));
    let Ok(status) = workdir.command("javac").args(["--release", "11", "Race.java"]).status() else {
        skipped::stop("javac", "it is not installed");
    };
    assert!(status.success());
    workdir.spawn(workdir.command("jar").args(["cfe", "race.jar", "Race", "Race.class"])).end().exits(0);
    workdir.write("kv.toml", format!("run = ['java', '-jar', 'race.jar']\n{SERVER}"));
    workdir
}

fn fix(workdir: &Workdir) {
    workdir.write("kv.toml", workdir.read("kv.toml").replacen(']', ", 'fixed']", 1));
}

/// Only one agent can have the breakpoints.
fn with_debugger() {
    let workdir = in_java();
    let java = "'java', '-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,address=5005'";
    workdir.write("kv.toml", workdir.read("kv.toml").replace("'java'", java));
    let run = workdir.call(&format!("{RUN} --nemesis stall --time-limit 2s"));
    run.exits(2).says(&["not exercised: the nemesis `stall`", "exactly-once: valid"]);
}

fn shrinks(workdir: &Workdir, function: &str, source: &str) {
    let line =
        1 + workdir.read(source).lines().position(|line| line.contains("the window")).expect("it is marked");
    let window = format!("{source}:{line})");
    let failure_from = |seed: u64| {
        let run = RUN.replace("--seed 1", &format!("--seed {seed}"));
        first_failure(workdir, &workdir.call(&format!("{run} {SEARCH}")).exits(1).printed).0
    };
    // A thread of a JVM may also wait for the compiler in the window, which loses an append without any stall.
    let has_stall = |run: &String| workdir.read(&format!("{run}/results.json")).contains(&window);
    let run =
        [1, 101, 201].into_iter().map(failure_from).find(has_stall).expect("a thread stalls in the window");
    assert_eq!(workdir.json(&format!("{run}/results.json"))["repetition"]["result"], "exact");
    let needs = format!("The failure needs a thread to stall in {function} (");
    workdir.call(&format!("shrink {run} --jobs 1")).exits(1).says(&[&needs, &window]);
    let schedule = workdir.read("store/latest/schedule.toml").to_lowercase();
    assert_eq!(["[[fault]]", "fault = \"stall.race+0x"].map(|text| schedule.matches(text).count()), [1, 1]);
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
    assert!(workdir.read("store/latest/report.html").contains(&format!("was stalled in {function}")));

    let stall = |seed| {
        format!(
            "{{ from = '{seed}00ms', until = '{seed}99ms', fault = 'stall.{}@{function}' }}",
            &source[..4]
        )
    };
    workdir.write("faults.toml", format!("fault = [{}]", Vec::from_iter((1..9).map(stall)).join(", ")));
    workdir.call(&format!("{RUN} --schedule faults.toml --time-limit 1s"));
    assert!(workdir.read("store/latest/results.json").contains(&format!("\"resolved\": \"{function} (")));
}

fn in_image() {
    let workdir = in_c("-s");
    workdir.write("race.tar", ImageBuilder::with(&[]).program(&workdir.path("race")).archive("race"));
    workdir.write("kv.toml", format!("image = 'race.tar'\nrun = ['race']\n{SERVER}"));
    let series = workdir.call(&format!("{RUN} {SEARCH}")).exits(1);
    let (run, _) = first_failure(&workdir, &series.printed);
    workdir.call(&format!("inspect {run}")).says(&["was stalled in a function without a name (race+0x"]);
    assert!(!workdir.path(&format!("{run}/unreached.txt")).exists());
}

fn fixed() {
    for workdir in [|| in_c("-g"), in_go, in_java].into_iter().map(|build| build()) {
        fix(&workdir);
        workdir
            .call(&format!("{RUN} --nemesis stall --time-limit 5s --runs 4"))
            .exits(0)
            .omits(&["not exercised"]);
        let faults = workdir.json("store/latest/results.json")["faults"].take();
        let is_stall = |fault: &&Value| fault["family"] == "stall" && fault["verified"] == true;
        assert!(3 < faults.as_array().expect("it is a list").iter().filter(is_stall).count(), "{faults}");
    }
}

fn with_crashes() {
    let workdir = in_c("-g");
    // Otherwise its only copy would be spared. The verdict does not matter.
    workdir.write("kv.toml", workdir.read("kv.toml").replace("durable = false", ""));
    workdir.call(&format!("{RUN} --nemesis stall,kill --branching never --time-limit 20s"));
    let results = workdir.json("store/latest/results.json");
    let faults = results["faults"].as_array().expect("it is a list");
    let is_stall = |fault: &Value| fault["family"] == "stall" && fault["verified"] == true;
    let is_crash_in_stall = |pair: &&[Value]| {
        is_stall(&pair[0]) && pair[1]["family"] == "kill" && pair[1]["begin_ns"] == pair[0]["end_ns"]
    };
    let stalls = faults.iter().filter(|fault| is_stall(fault)).count();
    let crashes = faults.windows(2).filter(is_crash_in_stall).count();
    assert!(10 <= stalls && stalls < 2 * crashes, "{crashes} of {stalls}");
}

fn no_stall() {
    let interpreted = planted("correct");
    let options = "-s planted.toml -w register -c 1 -r 10 --time-limit 1s --nemesis stall";
    interpreted.run(&format!("{options} --world sim")).exits(2);
    interpreted.run(options).exits(254).says(&["needs --world sim"]);

    let workdir = in_c("-g");
    workdir.write("stall.toml", "fault = [{ from = '0s', until = '1s', fault = 'stall.race+0x1' }]");
    let run = workdir.call(&format!("{RUN} -r 10 --time-limit 1s --schedule stall.toml"));
    run.exits(2).says(&["no thread of n1 reached race+0x1"]);
}

fn unreached(workdir: &Workdir, function: &str) {
    fix(workdir);
    let options = "--nemesis stall --time-limit 2s --runs 2";
    workdir.call(&format!("{RUN} {options}")).exits(0).says(&["unreached   1 function of race", function]);
    let lcov = workdir.read("store/latest/coverage.lcov");
    assert!(lcov.contains(&format!("FNDA:0,{function}\n")) && lcov.contains("serve\n"), "{lcov}");
    assert_eq!(lcov.matches("FNDA:0").count(), 1, "{lcov}");
    assert!(workdir.read("store/latest/unreached.txt").contains(function));
    assert!(workdir.read("store/latest/series.html").contains(function));
    // A replay measures nothing.
    workdir.call("replay latest").exits(0).says(&["exact       1 of 1"]);
}

/// In a PIE from lld, the table of functions lacks their base address, as it always does since Go 1.26. That address is not the start
/// of `.text`, where the C runtime is.
fn go_linked_with_lld() {
    let libraries =
        Command::new("rustc").args(["--print", "target-libdir"]).output().expect("it has built this");
    let linkers = Path::new(String::from_utf8_lossy(&libraries.stdout).trim()).with_file_name("bin/gcc-ld");
    if !linkers.exists() {
        skipped::stop("lld", "this Rust toolchain has none");
    }
    let flags =
        format!("-ldflags=-s -w -linkmode=external -extldflags '-B{} -fuse-ld=lld'", linkers.display());
    let workdir = in_go_with(&["-buildmode=pie", &flags], "1");
    unreached(&workdir, "main.forgetEverything");
    workdir.call("inspect latest --at 0.5s --stacks").exits(0).says(&["goroutine 1: parked", "main.main  "]);
}

/// The list is true after any number of runs, but there is none before a server has started.
fn unreached_by_search() {
    let workdir = in_c("-g");
    fix(&workdir);
    let search =
        workdir.call("search --system kv.toml --nemesis stall --time-limit 2s --budget 20s --jobs 1");
    search.says(&["unreached   ", "forget_everything"]);
    for file in ["report.html", "unreached.txt", "coverage.lcov"] {
        assert!(
            workdir.read(&format!("store/campaigns/latest/{file}")).contains("forget_everything"),
            "{file}"
        );
    }
}

fn goroutines() {
    let workdir = in_go();
    workdir.write(
        "cpus.go",
        "package main\nimport \"runtime\"\nfunc main() { println(runtime.NumCPU(), \"CPUs\") }",
    );
    let mut go = workdir.command("go");
    assert!(go.args(["build", "cpus.go"]).env("GOCACHE", GO_CACHE).status().is_ok_and(|it| it.success()));
    workdir.write("kv.toml", format!("run = './cpus && exec ./race'\n{SERVER}"));
    let run = "run --world sim --system kv.toml --workload append --time-limit 1s";
    for (options, cpus) in [("--nemesis stall --seed 32", "2 CPUs"), ("--seed 1", "1 CPUs")] {
        workdir.call(&format!("{run} {options}"));
        assert!(workdir.read("store/latest/n1/stderr.log").contains(cpus));
    }
    assert_eq!(workdir.json("store/latest/results.json")["verdict"], "valid");
    workdir.call("inspect latest --at 0.5s --stacks").exits(0).says(&[
        "goroutine 1: parked",
        "main.main  ",
        "(inlined)",
    ]);
}
