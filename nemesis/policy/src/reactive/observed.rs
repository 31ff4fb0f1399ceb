//! What the nemesis has observed of the system so far.

use std::collections::BTreeSet;

use replication::NodeId;

use super::Snapshot;
use super::latency::Latency;
use crate::trigger::{COMMIT, Event, Occurrence, Trigger, WRITE};
use crate::{Crashes, Roster};

/// A system has stopped serving once so many operations in a row have failed.
const FAILURES_IN_A_ROW_MAX: u64 = 10;

/// The last snapshot, and what follows from all events until then.
#[derive(Debug, Default)]
pub(super) struct Observed {
    pub(super) snapshot: Snapshot,
    pub(super) counts: Counts,
    /// Operations that were refused or not answered.
    failures: u64,
    failures_in_a_row: u64,
    /// The last node that became primary. It may be down by now.
    pub(super) primary: Option<NodeId>,
    /// Nodes that were restarted and are not ready yet.
    pub(super) starting: BTreeSet<NodeId>,
    /// How many threads have stalled.
    pub(super) stalls: u64,
    /// How many of the observed replies have followed a sync.
    pub(super) commits: u64,
    pub(super) servers: Servers,
    pub(super) latency: Latency,
}

/// The nodes that have acknowledged writes.
#[derive(Debug, Clone, Copy, Default)]
pub(super) enum Servers {
    #[default]
    None,
    /// Only one node did before the first fault, so the others refuse writes. This node has acknowledged the latest one.
    One(NodeId),
    Several,
}

/// How often the events have happened that are always observed.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Counts {
    pub(super) new_primaries: u64,
    pub(super) view_changes: u64,
    pub(super) acknowledgements: u64,
    pub(super) writes: u64,
    /// Only a run with `churn` observes all syncs. In other runs this stays zero.
    pub(super) syncs: u64,
}

impl Observed {
    /// The events of nodes that are always observed.
    pub(super) const EVENTS: [Event; 4] =
        [Event::NewPrimary, Event::ViewChange, Event::Ready, Event::FirstMessage];

    pub(super) fn advance(&mut self, snapshot: Snapshot) {
        self.starting.retain(|node| !snapshot.cluster_state.operator.absent.contains(node));
        self.snapshot = snapshot;
    }

    /// Notes a primary that was elected before the load began. This holds only before the first fault: if the manifest does not say how
    /// to find the primary, every running node counts as one, and a crash of the others would leave a single one.
    pub(super) fn note_first_primary(&mut self) {
        if let (Some(only), 1) = (self.primaries().first(), self.primaries().len()) {
            self.primary.get_or_insert(*only);
        }
    }

    pub(super) fn note(&mut self, Occurrence { event, detail, node }: &Occurrence) {
        match (event, node) {
            (Event::NewPrimary, _) => {
                self.counts.new_primaries += 1;
                self.primary = *node;
            }
            (Event::ViewChange, Some(_)) => self.counts.view_changes += 1,
            (Event::Acknowledgement, _) => {
                self.counts.acknowledgements += 1;
                self.failures_in_a_row = 0;
                self.counts.writes += u64::from(detail == WRITE);
            }
            (Event::Stalled, _) => self.stalls += 1,
            (Event::Reply, _) => self.commits += u64::from(detail == COMMIT),
            (Event::Ready, Some(node)) => drop(self.starting.remove(node)),
            _ => {}
        }
    }

    pub(super) const fn note_failure(&mut self) {
        self.failures += 1;
        self.failures_in_a_row += 1;
    }

    /// Whether any operation has succeeded or failed.
    pub(super) const fn has_completions(&self) -> bool {
        0 < self.counts.acknowledgements + self.failures
    }

    /// Whether the system has served clients, and now fails all their operations.
    pub(super) const fn has_stopped_serving(&self) -> bool {
        0 < self.counts.acknowledgements && FAILURES_IN_A_ROW_MAX <= self.failures_in_a_row
    }

    /// The running nodes that consider themselves primary.
    pub(super) fn primaries(&self) -> Vec<NodeId> {
        self.snapshot.cluster_state.primaries.keys().copied().collect()
    }

    pub(super) const fn is_operator_idle(&self) -> bool {
        !self.snapshot.cluster_state.operator.is_busy
    }

    pub(super) fn has_recovering_nodes(&self, roster: &Roster) -> bool {
        let unrecovered = &self.snapshot.cluster_state.crashes.unrecovered;
        unrecovered.iter().any(|node| roster.crashes_of(*node) != Crashes::Permanent)
    }

    /// Whether `node` has left the group.
    pub(super) fn is_absent(&self, node: NodeId) -> bool {
        self.snapshot.cluster_state.operator.absent.contains(&node)
    }

    /// The share of all operations so far that succeeded.
    pub(super) fn success_rate(&self) -> f64 {
        let succeeded = self.counts.acknowledgements as f64;
        succeeded / (succeeded + self.failures as f64).max(1.0)
    }
}

impl Servers {
    /// Notes that `node` has acknowledged a write, after so many `faults`.
    pub(super) fn note(&mut self, node: NodeId, faults: usize) {
        *self = match *self {
            Self::One(earlier) if earlier != node && faults == 0 => Self::Several,
            Self::None | Self::One(_) => Self::One(node),
            Self::Several => Self::Several,
        };
    }

    /// The node of the latest write, in a system in which only the primary acknowledges writes.
    pub(super) const fn only_latest(self) -> Option<NodeId> {
        match self {
            Self::One(node) => Some(node),
            Self::None | Self::Several => None,
        }
    }
}

impl Counts {
    /// How often the event of `trigger` has happened since `earlier`. `None` if such events are not counted.
    pub(super) fn since(self, earlier: Self, trigger: &Trigger) -> Option<u32> {
        let count = match trigger.event {
            Event::NewPrimary => self.new_primaries - earlier.new_primaries,
            Event::ViewChange => self.view_changes - earlier.view_changes,
            Event::Acknowledgement if trigger.detail == WRITE => self.writes - earlier.writes,
            Event::Acknowledgement => self.acknowledgements - earlier.acknowledgements,
            Event::FileSync if trigger.detail.is_empty() => self.syncs - earlier.syncs,
            _ => return None,
        };
        u32::try_from(count).ok()
    }
}
