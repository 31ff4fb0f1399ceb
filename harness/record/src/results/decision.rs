//! Whether a run is valid, and why not.

use histories::Verdict;
use serde::{Deserialize, Serialize};
use strum::{Display, IntoStaticStr};

use crate::exit_code::{HARNESS_FAILURE, INVALID, UNKNOWN, VALID};

/// Whether a run is valid.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Default,
    Serialize,
    Deserialize,
    Display,
    IntoStaticStr,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum VerdictKind {
    Valid,
    #[default]
    Unknown,
    Invalid,
}

/// Why a run is not valid. If several causes hold, the first one in this order is reported.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display, IntoStaticStr,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Cause {
    /// The answers or the nodes' event logs contradict what the system promises.
    Violation,
    /// The system did not answer, or a node exited on its own, although its claims exclude that.
    Unavailable,
    /// The run was interrupted.
    Interrupted,
    /// A user's program prevented the run: it exited at its start, did not become ready, or did not follow the protocol.
    BrokenProgram,
    /// The run shows nothing: no operation succeeded under a fault, or something essential was not exercised.
    Vacuous,
    /// A fault did not take effect.
    UnverifiedFault,
    /// The machine was too busy to judge how soon the system answers.
    BusyMachine,
    /// A checker reached its limit.
    CheckerLimit,
    /// The harness failed.
    Harness,
    /// A rule of the workload could not read a value, or the program that judges gave no verdict.
    Workload,
    /// A program did something that cannot be simulated: an unsupported system call, or a long computation without any call.
    Unsupported,
}

/// Why a part of a run has no verdict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Undecided {
    pub cause: Cause,
    pub reason: String,
}

impl VerdictKind {
    /// Its name in files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The verdict of a command that ends with `code`.
    pub const fn of_exit_code(code: u8) -> Self {
        match code {
            VALID => Self::Valid,
            INVALID => Self::Invalid,
            _ => Self::Unknown,
        }
    }

    /// The exit code of a run with this verdict and `cause`.
    pub(crate) fn exit_code_with(self, cause: Option<Cause>) -> u8 {
        if cause == Some(Cause::Harness) { HARNESS_FAILURE } else { self.exit_code() }
    }

    pub const fn exit_code(self) -> u8 {
        match self {
            Self::Valid => VALID,
            Self::Invalid => INVALID,
            Self::Unknown => UNKNOWN,
        }
    }
}

impl From<&Verdict> for VerdictKind {
    fn from(verdict: &Verdict) -> Self {
        match verdict {
            Verdict::Valid => Self::Valid,
            Verdict::Unknown(_) => Self::Unknown,
            Verdict::Invalid(_) => Self::Invalid,
        }
    }
}
