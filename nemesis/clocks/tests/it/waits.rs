//! Waits end when the program's own clock says so.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use clocks::Clock;
use nemesis_policy::clock::{Ahead, Drift, Shift};

use super::Test;
use super::language::{compile, sources};
use super::user::{User, shared_directory};

pub(crate) const TESTS: [Test; 3] = [
    Test { name: "a_wait_ends_when_the_clock_jumps_past_its_time", run: a_jump_ends_a_wait },
    Test { name: "waits_follow_the_clock", run: waits_follow_the_clock },
    Test { name: "monotonic_waits_follow_a_drift_and_ignore_a_step", run: waits_follow_changes },
];

/// How many ways to wait `waits.c` has.
const WAYS: usize = 18;

/// No wait may take as long as the clock is wrong.
const MILLIS_MAX: u64 = 60_000;

const HOUR: Duration = Duration::from_secs(3600);

fn waits_follow_the_clock(user: User) {
    let directory = shared_directory();
    let program = compile_waits(directory.path());
    // One clock, so that the later steps find monotonic clocks that have drifted.
    let clock = Clock::new().unwrap();
    let drift = |millionths| Shift::Drift(Drift::millionths(millionths));
    for shift in [
        Shift::None,
        drift(1_000_000),
        Shift::Ahead(Ahead::by(HOUR)),
        drift(-800_000),
        Shift::Ahead(Ahead::behind(HOUR)),
    ] {
        clock.set(shift);
        let output = user.with_clock(&clock, &Command::new(&program), Command::output).unwrap();
        for (way, millis) in waits(&output.stdout) {
            assert!((99..MILLIS_MAX).contains(&millis), "{shift:?}: {way} took {millis} ms");
        }
    }
}

/// The clock is set while the threads wait.
fn waits_follow_changes(user: User) {
    let directory = shared_directory();
    let program = compile_waits(directory.path());
    for shift in [Shift::Ahead(Ahead::by(HOUR)), Shift::Drift(Drift::millionths(-500_000))] {
        let clock = Clock::new().unwrap();
        let start = |command: &mut Command| command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let mut tracer = user.with_clock(&clock, Command::new(&program).arg("800"), start).unwrap();
        let mut lines = BufReader::new(tracer.stderr.take().unwrap()).lines();
        assert_eq!(lines.next().unwrap().unwrap(), "waiting");
        clock.set(shift);
        for (way, millis) in waits(&tracer.wait_with_output().unwrap().stdout) {
            // A timer that is armed already keeps its time.
            if way.ends_with("MONOTONIC") && !way.contains("timer") {
                assert!((790..MILLIS_MAX).contains(&millis), "{shift:?}: {way} took {millis} ms");
            }
        }
    }
}

fn compile_waits(directory: &Path) -> PathBuf {
    let program = directory.join("waits");
    compile(Command::new("cc").arg("-o").arg(&program).arg(sources().join("waits.c")).args(["-pthread"]));
    program
}

/// The name of each way to wait, and how many milliseconds it took.
fn waits(output: &[u8]) -> Vec<(String, u64)> {
    let output = str::from_utf8(output).unwrap();
    let parse =
        |line: &str| line.split_once(' ').map(|(way, millis)| (way.to_owned(), millis.parse().unwrap()));
    let waits: Vec<_> = output.lines().filter_map(parse).collect();
    assert_eq!(waits.len(), WAYS, "{output}");
    waits
}

/// Waits for an hour, which passes at once.
fn a_jump_ends_a_wait(user: User) {
    let directory = shared_directory();
    let program = directory.path().join("hour");
    compile(Command::new("cc").arg("-o").arg(&program).arg(sources().join("hour.c")).args(["-pthread"]));
    let clock = Clock::new().unwrap();
    let start = |command: &mut Command| command.stdout(Stdio::piped()).spawn();
    let mut tracer = user.with_clock(&clock, &Command::new(&program), start).unwrap();
    let mut lines = BufReader::new(tracer.stdout.take().unwrap()).lines().map(Result::unwrap);
    for hours in 1..=4 {
        assert_eq!(lines.next().unwrap(), "waiting");
        clock.set(Shift::Ahead(Ahead::by(hours * Duration::from_secs(3660))));
        assert_eq!(lines.next().unwrap(), "an hour has passed");
    }
    assert!(tracer.wait().unwrap().success());
}
