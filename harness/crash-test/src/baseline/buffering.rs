//! Recognises a workload that prints its lines late. That blames no correct engine, but it hides lost writes.

use std::sync::Arc;

use disks::Volume;
use record::counted;

use super::Probe;
use crate::error::Abort;
use crate::point::CrashPoint;

/// The smallest buffer of standard libraries for a pipe, less a line.
const BUFFER_BYTES: usize = 4000;

/// Why the output seems to be buffered, if it does.
pub(super) fn find(probe: &mut Probe<'_, '_>) -> Result<Option<String>, Abort> {
    let recorded = probe.workload.recorded;
    let count = probe.workload.printed.len();
    let batches = probe.workload.printed.batch_ends().len();
    if !probe.compares_lines() || batches == count {
        return Ok(None);
    }
    let is_buffered = match batches {
        1 => has_several_commits(probe)?,
        // The last buffer is flushed before it is full.
        _ => recorded.has_joined_lines && BUFFER_BYTES * (batches - 1) <= recorded.stdout.len(),
    };
    Ok(is_buffered.then(|| {
        format!(
            "the workload printed its {count} lines in {}, so its output seems to be buffered; print one short line for each commit, and flush it",
            counted(batches as u64, "burst")
        )
    }))
}

/// Whether the data of the first line was there before that of the others, although all were printed together.
///
/// Lines that were flushed one by one were not held back by a buffer, so their commit may write in several steps. They are late only if the
/// first was durable before the others.
fn has_several_commits(probe: &mut Probe<'_, '_>) -> Result<bool, Abort> {
    let state: fn(&CrashPoint) -> Volume =
        if probe.workload.recorded.has_joined_lines { CrashPoint::all_kept } else { CrashPoint::all_lost };
    let count = probe.workload.printed.len();
    // A binary search for the first state that has all lines. The one before it must not have a part of them.
    let mut candidates: &[Arc<CrashPoint>] = probe.workload.points;
    let mut last_incomplete = None;
    while !candidates.is_empty() {
        let (earlier, later) = candidates.split_at(candidates.len() / 2);
        let is_complete = probe.passes(state(&later[0]), count)?;
        if is_complete {
            candidates = earlier;
        } else {
            last_incomplete = Some(&later[0]);
            candidates = &later[1..];
        }
    }
    match last_incomplete {
        Some(point) => probe.passes(state(point), 1),
        None => Ok(false),
    }
}
