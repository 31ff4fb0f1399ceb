//! Decides whether a failure of timing has to be confirmed without the shortcuts of the simulation.
//!
//! The simulation slows down what it takes for waiting: idle loops and storms of messages. If that was work, the system seems to be down.
//! So such a run is made again, exactly as before until the failure begins, and at full speed from there. That run replaces the first.
//!
//! A system that is really stuck would then take very long to simulate. So the shortcuts return for whatever stays busy beyond
//! [`ALLOWANCE`]. If the failure is still the same, it is confirmed. If it has only moved, a third run has no such limit.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use engine::{AnalyzedRun, Test};
use histories::{Anomaly, AnomalyKind};
use procsim::{FullSpeed, MONOTONIC_AT_START};
use record::results::Cause;
use record::store::RunDirectory;

/// Computing takes no virtual time, so this stands for about a million system calls, or fifty million reads of the clock.
const ALLOWANCE: Duration = Duration::from_secs(3);
const UNLIMITED: Duration = Duration::from_hours(24);

/// Two failures are the same if their beginnings are no further apart.
const TOLERANCE: Duration = Duration::from_secs(1);

/// The files in the directory of a run before its simulation has left any.
pub(super) struct CaseFiles(BTreeSet<PathBuf>);

/// How a run has to be made again, if it has to. `confirming` is how it was made, if it was a confirmation itself.
pub(super) fn next(
    test: &Test,
    analyzed: &AnalyzedRun,
    last_shortcut: Option<Duration>,
    confirming: Option<FullSpeed>,
) -> Option<FullSpeed> {
    let begin = begin_of_timing_failure(test, analyzed)?;
    if last_shortcut? < begin {
        return None;
    }
    let Some(FullSpeed { from, allowance }) = confirming else {
        return Some(FullSpeed { from: begin, allowance: ALLOWANCE });
    };
    if from.abs_diff(begin) <= TOLERANCE {
        None
    } else if allowance < UNLIMITED {
        Some(FullSpeed { from: from.min(begin), allowance: UNLIMITED })
    } else {
        (begin < from).then_some(FullSpeed { from: Duration::ZERO, allowance: UNLIMITED })
    }
}

/// In the time of the simulation. `None` unless the run has failed only because something took too long.
fn begin_of_timing_failure(test: &Test, analyzed: &AnalyzedRun) -> Option<Duration> {
    let results = &analyzed.results;
    if results.anomalies.is_empty() {
        return matches!(results.cause, Some(Cause::BrokenProgram | Cause::Unavailable))
            .then_some(Duration::ZERO);
    }
    let begins: Option<Vec<Duration>> =
        results.anomalies.iter().map(|anomaly| begin_of_wait(test, analyzed, anomaly)).collect();
    let load = Duration::from_nanos(results.began_ns.unwrap_or_default()).saturating_sub(MONOTONIC_AT_START);
    Some(load + begins?.into_iter().min()?)
}

/// Since the start of the load. `None` for an anomaly that more time would not have prevented.
fn begin_of_wait(test: &Test, analyzed: &AnalyzedRun, anomaly: &Anomaly) -> Option<Duration> {
    match (anomaly.kind, anomaly.at_ns) {
        (AnomalyKind::Unavailable, _) if !anomaly.ops.is_empty() => {
            Some(first_call(analyzed, anomaly).unwrap_or_default())
        }
        (AnomalyKind::Unavailable, due_ns) => {
            Some(Duration::from_nanos(due_ns.unwrap_or_default()).saturating_sub(test.answers_within()))
        }
        // The replicas have not caught up after the load.
        (AnomalyKind::DivergentState, None) => Some(test.time_limit),
        _ => None,
    }
}

fn first_call(analyzed: &AnalyzedRun, anomaly: &Anomaly) -> Option<Duration> {
    let operations = analyzed.report()?.history.operations();
    let first = operations.iter().find(|operation| anomaly.ops.contains(&operation.index))?;
    Some(Duration::from_nanos(first.call.0))
}

impl CaseFiles {
    pub(super) fn of(directory: &RunDirectory) -> io::Result<Self> {
        let mut paths = entries(directory)?;
        paths.remove(&directory.journal());
        paths.remove(&directory.call_checksums());
        Ok(Self(paths))
    }

    /// Makes room for another simulation.
    pub(super) fn remove_others(&self, directory: &RunDirectory) -> io::Result<()> {
        for path in entries(directory)?.difference(&self.0).collect::<Vec<_>>().into_iter().rev() {
            if path.symlink_metadata()?.is_dir() {
                fs_err::remove_dir_all(path)?;
            } else {
                fs_err::remove_file(path)?;
            }
        }
        Ok(())
    }
}

/// The logs of the clients are beside the copy of the system.
fn entries(directory: &RunDirectory) -> io::Result<BTreeSet<PathBuf>> {
    let system = directory.system();
    let of_system = if system.is_dir() { Some(fs_err::read_dir(system)?) } else { None };
    fs_err::read_dir(directory.path())?
        .chain(of_system.into_iter().flatten())
        .map(|entry| Ok(entry?.path()))
        .collect()
}
