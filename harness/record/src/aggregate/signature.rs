//! The signature of a failing run: its system, and the kind of anomaly that is nearest to the cause.
//!
//! Runs that fail because of one bug show many sets of anomalies, and few signatures.

mod migrate;

use std::collections::BTreeSet;
use std::fmt;

use histories::AnomalyKind;
use serde::{Deserialize, Serialize};

use crate::results::Results;

/// `pb/stale-read`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Signature(#[serde(deserialize_with = "migrate::renamed")] String);

impl Signature {
    /// The signature of the run with these `results`; `None` if it is valid.
    pub fn of(results: &Results) -> Option<Self> {
        let cause = results.cause?;
        let innermost = results.anomalies.iter().min_by_key(|anomaly| anomaly.distance());
        let failure = innermost.map_or_else(|| cause.into(), |anomaly| symptom(anomaly.kind));
        Some(Self::new(&results.system, failure))
    }

    /// What the run with these `results` would have as signature if it showed only one of its anomalies, for each of them.
    pub fn all_of(results: &Results) -> BTreeSet<Self> {
        let kinds = results.anomalies.iter().map(|anomaly| anomaly.kind);
        kinds.map(|kind| Self::of_kind(&results.system, kind)).collect()
    }

    /// The signature of a run of `system` with only this kind of anomaly.
    pub fn of_kind(system: &str, kind: AnomalyKind) -> Self {
        Self::new(system, symptom(kind))
    }

    /// The system that failed.
    pub fn system(&self) -> &str {
        self.0.rsplit_once('/').map_or("", |(system, _)| system)
    }

    /// How the run failed, without the system: `stale-read`.
    pub fn failure(&self) -> &str {
        self.0.rsplit('/').next().unwrap_or_default()
    }

    /// The same as a clause: `a read returned an old value (stale-read)`.
    pub fn in_words(&self) -> String {
        let name = self.failure();
        match AnomalyKind::ALL.iter().find(|kind| kind.name() == name) {
            Some(kind) => format!("{} ({name})", kind.meaning().headline.to_lowercase()),
            None => format!("nothing was decided ({name})"),
        }
    }

    /// The signature of what failed in this way.
    pub fn new(system: &str, failure: &str) -> Self {
        Self(format!("{system}/{failure}"))
    }
}

/// The name of this kind in a signature. Of reads from an old state, some runs show the answer of the node and some only the client's read.
const fn symptom(kind: AnomalyKind) -> &'static str {
    match kind {
        AnomalyKind::StaleAnswer => AnomalyKind::StaleRead.name(),
        _ => kind.name(),
    }
}

impl fmt::Display for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn signature(kinds: &[AnomalyKind]) -> String {
        Signature::of(&Results::showing(kinds)).unwrap().to_string()
    }

    #[test]
    fn a_node_that_answers_from_an_old_state_has_the_signature_of_the_read_that_shows_it() {
        assert_eq!(signature(&[AnomalyKind::StaleAnswer]), signature(&[AnomalyKind::StaleRead]));
    }

    #[test]
    fn a_signature_reads_as_a_clause() {
        let in_words = |failure| Signature::new("kv", failure).in_words();
        assert_eq!(in_words("departed"), "a node stopped unexpectedly (departed)");
        assert_eq!(in_words("vacuous"), "nothing was decided (vacuous)");
    }

    #[test]
    fn the_kind_nearest_to_the_cause_is_the_signature() {
        assert_eq!(signature(&[AnomalyKind::LostAppend, AnomalyKind::Hole]), "vr/hole");
    }
}
