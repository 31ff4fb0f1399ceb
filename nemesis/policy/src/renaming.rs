//! Maps the nodes of a schedule to those of a run in which other nodes win the elections.

use std::collections::BTreeMap;

use replication::NodeId;

use crate::target::Target;
use crate::trigger::{Spot, Trigger};

/// A permutation of the nodes. It persists from fault to fault, so a node that one fault has cut off keeps its name in the next one.
#[derive(Debug, Clone, Default)]
pub struct Renaming {
    /// By the name in the schedule. Nodes without an entry have their own name.
    actual: BTreeMap<NodeId, NodeId>,
}

impl Renaming {
    /// The target in this run, in which `primary` was the last node to become primary. Only [`Target::Relative`] changes.
    pub fn apply(&mut self, target: &Target, primary: Option<NodeId>) -> Target {
        let Target::Relative { nodes, primary: expected } = target else {
            return target.clone();
        };
        if let Some(primary) = primary {
            self.assign(*expected, primary);
        }
        let nodes = nodes.iter().map(|node| self.actual(*node)).collect();
        Target::Relative { nodes, primary: self.actual(*expected) }
    }

    /// The `trigger` of a fault with this `target` in this run. Its node has the name that the faults so far have given it.
    pub fn apply_to_trigger(&self, trigger: Trigger, target: &Target) -> Trigger {
        match (trigger.spot, target) {
            (Spot::At(name), Target::Relative { .. }) => {
                Trigger { spot: Spot::At(self.actual(name)), ..trigger }
            }
            _ => trigger,
        }
    }

    /// Lets `name` stand for `node`. The name that stood for it gets the node that `name` gives up.
    fn assign(&mut self, name: NodeId, node: NodeId) {
        let other = self.actual.iter().find(|(_, actual)| **actual == node).map_or(node, |(name, _)| *name);
        self.actual.insert(other, self.actual(name));
        self.actual.insert(name, node);
    }

    fn actual(&self, name: NodeId) -> NodeId {
        self.actual.get(&name).copied().unwrap_or(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn roles_are_kept_when_other_nodes_win_the_elections() {
        let mut renaming = Renaming::default();
        let mut check = |names: &[usize], expected: usize, primary: usize, renamed: &[usize]| {
            let relative = |nodes: &[usize], primary| Target::Relative {
                nodes: nodes.iter().copied().map(NodeId::replica).collect(),
                primary: NodeId::replica(primary),
            };
            let target = renaming.apply(&relative(names, expected), Some(NodeId::replica(primary)));
            assert_eq!(target, relative(renamed, primary));
        };
        check(&[1, 2, 3], 1, 1, &[1, 2, 3]);
        check(&[1, 2, 3], 1, 3, &[3, 2, 1]);
        check(&[1, 2, 3], 2, 1, &[3, 1, 2]);
        check(&[1], 2, 1, &[3]);
    }
}
