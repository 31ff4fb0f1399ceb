//! A change of the group's members: which nodes join, and which leave.

use std::collections::BTreeSet;

use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::roster::Roster;
use crate::target::minority;

/// A change of the members.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    pub joins: BTreeSet<NodeId>,
    pub leaves: BTreeSet<NodeId>,
}

/// A group never shrinks below this many members, so that any one of them can still fail.
pub const MEMBERS_MIN: usize = 3;

const _: () = assert!(0 < minority(MEMBERS_MIN));

impl Change {
    /// All nodes that join or leave.
    pub fn nodes(&self) -> BTreeSet<NodeId> {
        self.joins.union(&self.leaves).copied().collect()
    }

    /// Whether a group of `members` has made this change.
    pub fn holds_in(&self, members: &BTreeSet<NodeId>) -> bool {
        self.joins.is_subset(members) && self.leaves.is_disjoint(members)
    }

    /// The members while all `changes` are in effect: the replicas and the joining nodes, without the leaving nodes. If fewer than
    /// [`MEMBERS_MIN`] would be left, the first replicas stay.
    pub fn together<'a>(changes: impl IntoIterator<Item = &'a Self>, roster: &Roster) -> BTreeSet<NodeId> {
        let replicas: BTreeSet<NodeId> = roster.replicas.iter().copied().collect();
        let mut members = replicas.clone();
        let mut leaves = BTreeSet::<NodeId>::new();
        for change in changes {
            members.extend(&change.joins);
            leaves.extend(&change.leaves);
        }
        members.retain(|node| !leaves.contains(node));
        let fewest = MEMBERS_MIN.min(replicas.len());
        for node in replicas {
            if members.len() < fewest {
                members.insert(node);
            }
        }
        members
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use replication::NodeId;

    use super::Change;
    use crate::roster::Roster;

    fn nodes(numbers: &[usize]) -> BTreeSet<NodeId> {
        numbers.iter().copied().map(NodeId::replica).collect()
    }

    fn change(joins: &[usize], leaves: &[usize]) -> Change {
        Change { joins: nodes(joins), leaves: nodes(leaves) }
    }

    fn roster(replicas: usize) -> Roster {
        Roster {
            replicas: (1..=replicas).map(NodeId::replica).collect(),
            reserve: [8, 9].map(NodeId::replica).to_vec(),
            services: Vec::new(),
            clients: "clients".parse().unwrap(),
            spares: 1,
            layout: Default::default(),
            runbook: Default::default(),
        }
    }

    #[test]
    fn overlapping_changes_can_end_in_any_order() {
        let grow = change(&[8], &[]);
        let replace = change(&[9], &[2]);
        let roster = roster(3);
        assert_eq!(Change::together([&grow, &replace], &roster), nodes(&[1, 3, 8, 9]));
        assert_eq!(Change::together([&replace], &roster), nodes(&[1, 3, 9]));
        assert_eq!(Change::together([&grow], &roster), nodes(&[1, 2, 3, 8]));
        assert_eq!(Change::together([], &roster), nodes(&[1, 2, 3]));
    }

    #[test]
    fn a_group_never_shrinks_below_its_minimum() {
        let one = change(&[], &[1, 2]);
        let other = change(&[], &[4, 5]);
        assert_eq!(Change::together([&one, &other], &roster(5)), nodes(&[1, 2, 3]));
        assert_eq!(Change::together([&change(&[], &[1])], &roster(2)), nodes(&[1, 2]));
    }

    #[test]
    fn a_change_holds_when_the_joining_nodes_are_members_and_the_leaving_nodes_are_not() {
        let change = change(&[8], &[1]);
        assert!(change.holds_in(&nodes(&[2, 3, 8])));
        assert!(!change.holds_in(&nodes(&[1, 2, 8])) && !change.holds_in(&nodes(&[2, 3])));
    }
}
