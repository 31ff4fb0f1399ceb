//! Recognises a workload that prints its lines late. That blames no correct engine, but it hides lost writes.

use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;

use disks::Volume;
use record::counted;

use super::Probe;
use crate::error::Abort;
use crate::point::CrashPoint;

/// The smallest buffer of standard libraries for a pipe, less a line.
const BUFFER_BYTES: usize = 4000;

/// Each burst that is examined costs several checks.
const BURSTS_MAX: usize = 3;

/// Why the output seems to be buffered, if it does.
pub(super) fn find(probe: &mut Probe<'_, '_>) -> Result<Option<String>, Abort> {
    let recorded = probe.workload.recorded;
    let count = probe.workload.printed.len();
    let batches = probe.workload.printed.batch_ends().len();
    if !probe.compares_lines() || batches == count {
        return Ok(None);
    }
    // The last buffer is flushed before it is full.
    let has_full_buffers =
        1 < batches && recorded.has_joined_lines && BUFFER_BYTES * (batches - 1) <= recorded.stdout.len();
    let is_buffered = has_full_buffers || has_late_burst(probe)?;
    Ok(is_buffered.then(|| {
        format!(
            "the workload printed its {count} lines in {}, so its output seems to be buffered; print one short line for each commit, and flush it",
            counted(batches as u64, "burst")
        )
    }))
}

/// Whether one of the longest bursts has the lines of several commits. Among several bursts, one of lines that were flushed one by one may
/// just come from concurrent writers.
fn has_late_burst(probe: &mut Probe<'_, '_>) -> Result<bool, Abort> {
    let ends = probe.workload.printed.batch_ends();
    if 1 < ends.len() && !probe.workload.recorded.has_joined_lines {
        return Ok(false);
    }
    let mut bursts = Vec::from_iter([0].iter().chain(ends).zip(ends).map(|(start, end)| *start..*end));
    bursts.retain(|burst| 1 < burst.len());
    bursts.sort_by_key(|burst| Reverse(burst.len()));
    for burst in bursts.into_iter().take(BURSTS_MAX) {
        let is_late = has_several_commits(probe, burst)?;
        if is_late {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the data of the first line of a `burst` was there before that of the others, although all were printed together.
///
/// Lines that were flushed one by one were not held back by a buffer, so their commit may write in several steps. They are late only if the
/// first was durable before the others.
fn has_several_commits(probe: &mut Probe<'_, '_>, burst: Range<usize>) -> Result<bool, Abort> {
    let state: fn(&CrashPoint) -> Volume =
        if probe.workload.recorded.has_joined_lines { CrashPoint::all_kept } else { CrashPoint::all_lost };
    // A binary search for the first state that has all lines. The one before it must not have a part of them.
    let points = probe.workload.points;
    let first_with = |count| points.partition_point(|point| point.acknowledged < count);
    let mut candidates: &[Arc<CrashPoint>] = &points[first_with(burst.start)..=first_with(burst.end)];
    let mut last_incomplete = None;
    while !candidates.is_empty() {
        let (earlier, later) = candidates.split_at(candidates.len() / 2);
        let is_complete = probe.passes(state(&later[0]), burst.end)?;
        if is_complete {
            candidates = earlier;
        } else {
            last_incomplete = Some(&later[0]);
            candidates = &later[1..];
        }
    }
    match last_incomplete {
        Some(point) => probe.passes(state(point), burst.start + 1),
        None => Ok(false),
    }
}
