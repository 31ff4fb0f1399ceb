//! Which replicas cannot be in one quorum, and the search for a quorum despite that.
//!
//! A quorum is an independent set in the graph of cut links. The search leaves out either the replica with the most conflicts or all
//! replicas that it conflicts with. Partitions give dense graphs, on which this ends after a few steps.

use crate::config::test::NODES_MAX;

const _: () = assert!(NODES_MAX < u64::BITS as u64, "a set of replicas fits into one word");

/// A set of replicas, by their indexes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Members(u64);

#[derive(Debug, Clone)]
pub(super) struct Conflicts {
    /// The replicas that can be in a quorum at all.
    available: u64,
    /// For each replica, those that it cannot talk to.
    cut_from: Vec<u64>,
}

impl Members {
    pub(super) fn indexes(self) -> impl Iterator<Item = usize> {
        let used_bits = (u64::BITS - self.0.leading_zeros()) as usize;
        (0..used_bits).filter(move |index| self.0 & (1 << index) != 0)
    }
}

impl Conflicts {
    pub(super) fn none(replicas: usize) -> Self {
        Self { available: (1 << replicas) - 1, cut_from: vec![0; replicas] }
    }

    pub(super) const fn exclude(&mut self, replica: usize) {
        self.available &= !(1 << replica);
    }

    pub(super) const fn exclude_all(&mut self) {
        self.available = 0;
    }

    pub(super) fn separate(&mut self, one: usize, other: usize) {
        self.cut_from[one] |= 1 << other;
        self.cut_from[other] |= 1 << one;
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.available &= other.available;
        for (mine, theirs) in self.cut_from.iter_mut().zip(&other.cut_from) {
            *mine |= theirs;
        }
    }

    /// Whether all `members` are available and can talk to each other.
    pub(super) fn allow(&self, members: Members) -> bool {
        members.0 & !self.available == 0
            && members.indexes().all(|index| self.cut_from[index] & members.0 == 0)
    }

    /// Any `size` replicas without a conflict.
    pub(super) fn quorum(&self, size: usize) -> Option<Members> {
        let members = self.search(self.available, size)?;
        Some(Members(members.indexes().take(size).map(|index| 1 << index).sum()))
    }

    /// At least `size` of the `candidates` without a conflict.
    fn search(&self, candidates: u64, size: usize) -> Option<Members> {
        if (candidates.count_ones() as usize) < size {
            return None;
        }
        let conflicts = |index: usize| self.cut_from[index] & candidates;
        let in_conflict = || Members(candidates).indexes().filter(|index| conflicts(*index) != 0);
        // To keep a replica with a single conflict is never worse than to keep the other one.
        if let Some(leaf) = in_conflict().find(|index| conflicts(*index).count_ones() == 1) {
            return self.search(candidates & !conflicts(leaf), size);
        }
        let Some(worst) = in_conflict().max_by_key(|index| conflicts(*index).count_ones()) else {
            return Some(Members(candidates));
        };
        self.search(candidates & !(1 << worst), size)
            .or_else(|| self.search(candidates & !conflicts(worst), size))
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha12Rng;

    use super::*;

    #[test]
    fn the_search_agrees_with_trying_all_sets() {
        let mut rng = ChaCha12Rng::seed_from_u64(1);
        for _ in 0..300 {
            let replicas = rng.random_range(2..=9);
            let mut conflicts = Conflicts::none(replicas);
            for _ in 0..rng.random_range(0..20) {
                match (rng.random_range(0..replicas), rng.random_range(0..replicas)) {
                    (one, other) if one == other => conflicts.exclude(one),
                    (one, other) => conflicts.separate(one, other),
                }
            }
            let allowed = (0..1_u64 << replicas).filter(|set| conflicts.allow(Members(*set)));
            let largest = allowed.map(u64::count_ones).max().expect("the empty set is allowed") as usize;
            let quorum = conflicts.quorum(largest).expect("there is one");
            assert!(conflicts.allow(quorum) && quorum.indexes().count() == largest, "{conflicts:?}");
            assert_eq!(conflicts.quorum(largest + 1), None, "{conflicts:?}");
        }
    }
}
