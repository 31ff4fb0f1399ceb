use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use replication::NodeId;

use super::resolve as resolve_at;
use crate::action::Plan;
use crate::cluster_state::ClusterState;
use crate::episode::{Episode, FaultId, Triggers};
use crate::fault::{Fault, Shape};
use crate::roster::Roster;
use crate::target::Target;

mod crashes;
mod disks;
mod membership;
mod packets;
mod partitions;
mod processes;

const SIZES: [usize; 4] = [3, 4, 5, 7];
const SEEDS: u64 = 50;

fn node(name: &str) -> NodeId {
    name.parse().unwrap()
}

fn nodes(names: &[&str]) -> BTreeSet<NodeId> {
    names.iter().copied().map(node).collect()
}

/// A system of `members` nodes of which one, `vs`, is a service.
fn roster(members: usize) -> Roster {
    Roster {
        replicas: (1..members).map(NodeId::replica).collect(),
        reserve: Vec::new(),
        services: vec![node("vs")],
        clients: node("clients"),
        spares: members.saturating_sub(2),
        layout: Default::default(),
        runbook: Default::default(),
    }
}

fn cluster_state(primaries: &[&str], expendable: &[&str]) -> ClusterState {
    let primary = |(view, name): (u64, &&str)| (node(name), format!("primary of view {view}"));
    ClusterState {
        primaries: (3..).zip(primaries).map(primary).collect::<BTreeMap<_, _>>(),
        expendable: nodes(expendable),
        ..ClusterState::default()
    }
}

fn episode(fault: Fault, target: Target, seed: u64) -> Episode {
    let from = Duration::from_secs(1);
    let until = Duration::from_secs(2);
    Episode { id: FaultId(1), from, until, fault, target, seed, triggers: Triggers::default() }
}

/// Resolves an episode that no event has started.
fn resolve(episode: &Episode, roster: &Roster, state: &ClusterState) -> Result<Plan, String> {
    resolve_at(episode, roster, state, None).map_err(|error| error.to_string())
}

fn plan(fault: Fault, target: Target, seed: u64, roster: &Roster, state: &ClusterState) -> Plan {
    resolve(&episode(fault, target, seed), roster, state).unwrap_or_else(|reason| panic!("{fault}: {reason}"))
}

#[test]
fn the_description_names_the_nodes_and_the_reason() {
    let roster = roster(4);
    let cluster_state = cluster_state(&["n1"], &["n2"]);
    let check = |fault: Fault, target: Target, expected: &str| {
        assert_eq!(plan(fault, target, 1, &roster, &cluster_state).words, expected);
    };
    let partition = Fault::Partition;
    check(
        partition(Shape::PrimaryFromService),
        Target::Primaries,
        "n1 was primary of view 3: cut off from vs",
    );
    check(
        partition(Shape::OneWayIn),
        Target::Primaries,
        "n1 was primary of view 3: receives nothing from n2, n3, vs",
    );
    check(
        partition(Shape::Primaries),
        Target::Primaries,
        "n1 was primary of view 3: cut off from n2, n3, vs",
    );
    check(
        partition(Shape::Majority),
        Target::Named(vec![node("n1"), node("vs")]),
        "n1, vs were named: n1, vs | n2, n3",
    );
    check(Fault::Pause, Target::All, "all of n1, n2, n3");
    check(Fault::Kill, Target::Services, "vs is a service");
    check(Fault::KillAll, Target::All, "all of n1, n2, n3");
}

#[test]
fn an_impossible_fault_is_skipped_with_the_reason() {
    let alone = Roster {
        replicas: vec![node("n1")],
        reserve: Vec::new(),
        services: Vec::new(),
        clients: node("clients"),
        spares: 0,
        layout: Default::default(),
        runbook: Default::default(),
    };
    let check = |fault: Fault, target: Target, roster: &Roster, state: &ClusterState, expected: &str| {
        assert_eq!(resolve(&episode(fault, target, 1), roster, state), Err(expected.to_owned()));
    };
    let empty = ClusterState::default();
    check(Fault::Pause, Target::Primaries, &roster(4), &empty, "no node considered itself primary");
    check(Fault::Pause, Target::Services, &alone, &empty, "pause needs 1 service; this system has 0");
    check(Fault::Pause, Target::Minority, &alone, &empty, "a minority of n1 has no nodes");
    check(Fault::Kill, Target::Named(vec![node("n9")]), &alone, &empty, "n9 is not one of n1");
    check(
        Fault::Partition(Shape::SingleLink),
        Target::One,
        &alone,
        &empty,
        "partition.single-link needs 2 nodes; this system has 1",
    );
    let all_members = Target::Named(vec![node("n1"), node("n2"), node("vs")]);
    check(
        Fault::Partition(Shape::OneWayIn),
        all_members,
        &roster(3),
        &empty,
        "n1, n2, vs were named: this cuts no link",
    );
}

#[test]
fn the_same_episode_and_standing_give_the_same_plan() {
    let roster = roster(7);
    let cluster_state = cluster_state(&["n1", "n3"], &["n2", "n4", "n5"]);
    for fault in Fault::all() {
        for seed in 0..SEEDS {
            let resolve = || resolve(&episode(fault, fault.target_default(), seed), &roster, &cluster_state);
            assert_eq!(resolve(), resolve());
        }
    }
}

#[test]
fn a_fault_can_hit_the_node_of_its_event() {
    let episode = episode(Fault::Pause, Target::ThatNode, 1);
    let at = |node| {
        resolve_at(&episode, &roster(4), &ClusterState::default(), node).map_err(|error| error.to_string())
    };
    assert_eq!(at(Some(node("n2"))).unwrap().nodes, nodes(&["n2"]));
    assert_eq!(at(None), Err("no node belongs to the event".to_owned()));
}
