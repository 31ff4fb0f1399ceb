//! Jepsen's `history.edn`: one map per event, such as
//! `{:index 0, :type :invoke, :f :append, :value ["k1" "t9"], :process 0, :time 12}`.
//!
//! The same fields are read from JSON, one object per event, with or without an array around them.
//!
//! The order of the lines counts. Times are only displayed; if they do not increase, they are corrected by a few nanoseconds. Only in files that
//! this crate wrote, events of the same time are concurrent, as in journals.
//!
//! The value for a key is a pair `[key value]`, as in `jepsen.independent`. Events of the nemesis are `:info` at the begin and the end.
//! `:final? true` marks a final read, and other fields are ignored. A transaction (`:txn`) of one operation is read as that operation, unless others have more.

mod accesses;
mod atom;
mod clients;
mod custom;
pub(super) mod error;
pub(super) mod event;
mod events;
pub mod export;
pub(super) mod form;
pub(super) mod line;
mod names;
mod piece;
mod scan;
mod whole;

use std::io::{BufRead, Read};

use crate::checker::executor::Executor;
use crate::format::ReadOptions;
use crate::history::{HistoryError, Parsed};
use crate::parts::{self, Texts};
use whole::Whole;

pub(super) use events::Events;
pub use export::{ExportError, export};

/// Reads the history in `input`; `file_name` is used in errors.
///
/// # Errors
/// The first problem, with its line.
pub fn read(input: impl BufRead, file_name: &str) -> Result<Parsed, HistoryError> {
    read_with(input, file_name, &ReadOptions::default())
}

/// Like [`read`], with options.
pub(super) fn read_with(
    input: impl BufRead,
    file_name: &str,
    options: &ReadOptions,
) -> Result<Parsed, HistoryError> {
    let mut whole = Whole::new(file_name, options);
    parts::read(Texts::new(Vec::new(), input), &mut whole)?;
    whole.finish()
}

/// The same of a file with this `length` in bytes, in the threads of `executor`.
pub(super) fn read_in(
    input: impl Read + Send,
    (file_name, length): (&str, u64),
    options: &ReadOptions,
    executor: &dyn Executor,
) -> Result<Parsed, HistoryError> {
    let mut whole = Whole::new(file_name, options);
    whole.expect(length);
    parts::read_with(Texts::new(Vec::new(), input), &mut whole, executor)?;
    whole.finish()
}
