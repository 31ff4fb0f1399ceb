//! What the supervisor of a node records about the crashes and exits of its server. `log_checker::exits` judges them.

use record::aggregate::identity::with_place;
use record::crash::Signal;
use record::text::wording;
use serde::{Deserialize, Serialize};

use crate::report::Source;

/// Python, Java and Node.js exit with the first of these after an uncaught exception, Go and Rust with the others after a panic.
const PANIC_CODES: [u8; 3] = [1, 2, 101];

/// What a runtime, a sanitizer or a shell has printed about a crash. The server may have survived it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrashReport {
    pub source: Source,
    /// The number of its line in that output. A report replaces an earlier one with the same number.
    pub number: u64,
    pub kind: CrashKind,
    pub error: String,
    /// The function in which it happened.
    pub place: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CrashKind {
    /// A process got this signal from the CPU.
    Signal(Signal),
    /// A runtime has found a mistake, such as an index out of bounds.
    Defect,
    /// A sanitizer or a race detector has.
    Sanitizer,
    /// One thread has panicked, or has not caught an exception.
    ThreadPanic,
}

/// The end of the command of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exit {
    /// As a shell reports it.
    pub code: u8,
    pub sequel: Sequel,
    #[serde(flatten)]
    pub output: LastOutput,
}

/// What became of the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Sequel {
    /// It ended too.
    Ended,
    /// It ended, as it had been asked to.
    Stopped,
    /// It was leaving the group, and went on without its server.
    Left,
    /// It started the command again.
    Restarted,
}

/// The end of what a command has printed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastOutput {
    /// A panic, a failed assertion or an uncaught exception.
    pub error: Option<String>,
    /// The function in which that happened.
    pub place: Option<String>,
    pub last_words: Option<String>,
}

/// How a program has ended. The later variants need a better reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ending {
    /// It has called `exit`, or has not caught a signal such as SIGTERM.
    Orderly,
    /// It has given up: with `abort`, a panic, a failed assertion or an uncaught exception.
    Abort,
    /// SIGBUS, with which Linux also reports an error of the disk below a mapped file.
    BusError,
    /// It did not choose to end.
    Crash,
}

impl CrashReport {
    /// What tells it from other reports.
    pub(crate) fn detail(&self) -> String {
        with_place(wording(&self.error), self.place.as_deref())
    }
}

impl CrashKind {
    pub(crate) const fn ending(self) -> Ending {
        match self {
            Self::Signal(signal) => Ending::of_signal(signal),
            Self::Defect | Self::Sanitizer => Ending::Crash,
            Self::ThreadPanic => Ending::Abort,
        }
    }
}

impl Ending {
    /// That of a command which has printed `output`, and has exited with `code`.
    pub(crate) fn of(code: u8, output: &LastOutput) -> Self {
        match Signal::of_exit_code(code) {
            Some(signal) => Self::of_signal(signal),
            None if output.error.is_some() && PANIC_CODES.contains(&code) => Self::Abort,
            None => Self::Orderly,
        }
    }

    const fn of_signal(signal: Signal) -> Self {
        match signal {
            Signal::SEGV | Signal::ILL | Signal::FPE => Self::Crash,
            Signal::BUS => Self::BusError,
            Signal::ABRT | Signal::TRAP => Self::Abort,
            _ => Self::Orderly,
        }
    }
}
