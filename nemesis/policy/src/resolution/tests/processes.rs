//! Which nodes pauses and kills hit.

use std::collections::BTreeSet;

use replication::NodeId;

use super::{SEEDS, SIZES, cluster_state, episode, node, nodes, plan, resolve, roster};
use crate::action::{Action, Plan};
use crate::cluster_state::ClusterState;
use crate::fault::Fault;
use crate::roster::Roster;
use crate::target::Target;

fn killed(target: &Target, seed: u64, roster: &Roster, state: &ClusterState) -> BTreeSet<NodeId> {
    match resolve(&episode(Fault::Kill, target.clone(), seed), roster, state) {
        Ok(Plan { action: Action::Kill(nodes), .. }) => nodes,
        Ok(other) => panic!("a kill kills: {other:?}"),
        Err(_) => BTreeSet::new(),
    }
}

#[test]
fn a_kill_hits_its_whole_target_if_data_is_on_disk() {
    let roster = roster(6);
    let cluster_state = cluster_state(&["n1"], &[]);
    let count = |target: Target| killed(&target, 1, &roster, &cluster_state).len();
    assert_eq!([Target::One, Target::Minority, Target::Majority, Target::All].map(count), [1, 2, 3, 5]);
    assert_eq!(killed(&Target::Primaries, 1, &roster, &cluster_state), nodes(&["n1"]));
    assert_eq!(killed(&Target::Backups, 1, &roster, &cluster_state), nodes(&["n2", "n3", "n4", "n5"]));
    assert_eq!(killed(&Target::Services, 1, &roster, &cluster_state), nodes(&["vs"]));
    let nobody = resolve(&episode(Fault::Kill, Target::Backups, 1), &roster, &ClusterState::default());
    assert_eq!(nobody, Err("no node considered itself primary".to_owned()));
}

#[test]
fn a_kill_leaves_one_copy_of_data_that_is_only_in_memory() {
    let targets = [Target::One, Target::Minority, Target::Majority, Target::Primaries, Target::All];
    for copies in [&["n1"][..], &["n1", "n3"]] {
        let cluster_state = ClusterState { copies: nodes(copies), ..cluster_state(&["n1"], &[]) };
        for (target, size) in targets.iter().flat_map(|target| SIZES.map(|size| (target, size))) {
            for seed in 0..SEEDS {
                let killed = killed(target, seed, &roster(size), &cluster_state);
                assert!(!killed.is_superset(&cluster_state.copies), "{target} killed {killed:?}");
            }
        }
    }
    let alone = ClusterState { copies: nodes(&["n1"]), ..cluster_state(&["n1"], &[]) };
    assert_eq!(
        resolve(&episode(Fault::Kill, Target::Primaries, 1), &roster(4), &alone),
        Err("n1 was primary of view 3; n1 holds the only copy of the data".to_owned())
    );
}

#[test]
fn only_the_fault_kill_spares_the_last_copy_and_only_if_no_nodes_are_named() {
    let named = Target::Named(vec![node("n1"), node("vs")]);
    let state = ClusterState { copies: nodes(&["n1"]), ..ClusterState::default() };
    assert_eq!(killed(&named, 1, &roster(4), &state), nodes(&["n1", "vs"]));
    let primary = ClusterState { copies: nodes(&["n1"]), ..super::cluster_state(&["n1"], &[]) };
    let last = plan(Fault::KillLastCopy, Target::Primaries, 1, &roster(4), &primary);
    assert_eq!(last.action, Action::Kill(nodes(&["n1"])));
    let all = plan(Fault::KillAll, Target::All, 1, &roster(4), &state);
    assert_eq!(all.action, Action::Kill(nodes(&["n1", "n2", "n3"])));
}

#[test]
fn a_pause_stops_its_whole_target() {
    let roster = roster(6);
    let cluster_state = cluster_state(&["n1", "n2"], &[]);
    let count = |target: Target| match plan(Fault::Pause, target, 1, &roster, &cluster_state).action {
        Action::Pause(nodes) => nodes.len(),
        other => panic!("a pause pauses: {other:?}"),
    };
    let counts = [
        Target::One,
        Target::Minority,
        Target::Majority,
        Target::MinorityThird,
        Target::Primaries,
        Target::All,
        Target::Services,
    ]
    .map(count);
    assert_eq!(counts, [1, 2, 3, 1, 2, 5, 1]);
}

#[test]
fn one_node_of_any_target_is_killed_or_paused() {
    let roster = roster(6);
    let cluster_state = cluster_state(&["n1"], &[]);
    let mut met = BTreeSet::new();
    for seed in 0..SEEDS {
        for fault in [Fault::KillOne, Fault::PauseOne] {
            let one = plan(fault, Target::Backups, seed, &roster, &cluster_state).nodes;
            assert_eq!(one.len(), 1, "{fault} hit {one:?}");
            met.extend(one);
        }
    }
    assert_eq!(met, nodes(&["n2", "n3", "n4", "n5"]));
    let named = Target::Named(vec![node("n1"), node("n3")]);
    assert_eq!(plan(Fault::KillOne, named, 1, &roster, &cluster_state).nodes.len(), 1);
}

#[test]
fn a_kill_of_one_node_spares_the_last_copy() {
    let alone = ClusterState { copies: nodes(&["n1"]), ..cluster_state(&["n1"], &[]) };
    assert_eq!(
        resolve(&episode(Fault::KillOne, Target::Primaries, 1), &roster(4), &alone),
        Err("n1 was primary of view 3; n1 holds the only copy of the data".to_owned())
    );
}

#[test]
fn an_expendable_node_is_one_without_which_the_system_goes_on() {
    let cluster_state = cluster_state(&["n1"], &["n2", "n3"]);
    for target in [Target::One, Target::Minority, Target::Majority, Target::All, Target::Backups] {
        for seed in 0..SEEDS {
            let killed = plan(Fault::KillExpendable, target.clone(), seed, &roster(6), &cluster_state).nodes;
            assert!(
                killed.len() == 1 && killed.is_subset(&cluster_state.expendable),
                "{target} killed {killed:?}"
            );
        }
    }
    assert_eq!(
        resolve(&episode(Fault::KillExpendable, Target::Primaries, 1), &roster(6), &cluster_state),
        Err("the system does not claim to survive the loss of any of n1 now".to_owned())
    );
    let named = plan(Fault::KillExpendable, Target::Named(vec![node("n1")]), 1, &roster(6), &cluster_state);
    assert_eq!(named.nodes, nodes(&["n1"]));
}

#[test]
fn a_host_that_stands_still_reaches_nobody_and_nobody_reaches_it() {
    let target = Target::Named(nodes(&["n1", "n2"]).into_iter().collect());
    let Action::Freeze { nodes: hit, links } =
        plan(Fault::Freeze, target, 1, &roster(4), &ClusterState::default()).action
    else {
        panic!("a freeze freezes")
    };
    assert_eq!(hit, nodes(&["n1", "n2"]));
    // Each of the two and three others, vs and the clients among them, in both directions; and the two with each other.
    assert_eq!(links.len(), 2 * 3 * 2 + 2);
    assert!(links.iter().all(|link| hit.contains(&link.from) || hit.contains(&link.to)));
}
