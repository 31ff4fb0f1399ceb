//! The file operations of a program and the lines of the workload, in the order in which they happened.

use std::fmt::Write;
use std::ops::Range;

use disks::RecordedCall;
use record::crash_test::TraceEntry;
use record::text::quoting::plain;

use crate::acknowledgements::{Acknowledgements, lines};
use crate::point::CrashPoint;
use crate::sandbox::capture::excerpt;

/// How many entries a report keeps of those before a power loss.
const RECENT_MAX: usize = 40;

/// The text of `operations.log`.
pub(crate) fn log(calls: &[RecordedCall], acknowledgements: &Acknowledgements) -> String {
    let mut text = String::new();
    for TraceEntry { operation, text: entry } in entries(calls, 0..calls.len(), Some(acknowledgements)) {
        let number = operation.map_or_else(|| "printed".to_owned(), |number| number.to_string());
        writeln!(text, "{number:>7}  {entry}").expect("a string can be written");
    }
    text
}

/// The last entries before `point`.
pub(crate) fn before(point: &CrashPoint, acknowledgements: &Acknowledgements) -> Vec<TraceEntry> {
    let printed = if point.is_in_recovery() { None } else { Some(acknowledgements) };
    let range = point.completed.saturating_sub(RECENT_MAX)..point.completed;
    let mut recent = entries(&point.calls, range, printed);
    recent.split_off(recent.len().saturating_sub(RECENT_MAX))
}

/// The calls in `range`, each with the lines that were printed before the next.
fn entries(
    calls: &[RecordedCall],
    range: Range<usize>,
    printed: Option<&Acknowledgements>,
) -> Vec<TraceEntry> {
    let mut entries = Vec::new();
    for index in range {
        let call = &calls[index];
        entries.push(TraceEntry { operation: Some(index as u64 + 1), text: plain(&call.to_string()) });
        if let Some(printed) = printed {
            let since =
                printed.text(printed.count_before(Some(call))..printed.count_before(calls.get(index + 1)));
            entries.extend(lines(since).map(|line| TraceEntry { operation: None, text: excerpt(line) }));
        }
    }
    entries
}
