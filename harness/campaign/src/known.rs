//! Failures that are known already.

use std::collections::BTreeSet;

use histories::AnomalyKind;
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use record::aggregate::identity::{Identity, IdentitySet, RANDOM_WORD, split_place, with_place};
use record::aggregate::signature::Signature;
use record::text::wording;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use trials::config::settings::SettingsError;

use crate::plan::Cell;

/// A failure that is known, and does not make the campaign fail until a date.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Known {
    /// Covers every finding with this symptom. An entry has either this or `finding`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signature: Option<Signature>,
    /// The name of the only finding that the entry covers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finding: Option<String>,
    /// Which alarm, exit, assertion, test command, invariant or rule, as a summary gives it. Without it, the entry covers all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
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

    /// Adds the failures that it covers to `known`. An alarm may be given with its numbers and punctuation, unless
    /// it has a random word.
    pub(crate) fn add_to(&self, known: &mut IdentitySet) {
        let Some(signature) = &self.signature else { return };
        let identity = |detail| Identity { signature: signature.clone(), detail: Some(detail) };
        match &self.detail {
            Some(detail)
                if signature.failure() == AnomalyKind::Alarm.name() && !detail.contains(RANDOM_WORD) =>
            {
                let (words, place) = split_place(detail);
                known.identities.insert(identity(with_place(wording(words), place)))
            }
            Some(detail) => known.identities.insert(identity(detail.clone())),
            None => known.signatures.insert(signature.clone()),
        };
    }

    /// The name of its finding, which may be written after the system and a slash.
    pub(crate) fn finding_name(&self) -> Option<&str> {
        self.finding.as_deref()?.rsplit('/').next()
    }

    /// Whether it covers this failure.
    pub(crate) fn covers(&self, identity: &Identity) -> bool {
        let mut known = IdentitySet::default();
        self.add_to(&mut known);
        known.contains(identity)
    }

    /// Checks that the signature names at most one of the systems of `cells`. Manifests in different directories can have the same name.
    pub(crate) fn check(&self, cells: &[Cell]) -> Result<(), SettingsError> {
        let signature = match (&self.signature, &self.finding, &self.detail) {
            (Some(signature), None, _) => signature,
            (None, Some(_), None) => return Ok(()),
            _ => {
                return Err(SettingsError::new(
                    "finding",
                    &"an entry of `known` needs either `finding`, or `signature` and perhaps `detail`",
                ));
            }
        };
        let named = cells.iter().filter(|cell| cell.system == signature.system());
        let systems: BTreeSet<String> = named.map(|cell| cell.settings.system.to_string()).collect();
        if systems.len() <= 1 {
            return Ok(());
        }
        let systems = Vec::from_iter(systems).join(" and ");
        let reason = format!("{signature} would excuse {systems}; give the manifests different names");
        Err(SettingsError::new("signature", &reason))
    }
}

/// TOML has dates with and without quotes.
fn read_date<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Date, D::Error> {
    let text = match toml::Value::deserialize(deserializer)? {
        toml::Value::String(text) => text,
        date => date.to_string(),
    };
    text.parse().map_err(|_| serde::de::Error::custom(format!("{text:?} is not a date such as 2027-01-31")))
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
fn write_date<S: Serializer>(date: &Date, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(date)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_needs_no_quotes() {
        let known: Known = toml::from_str("finding = 'a'\nuntil = 2099-01-31").unwrap();
        assert_eq!(known.until.to_string(), "2099-01-31");
    }

    #[test]
    fn a_signature_of_an_earlier_version_keeps_its_effect() {
        let check = |written: &str, current: &str| {
            let known: Known = toml::from_str(&format!("signature = \"{written}\"\nuntil = \"2099-01-31\""))
                .expect("it is whole");
            assert_eq!(known.signature.unwrap().to_string(), current);
        };
        check("vr/stale-answer", "vr/stale-read");
        check("rsm/two-holders", "rsm/mutual-exclusion");
        check("pb/lost-append", "pb/lost-append");
    }
}
