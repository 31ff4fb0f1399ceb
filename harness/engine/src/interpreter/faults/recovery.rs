//! Which nodes have not recovered from a crash yet. The gate of `nemesis_policy::crashes` needs to know that.
//!
//! A node that has lost its memory accepts connections long before it has fetched the data again, and it does
//! not say when it is done. So it counts as recovered once it is ready, no fault has been active for as long
//! as the system takes to detect a failure, and a client has been served in that time.

use std::collections::BTreeSet;
use std::time::Duration;

use nemesis_policy::reactive::LastCopy;
use nemesis_policy::{ClusterState, CrashState, Crashes, Roster};
use record::fault::FaultRecord;
use replication::NodeId;

use crate::Test;

#[derive(Debug)]
pub(super) struct Recovery {
    roster: Roster,
    last_copy: LastCopy,
    detector: Duration,
    has_clients: bool,
    /// The nodes that never return.
    lost: BTreeSet<NodeId>,
    recovering: BTreeSet<NodeId>,
    /// `None` while a fault is active, or a recovering node is not ready.
    undisturbed: Option<Undisturbed>,
}

#[derive(Debug)]
struct Undisturbed {
    since: Duration,
    has_served: bool,
}

impl Recovery {
    pub(super) fn new(test: &Test) -> Self {
        let has_drawn_faults = !test.nemesis.is_empty();
        let is_spared = test.system.manifest().is_some() && has_drawn_faults;
        Self {
            roster: test.roster(),
            last_copy: if is_spared { LastCopy::Spared } else { LastCopy::Risked },
            detector: test.system.detector(),
            has_clients: test.has_clients(),
            lost: BTreeSet::new(),
            recovering: BTreeSet::new(),
            undisturbed: None,
        }
    }

    pub(super) fn is_in_progress(&self) -> bool {
        !self.recovering.is_empty()
    }

    /// Whether the nodes of a `fault` that has begun never return.
    pub(super) fn is_permanent(&self, fault: &FaultRecord) -> bool {
        fault.is_kill() && fault.nodes.iter().any(|node| self.lost.contains(node))
    }

    pub(super) const fn lost(&self) -> &BTreeSet<NodeId> {
        &self.lost
    }

    pub(super) fn note_fault(&mut self, fault: &FaultRecord) {
        self.undisturbed = None;
        if !fault.effects().may_end_programs() {
            return;
        }
        for &node in &fault.nodes {
            let must_fetch_data = self.last_copy == LastCopy::Spared && !self.roster.is_durable(node);
            match self.roster.crashes_of(node) {
                Crashes::Permanent if fault.is_kill() && !fault.is_upgrade() => drop(self.lost.insert(node)),
                Crashes::Minority => drop(self.recovering.insert(node)),
                Crashes::Any if must_fetch_data => drop(self.recovering.insert(node)),
                Crashes::Any | Crashes::Permanent | Crashes::None => {}
            }
        }
    }

    pub(super) fn note_acknowledgement(&mut self) {
        if let Some(undisturbed) = &mut self.undisturbed {
            undisturbed.has_served = true;
        }
    }

    /// Notes that no fault is active `now`, and which replicas are still `starting`.
    pub(super) fn advance(&mut self, now: Duration, starting: &BTreeSet<NodeId>) {
        if !self.recovering.is_disjoint(starting) {
            self.undisturbed = None;
            return;
        }
        let has_served = !self.has_clients;
        let undisturbed = self.undisturbed.get_or_insert(Undisturbed { since: now, has_served });
        if undisturbed.has_served && now >= undisturbed.since + self.detector {
            self.recovering.clear();
        }
    }

    /// The `state` that a world has reported, with what the crashes so far mean.
    pub(super) fn complete(&self, mut state: ClusterState) -> ClusterState {
        // An empty set would say that the data is on disks.
        if !state.copies.is_subset(&self.recovering) {
            state.copies.retain(|node| !self.recovering.contains(node));
        }
        let crashes = CrashState { unrecovered: &self.lost | &self.recovering, last_copy: self.last_copy };
        ClusterState { crashes, ..state }
    }
}
