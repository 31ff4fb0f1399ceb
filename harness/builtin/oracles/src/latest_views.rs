//! No node returns to an earlier view or ballot, not even after a restart (I2).

use std::collections::BTreeMap;
use std::fmt::Display;

use contract::oracle::Findings;
use histories::AnomalyKind;
use replication::NodeId;

/// The latest view that each node has reached. `V` can also be a ballot or a round.
#[derive(Debug, Clone)]
pub(super) struct LatestViews<V> {
    /// What the protocol calls a `V`: `view`.
    noun: &'static str,
    /// What a node did to reach it: `entered`.
    reached: &'static str,
    latest: BTreeMap<NodeId, V>,
}

impl<V: Copy + Ord + Display> LatestViews<V> {
    pub(super) const fn new(noun: &'static str, reached: &'static str) -> Self {
        Self { noun, reached, latest: BTreeMap::new() }
    }

    /// `node` acted in `view`. `action` continues the sentence "n1 ..": `confirmed entries of`.
    pub(super) fn reach(&mut self, node: NodeId, view: V, action: &str, findings: &mut Findings) {
        let Self { noun, reached, latest } = self;
        let latest = latest.entry(node).or_insert(view);
        if view < *latest {
            let sentence =
                format!("{node} {action} {noun} {view} although it had {reached} {noun} {latest} before");
            findings.add(AnomalyKind::ViewRegressed, [node], sentence);
        }
        *latest = view.max(*latest);
    }

    pub(super) fn latest(&self, node: NodeId) -> Option<V> {
        self.latest.get(&node).copied()
    }

    /// `node` restarted and found no view on its disk.
    pub(super) fn restart_without(&self, node: NodeId, findings: &mut Findings) {
        let Self { noun, reached, latest } = self;
        if let Some(latest) = latest.get(&node) {
            let sentence = format!(
                "{node} restarted without any {noun} although it had {reached} {noun} {latest} before"
            );
            findings.add(AnomalyKind::ViewRegressed, [node], sentence);
        }
    }

    /// `node` restarted, and this protocol allows it to start again from the first view.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.latest.remove(&node);
    }
}
