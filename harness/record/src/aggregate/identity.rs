//! The identity of a failure, by which excuses, series, branches, `replay`, `shrink` and `explain` tell it from others.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::aggregate::signature::Signature;

/// Stands in a detail for a word that differs in each run, such as the name of a temporary file. The word may
/// also be missing, because details leave out words with digits.
pub const RANDOM_WORD: &str = "<random>";

/// Stands in a detail before the place of the failure: a function or a test.
const BEFORE_PLACE: &str = ", at: ";

/// A system, a kind of anomaly, and what tells anomalies of that kind apart. It is the same in every run that shows the failure.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Identity {
    pub signature: Signature,
    /// The words of an alarm, the status and the error of an exit, or the name of an assertion, a test command, an invariant or a rule.
    /// It ends with the place of the failure, if that is known.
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
    /// Whether both are the same apart from their [`RANDOM_WORD`]s. A detail without a place stands for every place.
    pub fn matches(&self, other: &Self) -> bool {
        self.signature == other.signature && details_match(self.detail.as_deref(), other.detail.as_deref())
    }

    /// Without the system: `alarm "slow disk"`.
    pub fn failure(&self) -> String {
        let kind = self.signature.failure();
        self.detail.as_ref().map_or_else(|| kind.to_owned(), |detail| format!("{kind} {detail:?}"))
    }
}

/// The detail of a failure with these `words` at this `place`.
pub fn with_place(words: String, place: Option<&str>) -> String {
    match place {
        Some(place) => format!("{words}{BEFORE_PLACE}{place}"),
        None => words,
    }
}

/// The words and the place of `detail`.
pub fn split_place(detail: &str) -> (&str, Option<&str>) {
    detail.split_once(BEFORE_PLACE).map_or((detail, None), |(words, place)| (words, Some(place)))
}

pub(super) fn details_match(first: Option<&str>, second: Option<&str>) -> bool {
    let Some((first, second)) = first.zip(second) else { return first == second };
    let (first, first_place) = split_place(first);
    let (second, second_place) = split_place(second);
    let is_same_place = first_place.zip(second_place).is_none_or(|(first, second)| first == second);
    is_same_place && (first == second || fits(first, second) || fits(second, first))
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
