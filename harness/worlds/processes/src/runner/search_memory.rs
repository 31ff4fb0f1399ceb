//! Decides which branches a search makes, from those that its earlier seeds have made.
//!
//! Most runs offer the same moments first. A series branches there again and again, and spends over half of its time on that. A search
//! goes on to the moments that it has not tried, and leaves more time to new runs, which find most bugs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nemesis_policy::reactive::BranchClass;
use record::aggregate::signature::Signature;
use serde::{Deserialize, Serialize};

/// A run makes one branch of a new kind for so much of its time limit.
const TIME_PER_NEW_KIND: Duration = Duration::from_secs(3);

/// The same for a kind that has been tried. Some bugs need luck beyond their moment.
const TIME_PER_REPETITION: Duration = Duration::from_secs(8);

/// A run makes second branches only while it has fewer branches than one for so many earlier runs. Otherwise they would triple the cost
/// of the first runs, in which nearly everything is rare.
const RUNS_PER_SECOND_BRANCH: u64 = 8;

/// A search makes one minor branch for so many runs. A slow system then gets to each step of its recovery, and a fast one tries all.
const RUNS_PER_MINOR_BRANCH: u64 = 8;

/// Tears and interrupted tasks leave other data behind each time, so they are repeated so many times as often as other kinds.
const VARYING_KINDS_FACTOR: u64 = 8;

/// What a search knows before a seed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchMemory {
    /// No branch begins after two that have failed in another way. Most of them would show the same, and the search wants to shrink it.
    pub failures: BTreeSet<Signature>,
    /// The number of branches of each kind.
    pub branches: BTreeMap<String, u64>,
    /// The number of runs from which those were made.
    pub runs: u64,
    /// Whether this run is made for its branches. It takes every new kind, and repeats each up to half the square root of `runs`
    /// times. So a slow system gets to the later moments first.
    pub is_for_branches: bool,
    /// Whether only the search has chosen the number of nodes, and no run has shown yet that the system starts with so many.
    pub is_size_untried: bool,
}

impl SearchMemory {
    /// Whether a run with this `time_limit` branches at a moment of this `kind`, after it has `taken` those kinds.
    pub fn wants_branch(&self, kind: &str, taken: &[String], time_limit: Duration) -> bool {
        let class = BranchClass::of_kind(kind);
        if class == BranchClass::Minor && self.runs / RUNS_PER_MINOR_BRANCH <= self.minor_branches(taken) {
            return false;
        }
        let repeated = taken.iter().filter(|kind| self.branches.contains_key(*kind)).count() as u32;
        let new = taken.len() as u32 - repeated;
        match (self.branches.get(kind), self.is_for_branches) {
            (None, true) => true,
            (None, false) => TIME_PER_NEW_KIND * new < time_limit,
            (Some(count), true) if matches!(class, BranchClass::Tear | BranchClass::Task) => {
                *count < VARYING_KINDS_FACTOR * self.repetitions()
            }
            (Some(count), true) => *count < self.repetitions(),
            (Some(count), false) => {
                let total: u64 = self.branches.values().sum();
                let is_above_average = total < count * self.branches.len() as u64;
                // Kinds that never come again keep the average low.
                let is_due = !is_above_average || *count < self.repetitions();
                is_due && TIME_PER_REPETITION * repeated < time_limit
            }
        }
    }

    /// The same within a branch.
    pub fn wants_second_branch(&self, kind: &str, taken: &[String]) -> bool {
        let has_room = (taken.len() as u64) < self.runs / RUNS_PER_SECOND_BRANCH;
        let is_due = self.branches.get(kind).is_none_or(|count| *count < self.repetitions() / 2);
        has_room && is_due && !taken.iter().any(|other| other == kind)
    }

    /// The number of minor branches so far, with those that a run has `taken`.
    fn minor_branches(&self, taken: &[String]) -> u64 {
        let all = self.branches.iter().chain(taken.iter().map(|kind| (kind, &1)));
        all.filter(|(kind, _)| BranchClass::of_kind(kind) == BranchClass::Minor).map(|(_, count)| count).sum()
    }

    /// How often a kind may have been taken by now.
    const fn repetitions(&self) -> u64 {
        self.runs.isqrt() / 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The branches of so many runs of 6 s, each of which offers the kinds `a` to `e`.
    fn branches_of(runs: usize, mut memory: SearchMemory) -> Vec<String> {
        let run = |_| {
            let mut taken = Vec::new();
            for kind in ["a", "b", "c", "d", "e"] {
                if memory.wants_branch(kind, &taken, Duration::from_secs(6)) {
                    taken.push(kind.to_owned());
                }
            }
            taken.iter().for_each(|kind| *memory.branches.entry(kind.clone()).or_default() += 1);
            memory.runs += 1;
            taken.concat()
        };
        (0..runs).map(run).collect()
    }

    #[test]
    fn later_runs_reach_later_moments_and_then_repeat_each_in_turn() {
        assert_eq!(branches_of(8, SearchMemory::default()), ["ab", "acd", "be", "c", "d", "e", "a", "b"]);
    }

    #[test]
    fn a_kind_that_never_comes_again_does_not_end_the_repetitions_of_others() {
        let branches = [("rare".to_owned(), 1)].into();
        assert_eq!(
            branches_of(50, SearchMemory { branches, ..SearchMemory::default() })[20..].concat(),
            "abcde"
        );
    }

    #[test]
    fn a_search_makes_one_minor_branch_for_eight_runs() {
        let wants = |runs, taken: &[String]| {
            let branches = [("minor a".to_owned(), 1), ("ordinary b".to_owned(), 9)].into();
            let memory = SearchMemory { branches, runs, is_for_branches: true, ..SearchMemory::default() };
            memory.wants_branch("minor c", taken, Duration::from_secs(6))
        };
        let taken = ["minor d".to_owned()];
        assert_eq!([wants(15, &[]), wants(16, &[]), wants(16, &taken)], [false, true, false]);
    }

    #[test]
    fn tears_and_tasks_are_repeated_more_often_than_other_branches() {
        let kinds = ["tear a", "task b", "ordinary c"];
        let branches = kinds.map(|kind| (kind.to_owned(), 10)).into();
        let memory = SearchMemory { branches, runs: 16, is_for_branches: true, ..SearchMemory::default() };
        let wants = |kind| memory.wants_branch(kind, &[], Duration::from_secs(6));
        assert_eq!(kinds.map(wants), [true, true, false]);
    }

    #[test]
    fn second_branches_wait_for_the_first_runs() {
        let wants = |runs| {
            SearchMemory { runs, ..SearchMemory::default() }.wants_second_branch("b", &["a".to_owned()])
        };
        assert_eq!([wants(15), wants(16)], [false, true]);
    }

    #[test]
    fn runs_that_are_made_for_their_branches_go_on_repeating_although_other_kinds_are_rare() {
        let branches = [("rare".to_owned(), 1)].into();
        let memory = SearchMemory { branches, is_for_branches: true, ..SearchMemory::default() };
        let runs = branches_of(40, memory).into_iter().enumerate().filter(|(_, kinds)| !kinds.is_empty());
        assert_eq!(Vec::from_iter(runs), [0, 16, 36].map(|run| (run, "abcde".to_owned())));
    }
}
