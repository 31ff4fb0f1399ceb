//! Views do not change again and again while there is no fault (I16).

use std::collections::BTreeMap;

use contract::log_checker::RunFacts;
use histories::{Anomaly, AnomalyKind};

use super::{anomaly, time};

/// Number of view changes that may follow the end of the last fault.
const VIEWS_AFTER_FAULTS_MAX: u64 = 4;

/// Maximum number of further view changes per second without a fault.
const VIEWS_PER_SECOND_MAX: u64 = 2;

/// A stalled message looks like the death of a node, which may leave the view and join again.
const VIEWS_PER_STALL_MAX: u64 = 2;

/// Maximum number of views to remember; the latest ones are kept. It is far more than may start without a fault.
const VIEWS_MAX: usize = 1 << 16;

/// When each view started.
#[derive(Debug, Clone)]
pub(super) struct ViewChanges<V> {
    /// What the protocol calls several of them: `views`.
    nouns: &'static str,
    /// Number of views that a node may try one after another until it finds the leader.
    attempts: u64,
    started: BTreeMap<V, u64>,
}

impl<V: Ord> ViewChanges<V> {
    pub(super) const fn new(nouns: &'static str, attempts: u64) -> Self {
        Self { nouns, attempts, started: BTreeMap::new() }
    }

    /// `view` started at `t`, unless it had started before.
    pub(super) fn start(&mut self, t: u64, view: V) {
        self.started.entry(view).or_insert(t);
        if VIEWS_MAX < self.started.len() {
            self.started.pop_first();
        }
    }

    pub(super) fn count(&self) -> u64 {
        self.started.len() as u64
    }

    /// Whether too many views started after the last fault had ended.
    pub(super) fn conclude(&self, run_facts: &RunFacts<'_>) -> Option<Anomaly> {
        let quiet = run_facts.quiet?;
        let from = run_facts.began_ns + quiet.from.0;
        let to = run_facts.began_ns + quiet.to.0;
        let count = self.started.values().filter(|t| (from..to).contains(*t)).count() as u64;
        let seconds = (to - from) / 1_000_000_000;
        let stalls = run_facts.traffic.as_ref().map_or(0, |traffic| traffic.stalls);
        let max = VIEWS_AFTER_FAULTS_MAX
            + self.attempts
            + seconds * VIEWS_PER_SECOND_MAX
            + stalls * VIEWS_PER_STALL_MAX;
        (max < count).then(|| {
            let nouns = self.nouns;
            let from = time(from, run_facts);
            let to = time(to, run_facts);
            let sentence = format!(
                "{count} {nouns} started between {from} and {to} although there was no fault; at most {max} are normal"
            );
            anomaly(AnomalyKind::ViewChurn, sentence)
        })
    }
}
