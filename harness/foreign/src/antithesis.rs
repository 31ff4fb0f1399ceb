//! The lines that an Antithesis SDK writes to its local output file.
//!
//! An SDK declares the assertions that it knows of, and then writes the first true and the first false evaluation of each in a process.
//! Its other lines, about its version, guidance and events, are skipped.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The environment variable that names the file.
pub(crate) const OUTPUT_VARIABLE: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";

/// The SDK for Python begins a line on standard output with this when the variable is set.
#[cfg(feature = "maelstrom")]
pub(crate) const BANNER: &str = "Assertion output will be sent to: ";

/// The longest message, location or details that are kept.
const TEXT_CHARS_MAX: usize = 500;

/// An assertion. As for Antithesis, calls with the same message are one assertion.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Assertion {
    pub kind: AssertionKind,
    pub message: String,
}

/// What an assertion demands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AssertionKind {
    /// It is evaluated, and is true each time.
    Always,
    /// It is true each time, if it is evaluated.
    AlwaysOrUnreachable,
    /// It is true at least once.
    Sometimes,
    Reachable,
    Unreachable,
}

/// What a line says about an assertion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evaluation {
    #[serde(flatten)]
    pub assertion: Assertion,
    pub outcome: Outcome,
    /// `src/raft.rs:12`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
    /// What the program added to a failure, as JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub details: Option<String>,
}

/// How an evaluation ended. Of several, the greatest decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The assertion exists, and was not evaluated.
    Declared,
    /// A `sometimes` was false.
    NotYet,
    Passed,
    Failed,
}

#[derive(Deserialize)]
struct Line {
    antithesis_assert: Option<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    assert_type: AssertType,
    must_hit: bool,
    hit: bool,
    condition: bool,
    message: String,
    #[serde(default)]
    location: Value,
    #[serde(default)]
    details: Value,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum AssertType {
    Always,
    Sometimes,
    Reachability,
}

/// The evaluations in `line`, and an error for the rest if that is malformed. Some SDKs write the newline separately, so threads can put
/// several objects on one line.
pub(crate) fn parse(line: &str) -> impl Iterator<Item = serde_json::Result<Evaluation>> {
    let lines = serde_json::Deserializer::from_str(line).into_iter::<Line>();
    lines.filter_map(|line| line.map(|line| line.antithesis_assert.map(Entry::evaluation)).transpose())
}

impl Entry {
    fn evaluation(self) -> Evaluation {
        let kind = self.kind();
        let outcome = self.outcome();
        let file = self.location["file"].as_str().filter(|file| !file.is_empty());
        let location = file.map(|file| match self.location["begin_line"].as_u64() {
            Some(line) => format!("{}:{line}", shortened(file)),
            None => shortened(file),
        });
        let has_details =
            !self.details.is_null() && self.details.as_object().is_none_or(|fields| !fields.is_empty());
        let details =
            (outcome == Outcome::Failed && has_details).then(|| shortened(&self.details.to_string()));
        Evaluation {
            assertion: Assertion { kind, message: shortened(&self.message) },
            outcome,
            location,
            details,
        }
    }

    const fn kind(&self) -> AssertionKind {
        match (self.assert_type, self.must_hit) {
            (AssertType::Always, true) => AssertionKind::Always,
            (AssertType::Always, false) => AssertionKind::AlwaysOrUnreachable,
            (AssertType::Sometimes, _) => AssertionKind::Sometimes,
            (AssertType::Reachability, true) => AssertionKind::Reachable,
            (AssertType::Reachability, false) => AssertionKind::Unreachable,
        }
    }

    const fn outcome(&self) -> Outcome {
        if !self.hit {
            return Outcome::Declared;
        }
        match (self.kind(), self.condition) {
            (AssertionKind::Unreachable, _)
            | (AssertionKind::Always | AssertionKind::AlwaysOrUnreachable, false) => Outcome::Failed,
            (AssertionKind::Sometimes, false) => Outcome::NotYet,
            (AssertionKind::Reachable, _)
            | (AssertionKind::Always | AssertionKind::AlwaysOrUnreachable | AssertionKind::Sometimes, true) => {
                Outcome::Passed
            }
        }
    }
}

fn shortened(text: &str) -> String {
    text.chars().take(TEXT_CHARS_MAX).collect()
}

impl fmt::Display for Assertion {
    /// `always: the log has no holes`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            AssertionKind::Always => "always",
            AssertionKind::AlwaysOrUnreachable => "always or unreachable",
            AssertionKind::Sometimes => "sometimes",
            AssertionKind::Reachable => "reachable",
            AssertionKind::Unreachable => "unreachable",
        };
        write!(f, "{kind}: {}", self.message)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;
    use serde_json::json;

    use super::*;

    /// A line as the SDKs write it. Without a `condition`, it declares the assertion.
    pub(crate) fn line(kind: AssertionKind, message: &str, condition: Option<bool>) -> String {
        let (assert_type, must_hit) = match kind {
            AssertionKind::Always => ("always", true),
            AssertionKind::AlwaysOrUnreachable => ("always", false),
            AssertionKind::Sometimes => ("sometimes", true),
            AssertionKind::Reachable => ("reachability", true),
            AssertionKind::Unreachable => ("reachability", false),
        };
        let entry = json!({
            "assert_type": assert_type, "must_hit": must_hit, "id": message, "message": message,
            "hit": condition.is_some(), "condition": condition.unwrap_or(false),
            "location": {"file": "log.rs", "begin_line": 12}, "details": {"index": 7},
        });
        json!({ "antithesis_assert": entry }).to_string()
    }

    #[test]
    fn other_lines_of_an_sdk_are_skipped_and_two_objects_may_share_a_line() {
        let assertion = line(AssertionKind::Always, "a", Some(true));
        let text = format!(r#"{{"antithesis_sdk": {{"sdk_version": "0.4.0"}}}}{assertion}{assertion}"#);
        assert_eq!(parse(&text).map(Result::unwrap).count(), 2);
        assert!(parse(r#"{"antithesis_assert": {"hit": true}}"#).all(|parsed| parsed.is_err()));
    }

    #[test]
    fn a_damaged_line_is_refused_or_read_without_a_panic() {
        let whole = line(AssertionKind::Always, "é", Some(false)).into_bytes();
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        for _ in 0..2_000 {
            let mut damaged = whole.clone();
            damaged[rng.random_range(0..whole.len())] = rng.random();
            assert!(parse(&String::from_utf8_lossy(&damaged)).count() <= 2);
            let cut = String::from_utf8_lossy(&whole[..rng.random_range(0..whole.len())]).into_owned();
            assert!(parse(&cut).all(|parsed| parsed.is_err()), "{cut}");
        }
    }
}
