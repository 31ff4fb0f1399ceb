//! The faults of a run under which a correct node loses what it has written.

use std::ops::RangeInclusive;

use contract::log_checker::FaultRecord;
use nemesis::{Action, Failure};
use replication::NodeId;

use crate::manifest::Survives;

#[derive(Debug, Default)]
pub(super) struct DataLosses(Vec<DataLoss>);

#[derive(Debug)]
struct DataLoss {
    nodes: Vec<NodeId>,
    /// By the machine's clock.
    during: RangeInclusive<u64>,
    lost: Lost,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lost {
    Unsynced,
    Anything,
}

impl DataLosses {
    /// Those among the `faults` of a load that began when the machine's clock showed `began_ns`.
    pub(super) fn of(faults: &[FaultRecord], began_ns: u64) -> Self {
        let loss = |fault: &FaultRecord| {
            // A fault has no end yet if the run is judged while it is running.
            let end_ns = if fault.begin_ns < fault.end_ns { fault.end_ns } else { u64::MAX };
            let during = began_ns.saturating_add(fault.begin_ns)..=began_ns.saturating_add(end_ns);
            Some(DataLoss { nodes: fault.nodes.clone(), during, lost: lost(fault.action.as_ref()?)? })
        };
        Self(faults.iter().filter_map(loss).collect())
    }

    /// Adds the moments at which the operator has erased the data of a node.
    pub(super) fn with_erasures(mut self, erasures: &[(NodeId, u64)]) -> Self {
        let loss = |&(node, t)| DataLoss { nodes: vec![node], during: t..=t, lost: Lost::Anything };
        self.0.extend(erasures.iter().map(loss));
        self
    }

    /// Whether a fault within this `time` may have undone a value of `node` that `survives` only so much.
    pub(super) fn may_undo(&self, survives: Survives, node: NodeId, time: RangeInclusive<u64>) -> bool {
        self.0.iter().any(|DataLoss { nodes, during, lost }| {
            let overlaps = during.start() <= time.end() && time.start() <= during.end();
            overlaps && nodes.contains(&node) && (*lost == Lost::Anything || survives != Survives::PowerLoss)
        })
    }
}

/// A disk that has failed is replaced at the end of the fault, and its node loses power.
const fn lost(action: &Action) -> Option<Lost> {
    if let Action::FailDisk { failure, .. } = action {
        return match failure {
            Failure::SlowSync { .. } | Failure::StalledSync => None,
            Failure::FailedSync | Failure::Full | Failure::ReadOnly => Some(Lost::Unsynced),
            Failure::LyingSync
            | Failure::FlippedBits { .. }
            | Failure::OldState
            | Failure::Truncation { .. }
            | Failure::BitRot { .. } => Some(Lost::Anything),
        };
    }
    if matches!(action, Action::LosePower { .. }) { Some(Lost::Unsynced) } else { None }
}
