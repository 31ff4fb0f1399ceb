//! Judges recorded transactions. This crate keeps the names of earlier versions; the code is in [`histories`], whose [`histories::read`] and
//! [`histories::judge()`] also report what was assumed, and decide histories in which values repeat.

use std::fmt;
use std::io::{BufReader, Read};
use std::sync::Arc;

use histories::bank::{self, Invariant};
pub use histories::bank::{Accounts, Negative};
use histories::etcd::Reports;
pub use histories::etcd::Requests;
use histories::format::ReadOptions;
use histories::history::Defect;
use histories::recording::Content;
pub use histories::transactions::*;
use histories::{Function, HistoryError, Recording};

/// Why a history of transactions could not be read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadError {
    /// The line, counted from 1.
    pub line: usize,
    pub message: String,
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.message)
    }
}

impl std::error::Error for ReadError {}

impl From<HistoryError> for ReadError {
    fn from(error: HistoryError) -> Self {
        Self { line: error.line.unwrap_or(1) as usize, message: error.defect.to_string() }
    }
}

/// Whether the beginning of a file shows that it has transactions.
#[must_use]
pub fn recognises(head: &str) -> bool {
    beginning(head).is_some_and(|recording| has_transactions(&recording))
}

/// Whether the beginning of a file shows bank accounts: it has a transfer, or nothing but reads of balances.
#[must_use]
pub fn shows_accounts(head: &str) -> bool {
    beginning(head).is_some_and(|recording| recording.history().is_some_and(bank::is_bank))
}

/// Reads `text`, whatever its format is. `None` if it is not a history of transactions.
///
/// # Errors
/// When it is a history, but cannot be read to its end.
pub fn read(text: &str) -> Result<Option<History>, ReadError> {
    read_from(text.as_bytes())
}

/// Reads a file, whatever its format is. Of most formats, only a small part of the text is in memory at a time.
///
/// # Errors
/// As [`read`], and when `input` cannot be read.
pub fn read_from(input: impl Read) -> Result<Option<History>, ReadError> {
    let Some(recording) = whole(input)?.filter(has_transactions) else { return Ok(None) };
    match recording.content {
        Content::Operations(history) => match History::of(&history) {
            Ok(transactions) => Ok(Some(transactions)),
            Err(mismatch) => Err(ReadError { line: 1, message: mismatch.to_string() }),
        },
        Content::Sessions(sessions) => Ok(Some(Arc::unwrap_or_clone(sessions))),
        Content::Etcd(_) => Ok(None),
    }
}

/// Judges `text`. `None` if it is not a history of bank accounts.
///
/// # Errors
/// When it cannot be read.
pub fn judge_bank(text: &str, negative: Negative) -> Result<Option<Accounts>, ReadError> {
    let recording = whole(text.as_bytes())?;
    let history = recording.as_ref().and_then(Recording::history).filter(|history| bank::is_bank(history));
    Ok(history.and_then(|history| bank::judge(history, Invariant::Total(negative)).ok().flatten()))
}

/// Judges the reports of all clients of etcd, joined in any order. `None` if they are something else, or have no answer.
#[must_use]
pub fn judge_etcd(text: &str) -> Option<Requests> {
    let mut reports = Reports::default();
    reports.add(text, "").ok()?;
    reports.examine().map(|examined| examined.requests)
}

/// The history in `input`; `None` if it has no event. These functions have no place for warnings, so what would be ignored is an error.
fn whole(input: impl Read) -> Result<Option<Recording>, ReadError> {
    match histories::read_from(BufReader::new(input), "", ReadOptions::default()) {
        Ok(recording) => match recording.warnings.iter().find(|warning| warning.is_about_torn_end()) {
            Some(torn) => Err(ReadError {
                line: torn.line as usize,
                message: "the file ends within this event".to_owned(),
            }),
            None => Ok(Some(recording)),
        },
        Err(error) if error.is_no_history() || matches!(error.defect, Defect::UnknownFunction(_)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// The history in `head`, as far as it can be read.
fn beginning(head: &str) -> Option<Recording> {
    let read = |text: &str| histories::read_from(text.as_bytes(), "", ReadOptions::default());
    match read(head) {
        Ok(recording) => Some(recording),
        Err(error) => {
            let whole_lines = error.line?.saturating_sub(1) as usize;
            read(&head.split_inclusive('\n').take(whole_lines).collect::<String>()).ok()
        }
    }
}

fn has_transactions(recording: &Recording) -> bool {
    match &recording.content {
        Content::Operations(history) => {
            let is_recorded = history.operations().iter().any(|operation| operation.f == Function::Txn);
            history.were_transactions() || is_recorded && !bank::is_bank(history)
        }
        Content::Sessions(_) => true,
        Content::Etcd(_) => false,
    }
}
