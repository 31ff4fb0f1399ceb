//! A program with a separate clock can be stopped, continued, signalled and killed like any other, and ends like any other.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use clocks::Clock;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::user::User;
use super::{NOT_EXECUTED, Test};

pub(crate) const TESTS: [Test; 4] = [
    Test { name: "exit_codes_and_killers_are_passed_on", run: ends_are_passed_on },
    Test { name: "a_signal_reaches_the_program", run: a_signal_reaches_the_program },
    Test { name: "a_program_that_starts_others_can_be_stopped_and_continued", run: starting_can_be_stopped },
    Test { name: "a_program_that_does_not_exist_is_an_error", run: a_missing_program_fails },
];

/// How long to wait for what should happen at once.
const LIMIT: Duration = Duration::from_secs(30);

fn shell(script: &str) -> Command {
    let mut shell = Command::new("sh");
    shell.args(["-c", script]);
    shell
}

fn ends_are_passed_on(user: User) {
    let clock = Clock::new().unwrap();
    let status = |script| user.with_clock(&clock, &shell(script), Command::status).unwrap();
    assert_eq!(status("exit 0").code(), Some(0));
    assert_eq!(status("(exit 7); exit $?").code(), Some(7));
    assert_eq!(status("kill -KILL $$").signal(), Some(libc::SIGKILL));
    assert_eq!(status("kill -TERM $$").signal(), Some(libc::SIGTERM));
    assert_eq!(status("/does/not/exist || exec sh -c 'exit 9'").code(), Some(9));
}

fn a_missing_program_fails(user: User) {
    let clock = Clock::new().unwrap();
    let output = user.with_clock(&clock, &Command::new("/does/not/exist"), Command::output).unwrap();
    assert_eq!(output.status.code(), Some(i32::from(NOT_EXECUTED)));
    assert!(String::from_utf8_lossy(&output.stderr).starts_with("No such file"));
}

fn a_signal_reaches_the_program(user: User) {
    let clock = Clock::new().unwrap();
    let script = "trap 'echo caught; exit 3' USR1; echo $$; while :; do date >/dev/null; done";
    let (mut tracer, program, mut lines) = start(user, &clock, &shell(script));
    kill(program, Signal::SIGUSR1).unwrap();
    assert_eq!(lines.next().unwrap(), "caught");
    assert_eq!(tracer.wait().unwrap().code(), Some(3));
}

/// A shell starts one program after the other while it is stopped and continued. A stopped shell starts none.
fn starting_can_be_stopped(user: User) {
    let clock = Clock::new().unwrap();
    let script = "echo $$; while :; do date >/dev/null; done";
    let (mut tracer, program, _lines) = start(user, &clock, &shell(script));
    for _ in 0..20 {
        let before = clock.started();
        await_that("programs are started", || clock.started() > before + 3);
        kill(program, Signal::SIGSTOP).unwrap();
        await_that("the shell is stopped", || state(program) == Some('T'));
        kill(program, Signal::SIGCONT).unwrap();
        await_that("the shell is continued", || state(program) != Some('T'));
    }
    kill(program, Signal::SIGKILL).unwrap();
    assert_eq!(tracer.wait().unwrap().signal(), Some(libc::SIGKILL));
    assert_eq!(clock.missed(), 0);
}

/// Starts a program whose first line is its process id.
fn start(user: User, clock: &Clock, program: &Command) -> (Child, Pid, impl Iterator<Item = String> + use<>) {
    let start = |command: &mut Command| command.stdout(Stdio::piped()).spawn();
    let mut tracer = user.with_clock(clock, program, start).unwrap();
    let mut lines = BufReader::new(tracer.stdout.take().unwrap()).lines().map(Result::unwrap);
    let program = lines.next().unwrap().parse().unwrap();
    (tracer, Pid::from_raw(program), lines)
}

fn state(process: Pid) -> Option<char> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    stat.rsplit_once(')')?.1.trim_start().chars().next()
}

fn await_that(what: &str, is_so: impl Fn() -> bool) {
    let limit = Instant::now() + LIMIT;
    while !is_so() {
        assert!(Instant::now() < limit, "after {LIMIT:?} it is not true that {what}");
        thread::yield_now();
    }
}
