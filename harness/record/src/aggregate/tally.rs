//! The one rule that gives a verdict: on the checks of a run, the power losses of a crash test, and the runs of a series, of each part of a
//! campaign and of a test of a user's protocol.
//!
//! [`Tally::conclusion`] compares what was planned with what happened. Nothing else concludes that something is valid.

use serde::{Deserialize, Serialize};

use crate::exit_code::{HARNESS_FAILURE, INVALID, UNKNOWN, VALID};
use crate::results::{Cause, VerdictKind};

/// How many runs, checks or power losses ended in which way. The others were valid, or failed in a way that has been accepted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Tally {
    pub runs: u64,
    pub invalid: u64,
    /// Runs in which the harness failed.
    pub failed: u64,
    /// Runs without a verdict, for whatever reason.
    pub unknown: u64,
    /// Those of the unknown runs that tested too little.
    pub vacuous: u64,
    /// Those of the unknown runs that could not be run to their end, or whose evidence could not be read. None is tolerated.
    pub aborted: u64,
}

/// How many runs may be unknown while all together are valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Thresholds {
    pub unknown_percent_max: u64,
    pub vacuous: VacuousRuns,
}

/// How runs count that tested too little.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VacuousRuns {
    AsUnknown,
    /// As if they had not taken place.
    Ignored,
}

/// The verdict on many runs, the best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Conclusion {
    Valid,
    TooManyUnknown,
    /// There are fewer runs than were planned.
    Incomplete,
    /// There is no run that counts.
    NothingTested,
    /// See [`Tally::aborted`].
    Aborted,
    HarnessFailed,
    Invalid,
}

/// Whether a branch that is not valid for this `cause` counts against its seed. Branches are short, so they may test too little, also
/// for the rules of a workload file.
pub const fn counts_in_branch(cause: Option<Cause>) -> bool {
    !matches!(cause, Some(Cause::Vacuous | Cause::Workload))
}

impl Thresholds {
    /// `tribunal run --runs`: every run must be valid. So must every check of one run, and every power loss of a crash test.
    pub const SERIES: Self = Self { unknown_percent_max: 0, vacuous: VacuousRuns::AsUnknown };

    /// A cell of a campaign, whose real runs share a busy machine.
    pub const CAMPAIGN: Self = Self { unknown_percent_max: 10, vacuous: VacuousRuns::AsUnknown };

    /// A search, which tries short runs on purpose.
    pub const SEARCH: Self = Self { vacuous: VacuousRuns::Ignored, ..Self::CAMPAIGN };

    /// `tribunal_test::TestPlan::check`: one run that shows something is enough.
    pub const LIBRARY: Self = Self { unknown_percent_max: 0, vacuous: VacuousRuns::Ignored };
}

impl Tally {
    /// Counts a run with this `verdict` and `cause`.
    pub fn add(&mut self, verdict: VerdictKind, cause: Option<Cause>) {
        self.runs += 1;
        self.invalid += u64::from(verdict == VerdictKind::Invalid);
        self.failed += u64::from(cause == Some(Cause::Harness));
        self.unknown += u64::from(verdict == VerdictKind::Unknown);
        self.vacuous += u64::from(verdict == VerdictKind::Unknown && cause == Some(Cause::Vacuous));
        let is_aborted = matches!(
            cause,
            Some(
                Cause::Interrupted
                    | Cause::BrokenProgram
                    | Cause::Harness
                    | Cause::Workload
                    | Cause::Unsupported
            )
        );
        self.aborted += u64::from(is_aborted);
    }

    /// Adds the counts of other runs.
    pub fn merge(&mut self, other: Self) {
        self.runs += other.runs;
        self.invalid += other.invalid;
        self.failed += other.failed;
        self.unknown += other.unknown;
        self.vacuous += other.vacuous;
        self.aborted += other.aborted;
    }

    /// Counts these runs, which are a trunk and its branches, as one that has ended in all of their ways.
    pub fn as_one_run(self) -> Self {
        let [runs, invalid, failed, unknown, vacuous, aborted] =
            [self.runs, self.invalid, self.failed, self.unknown, self.vacuous, self.aborted]
                .map(|count| count.min(1));
        Self { runs, invalid, failed, unknown, vacuous, aborted }
    }

    /// The verdict on all runs, if at least this many were `planned`.
    pub fn conclusion(&self, planned: u64, thresholds: Thresholds) -> Conclusion {
        let ignored = match thresholds.vacuous {
            VacuousRuns::AsUnknown => 0,
            VacuousRuns::Ignored => self.vacuous,
        };
        let runs = u128::from(self.runs - ignored);
        let unknown = u128::from(self.unknown - ignored);
        if 0 < self.invalid {
            Conclusion::Invalid
        } else if 0 < self.failed {
            Conclusion::HarnessFailed
        } else if 0 < self.aborted {
            Conclusion::Aborted
        } else if runs == 0 {
            Conclusion::NothingTested
        } else if self.runs < planned {
            Conclusion::Incomplete
        } else if runs * u128::from(thresholds.unknown_percent_max) < unknown * 100 {
            Conclusion::TooManyUnknown
        } else {
            Conclusion::Valid
        }
    }
}

impl Conclusion {
    /// The verdict on a whole that has these `parts`.
    pub fn of_all(parts: impl IntoIterator<Item = Self>) -> Self {
        parts.into_iter().max().unwrap_or(Self::NothingTested)
    }

    pub const fn verdict(self) -> VerdictKind {
        match self {
            Self::Valid => VerdictKind::Valid,
            Self::Invalid => VerdictKind::Invalid,
            Self::TooManyUnknown
            | Self::Incomplete
            | Self::NothingTested
            | Self::Aborted
            | Self::HarnessFailed => VerdictKind::Unknown,
        }
    }

    /// The exit code of a command that ends with it.
    pub const fn exit_code(self) -> u8 {
        match self {
            Self::Valid => VALID,
            Self::Invalid => INVALID,
            Self::HarnessFailed => HARNESS_FAILURE,
            Self::TooManyUnknown | Self::Incomplete | Self::NothingTested | Self::Aborted => UNKNOWN,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Conclusion::{
        Aborted, HarnessFailed, Incomplete, Invalid, NothingTested, TooManyUnknown, Valid,
    };
    use super::*;

    /// Checks the conclusions of a series, a campaign and a library test from `valid` runs and these `others`.
    #[track_caller]
    fn check(valid: u64, others: &[(u64, Cause)], expected: [Conclusion; 3]) {
        let mut tally = Tally::default();
        (0..valid).for_each(|_| tally.add(VerdictKind::Valid, None));
        for &(count, cause) in others {
            let verdict = if cause == Cause::Violation { VerdictKind::Invalid } else { VerdictKind::Unknown };
            (0..count).for_each(|_| tally.add(verdict, Some(cause)));
        }
        let thresholds = [Thresholds::SERIES, Thresholds::CAMPAIGN, Thresholds::LIBRARY];
        assert_eq!(thresholds.map(|thresholds| tally.conclusion(tally.runs, thresholds)), expected);
    }

    #[test]
    fn whatever_was_planned_has_to_be_run_and_read() {
        for cause in [Cause::Unsupported, Cause::BrokenProgram, Cause::Workload, Cause::Interrupted] {
            check(999, &[(1, cause)], [Aborted; 3]);
        }
        let valid = Tally { runs: 99, ..Tally::default() };
        assert_eq!(
            [99, 100].map(|planned| valid.conclusion(planned, Thresholds::CAMPAIGN)),
            [Valid, Incomplete]
        );
        assert_eq!(Conclusion::of_all([]), NothingTested);
        assert_eq!(Conclusion::of_all([Valid, Invalid, HarnessFailed]), Invalid);
    }

    #[test]
    fn only_the_tolerance_for_unknown_runs_differs() {
        check(1, &[], [Valid; 3]);
        check(0, &[], [NothingTested; 3]);
        check(99, &[(1, Cause::Violation), (1, Cause::Harness)], [Invalid; 3]);
        check(99, &[(1, Cause::Harness)], [HarnessFailed; 3]);
        check(90, &[(10, Cause::BusyMachine)], [TooManyUnknown, Valid, TooManyUnknown]);
        check(89, &[(10, Cause::BusyMachine)], [TooManyUnknown; 3]);
        check(1, &[(199, Cause::Vacuous)], [TooManyUnknown, TooManyUnknown, Valid]);
        check(0, &[(200, Cause::Vacuous)], [TooManyUnknown, TooManyUnknown, NothingTested]);
    }
}
