//! The file operations of a program and the lines of the workload, in the order in which they happened.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::ops::Range;

use disks::{CallKind, Fate, OperationKind, RecordedCall};
use histories::plain;
use record::crash_test::{Mark, TraceEntry};

use crate::point::PowerCut;
use crate::printed::{Printed, lines};
use crate::sandbox::capture::excerpt;

/// How many entries a report keeps of those before a power loss.
const RECENT_MAX: usize = 40;

/// How many lost calls it keeps of those before them.
const EARLIER_LOST_MAX: usize = 8;

/// How far before the last write to a page the other writes to it are looked for.
const SEARCHED_CALLS_MAX: usize = 10_000;

/// The text of `operations.log`.
pub(crate) fn log(calls: &[RecordedCall], printed: &Printed) -> String {
    let mut text = String::new();
    for TraceEntry { operation, text: entry, .. } in entries(calls, 0..calls.len(), Some(printed)) {
        let number = operation.map_or_else(|| "printed".to_owned(), |number| number.to_string());
        writeln!(text, "{number:>7}  {entry}").expect("a string can be written");
    }
    text
}

/// The last entries before `cut`, and the earlier calls that `essential` loses.
pub(crate) fn before(cut: &PowerCut, essential: &PowerCut, printed: &Printed) -> Vec<TraceEntry> {
    let point = &cut.point;
    let printed = if point.is_in_recovery() { None } else { Some(printed) };
    let mut recent =
        entries(&point.calls, point.completed.saturating_sub(RECENT_MAX)..point.completed, printed);
    let recent = recent.split_off(recent.len().saturating_sub(RECENT_MAX));
    let needed = lost_calls(essential);
    let also_lost = lost_calls(cut);
    let first_recent =
        recent.iter().find_map(|entry| entry.operation).map_or(point.completed, |number| number as usize - 1);
    let earlier = needed.range(..first_recent).take(EARLIER_LOST_MAX);
    let mut trace: Vec<TraceEntry> =
        earlier.flat_map(|(index, _)| entries(&point.calls, *index..index + 1, None)).chain(recent).collect();
    for entry in &mut trace {
        let Some(index) = entry.operation.map(|number| number as usize - 1) else { continue };
        entry.mark =
            needed.get(&index).copied().or_else(|| also_lost.contains_key(&index).then_some(Mark::AlsoLost));
    }
    trace
}

/// The calls in `range`, each with the lines that were printed before the next.
fn entries(calls: &[RecordedCall], range: Range<usize>, printed: Option<&Printed>) -> Vec<TraceEntry> {
    let mut entries = Vec::new();
    for index in range {
        let call = &calls[index];
        entries.push(TraceEntry {
            operation: Some(index as u64 + 1),
            text: plain(&call.to_string()),
            mark: None,
        });
        if let Some(printed) = printed {
            let since =
                printed.text(printed.count_before(Some(call))..printed.count_before(calls.get(index + 1)));
            entries.extend(lines(since).map(|line| TraceEntry {
                operation: None,
                text: excerpt(line),
                mark: None,
            }));
        }
    }
    entries
}

/// The calls behind the operations that `cut` loses, by their indices.
fn lost_calls(cut: &PowerCut) -> BTreeMap<usize, Mark> {
    let calls = &cut.point.calls[..cut.point.completed];
    let mut lost_bytes: BTreeMap<usize, u64> = BTreeMap::new();
    for (index, operation) in cut.lost() {
        let Some(newest) = calls.partition_point(|call| call.op_count < operation.number).checked_sub(1)
        else {
            continue;
        };
        lost_bytes.entry(newest).or_default();
        let (OperationKind::Write { range } | OperationKind::Append { range }) = &operation.kind else {
            continue;
        };
        // One operation stands for all unsynced writes to its range, and they reach both of its ends.
        let mut covered = range.end..range.start;
        for (call_index, call) in calls[..=newest].iter().enumerate().rev().take(SEARCHED_CALLS_MAX) {
            let CallKind::Write { file, range: written } = &call.kind else { continue };
            let overlap = written.start.max(range.start)..written.end.min(range.end);
            if *file != operation.file || overlap.is_empty() {
                continue;
            }
            let is_whole = cut.choice.fates()[index] == Fate::Lost;
            *lost_bytes.entry(call_index).or_default() +=
                if is_whole { overlap.end - overlap.start } else { 0 };
            covered = covered.start.min(overlap.start)..covered.end.max(overlap.end);
            if covered == *range {
                break;
            }
        }
    }
    let mark = |index: usize, bytes: u64| match &calls[index].kind {
        CallKind::Write { range, .. } if bytes < range.end - range.start => Mark::PartlyLost,
        _ => Mark::Lost,
    };
    lost_bytes.into_iter().map(|(index, bytes)| (index, mark(index, bytes))).collect()
}
