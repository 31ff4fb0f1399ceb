//! The nodes that took part in an anomaly.

use std::collections::BTreeSet;

use histories::{Anomaly, AnomalyKind};
use replication::NodeId;
use serde::{Deserialize, Serialize};

use super::Results;

/// The nodes that took part in the anomaly of this kind and time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InvolvedNodes {
    pub kind: AnomalyKind,
    /// Nanoseconds since the start of the load.
    pub at_ns: u64,
    pub nodes: BTreeSet<NodeId>,
}

impl InvolvedNodes {
    /// `None` if `anomaly` has no time.
    pub fn of(anomaly: &Anomaly, nodes: impl IntoIterator<Item = NodeId>) -> Option<Self> {
        Some(Self { kind: anomaly.kind, at_ns: anomaly.at_ns?, nodes: nodes.into_iter().collect() })
    }
}

impl Results {
    /// The nodes that took part in `anomaly`. Empty if they are unknown.
    pub fn nodes_involved_in(&self, anomaly: &Anomaly) -> BTreeSet<NodeId> {
        let matches =
            |entry: &&InvolvedNodes| entry.kind == anomaly.kind && Some(entry.at_ns) == anomaly.at_ns;
        let entry = self.involved_nodes.iter().flatten().find(matches);
        entry.map(|entry| entry.nodes.clone()).unwrap_or_default()
    }
}
