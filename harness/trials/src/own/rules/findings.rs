//! What one rule has found in a history.

use std::fmt::Display;

use histories::{Anomaly, Verdict};

/// The most anomalies of one rule that are kept. Further ones are only counted.
const ANOMALIES_MAX: usize = 100;

#[derive(Debug, Default)]
pub(super) struct Findings {
    anomalies: Vec<Anomaly>,
    /// Anomalies beyond the limit.
    omitted: usize,
    /// The first value that the rule cannot read, in a sentence.
    first_unreadable: Option<String>,
    unreadable: usize,
}

impl Findings {
    pub(super) fn violation(&mut self, anomaly: Anomaly) {
        if self.anomalies.len() < ANOMALIES_MAX {
            self.anomalies.push(anomaly);
        } else {
            self.omitted += 1;
        }
    }

    pub(super) fn unreadable(&mut self, sentence: impl Display) {
        self.first_unreadable.get_or_insert_with(|| sentence.to_string());
        self.unreadable += 1;
    }

    /// A value that the rule cannot read may hide a violation, so the verdict is at best unknown.
    pub(super) fn verdict(mut self, rule: &str) -> Verdict {
        let violations = self.anomalies.len() + self.omitted;
        if let Some(first) = self.anomalies.first_mut() {
            if 0 < self.omitted {
                first.sentence += &format!("; the rule is broken {violations} times in all");
            }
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
