//! How searches for flaws ended, and what they say about each flaw together.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use record::aggregate::shard::Finding;

use crate::canary::Canary;
use crate::plan::Plan;

/// A flaw, and what all searches for it have found.
#[derive(Debug, Clone, Default)]
pub(crate) struct FlawStats {
    pub system: String,
    pub flaw: String,
    /// Another flaw of the campaign that is found for the same reason. Only that one is counted.
    pub counted_as: Option<String>,
    pub searches: usize,
    /// The searches in which any checker found the flaw.
    pub found: Runs,
    pub seen_by_clients: Runs,
    /// Why the first aborted search was aborted.
    failure: Option<String>,
}

/// The searches that succeeded, as a number of runs each, in ascending order.
#[derive(Debug, Clone, Default)]
pub(crate) struct Runs(Vec<u64>);

/// How many flaws were searched for, and how many of them were caught.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FlawCount {
    pub(crate) all: usize,
    pub(crate) caught: usize,
}

impl FlawStats {
    /// The flaws that `plan` searches for, in its order, with the `findings` so far. These are numbered like the searches of the plan.
    pub(crate) fn all(plan: &Plan, findings: &BTreeMap<usize, Finding>) -> Vec<Self> {
        let mut flaws: Vec<Self> = Vec::new();
        for (index, Canary { system, flaw, .. }) in plan.goals.canaries.iter().enumerate() {
            let Some(finding) = findings.get(&index) else { continue };
            let known = flaws.iter().position(|stats| stats.system == *system && stats.flaw == *flaw);
            let at = known.unwrap_or_else(|| {
                let counted_as = plan.goals.variants.get(flaw).cloned();
                flaws.push(Self {
                    system: system.clone(),
                    flaw: flaw.clone(),
                    counted_as,
                    ..Self::default()
                });
                flaws.len() - 1
            });
            flaws[at].add(finding);
        }
        flaws
    }

    /// Number of different ones among `flaws`, and how many of these were caught.
    pub(crate) fn count<'a>(flaws: impl IntoIterator<Item = &'a Self>) -> FlawCount {
        let different: Vec<&Self> = flaws.into_iter().filter(|stats| stats.counted_as.is_none()).collect();
        FlawCount { all: different.len(), caught: different.iter().filter(|stats| stats.is_caught()).count() }
    }

    fn add(&mut self, finding: &Finding) {
        self.searches += 1;
        match finding {
            Finding::Found { runs, clients } => {
                self.found.add(*runs);
                clients.iter().for_each(|runs| self.seen_by_clients.add(*runs));
            }
            Finding::Missed => {}
            Finding::Failed(reason) => _ = self.failure.get_or_insert_with(|| reason.clone()),
        }
    }

    /// Whether every search found it.
    pub(crate) fn is_caught(&self) -> bool {
        self.found.number() == self.searches
    }

    /// Orders flaws by how hard they are for clients to see, the hardest first.
    pub(crate) fn ease(&self) -> impl Ord + use<> {
        let clients = &self.seen_by_clients;
        (clients.number(), Reverse(clients.median()), Reverse(self.found.median()))
    }
}

impl Runs {
    fn add(&mut self, runs: u64) {
        self.0.insert(self.0.partition_point(|other| *other < runs), runs);
    }

    pub(crate) fn number(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn median(&self) -> Option<u64> {
        self.0.get(self.0.len() / 2).copied()
    }
}

impl fmt::Display for Runs {
    /// The median, and the most in parentheses.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.median(), self.0.last()) {
            (Some(median), Some(most)) => write!(f, "{median} ({most})"),
            _ => f.write_str("-"),
        }
    }
}

impl fmt::Display for FlawStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.failure, &self.found.0[..]) {
            (Some(reason), _) => f.write_str(reason),
            (None, []) => f.write_str("NOT FOUND"),
            (None, [runs]) if self.searches == 1 => write!(f, "found in run {runs}"),
            (None, found) => write!(f, "found by {} of {} searches", found.len(), self.searches),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stats(findings: &[Finding]) -> FlawStats {
        let mut stats = FlawStats::default();
        findings.iter().for_each(|finding| stats.add(finding));
        stats
    }

    #[test]
    fn a_bug_is_caught_if_every_search_found_it() {
        let found = |runs, clients| Finding::Found { runs, clients };
        let caught = stats(&[found(9, None), found(1, Some(4)), found(3, Some(5))]);
        assert!(caught.is_caught());
        assert_eq!(caught.found.to_string(), "3 (9)");
        assert_eq!(caught.seen_by_clients.to_string(), "5 (5)");
        let missed = stats(&[found(9, None), Finding::Missed]);
        assert!(!missed.is_caught());
        assert_eq!(missed.to_string(), "found by 1 of 2 searches");
        assert!(missed.ease() < caught.ease(), "clients never saw it, so it comes first");
    }
}
