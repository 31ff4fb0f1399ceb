//! The failures that a search has found, grouped by cause.
//!
//! Reducing every failure would take too long. So a failure that has lost at least what a known cause needs is counted for that cause. A
//! second cause is still found, because the search also loses each operation alone.

use std::time::{Duration, Instant};

use disks::Choice;
use nemesis_policy::disk::FileSystem;
use record::crash_test::FailureKind;

use crate::cause::Cause;
use crate::checker::Counterexample;
use crate::point::PowerCut;

/// The most causes. Further failures are only counted.
const CAUSES_MAX: usize = 20;

/// The failures so far.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    groups: Vec<Group>,
    /// Number of failures beyond [`CAUSES_MAX`].
    pub(crate) ungrouped: u64,
    /// Number of states on which the check failed once and passed once.
    pub(crate) flaky: u64,
    last_new_cause: Option<Instant>,
}

/// The failures of one cause.
#[derive(Debug)]
pub(crate) struct Group {
    profile: Profile,
    pub(crate) example: Example,
    pub(crate) count: u64,
}

/// A reduced failure.
#[derive(Debug)]
pub(crate) struct Example {
    pub(crate) counterexample: Counterexample,
    /// The part of its loss that the failure needs.
    pub(crate) essential: PowerCut,
    /// Whether its reduction was completed.
    pub(crate) is_minimal: bool,
}

/// Whether a failure has been counted, or has to be reduced first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Attribution {
    Counted,
    New,
}

/// What failures are compared by.
#[derive(Debug)]
pub(crate) struct Profile {
    cause: Cause,
    rank: Rank,
}

/// A smaller one is a better example. The order is total, so a complete search ends with the same examples each time.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_posix_only: bool,
    needs_a_crash: bool,
    is_before_first_line: bool,
    lost: usize,
    completed: usize,
    choice: Choice,
}

impl Findings {
    /// Counts a failure for a known cause, unless it is a better example of that cause.
    pub(crate) fn attribute(&mut self, failure: &Profile) -> Attribution {
        let is_full = CAUSES_MAX <= self.groups.len();
        // Each new example of a check that hangs would cost several timeouts.
        let is_cheap = failure.cause.kind != FailureKind::CheckHung;
        match self.groups.iter_mut().find(|group| group.profile.covers(failure)) {
            Some(group) if is_cheap && failure.is_better_example_than(&group.profile) => {
                return Attribution::New;
            }
            Some(group) => group.count += 1,
            None if is_full => self.ungrouped += 1,
            None => return Attribution::New,
        }
        Attribution::Counted
    }

    /// Adds a reduced failure. It absorbs the groups that it explains.
    pub(crate) fn add(&mut self, example: Example) {
        let Counterexample { cut, kind, .. } = &example.counterexample;
        let profile = Profile { cause: Cause::of(&example.essential, *kind), ..Profile::of(cut, *kind) };
        let stands_for_it = |group: &&mut Group| {
            group.profile.covers(&profile) && !profile.is_better_example_than(&group.profile)
        };
        if let Some(group) = self.groups.iter_mut().find(stands_for_it) {
            group.count += 1;
            return;
        }
        let absorbed: u64 =
            self.groups.extract_if(.., |group| profile.covers(&group.profile)).map(|group| group.count).sum();
        if absorbed == 0 {
            self.last_new_cause = Some(Instant::now());
        }
        self.groups.push(Group { profile, example, count: absorbed + 1 });
    }

    pub(crate) fn causes(&self) -> usize {
        self.groups.len()
    }

    pub(crate) fn has_hang(&self) -> bool {
        self.groups.iter().any(|group| group.profile.cause.kind == FailureKind::CheckHung)
    }

    /// Whether ext4 can cause a failure of this kind.
    pub(crate) fn is_found_on_ext4(&self, kind: FailureKind) -> bool {
        self.groups.iter().any(|group| group.profile.cause.kind == kind && !group.profile.rank.is_posix_only)
    }

    /// The time since the last new cause. `None` until there is one that ext4 can produce, which is worth searching on for.
    pub(crate) fn quiet_for(&self) -> Option<Duration> {
        if self.groups.iter().all(|group| group.profile.rank.is_posix_only) {
            return None;
        }
        self.last_new_cause.map(|at| at.elapsed())
    }

    /// The groups, the most convincing first.
    pub(crate) fn sorted(&self) -> Vec<&Group> {
        let mut groups: Vec<&Group> = self.groups.iter().collect();
        groups.sort_by_key(|group| {
            let Profile { cause, rank } = &group.profile;
            (rank.is_posix_only, rank.needs_a_crash, cause.kind, rank)
        });
        groups
    }
}

impl Profile {
    pub(crate) fn of(cut: &PowerCut, kind: FailureKind) -> Self {
        let rank = Rank {
            is_posix_only: !cut.is_possible_on(FileSystem::Ext4),
            needs_a_crash: !cut.is_clean_exit(),
            is_before_first_line: cut.point.acknowledged == 0,
            lost: cut.lost().count(),
            completed: cut.point.completed,
            choice: cut.choice.clone(),
        };
        Self { cause: Cause::of(cut, kind), rank }
    }

    /// Whether `other` can be counted for this cause. A loss that only POSIX allows does not stand for one that ext4 can produce.
    fn covers(&self, other: &Self) -> bool {
        self.cause.explains(&other.cause) && (!self.rank.is_posix_only || other.rank.is_posix_only)
    }

    fn is_better_example_than(&self, other: &Self) -> bool {
        self.cause == other.cause && self.rank < other.rank
    }
}
