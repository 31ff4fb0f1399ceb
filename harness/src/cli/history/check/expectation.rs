//! Expected verdicts: lines of a path, a tab, and `ok`, `illegal` or `refused`. A title, comments after `#` and empty lines are skipped.

use std::path::{Path, PathBuf};

use crate::cli::CliError;

#[derive(Debug)]
pub(super) struct Expectation {
    pub(super) path: PathBuf,
    pub(super) verdict: &'static str,
}

/// The verdict on a file that is not a history.
pub(super) const REFUSED: &str = "refused";

/// The expectations in `file`. Their paths are relative to it.
pub(super) fn read(file: &Path) -> Result<Vec<Expectation>, CliError> {
    let unreadable = |error| CliError::arguments(format!("failed to read {}: {error}", file.display()));
    let text = std::fs::read_to_string(file).map_err(unreadable)?;
    let directory = file.parent().unwrap_or(Path::new(""));
    let text = text.trim_start_matches('\u{feff}');
    let is_comment = |line: &str| line.trim().is_empty() || line.trim_start().starts_with('#');
    let mut lines = (1..).zip(text.lines()).filter(|(_, line)| !is_comment(line)).peekable();
    lines.next_if(|(_, line)| is_title(line, directory));
    let expectations: Result<Vec<_>, _> =
        lines.map(|(number, line)| expectation(line, directory, file, number)).collect();
    match expectations {
        Ok(none) if none.is_empty() => {
            Err(CliError::arguments(format!("{} has no expected verdicts", file.display())))
        }
        other => other,
    }
}

/// Whether the first line names the columns. A line with the name of a file has a wrong verdict instead.
fn is_title(line: &str, directory: &Path) -> bool {
    let (path, verdict) = columns(line);
    named(verdict).is_none() && !verdict.is_empty() && !directory.join(path).exists() && !path.contains('.')
}

/// The path and the verdict. Further columns are notes.
fn columns(line: &str) -> (&str, &str) {
    let (path, rest) = line.split_once('\t').unwrap_or((line, ""));
    (path, rest.trim_start().split('\t').next().unwrap_or("").trim())
}

fn named(verdict: &str) -> Option<&'static str> {
    match verdict {
        "ok" => Some("valid"),
        "illegal" => Some("invalid"),
        REFUSED => Some(REFUSED),
        _ => None,
    }
}

fn expectation(line: &str, directory: &Path, file: &Path, number: usize) -> Result<Expectation, CliError> {
    let (path, verdict) = columns(line);
    match named(verdict) {
        Some(verdict) => Ok(Expectation { path: directory.join(path), verdict }),
        None => {
            let location = format!("{} line {number}", file.display());
            Err(CliError::arguments(format!("{location}: {verdict:?} is not one of ok, illegal and refused")))
        }
    }
}
