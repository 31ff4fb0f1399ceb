//! How a run failed. Used to decide whether another run fails in the same way.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use histories::AnomalyKind;

use crate::Moment;
use crate::aggregate::symptoms::Symptoms;
use crate::results::{Cause, Results};

/// How a run failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    pub cause: Cause,
    /// Kinds of the anomalies. If clients saw any, only those that clients saw.
    pub kinds: BTreeSet<AnomalyKind>,
}

impl Failure {
    /// How the run with these `results` failed. `None` if it is valid.
    pub fn of(results: &Results) -> Option<Self> {
        let all = kinds(results);
        let seen: BTreeSet<AnomalyKind> = all.iter().copied().filter(|kind| !kind.is_inside()).collect();
        let kinds = if seen.is_empty() { all } else { seen };
        results.cause.map(|cause| Self { cause, kinds })
    }

    /// Whether the run with these `results` failed in the same way: for the same cause, with an anomaly of the same kind. It may show others,
    /// too.
    pub fn is_that_of(&self, results: &Results) -> bool {
        let shown = kinds(results);
        let is_bare = self.kinds.is_empty() && shown.is_empty();
        results.cause == Some(self.cause) && (is_bare || !self.kinds.is_disjoint(&shown))
    }

    /// Whether the run with these `results` has one of its anomalies, with the same details as the `original` run.
    pub fn recurs_in(&self, original: &Symptoms, results: &Results) -> bool {
        if self.kinds.is_empty() {
            return self.is_that_of(results);
        }
        let symptoms = Symptoms::of(results);
        self.kinds.iter().any(|kind| original.recurs_in(*kind, &symptoms))
    }

    /// When it first showed in the run with these `results`. Only a story has the times of anomalies that operations prove.
    pub fn shown_in(&self, results: &Results) -> Option<Duration> {
        let anomalies =
            results.anomalies.iter().map(|anomaly| (anomaly.kind, anomaly.at_ns.map(Moment::after_begin)));
        let findings = results.story.iter().flat_map(|story| &story.findings);
        let all = anomalies.chain(findings.map(|finding| (finding.kind, finding.at)));
        let Moment(ns) = all.filter(|(kind, _)| self.kinds.contains(kind)).filter_map(|(_, at)| at).min()?;
        Some(Duration::from_nanos(ns.max(0).unsigned_abs()))
    }
}

fn kinds(results: &Results) -> BTreeSet<AnomalyKind> {
    results.anomalies.iter().map(|anomaly| anomaly.kind).collect()
}

impl fmt::Display for Failure {
    /// `violation: lost-append, stale-read`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.cause)?;
        for (index, kind) in self.kinds.iter().enumerate() {
            write!(f, "{}{kind}", if index == 0 { ": " } else { ", " })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_that_clients_see_as_well_is_the_same() {
        let inside = Results::showing(&[AnomalyKind::ViewRegressed]);
        let seen = Results::showing(&[AnomalyKind::ViewRegressed, AnomalyKind::LostAppend]);
        let is_same = |one, other| Failure::of(one).expect("it failed").is_that_of(other);
        assert!(is_same(&inside, &seen));
        assert!(!is_same(&seen, &inside), "what clients saw must be seen again");
    }
}
