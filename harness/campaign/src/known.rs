//! Failures that are known already.

use std::borrow::Cow;
use std::collections::BTreeSet;

use histories::{Anomaly, AnomalyKind};
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use record::aggregate::signature::Signature;
use record::results::Results;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A failure that is known, and does not make the campaign fail until a date.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Known {
    #[serde(deserialize_with = "read_signature")]
    pub signature: Signature,
    /// The issue about it.
    pub issue: Option<String>,
    /// The last day on which it does not count as a failure.
    #[serde(serialize_with = "write_date", deserialize_with = "read_date")]
    pub until: Date,
}

impl Known {
    /// Whether its last day has passed.
    pub(crate) fn is_over(&self) -> bool {
        self.until < Timestamp::now().to_zoned(TimeZone::UTC).date()
    }
}

/// The `results` by which a run counts. If its signature is `known`, and it has anomalies that no known one explains, only these remain.
pub(crate) fn beyond<'a>(known: &[Signature], results: &'a Results) -> Cow<'a, Results> {
    if !Signature::of(results).is_some_and(|signature| known.contains(&signature)) {
        return Cow::Borrowed(results);
    }
    let kinds: BTreeSet<AnomalyKind> = results.anomalies.iter().map(|anomaly| anomaly.kind).collect();
    let is_known = |kind: &AnomalyKind| known.contains(&Signature::of_kind(&results.system, *kind));
    let causes: Vec<AnomalyKind> = kinds.into_iter().filter(is_known).collect();
    let is_new = |anomaly: &&Anomaly| !causes.iter().any(|cause| explains(*cause, anomaly.kind));
    let anomalies: Vec<Anomaly> = results.anomalies.iter().filter(is_new).cloned().collect();
    let Some(first) = anomalies.iter().min_by_key(|anomaly| anomaly.distance()) else {
        return Cow::Borrowed(results);
    };
    let reason = Some(format!("in addition to a known failure: {}", first.sentence));
    Cow::Owned(Results { anomalies, reason, story: None, ..results.clone() })
}

/// Whether an anomaly of the `other` kind is to be expected in a run with this `cause`. An oracle names a broken rule of the protocol, from
/// which anything can follow. An alarm or a wrong answer is only a symptom, and another symptom may have another cause.
fn explains(cause: AnomalyKind, other: AnomalyKind) -> bool {
    match cause {
        AnomalyKind::Alarm => other == cause,
        AnomalyKind::Departed => other == cause || other == AnomalyKind::Unavailable,
        _ => other == cause || cause.is_inside(),
    }
}

fn read_signature<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Signature, D::Error> {
    Signature::deserialize(deserializer).map(Signature::renamed)
}

fn read_date<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Date, D::Error> {
    let text = String::deserialize(deserializer)?;
    text.parse().map_err(|_| serde::de::Error::custom(format!("{text:?} is not a date such as 2027-01-31")))
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
fn write_date<S: Serializer>(date: &Date, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(date)
}

#[cfg(test)]
mod tests {
    use histories::AnomalyKind::{Alarm, Hole, LostAppend, StaleRead};
    use record::results::Cause;

    use super::*;

    #[test]
    fn a_known_anomaly_hides_no_other_that_it_does_not_explain() {
        let check = |known: &[&str], kinds: &[AnomalyKind], expected: &str| {
            let known: Vec<Signature> = known.iter().map(|kind| Signature::new("kv", kind)).collect();
            let anomaly =
                |&kind| Anomaly { kind, key: None, ops: Vec::new(), sentence: String::new(), at_ns: None };
            let anomalies = kinds.iter().map(anomaly).collect();
            let results = Results {
                system: "kv".to_owned(),
                cause: Some(Cause::Violation),
                anomalies,
                ..Results::default()
            };
            assert_eq!(
                Signature::of(&beyond(&known, &results)),
                Some(Signature::new("kv", expected)),
                "{kinds:?}"
            );
        };
        check(&["stale-read"], &[StaleRead, StaleRead], "stale-read");
        check(&["stale-read"], &[StaleRead, Alarm], "alarm");
        check(&["alarm"], &[StaleRead, Alarm], "stale-read");
        check(&["stale-read"], &[StaleRead, LostAppend], "lost-append");
        check(&["lost-append"], &[StaleRead, LostAppend], "stale-read");
        check(&["stale-read", "lost-append"], &[StaleRead, LostAppend, Alarm], "alarm");
        check(&["hole"], &[Hole, LostAppend], "hole");
    }

    #[test]
    fn a_signature_of_an_earlier_version_keeps_its_effect() {
        let check = |written: &str, current: &str| {
            let known: Known = toml::from_str(&format!("signature = \"{written}\"\nuntil = \"2099-01-31\""))
                .expect("it is whole");
            assert_eq!(known.signature.to_string(), current);
        };
        check("vr/stale-answer", "vr/stale-read");
        check("rsm/two-holders", "rsm/mutual-exclusion");
        check("pb/lost-append", "pb/lost-append");
    }
}
