//! Defects of histories.

use std::fmt;

use crate::journal::{FORMAT, Index};
use crate::model::Mismatch;
use crate::op::{Function, Process};
use crate::values::one_line;

/// The error for a file that is not a usable history.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct HistoryError {
    /// The name of the file as given by the caller.
    pub file: String,
    /// The line, counted from 1; `None` if the problem concerns the whole file.
    pub line: Option<u64>,
    #[source]
    pub defect: Defect,
}

impl fmt::Display for HistoryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { file, line, defect } = self;
        match line {
            Some(line) => write!(f, "{file} line {line}: {defect}"),
            None => write!(f, "{file}: {defect}"),
        }
    }
}

/// A defect of a history.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Defect {
    #[error("failed to read: {0}")]
    Unreadable(String),
    #[error("{0}")]
    Syntax(String),
    #[error("longer than {0} bytes")]
    LineTooLong(u64),
    #[error("{}", unknown_version(.0))]
    UnknownVersion(String),
    #[error("unknown type `{}`; known are invoke, ok, fail, info", one_line(.0))]
    UnknownType(String),
    #[error("unknown function `{}`; known are {known}", one_line(.0), known = known_functions())]
    UnknownFunction(String),
    /// No reader reports it: fields that are not known are accepted.
    #[error("unknown field `{}`", one_line(.0))]
    UnknownField(String),
    #[error("the field `{0}` is missing")]
    MissingField(&'static str),
    /// A required field is missing, and there are fields that could be meant.
    #[error("the field `{missing}` is missing; unknown are `{}`", one_line(unknown))]
    RenamedField { missing: &'static str, unknown: String },
    #[error("the field `{field}` must be {expected}")]
    BadField { field: &'static str, expected: &'static str },
    #[error("completion of process {0} without its invocation")]
    NotInvoked(Process),
    /// A process called an operation before the previous one had ended.
    #[error("second invocation of process {process}, which still waits for its {f} of line {line}")]
    Busy {
        process: Process,
        f: Function,
        /// The line of the invocation.
        line: u64,
    },
    /// A completion of another operation than the process had called.
    #[error("process {process} completes a {completed} but invoked a {invoked} in line {line}")]
    OtherOperation {
        process: Process,
        /// The operation that ended, with its key.
        completed: String,
        /// The operation that was called, with its key.
        invoked: String,
        /// The line of the invocation.
        line: u64,
    },
    #[error("time runs backwards, from {before} to {after}")]
    Backwards {
        /// In nanoseconds.
        before: u64,
        after: u64,
    },
    #[error("the index {after} follows {before}", before = before.0, after = after.0)]
    IndexBackwards { before: Index, after: Index },
    #[error(transparent)]
    OtherModel(Mismatch),
    #[error("more than {0} events")]
    TooLong(u64),
}

impl Defect {
    /// Adds the names of the `unknown` fields if a required one is missing: it may have another name there.
    pub(crate) fn with_unknown_fields<'a>(self, unknown: impl Iterator<Item = &'a str>) -> Self {
        let Self::MissingField(missing) = self else { return self };
        let unknown = unknown.collect::<Vec<_>>().join("`, `");
        if unknown.is_empty() { self } else { Self::RenamedField { missing, unknown } }
    }
}

fn unknown_version(version: &str) -> String {
    match version.parse::<u32>() {
        Ok(newer) if FORMAT < newer => {
            format!(
                "a newer version of this program wrote it, in format {newer}; this one reads format {FORMAT}"
            )
        }
        _ => {
            format!("format version {} is not known; this program reads version {FORMAT}", one_line(version))
        }
    }
}

fn known_functions() -> String {
    Function::ALL.map(Function::name).join(", ")
}

/// Something that was ignored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    /// The name of the file as given by the caller.
    pub file: String,
    /// The line, counted from 1.
    pub line: u64,
    /// What was ignored, and what was done.
    pub text: String,
}

/// How the warning about an incomplete last event ends.
pub(crate) const TORN: &str = "is torn; everything before it is used";

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} line {}: {}", self.file, self.line, self.text)
    }
}
