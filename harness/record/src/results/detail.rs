//! What a campaign needs to excuse a failure: what tells anomalies of one kind apart, and what the run is worth without them.
//!
//! Both are stored with the checkers, because [`Results`] is an exhaustive type of a stable API and gains no field.

use histories::{Anomaly, AnomalyKind};
use serde::{Deserialize, Serialize};

use super::{CheckerResult, ORACLES, Results, Undecided, VerdictKind};

/// An alarm, an assertion, an invariant or a rule that a run has shown or broken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnomalyDetail {
    pub kind: AnomalyKind,
    /// Its name or its words. They are the same in every run.
    pub detail: String,
    /// Its first occurrence in this run.
    pub sentence: String,
}

impl AnomalyDetail {
    pub fn of(anomaly: &Anomaly, detail: String) -> Self {
        Self { kind: anomaly.kind, detail, sentence: anomaly.sentence.clone() }
    }
}

impl Results {
    /// The alarms, assertions, invariants and rules among its anomalies.
    pub fn anomaly_details(&self) -> impl Iterator<Item = &AnomalyDetail> {
        self.checkers.iter().flat_map(|checker| &checker.details)
    }

    /// Adds the `details` of anomalies that the nodes' logs show.
    pub fn add_details_of_logs(&mut self, details: Vec<AnomalyDetail>) {
        if let Some(oracles) = self.checkers.iter_mut().find(|checker| checker.name == ORACLES) {
            oracles.details.extend(details);
        } else if !details.is_empty() {
            let name = ORACLES.to_owned();
            self.checkers.push(CheckerResult {
                name,
                verdict: VerdictKind::Invalid,
                details,
                ..CheckerResult::default()
            });
        }
    }

    /// Why an invalid run would be unknown without its anomalies.
    pub fn otherwise_unknown(&self) -> Option<&Undecided> {
        self.checkers.first()?.otherwise_unknown.as_ref()
    }

    /// Records why this invalid run would be unknown without its anomalies.
    pub fn note_otherwise_unknown(&mut self, undecided: Undecided) {
        if self.checkers.is_empty() {
            let name = "coverage".to_owned();
            self.checkers.push(CheckerResult {
                name,
                verdict: VerdictKind::Unknown,
                ..CheckerResult::default()
            });
        }
        self.checkers[0].otherwise_unknown = Some(undecided);
    }

    /// The same results without anomalies, for a run whose failure does not count.
    pub fn without_anomalies(mut self) -> Self {
        for checker in &mut self.checkers {
            checker.details.clear();
            checker.otherwise_unknown = None;
        }
        Self { anomalies: Vec::new(), story: None, ..self }
    }
}
