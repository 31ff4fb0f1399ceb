//! Which nodes join and which leave.

use std::collections::BTreeSet;

use replication::NodeId;

use super::{SEEDS, cluster_state, episode, node, nodes, plan, resolve};
use crate::action::{Action, Plan};
use crate::change::{Change, MEMBERS_MIN};
use crate::cluster_state::ClusterState;
use crate::fault::{Fault, Reconfiguration};
use crate::roster::Roster;
use crate::target::Target;

/// A roster with this many replicas, and two nodes in reserve.
fn roster(replicas: usize) -> Roster {
    Roster {
        replicas: (1..=replicas).map(NodeId::replica).collect(),
        reserve: (replicas + 1..=replicas + 2).map(NodeId::replica).collect(),
        services: Vec::new(),
        clients: node("clients"),
        spares: replicas.saturating_sub(1) / 2,
        layout: Default::default(),
        runbook: Default::default(),
    }
}

/// A group with these members, the first of which is primary.
fn group(members: &[&str]) -> ClusterState {
    ClusterState { members: nodes(members), ..cluster_state(&members[..1], members) }
}

fn change(
    reconfiguration: Reconfiguration,
    target: Target,
    seed: u64,
    roster: &Roster,
    state: &ClusterState,
) -> Change {
    match plan(Fault::Membership(reconfiguration), target, seed, roster, state) {
        Plan { action: Action::Change(change), nodes, .. } => {
            assert_eq!(nodes, change.nodes());
            change
        }
        other => panic!("a change changes: {other:?}"),
    }
}

fn skipped(
    reconfiguration: Reconfiguration,
    target: Target,
    roster: &Roster,
    state: &ClusterState,
) -> String {
    resolve(&episode(Fault::Membership(reconfiguration), target, 1), roster, state).unwrap_err()
}

#[test]
fn only_reserve_nodes_that_are_not_yet_members_join() {
    let roster = roster(3);
    let now = group(&["n1", "n2", "n3", "n4"]);
    for seed in 0..SEEDS {
        let grown = change(Reconfiguration::Grow, Target::One, seed, &roster, &now);
        assert_eq!((grown.joins, grown.leaves), (nodes(&["n5"]), BTreeSet::new()));
    }
    let all = change(Reconfiguration::Grow, Target::All, 1, &roster, &group(&["n1", "n2", "n3"]));
    assert_eq!(all.joins, nodes(&["n4", "n5"]));
    let full = group(&["n1", "n2", "n3", "n4", "n5"]);
    assert_eq!(skipped(Reconfiguration::Grow, Target::One, &roster, &full), "no node is left in reserve");
}

#[test]
fn a_group_never_shrinks_below_its_minimum() {
    for seed in 0..SEEDS {
        for target in [Target::One, Target::Primaries, Target::Minority] {
            let now = group(&["n1", "n2", "n3", "n4", "n5"]);
            let shrunk = change(Reconfiguration::Shrink, target, seed, &roster(5), &now);
            assert!((1..=2).contains(&shrunk.leaves.len()) && shrunk.joins.is_empty());
            assert!(MEMBERS_MIN <= now.members.difference(&shrunk.leaves).count());
        }
    }
    let small = group(&["n1", "n3", "n5"]);
    assert_eq!(
        skipped(Reconfiguration::Shrink, Target::One, &roster(5), &small),
        "no member can leave the group of n1, n3, n5"
    );
}

#[test]
fn each_leaving_node_is_replaced_by_one_that_joins() {
    let now = group(&["n2", "n1", "n3"]);
    let replaced = change(Reconfiguration::Replace, Target::Primaries, 1, &roster(3), &now);
    assert_eq!((replaced.leaves, replaced.joins.len()), (nodes(&["n2"]), 1));
    for seed in 0..SEEDS {
        let now = group(&["n1", "n2", "n3", "n4", "n6"]);
        let replaced = change(Reconfiguration::Replace, Target::Minority, seed, &roster(5), &now);
        assert_eq!(replaced.joins, nodes(&["n7"]));
        assert_eq!(replaced.leaves.len(), 1, "no more than can be replaced");
    }
}

#[test]
fn named_nodes_join_and_leave_where_that_is_possible() {
    let named = |names: &[&str]| Target::Named(names.iter().copied().map(node).collect());
    let roster = roster(3);
    let now = group(&["n1", "n2", "n4"]);
    let grown = change(Reconfiguration::Grow, named(&["n4", "n5"]), 1, &roster, &now);
    assert_eq!(grown.joins, nodes(&["n5"]));
    assert_eq!(skipped(Reconfiguration::Grow, named(&["n4"]), &roster, &now), "n4 is in the group already");
    assert_eq!(
        skipped(Reconfiguration::Replace, named(&["n3"]), &roster, &now),
        "n3 is not a member of the group of n1, n2, n4"
    );
}

#[test]
fn other_faults_target_the_current_members() {
    let roster = roster(3);
    let now = group(&["n2", "n4", "n5"]);
    for seed in 0..SEEDS {
        assert!(plan(Fault::Pause, Target::One, seed, &roster, &now).nodes.is_subset(&now.members));
    }
}
