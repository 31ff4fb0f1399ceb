//! The clock of a node, and a helper program that reads it to verify a clock fault.

use std::io;
use std::process::Stdio;
use std::time::Duration;

use clocks::{Clock, machine_nanos};
use nemesis_policy::clock::{Ahead, Shift};
use nix::sys::time::TimeSpec;
use nix::sys::wait::waitpid;
use nix::time::{ClockId, clock_gettime};

use crate::lab::doctor::Attempt;
use crate::lab::doctor::feature::Feature;
use crate::lab::doctor::missing::MissingFeature;
use crate::lab::sandbox::role::Role;

/// How far the time that a program reads may be from the one it should read. It reads several clocks, and may wait for a CPU in between.
const TOLERANCE: Duration = Duration::from_millis(10);

/// How often to try. A clock may jump while it is read.
const LOOKS_MAX: usize = 10;

/// Checks that the programs of a node that was started with this clock read its time.
pub(crate) fn check(clock: &Clock) -> Result<(), String> {
    match clock.missed() {
        0 => {}
        1 => return Err("one of its programs reads the real time".to_owned()),
        count => return Err(format!("{count} of its programs read the real time")),
    }
    let mut last = 0;
    for _ in 0..LOOKS_MAX {
        let Reading { ahead, monotonic_ahead, at } =
            read(clock).map_err(|error| format!("its clock cannot be read: {error}"))?;
        let wall_error = ahead - clock.nanos_ahead_at(at);
        let monotonic_error = monotonic_ahead - clock.monotonic_nanos_ahead_at(at);
        last = std::cmp::max_by_key(wall_error, monotonic_error, |error| error.unsigned_abs());
        if last.unsigned_abs() < TOLERANCE.as_nanos() as u64 {
            return Ok(());
        }
    }
    Err(format!("its clock is {} ms ahead of where it was set", last / 1_000_000))
}

/// Tries on this machine whether a program can have a separate clock.
pub(crate) fn check_machine() -> Result<(), MissingFeature> {
    let missing = |error: &io::Error| MissingFeature::of(Feature::Clocks, error);
    let clock = Clock::new().map_err(|error| missing(&error))?;
    clock.set(Shift::Ahead(Ahead::by(Duration::from_secs(3600))));
    // The first attempt has the more informative error.
    read(&clock).map_err(|error| missing(&error))?;
    check(&clock).map_err(|seen| missing(&io::Error::other(seen)))
}

/// What a program has read, in nanoseconds.
struct Reading {
    /// By how much its wall clock was ahead.
    ahead: i64,
    monotonic_ahead: i64,
    /// When that was, by the machine's monotonic clock.
    at: i64,
}

/// Starts a program that uses the clock, and returns what it read.
fn read(clock: &Clock) -> io::Result<Reading> {
    let mut probe = Role::Probe.command();
    let number = clock.pass_to(&mut probe)?;
    let output = probe.args([Attempt::Clock.name(), &number.to_string()]).stdin(Stdio::null()).output()?;
    let message = String::from_utf8_lossy(&output.stdout);
    let numbers: Vec<i64> = message.split_whitespace().map_while(|word| word.parse().ok()).collect();
    match numbers[..] {
        [ahead, monotonic_ahead, at] => Ok(Reading { ahead, monotonic_ahead, at }),
        _ => Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned())),
    }
}

/// Runs in the child: starts a program with this clock, which prints its offset.
pub(crate) fn start_reader(clock: &Clock) -> io::Result<()> {
    let mut reader = Role::Probe.command();
    let [day, since] = read_clocks()?;
    reader.args([Attempt::Time.name(), &(day - since).to_string()]);
    waitpid(clocks::spawn(clock, &mut reader)?, None)?;
    Ok(())
}

/// Runs in the reader: prints the offsets of its clocks, and the time of the reading. Its parent knows the wall-clock time at which the
/// monotonic clock was 0.
pub(crate) fn say_ahead(start: i64) -> io::Result<()> {
    let [day, monotonic] = read_clocks()?;
    let at = machine_nanos();
    println!("{} {} {at}", day - at - start, monotonic - at);
    Ok(())
}

/// The wall-clock time and the monotonic time, in nanoseconds.
fn read_clocks() -> io::Result<[i64; 2]> {
    let nanos = |time: TimeSpec| time.tv_sec() * 1_000_000_000 + time.tv_nsec();
    let day = clock_gettime(ClockId::CLOCK_REALTIME)?;
    Ok([nanos(day), nanos(clock_gettime(ClockId::CLOCK_MONOTONIC)?)])
}
