//! Waits until a wall-clock time end when the program's own clock shows that time.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::time::Duration;

use clocks::{Ahead, Clock, Shift};

use crate::Test;
use crate::language::{compile, sources};
use crate::user::{User, shared_folder};

pub(crate) const TESTS: [Test; 2] = [
    Test { name: "a_wait_ends_when_the_clock_jumps_past_its_time", run: a_jump_ends_a_wait },
    Test { name: "waits_until_a_time_of_day_follow_the_clock", run: waits_follow_the_clock },
];

/// No wait may end before its time, or take as long as the clock is wrong.
const MILLIS: std::ops::Range<u64> = 99..60_000;

fn waits_follow_the_clock(user: User) {
    let folder = shared_folder();
    let program = folder.path().join("waits");
    compile(Command::new("cc").arg("-o").arg(&program).arg(sources().join("waits.c")).args(["-pthread"]));
    let hour = Duration::from_secs(3600);
    for shift in [Shift::None, Shift::Ahead(Ahead::by(hour)), Shift::Ahead(Ahead::behind(hour))] {
        let clock = Clock::new().unwrap();
        clock.set(shift);
        let output = user.with_clock(&clock, &Command::new(&program), Command::output).unwrap();
        let output = String::from_utf8(output.stdout).unwrap();
        let waits: Vec<(&str, u64)> = output
            .lines()
            .map(|line| line.split_once(' ').map(|(name, millis)| (name, millis.parse().unwrap())).unwrap())
            .collect();
        assert_eq!(waits.len(), 6, "{output}");
        assert!(waits.iter().all(|(_, millis)| MILLIS.contains(millis)), "{shift:?}: {waits:?}");
    }
}

/// Waits for an hour, which passes at once.
fn a_jump_ends_a_wait(user: User) {
    let folder = shared_folder();
    let program = folder.path().join("hour");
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
