//! A missing feature of the machine, and how to enable it.

use std::fmt;
use std::io;

use super::feature::Feature;
use super::remedy::{Machine, remedy};

/// A missing feature of the machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissingFeature {
    pub part: Feature,
    /// How trying it failed.
    pub why: String,
    /// How to enable it.
    pub remedy: String,
}

impl MissingFeature {
    /// `part`, which failed with `error`, and the remedy for this machine.
    pub(crate) fn of(part: Feature, error: &io::Error) -> Self {
        Self { part, why: error.to_string(), remedy: remedy(part, error, &Machine::read()) }
    }

    /// Three lines, which [`MissingFeature::parse`] reads back.
    pub(crate) fn format(&self) -> String {
        format!("{}\n{}\n{}\n", self.part.name(), self.why, self.remedy)
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines();
        let name = lines.next()?;
        let part = Feature::ALL.into_iter().find(|part| part.name() == name)?;
        Some(Self { part, why: lines.next()?.to_owned(), remedy: lines.next()?.to_owned() })
    }
}

impl fmt::Display for MissingFeature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "no {} here: {}; {}", self.part.name(), self.why, self.remedy)
    }
}
