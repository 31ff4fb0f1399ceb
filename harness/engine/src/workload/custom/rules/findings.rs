//! What one rule has found in a history.

use std::fmt::Display;

use histories::{Anomaly, Verdict};
use record::story::FINDINGS_PER_KIND_MAX;

#[derive(Debug, Default)]
pub(super) struct Findings {
    anomalies: Vec<Anomaly>,
    /// The first value that the rule cannot read, in a sentence.
    first_unreadable: Option<String>,
    unreadable: usize,
}

impl Findings {
    pub(super) fn violation(&mut self, anomaly: Anomaly) {
        if self.anomalies.len() < FINDINGS_PER_KIND_MAX {
            self.anomalies.push(anomaly);
        }
    }

    pub(super) fn unreadable(&mut self, sentence: impl Display) {
        self.first_unreadable.get_or_insert_with(|| sentence.to_string());
        self.unreadable += 1;
    }

    /// A value that the rule cannot read may hide a violation, so the verdict is at best unknown.
    pub(super) fn verdict(self, rule: &str) -> Verdict {
        if !self.anomalies.is_empty() {
            return Verdict::Invalid(self.anomalies);
        }
        match (self.first_unreadable, self.unreadable) {
            (None, _) => Verdict::Valid,
            (Some(first), 1) => Verdict::Unknown(format!("the rule `{rule}` cannot read a value: {first}")),
            (Some(first), count) => {
                Verdict::Unknown(format!("the rule `{rule}` cannot read {count} values, first this: {first}"))
            }
        }
    }
}
