//! The crash that a failure most likely needs, as it happened.

use std::time::Duration;

use nemesis_policy::disk::Call;
use nemesis_policy::trigger::Spot;
use nemesis_policy::{Episode, Trigger};
use record::fault::FaultRecord;
use replication::NodeId;

use crate::Case;
use crate::shrink::evidence::Evidence;

/// The name by which a trigger knows the data directory itself. The path of a call is relative to it.
const DATA_DIRECTORY: &str = "data";

/// A fault of the schedule, and what it did in the run.
#[derive(Clone, Copy)]
pub(super) struct Injected<'a> {
    pub(super) episode: &'a Episode,
    pub(super) record: &'a FaultRecord,
}

/// A kill or a power loss.
pub(super) struct Crash<'a> {
    pub(super) fault: Injected<'a>,
    /// The node that the crash has most likely damaged.
    pub(super) node: NodeId,
    /// The operation on a file that the crash has waited for or interrupted, on any node.
    pub(super) operation: Option<Trigger>,
    /// Whether the report names the crash, or a fault that began at the same time.
    pub(super) is_suspect: bool,
}

impl<'a> Injected<'a> {
    /// The faults of `case` that were not skipped, the most suspect first.
    pub(super) fn all(case: &'a Case, evidence: Evidence<'a>) -> impl Iterator<Item = Self> {
        evidence.by_suspicion(case).filter_map(move |episode| {
            Some(Self {
                episode,
                record: evidence.results.injected().find(|fault| fault.id == episode.id.0)?,
            })
        })
    }

    pub(super) const fn begin(self) -> Duration {
        Duration::from_nanos(self.record.begin_ns)
    }

    pub(super) const fn end(self) -> Duration {
        Duration::from_nanos(self.record.end_ns)
    }

    pub(super) fn has_hit(self, node: NodeId) -> bool {
        self.record.nodes.contains(&node)
    }
}

impl<'a> Crash<'a> {
    /// The last crash that the report suspects, or else the last crash of the run. A crash that has interrupted a file operation or lost
    /// data is preferred.
    pub(super) fn of(case: &'a Case, evidence: Evidence<'a>) -> Option<Self> {
        let ids = evidence.suspects();
        let suspects =
            Vec::from_iter(Injected::all(case, evidence).filter(|it| ids.contains(&it.episode.id)));
        let is_suspect =
            |fault: Injected<'_>| suspects.iter().any(|suspect| suspect.begin() == fault.begin());
        let crashes = Injected::all(case, evidence).filter(|fault| fault.episode.fault.is_crash());
        let fault = crashes.min_by_key(|fault| (!is_suspect(*fault), damaged_node(*fault).is_none()))?;
        let node = damaged_node(fault).or_else(|| fault.record.nodes.first().copied())?;
        Some(Self {
            fault,
            node,
            operation: file_operation(fault.episode, fault.record),
            is_suspect: is_suspect(fault),
        })
    }
}

/// The node of `crash` that was changing a file, or has lost data.
fn damaged_node(crash: Injected<'_>) -> Option<NodeId> {
    let awaited =
        awaited_operation(crash).and_then(|trigger| match (trigger.spot, &crash.record.nodes[..]) {
            (Spot::At(node), _) if crash.has_hit(node) => Some(node),
            (Spot::Anywhere, [node, ..]) => Some(*node),
            _ => None,
        });
    let mut losses = crash.record.losses.iter();
    let damaged = losses.find(|node| !node.loss.is_empty() || !node.loss.in_flight.is_empty());
    awaited.or_else(|| Some(damaged?.node))
}

/// The operation on a file that a crash has waited for or interrupted.
pub fn file_operation(episode: &Episode, record: &FaultRecord) -> Option<Trigger> {
    let crash = Injected { episode, record };
    let awaited = awaited_operation(crash)
        .map(|trigger| Trigger { detail: trigger.detail.clone(), ..Trigger::next(trigger.event) });
    let mut in_flight = crash.record.losses.iter().flat_map(|node| &node.loss.in_flight);
    let interrupted =
        |call: &Call| Trigger::before(call.op, if call.path == "." { DATA_DIRECTORY } else { &call.path });
    // A trigger without a name waits for any file.
    let named = awaited.clone().filter(|trigger| !trigger.detail.is_empty());
    named.or_else(|| in_flight.next().map(interrupted)).or(awaited)
}

fn awaited_operation(crash: Injected<'_>) -> Option<&Trigger> {
    crash.episode.triggers.on.as_ref().filter(|trigger| trigger.event.is_of_file())
}
