//! Reads and checks a file in one call, as earlier versions did.
#![expect(deprecated, reason = "this is where the deprecated items live")]

use std::path::Path;

use crate::checker::linearizable::Linearizable;
use crate::checker::{Limits, Report};
use crate::format::{Format, read_file};
use crate::history::{Defect, HistoryError, Parsed, Warning};
use crate::model::ModelName;

/// A file that has been checked.
#[deprecated(note = "call `format::read_file` and `Linearizable::judge`")]
#[derive(Debug, Clone)]
pub struct Judged {
    pub report: Report,
    /// What was ignored in the file.
    pub warnings: Vec<Warning>,
    /// Number of operations.
    pub operations: usize,
    /// Number of objects.
    pub keys: usize,
}

/// Checks whether the history in the file at `path` is linearizable for objects that behave like `model`.
///
/// # Errors
/// When the file is not a well-formed history, or has operations that the model does not support.
#[deprecated(note = "call `format::read_file` and `Linearizable::judge`")]
pub fn check_file(
    path: &Path,
    model: ModelName,
    format: Format,
    limits: &Limits<'_>,
) -> Result<Judged, HistoryError> {
    let Parsed { history, warnings, .. } = read_file(path, format)?;
    let report = Linearizable::new(model).judge(&history, limits).map_err(|mismatch| HistoryError {
        file: path.display().to_string(),
        line: None,
        defect: Defect::OtherModel(mismatch),
    })?;
    let operations = history.operations().len();
    let keys = history.key_count();
    Ok(Judged { report, warnings, operations, keys })
}
