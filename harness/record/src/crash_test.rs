//! What `tribunal crash` adds to `results.json`: what it ran, how much it covered, and its failures by cause.

use std::path::PathBuf;

use nemesis_policy::{Ext4, FileSystem, PowerLoss};
use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, VariantNames};

/// The results of a crash test.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct CrashTest {
    /// The command that did the work.
    pub workload: String,
    /// The command that checked each state.
    pub check: String,
    /// The command that repeats the test.
    pub again: String,
    pub promise: Promise,
    pub lines: LineModel,
    pub file_system: FileSystem,
    /// Number of file operations of the workload.
    pub operations: u64,
    /// Number of lines that it printed.
    pub acknowledged: u64,
    /// The state on which the test has shown that it can fail, as a sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub control: Option<String>,
    pub coverage: Coverage,
    /// How many of those crash points and power losses were left out, because the check needs files that did not exist yet.
    pub crash_points_skipped: u64,
    pub power_losses_skipped: u64,
    /// The same for power losses during recovery, if they were tested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recovery_coverage: Option<Coverage>,
    /// Number of distinct states on which the check ran.
    pub states: u64,
    /// Mean time of the check command, in milliseconds.
    pub check_ms: f64,
    /// Mean time for each state beyond the check command, in milliseconds.
    pub overhead_ms: f64,
    /// One for each cause.
    pub failures: Vec<Failure>,
    /// Number of failing power losses that were not reduced, because there were too many causes.
    pub ungrouped: u64,
}

/// What must hold after a power loss. Each promise includes those before it.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, Display, EnumString, VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Promise {
    /// The check succeeds.
    Opens,
    /// It prints everything that the workload had acknowledged.
    Durable,
    /// It prints nothing else, except what was in flight.
    #[default]
    Exact,
}

/// What the lines of the workload and of the check mean.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, Display, EnumString, VariantNames,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum LineModel {
    /// Each line is an element that stays.
    #[default]
    Set,
    /// `KEY VALUE` replaces the value of a key, and `KEY` deletes it.
    Map,
    /// Each line replaces the one before.
    Register,
}

/// How much of the plan was tested. A power loss is a crash point with a choice of what reached the disk.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Coverage {
    pub crash_points: u64,
    /// Those at which at least one power loss was tested.
    pub crash_points_tested: u64,
    pub power_losses: u64,
    pub power_losses_tested: u64,
}

/// The failures of one cause, represented by a reduced example.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    pub kind: FailureKind,
    /// What the check showed.
    pub sentence: String,
    /// What usually fixes it.
    pub advice: String,
    /// Number of tested power losses that failed in this way.
    pub count: u64,
    /// Number of lines that the workload had printed.
    pub acknowledged: u64,
    /// The power loss during the workload, and possibly a second one during recovery.
    pub crashes: Vec<Crash>,
    /// Whether the failure disappears if any one more operation reaches the disk. Otherwise the reduction ran out of time.
    pub is_minimal: bool,
    /// Whether a power loss that ext4 can produce has failed in this way, be it this one or another.
    #[serde(default)]
    pub ext4: Ext4Search,
    /// The last lines of the check's standard error.
    pub stderr: Vec<String>,
    /// The state before recovery, relative to the directory of the run.
    pub directory: PathBuf,
    /// A shell command that runs the check on a copy of that state.
    pub command: String,
}

/// The result of testing the power losses that ext4 can produce, for one kind of failure.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ext4Search {
    Found,
    /// All planned ones were tested, and those nearest to each failure.
    NotFound,
    /// The search ended first.
    #[default]
    Incomplete,
}

/// How a state breaks the promise.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum FailureKind {
    /// The check exited with an error, or was killed by a signal.
    CheckFailed,
    /// The check did not end, or printed without end.
    CheckHung,
    /// Something that was acknowledged is missing or outdated.
    LostWrite,
    /// The check printed something that the workload never acknowledged.
    UnexpectedData,
}

/// A power loss at a crash point.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Crash {
    /// Number of file operations that had completed.
    pub after_operation: u64,
    /// The operation that was in flight. `None` after the last one.
    pub in_flight: Option<String>,
    /// Number of completed operations that did not reach the disk, or only in part. A write counts once for each page.
    pub lost_operations: u64,
    pub loss: PowerLoss,
    /// The part of that loss which the failure needs, if ext4 would lose more along with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub essential: Option<PowerLoss>,
    /// The last operations and acknowledgements before it, preceded by the first lost operations if those are older.
    pub trace: Vec<TraceEntry>,
}

/// A file operation, or a line that the workload printed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceEntry {
    /// The number of the operation, from 1. `None` for a line.
    pub operation: Option<u64>,
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mark: Option<Mark>,
}

/// What a power loss did to an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Display)]
#[serde(rename_all = "kebab-case")]
pub enum Mark {
    #[strum(to_string = "lost")]
    Lost,
    #[strum(to_string = "partly lost")]
    PartlyLost,
    /// The failure does not need this loss.
    #[strum(to_string = "also lost")]
    AlsoLost,
}

impl Coverage {
    /// Whether all power losses were tested.
    pub const fn is_complete(&self) -> bool {
        self.power_losses <= self.power_losses_tested
    }

    /// The share of the power losses that were tested, from 0 to 1.
    pub fn share(&self) -> f64 {
        if self.power_losses == 0 { 0.0 } else { self.power_losses_tested as f64 / self.power_losses as f64 }
    }
}

impl Failure {
    /// What happened, in a few words.
    pub fn headline(&self) -> &'static str {
        match (self.needs_no_crash(), self.kind) {
            (false, kind) => kind.headline(),
            (true, FailureKind::CheckFailed) => "The check fails after the workload, without any crash",
            (true, FailureKind::CheckHung) => "The check does not end after the workload, without any crash",
            (true, FailureKind::LostWrite) => "Data is lost without any crash",
            (true, FailureKind::UnexpectedData) => "The workload leaves data that was never committed",
        }
    }

    /// Whether it shows after the workload has ended, with nothing lost.
    pub fn needs_no_crash(&self) -> bool {
        matches!(self.crashes.as_slice(), [only] if only.in_flight.is_none() && only.lost_operations == 0 && only.loss.files.iter().all(|file| file.length_before == file.length_after))
    }

    /// Whether ext4 with its default options cannot produce the power losses of this example.
    pub fn is_posix_only(&self) -> bool {
        self.crashes.iter().any(|crash| crash.loss.ext4 != Ext4::Possible)
    }
}

impl Crash {
    /// The rule of ext4 that excludes this exact loss, if there is one.
    pub fn ext4_rule(&self) -> Option<&str> {
        match &self.loss.ext4 {
            Ext4::Possible => None,
            Ext4::PosixOnly { reason } => Some(reason),
        }
    }

    /// The part of the loss that the failure needs.
    pub fn essential_loss(&self) -> &PowerLoss {
        self.essential.as_ref().unwrap_or(&self.loss)
    }
}

impl TraceEntry {
    /// Whether the failure needs the loss of this operation.
    pub const fn causes_failure(&self) -> bool {
        matches!(self.mark, Some(Mark::Lost | Mark::PartlyLost))
    }
}

impl FailureKind {
    /// What happened, in a few words.
    pub const fn headline(self) -> &'static str {
        match self {
            Self::CheckFailed => "The check fails after a power loss",
            Self::CheckHung => "The check does not end after a power loss",
            Self::LostWrite => "Acknowledged data is lost in a power loss",
            Self::UnexpectedData => "A power loss leaves data that was never committed",
        }
    }
}
