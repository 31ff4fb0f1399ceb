//! Test commands and templates as the workload.

use std::fmt::Display;

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use super::image_builder::ImageBuilder;
use super::program::{Ended, SCHEDULES, UNTIL_FOUND, Workdir};
use super::runner::Test;

pub(crate) const TESTS: &[Test] = &[
    Test::short("a_failed_test_command_is_named_with_its_output_and_a_killed_one_is_not_blamed", || {
        failed_command("real")
    }),
    Test::long("a_test_command_gets_a_quiet_period_and_loses_no_overwritten_assertion", || {
        quiet_period("real")
    }),
    Test::long("try_runs_each_test_command_once", tried),
    Test::long("a_template_in_an_image_gets_the_sdk_library_whose_numbers_follow_the_seed", || {
        template_in_image("real")
    }),
];

pub(crate) const SIMULATED: &[Test] = &[
    Test::short("a_template_finds_a_planted_bug_that_replays_exactly", planted_bug),
    Test::long("the_correct_twin_of_the_planted_bug_is_valid", correct_twin),
    Test::long("a_failure_of_a_template_shrinks_and_a_campaign_finds_it", shrinking),
    Test::long("a_simulated_test_command_is_blamed_only_for_its_own_failure", || failed_command("sim")),
    Test::short("a_simulated_test_command_gets_a_quiet_period", || quiet_period("sim")),
    Test::long("a_simulated_template_in_an_image_gets_the_sdk_library", || template_in_image("sim")),
    Test::long("test_commands_that_show_nothing_are_not_valid", vacuous),
    Test::long("the_first_and_the_last_test_command_run_alone", first_and_last),
    Test::long("test_commands_run_beside_clients", beside_clients),
    Test::long("a_node_that_is_never_ready_again_is_not_valid_for_lack_of_its_final_check", never_ready),
    Test::long("a_fault_of_a_schedule_waits_for_a_line_of_one_node_and_has_to_happen", log_trigger),
    Test::long("the_error_of_a_node_is_quoted_from_the_log_that_has_it", error_on_stdout),
    Test::long("the_program_of_a_node_can_be_the_workload", own_program),
    Test::long("no_assertion_is_lost_to_a_second_program_a_hook_or_a_variable", other_writers),
    Test::long("a_failed_command_is_shown_with_all_its_faults_and_its_output", long_command),
    Test::long("an_assertion_just_before_a_kill_is_not_lost", last_assertion),
];

const SETUP_COMPLETE: &str = r#"echo '{"antithesis_setup": {"status": "complete", "details": null}}' >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"#;

const BANK: &str = "--system bank.toml --world sim --nemesis kill --time-limit 2s --rate 50 --seed 1";

/// A working directory with the template of a bank, which has a `bug` or not.
fn bank(bug: u8) -> Workdir {
    let workdir = Workdir::new();
    for file in fs::read_dir(format!("{SCHEDULES}/bank-template")).expect("it is there").flatten() {
        let name = format!("bank/{}", file.file_name().display());
        workdir.write(&name, fs::read(file.path()).expect("it can be read"));
    }
    let run = format!("{SETUP_COMPLETE}; exec sleep 1000");
    workdir
        .write("bank.toml", format!("nodes = 1\nrun = '''{run}'''\ntemplates = ['bank']\nenv.BUG = '{bug}'"));
    workdir
}

/// A command that prints the record of an `always` assertion.
fn assertion(message: &str, condition: impl Display) -> String {
    let fields =
        format!(r#""assert_type": "always", "must_hit": true, "hit": true, "condition": {condition}"#);
    format!(r#"echo '{{"antithesis_assert": {{{fields}, "message": "{message}"}}}}'"#)
}

/// Runs one node that only sleeps, unless `keys` has a `run`. Each fault is its start, its end and its name.
fn run(workdir: &Workdir, keys: &str, faults: &[(&str, &str, &str)], options: &str) -> Ended {
    let server = if keys.starts_with("run") { "" } else { "run = 'exec sleep 1000'" };
    workdir.write("one.toml", format!("nodes = 1\n{server}\n{keys}"));
    let fault = |(from, until, name): &(_, _, _)| {
        format!("[[fault]]\nfrom = '{from}'\nuntil = '{until}'\nfault = '{name}'\ntarget = ['n1']\n")
    };
    workdir.write("faults.toml", format!("format = 2\n{}", faults.iter().map(fault).collect::<String>()));
    workdir.call(&format!("run --system one.toml --schedule faults.toml --seed 1 {options}"))
}

/// The events with this `name` of n1 in the last run.
fn events(workdir: &Workdir, name: &str) -> Vec<Value> {
    let log = workdir.read("store/latest/n1/events.jsonl");
    let lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    lines.filter_map(|line| line["event"].get(name).cloned()).collect()
}

fn planted_bug() {
    let workdir = bank(1);
    workdir
        .write("faults.toml", "[[fault]]\nfrom = '450ms'\nuntil = '600ms'\nfault = 'kill'\ntarget = 'all'");
    workdir.call(&format!("run {BANK} --schedule faults.toml --fail-fast")).exits(1).says(&[
        "`always: no money is lost` failed on n1",
        "n1 was killed at",
        "stopped   early",
        "it replays exactly",
    ]);
    workdir.call("check store/latest").exits(1);
}

fn correct_twin() {
    let runs = skipped::by_size(1, 10);
    bank(0).call(&format!("run {BANK} --runs {runs}")).exits(0);
}

fn shrinking() {
    let workdir = bank(1);
    let cell = "system = 'bank.toml'\nnemesis = 'kill'\nworld = 'sim'\ntime-limit = '2s'\nrate = 50";
    workdir.write("campaign.toml", format!("shrink = '1s'\n[[cells]]\nruns = 4\n{cell}"));
    workdir.call("campaign campaign.toml --seed 1").exits(1).says(&["bank/failed-assertion"]);
    workdir.call(&format!("run {BANK} --runs 10 --fail-fast")).exits(1);
    workdir.call("shrink latest").says(&["1 fault"]);
    workdir.call("replay latest").exits(1).says(&["exact       1 of 1"]);
}

fn failed_command(world: &str) {
    let workdir = Workdir::new();
    let short = format!("--world {world} --time-limit 2s");
    let faults = [("400ms", "500ms", "kill"), ("1s", "1200ms", "stop")];
    run(&workdir, "tests.wait = 'sleep 0.3'", &faults, &format!("{short} --rate 1000")).passes_in(world);
    if world == "sim" {
        assert!(workdir.read("store/latest/results.json").contains("2 ended by a fault"));
    }
    let fails = "tests.check = 'echo looking; sleep 1; echo 3 rows are missing >&2; exit 7'";
    let mut evidence = vec!["3 rows are missing", "n1/tests/check.1.log"];
    if world == "sim" {
        evidence.push("with n1 paused");
    }
    run(&workdir, fails, &[("300ms", "400ms", "pause")], if world == "sim" { &short } else { UNTIL_FOUND })
        .exits(1)
        .says(&["A test command failed", "commands: 1 violated", "`check` exited with 7 on n1 at "])
        .says(&evidence);
    assert_eq!(workdir.read("store/latest/n1/tests/check.1.log"), "looking\n3 rows are missing\n");
    let page = workdir.read("store/latest/report.html");
    assert!(evidence.iter().all(|text| page.contains(text)));
}

fn quiet_period(world: &str) {
    let workdir = Workdir::new();
    let overwrite =
        |message, condition| format!("{} >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl", assertion(message, condition));
    let script =
        format!("$ANTITHESIS_STOP_FAULTS 60 && {} && {}", overwrite("a", false), overwrite("b", true));
    let keys = format!("tests.quiet = {{ kind = 'singleton-driver', run = '''{script}''' }}");
    let faults = [("100ms", "50s", "clock.skew"), ("2500ms", "3s", "kill")];
    // The kill would end a real command that starts late.
    let faults = if world == "sim" { &faults[..] } else { &faults[..1] };
    run(&workdir, &keys, faults, &format!("--world {world} --time-limit 3s")).exits(1);
    let results = workdir.json("store/latest/results.json");
    assert_eq!(events(&workdir, "quiet-period"), [json!({"ms": 60_000})]);
    if world == "sim" {
        assert!(results["faults"][0]["end_ns"].as_u64().is_some_and(|ns| ns < 2_500_000_000), "{results}");
        assert_eq!(results["faults"][1]["skipped"], "a program had asked for a time without faults");
    }
    let statuses = results["properties"].as_array().into_iter().flatten().map(|it| it["status"].clone());
    assert_eq!(Vec::from_iter(statuses), ["held", "violated", "held"]);
}

fn vacuous() {
    let workdir = Workdir::new();
    let check = |keys: &str, reason: &str| {
        let options = "--world sim --time-limit 1s --recovery 1s --rate 3";
        run(&workdir, keys, &[("500ms", "700ms", "pause")], options).exits(2).says(&[reason]);
    };
    check("tests.a = { run = 'exit 75', inconclusive = [75] }", "a test command that succeeds under a fault");
    run(
        &workdir,
        "tests.a = 'true'",
        &[("100ms", "200ms", "packet.delay")],
        "--world sim --time-limit 300ms",
    )
    .exits(2)
    .says(&["it would only affect clients"]);
    check("tests.a = 'sleep 1000'", "1 command did not end in time");
    check("tests.a = 'true'\ntests.b = { run = 'sleep 1000', kind = 'eventually' }", "the end of `b`");
    check("tests.a = { run = 'true', kind = 'finally' }", "neither a driver nor");
    workdir.write("main/serial_driver_a", "#!/bin/sh\n");
    check("templates = ['main']\nstarts-within = '1s'", "no program has sent `setup_complete`");
    check("templates = ['main']\nsetup-complete = false", "not exercised: an assertion");
    check("templates = ['main']\nsetup-complete = false\nonly-templates = ['mian']", "did you mean \"main\"");
    workdir.write("main/serial_driver_a", "no program");
    check("templates = ['main']\nsetup-complete = false", "`main/serial_driver_a` cannot be started on n1");
}

fn first_and_last() {
    let workdir = Workdir::new();
    let test =
        |name: &str, kind: &str, run: &str| format!("tests.{name} = {{ kind = '{kind}', run = '{run}' }}\n");
    let keys = [
        format!("run = '''sleep 5; touch up; {SETUP_COMPLETE}; exec sleep 1000'''\nsetup-complete = true\n"),
        test("first1", "first", "test -e up && sleep 3 && mkdir prepared"),
        test("first2", "first", "test -e up && sleep 3 && mkdir prepared"),
        test("drive", "parallel-driver", "test -e prepared && flock -s lock sleep 0.3"),
        test("finally", "finally", "flock -n lock true"),
    ]
    .concat();
    let last = |keys: &str, fault: &str, code| {
        run(&workdir, keys, &[("500ms", "600ms", fault)], "--world sim --time-limit 1500ms").exits(code);
        events(&workdir, "test-started").pop().expect("a command has started")["name"].clone()
    };
    assert_eq!(last(&keys, "pause", 0), "finally");
    assert_eq!(last(&keys, "kill", 2), "drive", "not every command has ended by itself");
    assert_eq!(
        last(&(keys.clone() + &test("eventually", "eventually", "flock -w 1 lock true")), "kill", 0),
        "eventually"
    );
    let late = keys.replace("setup-complete = true", "").replace("test -e up && sleep 3", "sleep 6");
    run(&workdir, &late, &[], "--world sim --time-limit 500ms").exits(0).says(&["after the test had begun"]);
    let keys = test("open", "first", "exit 3") + &test("drive", "anytime", "true");
    run(&workdir, &keys, &[], "--world sim").exits(1).says(&["`open` exited with 3 on n1"]);
    assert_eq!(events(&workdir, "test-started").len(), 1);
}

fn never_ready() {
    let workdir = Workdir::new();
    let keys = "run = 'if [ -e first ]; then rm up; else touch first up; fi; exec sleep 1000'\nready = 'sleep 0.1; test -e up'\ntests.a = 'true'";
    let check = |keys: &str, reason| {
        let faults = [("20ms", "60ms", "pause"), ("500ms", "550ms", "kill")];
        run(&workdir, keys, &faults, "--world sim --time-limit 1s --recovery 1s").exits(2).says(&[reason]);
    };
    check(keys, "n1 was not ready again");
    check(&format!("{keys}\ntests.b = {{ run = 'false', kind = 'eventually' }}"), "the end of `b` (no node");
}

fn log_trigger() {
    let workdir = Workdir::new();
    workdir.write(
        "two.toml",
        "nodes = 2\nrun = 'sleep 0.5; echo closed {name}; exec sleep 1000'\ntests.a = 'sleep 0.1'",
    );
    let check = |on: &str| {
        let fault = "[[fault]]\nfrom = '0s'\nuntil = '1s'\nfault = 'pause'";
        let triggered = format!("{fault}\ntarget = 'that-node'\nlasts = '100ms'\non = '{on}'");
        let other = "[[fault]]\nfrom = '1s'\nuntil = '1.3s'\nfault = 'pause'\ntarget = ['n1']";
        workdir.write("faults.toml", format!("{triggered}\n{other}"));
        workdir.call("run --system two.toml --schedule faults.toml --world sim --time-limit 2s --seed 1")
    };
    check("log closed at n2").exits(0);
    assert_eq!(workdir.json("store/latest/results.json")["faults"][0]["nodes"], json!(["n2"]));
    check("log closed n1 at n2").exits(2).says(&["fault 1 (pause) of the schedule", "did not happen"]);

    let fired = "[[fault]]\nfrom = '0s'\nuntil = '1s'\nfault = 'pause'\ntarget = ['n1']\non = 'log closed'";
    let missed = "[[fault]]\nfrom = '1s'\nuntil = '2s'\nfault = 'pause'\ntarget = ['n1']\non = 'log opened'";
    workdir.write("faults.toml", format!("{fired}\n{missed}"));
    workdir
        .call("run --system two.toml --schedule faults.toml --world sim --time-limit 3s --seed 1")
        .exits(0)
        .says(&["not exercised: fault 2 (pause) of the schedule"]);
}

fn error_on_stdout() {
    let keys = r#"run = '''sleep 0.5; echo 'Unrecoverable error: "one'; echo '".'; exit 1'''"#;
    run(&Workdir::new(), &format!("{keys}\ntests.a = 'true'"), &[], "--world sim --time-limit 1s")
        .exits(1)
        .says(&[r#"see n1/stdout.log, which ends with "Unrecoverable error: "one ".""#]);
}

fn beside_clients() {
    let workdir = Workdir::new();
    workdir.write("echo.toml", "operations.echo.value = 1\nrules = [{ echoes = 'echo' }]");
    let check = |answer: u8, code: u8| {
        let client = format!(r#"client = '''while read -r line; do echo '{{"ok": {answer}}}'; done'''"#);
        let options = "--world sim --workload echo.toml -c 1 -r 20 --time-limit 1s";
        run(&workdir, &format!("{client}\ntests.a = 'exit {code}'"), &[], options)
    };
    check(1, 0).exits(0).says(&["commands: 1 held", "operations by 1 client"]);
    check(1, 1).exits(1).says(&["A test command failed"]);
    check(2, 0).exits(1).says(&["A rule of the workload is broken"]);
    let client = r#"client = '''while read -r line; do echo '{"ok": 1}'; done'''"#;
    let audit = format!("{client}\ntests.audit = {{ run = 'false', kind = 'eventually' }}");
    run(&workdir, &audit, &[], "--world sim --workload echo.toml -c 1 -r 20 --time-limit 1s")
        .exits(1)
        .says(&["`audit`"]);
    workdir.call("run --system one.toml").exits(254).says(&["--workload is required"]);
    run(&workdir, "tests.a = 'true'", &[], "--workload append").exits(254).says(&["one has no client"]);
}

fn own_program() {
    let workdir = Workdir::new();
    let check = |step: &str, lifetime: &str| {
        let script = format!("{SETUP_COMPLETE}; sleep 0.1; {step} >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl");
        let rest = if lifetime == "server" { "; exec sleep 1000" } else { "" };
        let db = "[services.db]\nnodes = 1\nrun = 'exec sleep 1000'";
        let load = format!("[services.load]\nnodes = 1\nfaults = false\nrun = '''{script}{rest}'''");
        workdir.write("two.toml", format!("setup-complete = true\n{db}\n{load}\nlifetime = '{lifetime}'"));
        workdir.write(
            "faults.toml",
            "[[fault]]\nfrom = '500ms'\nuntil = '700ms'\nfault = 'pause'\ntarget = 'all'",
        );
        workdir.call("run --system two.toml --schedule faults.toml --world sim --seed 1 --time-limit 2s")
    };
    check(&assertion("a", true), "server").exits(0).says(&["assertions: 1 held"]);
    check(&assertion("a", false), "server").exits(1);
    check(&format!("sleep 1; {}", assertion("a", true)), "any").exits(0);
    check(&assertion("a", true), "any").exits(2).says(&["all had ended before the first fault"]);
    check("true", "server").exits(2).says(&["not exercised: an assertion"]);
}

fn last_assertion() {
    let workdir = Workdir::new();
    for file in ["$ANTITHESIS_OUTPUT_DIR/sdk.jsonl", "$ANTITHESIS_SDK_LOCAL_OUTPUT"] {
        // The supervisor cannot read anything while it is stopped.
        let script =
            format!("mkdir once || exit 0; kill -STOP $PPID; {} >{file}; sleep 1000", assertion("a", false));
        let keys = format!("tests.a = '''{script}'''");
        run(&workdir, &keys, &[("500ms", "600ms", "kill")], "--world sim --time-limit 1s --rate 3")
            .exits(1)
            .says(&["`always: a` failed"]);
    }
}

fn other_writers() {
    let workdir = Workdir::new();
    let to_sdk =
        |message, condition| format!("{} >$ANTITHESIS_SDK_LOCAL_OUTPUT", assertion(message, condition));
    let check = |keys: String| {
        let keys = format!("{keys}\ntests.idle = 'sleep 0.1'");
        run(&workdir, &keys, &[("100ms", "200ms", "pause")], "--world sim --time-limit 1s")
    };
    let [fails, passes] = [to_sdk("a", false), to_sdk("longer", true)];
    let in_turn = |first: &str, between: &str, second: &str| {
        format!("tests.both = {{ kind = 'anytime', run = '''{first}; {between}; {second}''' }}")
    };
    assert!(!check(in_turn(&fails, "true", &passes)).is_valid());
    check(in_turn(&passes, "sleep 0.01", &to_sdk("a much longer one", false))).exits(1);
    check(in_turn(&passes, "sleep 0.01", &passes)).exits(0);
    check(format!("post-start = ['''{} >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl''']", assertion("a", false)))
        .exits(1);
    check(format!("run = '''{fails}; exec sleep 1000'''\nenv.ANTITHESIS_SDK_LOCAL_OUTPUT = '/tmp/own'"))
        .exits(1);
}

fn long_command() {
    let workdir = Workdir::new();
    let keys = "tests.suite = 'echo \"expected <41>\"; seq 20; sleep 5; exit 1'";
    run(
        &workdir,
        keys,
        &[("100ms", "200ms", "pause"), ("4s", "4100ms", "pause")],
        "--world sim --time-limit 5s",
    )
    .exits(1)
    .says(&["n1 was paused from 0.100 s"])
    .omits(&["test commands"]);
    let page = workdir.read("store/latest/report.html");
    assert!(page.contains("<pre>expected &lt;41&gt;\n1\n") && page.contains(r#""commands":{"suite":[["#));
}

fn tried() {
    let workdir = bank(0);
    workdir.call("try bank.toml").exits(0).says(&[
        "bank/first_open on n1 succeeded",
        "bank/eventually_check on n1 succeeded",
        "assertions: 1 held",
        "next: tribunal run --system bank.toml --nemesis",
    ]);
    workdir.write("bank/anytime_check", "#!/bin/sh\necho no such table\nexit 4");
    workdir.call("try bank.toml").exits(254).says(&["bank/anytime_check on n1 exited with 4: no such table"]);
    workdir.write("once.toml", "nodes = 1\nrun = 'exec sleep 1000'\ntests.create = 'mkdir table'");
    workdir.call("try once.toml").exits(254).says(&["failed when it ran again"]);
}

/// Fails an assertion through the library, with a random number as its message, after it has stopped the faults.
const DRIVER: &str = r#"
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>
int main(int count, char **words) {
    void *library = dlopen("/usr/lib/libvoidstar.so", RTLD_NOW);
    if (!library) return puts(dlerror()), 1;
    unsigned long (*random)(void) = dlsym(library, "fuzz_get_random");
    void (*record)(const char *, size_t) = dlsym(library, "fuzz_json_data");
    char text[200];
    if (count == 2) {
        record(text, sprintf(text, "{\"antithesis_setup\": {\"status\": \"complete\"}}"));
        return pause();
    }
    int status;
    if (!fork()) return execl(getenv("ANTITHESIS_STOP_FAULTS"), "stop", "1", NULL);
    if (wait(&status) < 0 || status) return 1;
    record(text, sprintf(text, "{\"antithesis_assert\": {\"assert_type\": \"always\", \"must_hit\": true, "
        "\"hit\": true, \"condition\": false, \"message\": \"%lu\"}}", random() ^ random()));
}"#;

/// The image has musl, no shell, and something else in the place of the library.
fn template_in_image(world: &str) {
    let workdir = Workdir::new();
    workdir.write("driver.c", DRIVER);
    let Ok(compiled) = workdir.command("musl-gcc").args(["-o", "driver", "driver.c"]).status() else {
        skipped::stop("musl-gcc", "it is not installed");
    };
    assert!(compiled.success());
    let driver = "/opt/antithesis/test/v1/main/singleton_driver_a";
    let image = ImageBuilder::with(&[])
        .copy(Path::new("/lib/ld-musl-x86_64.so.1"), "/lib/ld-musl-x86_64.so.1")
        .copy(&workdir.path("driver"), driver)
        .file("/usr/lib/libvoidstar.so", "a stub")
        .config(json!({"Cmd": [driver, "serve"]}));
    workdir.write("image.tar", image.archive("test"));
    workdir.write("one.toml", "nodes = 1\nimage = 'image.tar'");
    let number = |seed: u8| {
        let options = format!("--system one.toml --world {world} --time-limit 300ms --seed {seed}");
        workdir.call(&format!("run {options}")).exits(1).says(&["commands: 1 held"]);
        assert_eq!(events(&workdir, "quiet-period"), [json!({"ms": 1000})]);
        events(&workdir, "assertion-failed").pop().expect("an assertion has failed")["message"].clone()
    };
    let first = number(1);
    assert_eq!(number(1), first);
    assert_ne!(number(2), first);
}
