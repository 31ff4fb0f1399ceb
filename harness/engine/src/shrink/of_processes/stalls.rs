//! Cases with only one of the stalls of a run. A race needs another thread to act at the right time, so a longer stall fails more often.

use std::collections::BTreeSet;
use std::time::Duration;

use nemesis_policy::{Episode, Fault, FaultId, Triggers};
use record::fault::FaultRecord;
use record::text::quantity::Count;

use super::pauses::BRIEF;
use crate::Case;
use crate::shrink::evidence::Evidence;
use crate::shrink::reduction::{with_faults, with_test};

/// The stall waits for its thread from this time on, and ends at the second one.
const FROM: Duration = Duration::from_millis(500);
const UNTIL: Duration = Duration::from_millis(1_500);

/// The load goes on for this long.
const AFTERWARDS: Duration = Duration::from_millis(1_500);

/// The stalls of `case` at different sites, the most suspect first.
pub(super) fn of(case: &Case, evidence: Evidence<'_>) -> Vec<FaultId> {
    let is_stall = |episode: &&Episode| matches!(episode.fault, Fault::Stall(Some(_)));
    let mut stalls = Vec::from_iter(evidence.by_suspicion(case).filter(is_stall));
    let mut seen = BTreeSet::new();
    stalls.retain(|stall| seen.insert((stall.fault, crash_during(stall.id, evidence).is_some())));
    stalls.into_iter().map(|stall| stall.id).collect()
}

/// `case` with only the stall `id`, early in a short load, and with the crash that has ended it. `None` if it has no fewer faults.
///
/// After the first `attempt` it has one key, so that the other threads are more likely to use the data of the stalled one.
pub(super) fn alone(case: &Case, evidence: Evidence<'_>, id: FaultId, attempt: u64) -> Option<Case> {
    let episode = |id| case.schedule.episodes().iter().find(|episode| episode.id == id).cloned();
    let stall = Episode { from: FROM, until: UNTIL, triggers: Triggers::default(), ..episode(id)? };
    let crash = crash_during(id, evidence).and_then(|crash| episode(FaultId(crash.id)));
    let crash = crash.map(|crash| Episode {
        from: UNTIL - 2 * BRIEF,
        until: UNTIL + BRIEF,
        triggers: Triggers::default(),
        ..crash
    });
    let episodes = Vec::from_iter([stall].into_iter().chain(crash));
    if case.schedule.episodes().len() <= episodes.len() {
        return None;
    }
    let recovery = if episodes.len() == 1 { Duration::ZERO } else { 2 * case.test.system.detector() };
    Some(with_test(&with_faults(case, episodes)?, |test| {
        test.time_limit = UNTIL + recovery + AFTERWARDS;
        if 0 < attempt {
            test.keys = Count::new(1);
        }
    }))
}

fn crash_during(id: FaultId, evidence: Evidence<'_>) -> Option<&FaultRecord> {
    let stall = evidence.results.injected().find(|fault| fault.id == id.0)?;
    evidence.results.injected().find(|fault| {
        fault.is_kill()
            && fault.nodes == stall.nodes
            && (stall.begin_ns..=stall.end_ns).contains(&fault.begin_ns)
    })
}
