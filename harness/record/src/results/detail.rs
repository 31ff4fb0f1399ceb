//! What tells anomalies of one kind apart, so that a campaign can excuse one and not the others.

use histories::{Anomaly, AnomalyKind};
use serde::{Deserialize, Serialize};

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
