//! Tests with real programs that run by a clock of their own.
//!
//! This binary has several roles, which its first argument selects: the test runner, the tracer of the programs under test, and one of
//! these programs. As root, the full suite runs all tests a second time as a user without privileges. Tests whose compiler is missing
//! are ignored.
#![expect(clippy::disallowed_methods, reason = "tests of clocks read clocks, and wait for real processes")]
#![expect(clippy::unwrap_used, reason = "a test that cannot continue has failed")]

mod language;
mod processes;
mod reader;
mod readings;
mod user;
mod waits;

use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitCode, ExitStatus};

use clocks::Clock;
use libtest_mimic::{Arguments, Trial};
use nix::sys::wait::{WaitStatus, waitpid};

use language::Language;
use user::User;

/// The first arguments that select a role.
const TRACER: &str = "test-tracer";
const READER: &str = "test-reader";

/// The exit code if the program cannot be executed.
const NOT_EXECUTED: u8 = 127;

/// A test that needs no compiler that may be missing.
struct Test {
    name: &'static str,
    run: fn(User),
}

pub(crate) fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [TRACER, clock, program, ref args @ ..] => trace(clock, Command::new(program).args(args)),
        [READER] => reader::run(),
        _ => libtest_mimic::run(&Arguments::from_args(), trials()).exit_code(),
    }
}

/// Starts a program with this clock, and ends as it ends.
fn trace(clock: &str, program: &mut Command) -> ExitCode {
    let clock = Clock::inherited(clock.parse().unwrap()).unwrap();
    let tracer = match clocks::spawn(&clock, program) {
        Ok(tracer) => tracer,
        Err(error) => {
            eprintln!("{error}");
            return ExitCode::from(NOT_EXECUTED);
        }
    };
    ExitCode::from(match waitpid(tracer, None).unwrap() {
        WaitStatus::Exited(_, code) => u8::try_from(code).unwrap(),
        WaitStatus::Signaled(_, signal, _) => clocks::exit_like(ExitStatus::from_raw(signal as i32)),
        other => panic!("the tracer has not ended: {other:?}"),
    })
}

fn trials() -> Vec<Trial> {
    let mut trials = Vec::new();
    for user in User::all() {
        let prefix = user.prefix();
        for language in Language::ALL {
            trials.push(skipped::trial(format!("{prefix}{language}_reads_its_own_clock"), move || {
                if let Some(compiler) = language.missing() {
                    skipped::stop(compiler, format!("{compiler} is not installed"));
                }
                readings::check(user, language);
            }));
        }
        for Test { name, run } in processes::TESTS.iter().chain(&waits::TESTS) {
            trials.push(skipped::trial(format!("{prefix}{name}"), move || run(user)));
        }
    }
    trials
}
