//! A test command that has been started: its process, its output, and how it ends.

use std::collections::BTreeMap;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus};
use std::time::Instant;
use std::{fs, io};

use contract::test_commands::{CommandEnd, CommandFailure, TestCommand};
use nemesis_policy::safe_open;
use record::crash::{Signal, error_place};

use super::failed_tests;
use crate::node::assertions::SdkFile;
use crate::node::limited_log::LimitedLog;
use crate::node::output::shortened;
use crate::node::wakeup::Woken;
use crate::printed::Printed;

/// How much of the end of a failed command's output is evidence.
const TAIL_BYTES: u64 = 16 << 10;
const TAIL_LINES: usize = 3;

/// The names of failed tests are looked for in so much of its end.
const SEARCHED_BYTES: u64 = 4 << 20;

/// How much of its beginning a page shows beside that.
const HEAD_BYTES: u64 = 16 << 10;

/// The output of so many failures of each command is kept for each start of a node.
const KEPT_LOGS_MAX: usize = 10;

/// The most characters of a command's name in the name of its log.
const NAME_CHARS_MAX: usize = 50;

#[derive(Debug)]
pub(super) struct Running {
    pub(super) command: TestCommand,
    pub(super) assertions: SdkFile,
    child: Child,
    /// `None` until it has ended by itself.
    status: Option<ExitStatus>,
    is_killed: bool,
    inconclusive: Vec<u8>,
    output: LimitedLog,
    /// The path of its output in the node's home.
    log: PathBuf,
}

/// How many logs of failures each command has.
#[derive(Debug, Default)]
pub(super) struct KeptLogs(BTreeMap<TestCommand, usize>);

impl Running {
    /// Starts `process` in a process group of its own, with its output in the file `log` of `records`.
    pub(super) fn start(
        mut process: Command,
        command: TestCommand,
        inconclusive: Vec<u8>,
        assertions: SdkFile,
        records: &Path,
        log: PathBuf,
    ) -> io::Result<Self> {
        let output = LimitedLog::create(&records.join(&log))?;
        output.attach(&mut process)?;
        let child =
            process.process_group(0).spawn().inspect_err(|_| drop(fs::remove_file(records.join(&log))))?;
        Ok(Self { command, assertions, child, status: None, is_killed: false, inconclusive, output, log })
    }

    /// Also enforces the limit of its output.
    pub(super) fn has_ended(&mut self, woken: &Woken) -> bool {
        if woken.has_signal {
            self.reap();
        }
        if self.output.due() <= Instant::now() {
            // The next measurement tries again.
            drop(self.output.limit());
        }
        self.is_killed || self.status.is_some()
    }

    pub(super) fn due(&self) -> Instant {
        self.output.due()
    }

    /// Kills it with all that it has started, unless it has just ended.
    pub(super) fn kill(&mut self) {
        self.reap();
        if self.status.is_none() {
            contract::shell::end(&mut self.child);
            self.is_killed = true;
        }
    }

    /// How it has ended. Its output replaces that of its last run, unless it is evidence of a failure.
    pub(super) fn finish(self, records: &Path, kept: &mut KeptLogs) -> CommandEnd {
        let path = records.join(&self.log);
        let is_inconclusive = |code| self.inconclusive.iter().any(|known| i32::from(*known) == code);
        let outcome = match self.status {
            None => CommandEnd::Killed,
            Some(status) if status.success() => CommandEnd::Succeeded,
            Some(status) if status.code().is_some_and(is_inconclusive) => CommandEnd::Inconclusive,
            Some(status) => {
                let count = kept.0.entry(self.command.clone()).or_default();
                *count += 1;
                let log = (*count <= KEPT_LOGS_MAX).then(|| self.log.display().to_string());
                CommandEnd::Failed(CommandFailure {
                    status: in_words(status),
                    output: last_lines(&path),
                    places: places(&path),
                    excerpt: if log.is_some() { excerpt(&path) } else { String::new() },
                    log,
                })
            }
        };
        if !matches!(outcome, CommandEnd::Failed(CommandFailure { log: Some(_), .. })) {
            // Otherwise it keeps its number.
            drop(fs::rename(&path, path.with_file_name(format!("{}.log", file_name(&self.command)))));
        }
        outcome
    }

    fn reap(&mut self) {
        if !self.is_killed {
            self.status = self.child.try_wait().expect("it is a child of this process");
        }
    }
}

/// What the logs of `command` are called.
pub(super) fn file_name(command: &TestCommand) -> String {
    command.name.chars().take(NAME_CHARS_MAX).collect()
}

fn in_words(status: ExitStatus) -> String {
    let byte = |number: i32| u8::try_from(number).unwrap_or(u8::MAX);
    let Some(code) = status.code() else {
        return format!("was ended by {}", Signal(byte(status.signal().unwrap_or_default())));
    };
    let signal = Signal::of_exit_code(byte(code)).map_or_else(String::new, |signal| format!(" ({signal})"));
    format!("exited with {code}{signal}")
}

/// The tests that have failed, or else the function in which the command has crashed.
fn places(path: &Path) -> Vec<String> {
    let end = safe_open::read_end(path, SEARCHED_BYTES).unwrap_or_default();
    let end = String::from_utf8_lossy(&end);
    let end = Printed::new(&end);
    let tests = failed_tests::names_in(end.visible());
    if tests.is_empty() { Vec::from_iter(error_place(end.visible())) } else { tests }
}

fn last_lines(path: &Path) -> Vec<String> {
    let tail = safe_open::read_end(path, TAIL_BYTES).unwrap_or_default();
    let tail = String::from_utf8_lossy(&tail);
    let lines = tail.lines().map(|line| shortened(Printed::new(line).visible().trim()));
    let mut lines = Vec::from_iter(lines.filter(|line| !line.is_empty()));
    lines.split_off(lines.len().saturating_sub(TAIL_LINES))
}

/// The output without colours, and without its middle if it is long.
fn excerpt(path: &Path) -> String {
    let text = |bytes: io::Result<Vec<u8>>| {
        let text = String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned();
        Vec::from_iter(text.lines().map(|line| Printed::new(line).visible().to_owned())).join("\n")
    };
    let length = path.metadata().map_or(0, |file| file.len());
    if length <= HEAD_BYTES + TAIL_BYTES {
        return text(safe_open::read_begin(path, length));
    }
    let head = text(safe_open::read_begin(path, HEAD_BYTES));
    let tail = text(safe_open::read_end(path, TAIL_BYTES));
    format!("{head}\n[{} bytes are left out]\n{tail}", length - HEAD_BYTES - TAIL_BYTES)
}
