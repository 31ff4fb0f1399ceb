//! An invariant of a manifest or an assertion of a program, and what a run showed about it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Gap;

/// What a run showed about an invariant or an assertion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Property {
    pub kind: PropertyKind,
    /// What it says, such as `term never decreases`. It is the same in every run.
    pub name: String,
    pub status: PropertyStatus,
    /// What the status rests on, such as `12 comparisons`.
    pub detail: String,
    #[serde(default, skip_serializing_if = "Unobserved::is_no")]
    pub unobserved: Unobserved,
}

/// Whether a check had no input at all: no node reported the values of an invariant, or reached an `always` assertion.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unobserved {
    #[default]
    No,
    /// The manifest allows that.
    Allowed,
    /// The verdict cannot be valid, unless another of its runs has observed it.
    Forbidden,
}

/// Where a property is stated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PropertyKind {
    /// In the manifest.
    Invariant,
    /// In the program, with an Antithesis SDK.
    Assertion,
    /// A test command, which must exit with 0.
    Command,
    /// A pattern of `must-log`, which some node must print.
    LogLine,
}

/// Whether a property held. The worst comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PropertyStatus {
    Violated,
    NotExercised,
    Held,
}

impl Unobserved {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    const fn is_no(&self) -> bool {
        matches!(self, Self::No)
    }
}

impl Property {
    /// Its name in lists of what was not exercised: ``invariant `term never decreases` ``.
    pub fn situation(&self) -> String {
        format!("{} `{}`", self.kind, self.name)
    }

    /// `None` if it was exercised.
    pub fn gap(&self) -> Option<Gap> {
        (self.status == PropertyStatus::NotExercised)
            .then(|| Gap::minor(self.situation()).because(&self.detail))
    }

    /// The gap that it leaves in a run that has a verdict of its own.
    pub fn gap_in_single_run(&self) -> Option<Gap> {
        Some(Gap { essential: self.unobserved == Unobserved::Forbidden, ..self.gap()? })
    }

    /// A line for each kind among `properties`: `invariants: 1 violated, 4 held`.
    pub fn summaries(properties: &[Self]) -> Vec<String> {
        let summary = |kind| {
            let mut statuses: Vec<PropertyStatus> =
                properties.iter().filter(|it| it.kind == kind).map(|it| it.status).collect();
            statuses.sort();
            let counts: Vec<String> =
                statuses.chunk_by(PartialEq::eq).map(|same| format!("{} {}", same.len(), same[0])).collect();
            (!counts.is_empty()).then(|| format!("{kind}s: {}", counts.join(", ")))
        };
        [PropertyKind::Command, PropertyKind::Invariant, PropertyKind::Assertion, PropertyKind::LogLine]
            .into_iter()
            .filter_map(summary)
            .collect()
    }
}

impl fmt::Display for PropertyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Invariant => "invariant",
            Self::Assertion => "assertion",
            Self::Command => "command",
            Self::LogLine => "log line",
        })
    }
}

impl fmt::Display for PropertyStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Violated => "violated",
            Self::NotExercised => "not exercised",
            Self::Held => "held",
        })
    }
}
