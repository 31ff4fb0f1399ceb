//! Verdicts and the anomalies that prove them. Of several verdicts, the worst counts: invalid, then unknown, then valid.

mod kind;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::journal::Index;
use crate::plain;

pub use kind::{AnomalyKind, Meaning};

/// The result of a check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// No violation was found, and everything was checked.
    Valid,
    /// It could not be decided; the sentence says what was not checked, and why.
    Unknown(String),
    /// The anomalies prove a violation; there is at least one.
    Invalid(Vec<Anomaly>),
}

/// A violation of what the system promises.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Anomaly {
    pub kind: AnomalyKind,
    /// The name of the object.
    pub key: Option<String>,
    /// The numbers of the events that called the operations which prove it.
    pub ops: Vec<Index>,
    /// What is wrong, in one sentence.
    pub sentence: String,
    /// When it happened, if no operations show that: nanoseconds since the load began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_ns: Option<u64>,
}

impl Anomaly {
    /// How far it is from the cause. Copies that are seen to differ only at the end of a run are a consequence of all other anomalies.
    #[must_use]
    pub fn distance(&self) -> impl Ord + Copy + use<> {
        let is_late = self.kind == AnomalyKind::DivergentState && self.at_ns.is_none();
        (is_late, self.kind.meaning().depth)
    }
}

impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.key {
            Some(key) => write!(f, "{} on key {}: {}", self.kind, plain(key), self.sentence),
            None => write!(f, "{}: {}", self.kind, self.sentence),
        }
    }
}

impl Verdict {
    /// The worse of two verdicts, with all anomalies.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Invalid(mut mine), Self::Invalid(theirs)) => {
                mine.extend(theirs);
                Self::Invalid(mine)
            }
            (Self::Invalid(evidence), _) | (_, Self::Invalid(evidence)) => Self::Invalid(evidence),
            (Self::Unknown(mine), Self::Unknown(theirs)) => Self::Unknown(format!("{mine}; {theirs}")),
            (Self::Unknown(reason), Self::Valid) | (Self::Valid, Self::Unknown(reason)) => {
                Self::Unknown(reason)
            }
            (Self::Valid, Self::Valid) => Self::Valid,
        }
    }

    /// `valid`, `unknown` or `invalid`.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Valid => "valid",
            Self::Unknown(_) => "unknown",
            Self::Invalid(_) => "invalid",
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn anomaly(sentence: &str) -> Anomaly {
        let key = Some("k1".to_owned());
        let ops = vec![Index(3)];
        let sentence = sentence.to_owned();
        Anomaly { kind: AnomalyKind::StaleRead, key, ops, sentence, at_ns: None }
    }

    #[test]
    fn the_worse_verdict_holds_and_evidence_is_kept() {
        let unknown = || Verdict::Unknown("why".to_owned());
        let invalid = |sentence| Verdict::Invalid(vec![anomaly(sentence)]);
        assert_eq!(Verdict::Valid.and(Verdict::Valid), Verdict::Valid);
        assert_eq!(Verdict::Valid.and(unknown()), unknown());
        assert_eq!(unknown().and(unknown()), Verdict::Unknown("why; why".to_owned()));
        assert_eq!(unknown().and(invalid("a")), invalid("a"));
        assert_eq!(invalid("a").and(Verdict::Valid), invalid("a"));
        assert_eq!(invalid("a").and(invalid("b")), Verdict::Invalid(vec![anomaly("a"), anomaly("b")]));
    }

    #[test]
    fn kinds_have_one_name_in_files_and_on_screens() {
        let written = serde_json::to_value(anomaly("it is old")).unwrap();
        assert_eq!(written["kind"], AnomalyKind::StaleRead.name());
        assert_eq!(written["ops"], serde_json::json!([3]));
        assert_eq!(anomaly("it is old").to_string(), "stale-read on key k1: it is old");
        for name in
            ["lost-append", "duplicate-append", "phantom", "reordered", "resurrected", "partly-applied"]
        {
            let kind: AnomalyKind = serde_json::from_value(name.into()).unwrap();
            assert_eq!(kind.name(), name);
        }
    }
}
