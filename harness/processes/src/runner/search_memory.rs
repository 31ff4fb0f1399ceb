//! Decides which branches a search makes, from those that its earlier seeds have made.
//!
//! Most runs offer the same moments first. A series branches there again and again, and spends over half of its time on that. A search
//! goes on to the moments that it has not tried, and leaves more time to new runs, which find most bugs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use record::aggregate::signature::Signature;
use serde::{Deserialize, Serialize};

/// A run makes one branch of a new kind for so much of its time limit.
const TIME_PER_NEW_KIND: Duration = Duration::from_secs(3);

/// The same for a kind that has been tried. Some bugs need luck beyond their moment.
const TIME_PER_REPETITION: Duration = Duration::from_secs(8);

/// What a search knows before a seed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchMemory {
    /// No branch begins after one that has failed in another way. Most of them would show the same, and the search wants to shrink it.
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
        let repeated = taken.iter().filter(|kind| self.branches.contains_key(*kind)).count() as u32;
        let new = taken.len() as u32 - repeated;
        match (self.branches.get(kind), self.is_for_branches) {
            (None, true) => true,
            (None, false) => TIME_PER_NEW_KIND * new < time_limit,
            (Some(count), true) => *count < self.runs.isqrt() / 2,
            (Some(count), false) => {
                *count <= self.runs.isqrt() / 2 && TIME_PER_REPETITION * repeated < time_limit
            }
        }
    }

    /// The same within a branch. Each kind is taken at once, and repeated half as often as in a run that is made for its branches.
    pub fn wants_second_branch(&self, kind: &str, taken: &[String]) -> bool {
        let is_due = self.branches.get(kind).is_none_or(|count| *count < self.runs.isqrt() / 4);
        is_due && !taken.iter().any(|other| other == kind)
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
        let branches = [("rare".to_owned(), 1)].into();
        let runs = branches_of(18, SearchMemory { branches, ..SearchMemory::default() });
        assert_eq!(runs.join(","), "ab,cd,e,,a,b,c,d,e,,,,,,,,a,b");
    }

    #[test]
    fn runs_that_are_made_for_their_branches_go_on_repeating_although_other_kinds_are_rare() {
        let branches = [("rare".to_owned(), 1)].into();
        let memory = SearchMemory { branches, is_for_branches: true, ..SearchMemory::default() };
        let runs = branches_of(40, memory).into_iter().enumerate().filter(|(_, kinds)| !kinds.is_empty());
        assert_eq!(Vec::from_iter(runs), [0, 16, 36].map(|run| (run, "abcde".to_owned())));
    }
}
