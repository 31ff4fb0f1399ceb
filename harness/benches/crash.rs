//! Measures what `tribunal crash` spends on each state beyond the check command, with SQLite and different amounts of untouched data.
//!
//! `cargo bench -p tribunal --bench crash` needs `sqlite3`. The overhead is the time for each state with one job, less the time of the same
//! check on an ordinary directory. So it includes the slower file operations of the check. The goal is at most 5 ms.
#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use record::results::Results;
use record::text::duration::milliseconds;

const WORKLOAD: &str = "for n in 1 2 3 4 5; do \
    sqlite3 {data}/db \"pragma synchronous = extra; insert into t values ($n, randomblob(5000))\" && echo $n; done";
const CHECK: &str = "sqlite3 {data}/db 'select n from t'";

/// How often the check runs on an ordinary directory.
const NATIVE_RUNS: u32 = 200;

fn main() {
    println!("untouched   states   per state   the check alone   overhead");
    for megabytes in [0, 100, 1_000] {
        let place = tempfile::tempdir().expect("there is room for temporary files");
        let setup = format!(
            "sqlite3 {{data}}/db 'create table t (n, filler); create table untouched as \
             select randomblob(1000000) from generate_series(1, {megabytes})'"
        );
        shell(&setup, place.path());
        let results = crash_test(&setup, place.path());
        let states = results.crash_test.expect("it is a crash test").states;
        let per_state = results.durations_ms.check / states as f64;
        shell(WORKLOAD, place.path());
        let started = Instant::now();
        (0..NATIVE_RUNS).for_each(|_| shell(CHECK, place.path()));
        let native = milliseconds(started.elapsed() / NATIVE_RUNS);
        let overhead = per_state - native;
        println!("{megabytes:>6} MB {states:>8} {per_state:>8.1} ms {native:>14.1} ms {overhead:>7.1} ms");
    }
}

fn crash_test(setup: &str, directory: &Path) -> Results {
    let output = Command::new(env!("CARGO_BIN_EXE_tribunal"))
        .args(["crash", "--json", "--jobs", "1", "--setup", setup, "--workload", WORKLOAD, "--check", CHECK])
        .current_dir(directory)
        .stderr(Stdio::inherit())
        .output()
        .expect("the program can be started");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    Results::parse(&output.stdout).expect("it prints its results")
}

fn shell(command: &str, directory: &Path) {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &command.replace("{data}", ".")]).current_dir(directory).stdout(Stdio::null());
    assert!(shell.status().expect("there is a shell").success(), "{command}");
}
