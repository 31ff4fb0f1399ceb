//! The result of a retest, and the number of attempts that it needs.

use std::fmt;
use std::ops::Add;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Diagnosis, Finding};
use crate::counted;
use crate::exit_code::{INVALID, UNKNOWN, VALID};

/// A retest makes at least 30 attempts, so that it has several of each kind of variation.
const ATTEMPTS_MIN: u64 = 30;

/// A bug that has become five times rarer passes all attempts of a retest with this probability at most.
const RARER_FACTOR: f64 = 5.0;
const ESCAPE_PROBABILITY: f64 = 0.04;

/// How many attempts have failed, of those that reached the situation of a finding.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    pub failed: u64,
    pub attempts: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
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
    /// The finding with the rate that this retest has measured on the build with the bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measured: Option<Box<Finding>>,
    /// What the failing run shows, if that is not the bug that was retested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_failure: Option<Box<Diagnosis>>,
    /// If the two builds were compared from the moment at which they first differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fork: Option<AtFork>,
    /// Whether a fault had to follow a file that the build under test has renamed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_renamed_file: bool,
}

/// How often reruns of the failing run have failed, if their timing changes just before the two builds first differ.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AtFork {
    /// Since the load began.
    pub at_ns: u64,
    /// Such as `n1 sent other bytes to n2`.
    pub difference: String,
    pub before: Rate,
    pub now: Rate,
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
    ///
    /// The rate is only an estimate. If `k` of `m` attempts have failed, `n` further attempts all pass with the
    /// probability `(1 + n / m)^-k`. For a rarer bug, `m` counts [`RARER_FACTOR`] times.
    pub fn attempts_needed(self) -> Option<u64> {
        if self.failed == 0 {
            return None;
        }
        let per_attempt = RARER_FACTOR * (ESCAPE_PROBABILITY.powf(-1.0 / self.failed as f64) - 1.0);
        Some(ATTEMPTS_MIN.max((self.attempts as f64 * per_attempt).ceil() as u64))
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

impl Add for Rate {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { failed: self.failed + other.failed, attempts: self.attempts + other.attempts }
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

impl fmt::Display for AtFork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { at_ns, difference, before, now } = self;
        write!(
            f,
            "was the same in both builds until {:.3} s, when {difference}; from there, {} of {} failed before, and {} of {} now",
            Duration::from_nanos(*at_ns).as_secs_f64(),
            before.failed,
            counted(before.attempts, "rerun"),
            now.failed,
            now.attempts
        )
    }
}

impl fmt::Display for Retested {
    /// `failed in 14 of 40 attempts before, and in 0 of 43 now`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { before, now, .. } = self;
        if let Some(fork) = self.fork.as_ref().filter(|fork| 0 < fork.now.failed) {
            fork.fmt(f)
        } else if now.attempts == 0 && before.attempts == 0 {
            f.write_str("has had no attempt that counts")
        } else if now.attempts == 0 {
            write!(f, "failed in {before} before, and has had no attempt that counts now")
        } else if before.attempts == 0 {
            write!(f, "failed in {now}")
        } else {
            write!(f, "failed in {before} before, and in {} of {} now", now.failed, now.attempts)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retest_without_attempts_states_no_rate() {
        let retested = Retested {
            verdict: RetestVerdict::Unknown,
            before: Rate { failed: 3, attempts: 4 },
            now: Rate::default(),
            missed: 0,
            reason: None,
            run: None,
            measured: None,
            other_failure: None,
            fork: None,
            has_renamed_file: false,
        };
        assert_eq!(
            retested.to_string(),
            "failed in 3 of 4 attempts before, and has had no attempt that counts now"
        );
    }
}
