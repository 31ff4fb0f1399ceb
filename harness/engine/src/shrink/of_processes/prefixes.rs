//! Cases that repeat a simulated run exactly up to one of its faults, and leave out all from there on. Unlike any other smaller case, such
//! a case still has the races of the run that came before.

use std::collections::BTreeSet;
use std::time::Duration;

use nemesis_policy::FaultId;

use crate::shrink::evidence::Evidence;
use crate::{Case, future};

/// The load goes on for this long after the time at which the failure showed.
const AFTER_SHOWN: Duration = Duration::from_secs(2);

/// The faults before which to branch: the one after the last suspect, and then those that halve the run again and again.
pub(in crate::shrink) fn cuts(evidence: Evidence<'_>) -> Vec<FaultId> {
    let mut faults: Vec<_> = evidence.results.injected().collect();
    faults.sort_by_key(|fault| fault.begin_ns);
    let suspects = evidence.suspects();
    let after_suspects =
        faults.iter().rposition(|fault| suspects.contains(&FaultId(fault.id))).map(|last| last + 1);
    let eighths = [4, 2, 6, 1, 3, 5, 7].map(|eighth| faults.len() * eighth / 8);
    let mut seen = BTreeSet::new();
    let positions = after_suspects.into_iter().chain(eighths).chain(faults.len().checked_sub(1));
    let positions = positions.filter(|position| 0 < *position && seen.insert(*position));
    positions.filter_map(|position| Some(FaultId(faults.get(position)?.id))).collect()
}

/// The case of the run of `exact` without the fault `cut` and the later ones.
pub(in crate::shrink) fn before(
    exact: &Case,
    evidence: Evidence<'_>,
    cut: FaultId,
    seed: u64,
) -> Option<Case> {
    let faults = &evidence.results.faults;
    let at = Duration::from_nanos(faults.iter().find(|fault| fault.id == cut.0)?.begin_ns);
    let load = Duration::from_secs_f64(evidence.results.durations_ms.load / 1e3).min(exact.test.time_limit);
    let until =
        evidence.failure.shown_in(evidence.results).map_or(load, |shown| load.min(shown + AFTER_SHOWN));
    let branch = future::without_new_faults(faults, at, seed, until);
    Some(Case { test: exact.test.clone(), schedule: exact.schedule.clone().with_branch(branch) })
}
