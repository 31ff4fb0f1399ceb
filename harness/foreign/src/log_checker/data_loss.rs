//! The faults of a run under which a correct node loses what it has written.

use std::ops::RangeInclusive;

use nemesis_policy::fault::DataLoss;
use record::fault::FaultRecord;
use replication::NodeId;

use crate::manifest::Survives;

#[derive(Debug, Default)]
pub(super) struct DataLosses(Vec<Loss>);

#[derive(Debug)]
struct Loss {
    nodes: Vec<NodeId>,
    /// By the machine's clock.
    during: RangeInclusive<u64>,
    lost: DataLoss,
}

impl DataLosses {
    /// Those among the `faults` of a load that began when the machine's clock showed `began_ns`.
    pub(super) fn of(faults: &[FaultRecord], began_ns: u64) -> Self {
        let loss = |fault: &FaultRecord| {
            // A fault has no end yet if the run is judged while it is running.
            let end_ns = if fault.begin_ns < fault.end_ns { fault.end_ns } else { u64::MAX };
            let during = began_ns.saturating_add(fault.begin_ns)..=began_ns.saturating_add(end_ns);
            let lost = fault.action.as_ref()?.effects().loss;
            (lost != DataLoss::Nothing).then(|| Loss { nodes: fault.nodes.clone(), during, lost })
        };
        Self(faults.iter().filter_map(loss).collect())
    }

    /// Adds the moments at which the operator has erased the data of a node.
    pub(super) fn with_erasures(mut self, erasures: &[(NodeId, u64)]) -> Self {
        let loss = |&(node, t)| Loss { nodes: vec![node], during: t..=t, lost: DataLoss::Synced };
        self.0.extend(erasures.iter().map(loss));
        self
    }

    /// Whether a fault within this `time` may have undone a value of `node` that `survives` only so much.
    pub(super) fn may_undo(&self, survives: Survives, node: NodeId, time: RangeInclusive<u64>) -> bool {
        self.0.iter().any(|Loss { nodes, during, lost }| {
            let overlaps = during.start() <= time.end() && time.start() <= during.end();
            overlaps
                && nodes.contains(&node)
                && (DataLoss::Unsynced < *lost || survives != Survives::PowerLoss)
        })
    }
}
