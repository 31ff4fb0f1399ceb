//! Which exits and crashes of a server count, and how they are told apart.

use serde_json::Value;

use super::list_server::{built, describe};
use super::program::{Ended, Workdir};
use super::runner::Test;

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("a_disk_fault_excuses_an_abort_but_no_segmentation_fault", disk_fault),
    Test::long("a_data_race_counts_although_the_server_lives_on", data_race),
    Test::long("the_end_of_a_thread_counts_also_just_before_a_short_load", thread),
    Test::long("each_failed_test_of_a_command_is_a_failure_of_its_own", failed_tests),
];

fn run(workdir: &Workdir, options: &str) -> Ended {
    workdir.run(&format!("--system kv.toml --world sim --rate 20 --time-limit 2s --seed 1 {options}"))
}

fn results(workdir: &Workdir) -> Value {
    serde_json::from_str(&workdir.read("store/latest/results.json")).expect("it is JSON")
}

fn disk_fault() {
    let workdir = built(&[]);
    workdir
        .write("disk.toml", "fault = [{ from = '0.5s', until = '1s', fault = 'read-only', target = 'all' }]");
    for (signal, code, list) in [("ABRT", 0, "excused_exits"), ("SEGV", 1, "exits")] {
        let command = format!("./server none & while true >probe; do sleep 0.1; done; kill -{signal} $$");
        describe(&workdir, &format!("run = '{command}'"));
        let name = format!("SIG{signal}");
        run(&workdir, "--workload append --schedule disk.toml").exits(code).says(&[&name]);
        assert_eq!(results(&workdir)[list][0]["signal"], name);
    }
}

fn data_race() {
    let workdir = built(&[]);
    workdir.write(
        "report",
        "WARNING: DATA RACE\nWrite at 0x0c by goroutine 7:\n  main.put()\n      /src/kv.go:4\n",
    );
    describe(&workdir, "run = 'cat report >&2; exec ./server none'");
    run(&workdir, "--workload append --nemesis none").exits(1).says(&["data race, in main.put"]);
}

fn thread() {
    let workdir = built(&[]);
    workdir.write("report", "Exception in thread \"sync\" java.io.IOException\n\tat Log.sync(Log.java:9)\n");
    describe(&workdir, "restart = 'always'\nrun = 'cat report >&2; exec ./server none'");
    run(&workdir, "--workload append --nemesis none").exits(1).says(&["IOException, in Log.sync"]);
}

fn failed_tests() {
    let workdir = Workdir::new();
    let suite = "echo FAILED a.py::test_b; echo FAILED a.py::test_c; sleep 0.5; exit 1";
    workdir.write("kv.toml", format!("nodes = 1\nrun = 'sleep 1000'\ntests.suite = '{suite}'"));
    workdir.run("--system kv.toml --world sim --nemesis none --time-limit 2s --seed 1").exits(1);
    let details = [0, 1].map(|index| results(&workdir)["details"][index]["detail"].clone());
    assert_eq!(details, ["suite, at: a.py::test_b", "suite, at: a.py::test_c"]);
}
