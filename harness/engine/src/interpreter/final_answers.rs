//! Which nodes have answered the last operations of a custom workload.

use std::collections::{BTreeMap, BTreeSet};

use histories::{Completion, Invocation, Key, Outcome};
use replication::NodeId;

#[derive(Debug, Default)]
pub(crate) struct FinalAnswers {
    /// For each operation and argument, the nodes that have answered it.
    nodes: BTreeMap<(Key, String), BTreeSet<String>>,
    has_failure: bool,
}

impl FinalAnswers {
    pub(crate) fn note(&mut self, invocation: &Invocation, completion: &Completion) {
        let nodes = self.nodes.entry((invocation.key.clone(), invocation.value.to_string())).or_default();
        match completion.outcome {
            Outcome::Ok(_) => nodes.extend(completion.node.as_deref().map(str::to_owned)),
            Outcome::Fail { .. } | Outcome::Info { .. } => self.has_failure = true,
        }
    }

    /// Whether an operation has failed since the last call.
    pub(crate) fn take_failure(&mut self) -> bool {
        std::mem::take(&mut self.has_failure)
    }

    /// Those of `replicas` that have not answered every operation.
    pub(crate) fn silent(&self, replicas: &[NodeId]) -> Vec<NodeId> {
        let is_silent = |node: &NodeId| self.nodes.values().any(|nodes| !nodes.contains(node.as_str()));
        replicas.iter().copied().filter(is_silent).collect()
    }
}
