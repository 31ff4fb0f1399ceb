//! Quorums: more than half of the members.

use std::borrow::Borrow;
use std::collections::BTreeSet;

use replication::NodeId;
use replication::group::Members;

/// Whether `nodes`, which are all different, include more than half of the members. Other nodes do not count.
pub(super) fn has_quorum<'a>(members: &Members, nodes: impl IntoIterator<Item = &'a NodeId>) -> bool {
    members.count() < 2 * nodes.into_iter().filter(|node| members.contains(**node)).count()
}

/// Says which members are in `nodes`, if they are no quorum: `only n2 of 3 nodes`, or `none of 3 nodes`.
pub(super) fn shortfall(members: &Members, nodes: &BTreeSet<NodeId>) -> Option<String> {
    (!has_quorum(members, nodes)).then(|| {
        let found: Vec<NodeId> = members.iter().filter(|member| nodes.contains(member)).collect();
        let found = if found.is_empty() { "none".to_owned() } else { format!("only {}", names(found)) };
        format!("{found} of {} nodes", members.count())
    })
}

/// Lists nodes in a sentence: `n1, n2`, or `no node`.
pub(super) fn names(nodes: impl IntoIterator<Item: Borrow<NodeId>>) -> String {
    let names: Vec<String> = nodes.into_iter().map(|node| node.borrow().to_string()).collect();
    if names.is_empty() { "no node".to_owned() } else { names.join(", ") }
}

#[cfg(test)]
mod tests {
    use replication::NodeId;
    use replication::group::Members;

    #[test]
    fn a_quorum_is_more_than_half_of_the_members() {
        let has_quorum = |members: usize, nodes: &[usize]| {
            let nodes: Vec<NodeId> = nodes.iter().map(|number| NodeId::replica(*number)).collect();
            super::has_quorum(&Members::new((1..=members).map(NodeId::replica)), &nodes)
        };
        assert!(has_quorum(3, &[1, 3]) && !has_quorum(3, &[1]));
        assert!(has_quorum(4, &[1, 2, 3]) && !has_quorum(4, &[1, 2]));
        assert!(has_quorum(5, &[1, 2, 3]) && !has_quorum(5, &[1, 2]));
        assert!(!has_quorum(3, &[1, 7]), "n7 is not a member but was counted");
    }
}
