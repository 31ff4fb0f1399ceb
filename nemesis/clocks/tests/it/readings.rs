//! Programs in every language read the time that their clock shows.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use clocks::{Clock, machine_nanos};
use nemesis_policy::clock::{Ahead, Drift, Shift};

use super::language::Language;
use super::user::{User, shared_directory};

const DAY: Duration = Duration::from_secs(24 * 3600);

/// How far two readings may be apart on a busy machine.
const TOLERANCE_NANOS: i64 = 30_000_000_000;

/// A running reader, and how often it was asked.
pub(crate) struct Reader {
    process: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    elapsed: i64,
}

impl Reader {
    pub(crate) fn start(user: User, clock: &Clock, program: &Command) -> Self {
        let start = |command: &mut Command| command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut process = user.with_clock(clock, program, start).unwrap();
        let input = process.stdin.take().unwrap();
        let output = process.stdout.take().unwrap();
        Self { process, input, output: BufReader::new(output), elapsed: 0 }
    }

    /// By how many nanoseconds the program's clock is ahead. Its monotonic clock must not have jumped.
    pub(crate) fn nanos_ahead(&mut self) -> i64 {
        self.input.write_all(b"\n").unwrap();
        let mut line = String::new();
        self.output.read_line(&mut line).unwrap();
        let (now, elapsed) = line.trim().split_once(' ').expect("the reader prints two numbers");
        let elapsed = elapsed.parse().unwrap();
        assert!(
            (self.elapsed..self.elapsed + TOLERANCE_NANOS).contains(&elapsed),
            "the monotonic clock moved"
        );
        self.elapsed = elapsed;
        now.parse::<i64>().unwrap() - true_nanos()
    }

    /// Ends the program by closing its input, and returns whether it succeeded.
    pub(crate) fn end(self) {
        let Self { mut process, input, .. } = self;
        drop(input);
        assert!(process.wait().unwrap().success());
    }
}

fn true_nanos() -> i64 {
    i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos()).unwrap()
}

/// Runs the reader in this language directly, and behind a shell that executes it and one that forks.
pub(crate) fn check(user: User, language: Language) {
    let directory = shared_directory();
    let program = language.reader(directory.path());
    check_jumps(user, &program);
    for script in [r#"exec "$0" "$@""#, r#""$0" "$@"; exit $?"#] {
        let mut shell = Command::new("sh");
        check_jumps(user, shell.args(["-c", script]).arg(program.get_program()).args(program.get_args()));
    }
}

/// The clock jumps while the program runs, which it sees when it reads the clock the next time.
fn check_jumps(user: User, program: &Command) {
    let clock = Clock::new().unwrap();
    let mut reader = Reader::start(user, &clock, program);
    let mut expect = |shift: Shift, days: i64| {
        clock.set(shift);
        let ahead = reader.nanos_ahead() - days * DAY.as_nanos() as i64;
        assert!(ahead.abs() < TOLERANCE_NANOS, "{shift:?}: {ahead} ns more than expected");
    };
    expect(Shift::None, 0);
    expect(Shift::Ahead(Ahead::by(10 * DAY)), 10);
    expect(Shift::Ahead(Ahead::behind(10 * DAY)), -10);
    expect(Shift::Drift(Drift::millionths(100)), 0);
    // The first half period is longer than this test.
    expect(Shift::Strobe { swing: Ahead::by(DAY), half_period: DAY }, 0);
    expect(Shift::None, 0);
    check_drift(&clock, &mut reader);
    reader.end();
    assert_eq!(clock.missed(), 0);
}

/// While the clock almost stands still, so does the program's monotonic clock.
fn check_drift(clock: &Clock, reader: &mut Reader) {
    clock.set(Shift::Drift(Drift::millionths(-900_000)));
    let begin = machine_nanos();
    reader.nanos_ahead();
    let before = reader.elapsed;
    while machine_nanos() < begin + 20_000_000 {
        reader.nanos_ahead();
    }
    let measured = reader.elapsed - before;
    assert!(measured <= (machine_nanos() - begin) / 9, "the monotonic clock advanced by {measured} ns");
    clock.set(Shift::None);
    reader.nanos_ahead();
}
