//! Commands that remove files remove only what they wrote. A known failure, or one of the base, is told from a new one.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;

use super::program::Workdir;
use super::runner::Test;
use super::wait::{LIMIT, await_that};

pub(crate) const TESTS: &[Test] = &[
    Test::long("a_try_removes_only_what_the_try_before_wrote", tried),
    Test::short("a_second_try_in_the_same_folder_is_refused", tried_twice),
    Test::long("tidy_removes_a_whole_run_of_a_manifest_but_no_added_file", tidied),
    Test::short("shrink_leaves_the_store_as_it_was_but_for_the_smallest_run", shrunk),
    Test::long("a_base_excuses_no_other_system_and_a_case_needs_no_results", base_of_another_system),
];

pub(crate) const SIMULATED: &[Test] =
    &[Test::long("a_known_anomaly_hides_no_alarm_and_the_base_may_have_any_name", known)];

/// A server that writes a file and raises an alarm on demand.
const SERVER: &str = "nodes = 1\nready = 'test -s wal/1'\nalarms = ['PANIC']\nrun = 'echo ALARM; mkdir -p {data}/wal; echo 1 >{data}/wal/1; exec sleep 1000'\n";

/// A client that answers 1 to everything.
const CLIENT: &str = r#"client = """while read -r line; do echo '{"ok": 1}'; done""""#;

/// So few operations are planned that a single answer is enough for a verdict.
const SHORT: &str = "--concurrency 1 --rate 10 --time-limit 1s --seed 1";

/// A working directory with that system, which logs `alarm`, and a workload that expects `echo` as every answer.
fn workdir(alarm: &str, echo: u64) -> Workdir {
    let workdir = Workdir::new();
    workdir.write("one.toml", format!("{}{CLIENT}\n", SERVER.replace("ALARM", alarm)));
    workdir
        .write("echo.toml", format!("operations.echo.value = {echo}\nrules = [{{ echoes = \"echo\" }}]\n"));
    workdir
}

fn names(directory: PathBuf) -> Vec<String> {
    let entries = fs::read_dir(directory).expect("it is a directory").flatten();
    let mut names: Vec<String> =
        entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

fn tried_twice() {
    let workdir = workdir("calm", 1);
    workdir
        .write("gated.toml", format!("nodes = 1\nrun = 'exec sleep 1000'\nready = 'test -e go'\n{CLIENT}"));
    let first = workdir.begin("try gated.toml --workload echo.toml");
    assert!(await_that(LIMIT, || workdir.path("store/try/n1/ready.log").exists()));
    workdir.call("try one.toml --workload echo.toml").exits(254).says(&["another `tribunal try` is using"]);
    workdir.write("store/try/n1/data/go", "");
    first.end().exits(0);
}

fn tried() {
    let workdir = workdir("calm", 1);
    let try_in =
        |directory: &str| workdir.call(&format!("try one.toml --workload echo.toml --directory {directory}"));
    workdir.write("jobs/n1/stdout.log", "mine");
    try_in("jobs").exits(254).says(&["not from `tribunal try`"]);

    try_in("tries").exits(0);
    workdir.write("tries/notes.txt", "mine");
    symlink(workdir.path("jobs"), workdir.path("tries/link")).expect("the directory is ours");
    try_in("tries").exits(0);
    workdir.write("tries/n1/data/dump", "mine");
    try_in("tries").exits(254).says(&["(n1)"]);
    for file in ["jobs/n1/stdout.log", "tries/notes.txt", "tries/n1/data/dump"] {
        assert_eq!(workdir.read(file), "mine");
    }

    // Without a list, as after a try of an earlier version.
    fs::remove_file(workdir.path("tries/written.json")).expect("the refused try has left an empty list");
    try_in("tries").exits(0).says(&["the files of an earlier `tribunal try` are now in "]);
    let aside = names(workdir.path("tries")).into_iter().find(|name| name.starts_with("earlier-"));
    assert_eq!(workdir.read(&format!("tries/{}/n1/data/dump", aside.expect("it was moved"))), "mine");
}

fn tidied() {
    let workdir = workdir("calm", 1);
    workdir.run(&format!("--system one.toml --workload echo.toml {SHORT} --runs 3")).exits(0);
    let [whole, noted, latest] = &workdir.runs()[..] else { panic!("{:?}", workdir.runs()) };
    fs::write(noted.join("n1/notes.txt"), "mine").expect("the directory is ours");
    assert_eq!(
        workdir.call("tidy --to 1B --json").exits(0).says(&["2 valid runs"]).json()["runs_removed"],
        2
    );
    assert!(!whole.exists(), "{:?}", names(whole.clone()));
    assert_eq!(
        (names(noted.clone()), names(noted.join("n1"))),
        (vec!["n1".to_owned()], vec!["notes.txt".to_owned()])
    );
    assert!(latest.join("results.json").exists());
}

fn shrunk() {
    let workdir = workdir("calm", 2);
    workdir.write("store/shrink/notes.txt", "mine");
    workdir.run(&format!("--system one.toml --workload echo.toml {SHORT}")).exits(1);
    let before = names(workdir.path("store"));
    workdir.call("shrink latest --runs 2 --repetitions 1").exits(1);
    assert_eq!(workdir.read("store/shrink/notes.txt"), "mine");
    assert_eq!(names(workdir.path("store")), before);
}

fn known() {
    let workdir = workdir("PANIC", 2);
    // The wrong answer comes first.
    workdir.write("one.toml", workdir.read("one.toml").replace("echo PANIC;", "(sleep 1; echo PANIC) &"));
    let cell = "shrink = '1ms'\n[[cells]]\nworld = 'sim'\nsystem = 'one.toml'\nworkload = 'echo.toml'\nnemesis = 'none'\nruns = 1\n\
                concurrency = 1\nrate = 50\ntime-limit = '2s'\n";
    workdir.write("ci.toml", cell);
    workdir.write("main.toml", workdir.read("one.toml"));
    workdir.call("campaign ci.toml --seed 1 --base main.toml").exits(0).says(&["(old)", "shows too "]);
    let failure = &workdir.json("store/campaigns/latest/summary.json")["failures"][0];

    workdir.write(
        "ci.toml",
        format!("{cell}[[known]]\nsignature = {}\nuntil = '2999-12-31'\n", failure["signature"]),
    );
    workdir
        .call("campaign ci.toml --seed 1")
        .exits(1)
        .says(&["1 finding", "in addition to a known failure: "]);
}

fn base_of_another_system() {
    let workdir = workdir("PANIC", 1);
    fs::create_dir(workdir.path("base")).expect("it is ours");
    for copy in ["two.toml", "base/one.toml"] {
        workdir.write(copy, workdir.read("one.toml"));
    }
    workdir.write(
        "ci.toml",
        "shrink = '1ms'\n[[cells]]\nsystem = 'one.toml,two.toml'\nworkload = 'echo.toml'\nnemesis = 'none'\nruns = 1\n\
         concurrency = 1\nrate = 50\ntime-limit = '1s'\npcap = true\n",
    );
    workdir.call("campaign ci.toml --base base/one.toml").exits(1).says(&["(old): ", "(new): "]);
    let failures = &workdir.json("store/campaigns/latest/summary.json")["failures"];
    for (index, (signature, status)) in [("two/alarm", "new"), ("one/alarm", "old")].into_iter().enumerate() {
        let failure = &failures[index];
        assert!(
            failure["signature"] == signature && failure["status"] == status && failure["runs"] == 1,
            "{failure}"
        );
    }

    // A case needs neither results nor a copy of its system.
    let summary = workdir.json("store/campaigns/latest/summary.json");
    let record = summary["failures"][0]["record"].as_str().expect("it is kept");
    assert!(workdir.path(record).join("packets.pcapng").exists());
    fs::create_dir(workdir.path("case")).expect("it is ours");
    for file in ["test.toml", "schedule.toml"] {
        workdir.write(&format!("case/{file}"), workdir.read(&format!("{record}/{file}")));
    }
    fs::rename(workdir.path(&format!("{record}/workload")), workdir.path("case/workload"))
        .expect("both are ours");
    workdir.call("replay case").exits(1).says(&["alarm"]);
}
