//! The result of a retest, and the number of attempts that it needs.

use std::fmt;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::counted;
use crate::exit_code::{INVALID, UNKNOWN, VALID};

/// A retest makes at least so many attempts, so that it has several of each kind of variation.
const ATTEMPTS_MIN: u64 = 30;

/// The attempts of a retest would fail so often at the old rate. A bug that has become five times rarer then fails three times on
/// average, and escapes with a probability of 5 %.
const EXPECTED_FAILURES: f64 = 15.0;

/// If nothing has changed, this is the greatest probability that all failures fall on the attempts before the change.
const SIGNIFICANCE: f64 = 0.01;

/// How many attempts have failed, of those that reached the situation of a finding.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    pub failed: u64,
    pub attempts: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retested {
    pub verdict: RetestVerdict,
    /// On the build with the bug.
    pub before: Rate,
    pub now: Rate,
    /// Attempts that do not count, because they did not reach the situation or had no verdict.
    pub missed: u64,
    /// What the failing run shows, or why there is no verdict.
    pub reason: Option<String>,
    /// The failing run.
    pub run: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RetestVerdict {
    Fixed,
    /// No attempt at a recorded case has failed, and no build with the bug is left to say what that is worth.
    Passed,
    StillFails,
    OtherFailure,
    Unknown,
}

impl Rate {
    /// How many attempts must pass until a bug with this rate counts as fixed. `None` if no attempt has failed.
    pub fn attempts_needed(self) -> Option<u64> {
        if self.failed == 0 {
            return None;
        }
        let for_rarer_bug = EXPECTED_FAILURES / self.share();
        let for_significance = self.attempts as f64 * (SIGNIFICANCE.powf(-1.0 / self.failed as f64) - 1.0);
        Some(ATTEMPTS_MIN.max(for_rarer_bug.max(for_significance).round() as u64))
    }

    /// From 0 to 1.
    pub fn share(self) -> f64 {
        self.failed as f64 / self.attempts.max(self.failed).max(1) as f64
    }

    pub const fn count_pass(&mut self) {
        self.attempts += 1;
    }

    pub const fn count_failure(&mut self) {
        self.attempts += 1;
        self.failed += 1;
    }
}

impl RetestVerdict {
    pub const fn exit_code(self) -> u8 {
        match self {
            Self::Fixed | Self::Passed => VALID,
            Self::StillFails | Self::OtherFailure => INVALID,
            Self::Unknown => UNKNOWN,
        }
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.failed, counted(self.attempts, "attempt"))
    }
}

impl fmt::Display for Retested {
    /// `failed in 14 of 40 attempts before, and in 0 of 43 now`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { before, now, .. } = self;
        if before.attempts == 0 {
            write!(f, "failed in {now}")
        } else {
            write!(f, "failed in {before} before, and in {} of {} now", now.failed, now.attempts)
        }
    }
}
