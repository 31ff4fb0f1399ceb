//! How far a diagnosis goes.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Shrinking gives up after a quarter of its time without a smaller case, but not within 10 s.
const PATIENCE_SHARE: f64 = 0.25;
const PATIENCE_MIN: Duration = Duration::from_secs(10);

/// With `--fail-fast`, the budget is for shrinking. The milder faults and the rate get at most a minute of it.
const MEASURING_TIME_MAX: Duration = Duration::from_mins(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effort {
    /// For a search that goes on. It shrinks while that makes progress, and measures only a case that has become small.
    Brief,
    /// For a search that has ended at this failure. It shrinks for most of its time, and measures only a case that has become small.
    Shrinking,
    /// For a retest, which needs a rate. It shrinks while that makes progress.
    Measuring,
    /// For `keep`, and for a finding that may be excused.
    Complete,
}

impl Effort {
    /// The share of the remaining time that shrinking may take.
    pub(super) const fn shrink_share(self) -> f64 {
        match self {
            Self::Measuring | Self::Complete => 0.45,
            Self::Brief => 0.6,
            Self::Shrinking => 0.8,
        }
    }

    /// How long a large case is tried without progress, if shrinking has this `time`.
    pub(super) fn patience(self, time: Duration) -> Option<Duration> {
        match self {
            Self::Brief | Self::Measuring => Some(time.mul_f64(PATIENCE_SHARE).max(PATIENCE_MIN)),
            Self::Shrinking | Self::Complete => None,
        }
    }

    /// Whether somebody will read the finding. A retest uses only its case and its rate.
    pub(super) const fn is_reported(self) -> bool {
        !matches!(self, Self::Measuring)
    }

    pub(super) const fn measures_large_cases(self) -> bool {
        matches!(self, Self::Measuring | Self::Complete)
    }

    pub(super) const fn time_after_shrinking(self) -> Duration {
        match self {
            Self::Shrinking => MEASURING_TIME_MAX,
            Self::Brief | Self::Measuring | Self::Complete => Duration::MAX,
        }
    }
}
