//! Measures how long a program takes to read a separate clock: `cargo bench -p clocks`.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]
#![expect(clippy::disallowed_methods, reason = "this measures clocks")]

use std::io::Write;
use std::os::fd::AsFd;
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant, SystemTime};

use clocks::Clock;
use nemesis_policy::clock::{Ahead, Drift, Shift};
use nix::poll::{PollFd, PollFlags, poll};
use nix::sys::wait::{WaitStatus, waitpid};

/// Names the setting of the clock for the process that measures.
const SETTING: &str = "CLOCKS_BENCH";

fn main() -> ExitCode {
    if std::env::var_os(SETTING).is_some() {
        divan::main();
        return ExitCode::SUCCESS;
    }
    let hour = Ahead::by(Duration::from_secs(3600));
    let strobe = Shift::Strobe { swing: hour, half_period: Duration::from_millis(10) };
    let settings =
        [("ahead", Shift::Ahead(hour)), ("drift", Shift::Drift(Drift::millionths(100))), ("strobe", strobe)];
    println!("the machine's own clock");
    assert!(measure().status().expect("this program can start itself").success());
    for (name, shift) in settings {
        println!("{name}");
        let clock = Clock::new().expect("there is memory for a page");
        clock.set(shift);
        let tracer = clocks::spawn(&clock, &mut measure()).expect("this machine allows clocks");
        assert_eq!(waitpid(tracer, None), Ok(WaitStatus::Exited(tracer, 0)));
    }
    ExitCode::SUCCESS
}

fn measure() -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.args(std::env::args_os().skip(1)).env(SETTING, "");
    command
}

#[divan::bench]
fn time_of_day() -> SystemTime {
    SystemTime::now()
}

#[divan::bench]
fn monotonic() -> Instant {
    Instant::now()
}

/// A call with a timeout that returns at once, because the byte is there. During a drift its timeout is translated.
#[divan::bench]
fn timed_call(bencher: divan::Bencher<'_, '_>) {
    let (reader, mut writer) = std::io::pipe().expect("there is room for a pipe");
    writer.write_all(b"x").expect("the pipe is empty");
    bencher.bench_local(|| poll(&mut [PollFd::new(reader.as_fd(), PollFlags::POLLIN)], 1_000_u16));
}

/// How long a program takes to start and end.
#[divan::bench]
fn start_a_program() {
    Command::new("true").status().expect("every machine has it");
}
