//! Cases with only the last crash of a run, tied to the operation on a file that it has interrupted.
//!
//! A rare moment, such as a compaction, comes at another time once earlier faults are gone. So the crash waits for it throughout the load.

use std::time::Duration;

use nemesis_policy::disk::Call;
use nemesis_policy::{Episode, FaultId, Target, Trigger, Triggers};
use record::fault::FaultRecord;

use crate::Case;
use crate::shrink::evidence::Evidence;
use crate::shrink::reduction::with_faults;

/// By turns, the crash comes at this repetition of the operation.
pub(super) const COUNTS: [u32; 4] = [1, 1, 2, 3];

/// The name by which a trigger knows the data directory itself. The path of a call is relative to it.
const DATA_DIRECTORY: &str = "data";

/// The shortest fault.
const BRIEF: Duration = Duration::from_millis(1);

/// `case` with only that crash and the faults that began with it. Each `attempt`, counted from 0, makes other choices. `None` if no suspect
/// has interrupted an operation, or no fault would be left out.
pub(super) fn of(case: &Case, evidence: Evidence<'_>, attempt: usize) -> Option<Case> {
    let suspects = evidence.suspects();
    let episodes = case.schedule.episodes().iter();
    let faults = Vec::from_iter(episodes.filter_map(|episode| {
        Some((episode, evidence.results.injected().find(|fault| FaultId(fault.id) == episode.id)?))
    }));
    let mut candidates = faults.iter().rev().filter(|(episode, _)| suspects.contains(&episode.id));
    let (crash, trigger) = candidates.find_map(|(episode, fault)| Some((*fault, moment(episode, fault)?)))?;
    let trigger = Trigger { count: COUNTS[attempt % COUNTS.len()], ..trigger };
    let anchored = |(episode, fault): &(&Episode, &FaultRecord)| {
        let lasts = Duration::from_millis((fault.end_ns - fault.begin_ns) / 1_000_000).max(BRIEF);
        let is_at_node = fault.id == crash.id && fault.nodes.len() == 1;
        Episode {
            from: Duration::ZERO,
            until: case.test.time_limit,
            target: if is_at_node { Target::ThatNode } else { episode.target.clone() },
            seed: episode.seed ^ attempt as u64,
            triggers: Triggers { on: Some(trigger.clone()), lasts: Some(lasts), off: None },
            ..(*episode).clone()
        }
    };
    let together = faults.iter().filter(|(_, fault)| fault.begin_ns == crash.begin_ns);
    let kept = Vec::from_iter(together.map(anchored));
    if kept.len() < faults.len() { with_faults(case, kept) } else { None }
}

/// The operation at which `fault` has begun, on any node.
fn moment(episode: &Episode, fault: &FaultRecord) -> Option<Trigger> {
    let awaited = episode.triggers.on.as_ref().filter(|trigger| trigger.event.is_of_file());
    let awaited =
        awaited.map(|trigger| Trigger { detail: trigger.detail.clone(), ..Trigger::next(trigger.event) });
    let mut in_flight = fault.losses.iter().flat_map(|node| &node.loss.in_flight);
    let interrupted =
        |call: &Call| Trigger::before(call.op, if call.path == "." { DATA_DIRECTORY } else { &call.path });
    awaited.or_else(|| in_flight.next().map(interrupted))
}
