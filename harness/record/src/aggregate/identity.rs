//! The identity of a failure, by which excuses, series, branches, `replay`, `shrink` and `explain` tell it from others.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::aggregate::signature::Signature;

/// Stands in a detail for a word that differs in each run, such as the name of a temporary file. The word may
/// also be missing, because details leave out words with digits.
pub const RANDOM_WORD: &str = "<random>";

/// A system, a kind of anomaly, and what tells anomalies of that kind apart. It is the same in every run that shows the failure.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Identity {
    pub signature: Signature,
    /// The words of an alarm, the status and the error of an exit, or the name of an assertion, a test command, an invariant or a rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

/// Some failures, such as those that are excused or have been reported.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IdentitySet {
    /// It has all failures with these signatures, whatever their details.
    pub signatures: BTreeSet<Signature>,
    pub identities: BTreeSet<Identity>,
}

impl IdentitySet {
    /// Whether it has this failure.
    pub fn contains(&self, identity: &Identity) -> bool {
        self.signatures.contains(&identity.signature)
            || self.identities.iter().any(|own| own.matches(identity))
    }
}

impl From<Signature> for Identity {
    fn from(signature: Signature) -> Self {
        Self { signature, detail: None }
    }
}

impl Identity {
    /// Whether both are the same apart from their [`RANDOM_WORD`]s.
    pub fn matches(&self, other: &Self) -> bool {
        self.signature == other.signature && details_match(self.detail.as_deref(), other.detail.as_deref())
    }

    /// Without the system: `alarm "slow disk"`.
    pub fn failure(&self) -> String {
        let kind = self.signature.failure();
        self.detail.as_ref().map_or_else(|| kind.to_owned(), |detail| format!("{kind} {detail:?}"))
    }
}

pub(super) fn details_match(first: Option<&str>, second: Option<&str>) -> bool {
    first == second
        || first.zip(second).is_some_and(|(first, second)| fits(first, second) || fits(second, first))
}

fn fits(pattern: &str, detail: &str) -> bool {
    let mut words = detail.split(' ').peekable();
    let mut expected = pattern.split(' ').peekable();
    while let Some(word) = expected.next() {
        if word == RANDOM_WORD {
            words.next_if(|next| expected.peek() != Some(next) || *next == RANDOM_WORD);
        } else if words.next() != Some(word) {
            return false;
        }
    }
    words.next().is_none()
}

impl fmt::Display for Identity {
    /// `kv/alarm "slow disk"`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.signature.system(), self.failure())
    }
}
