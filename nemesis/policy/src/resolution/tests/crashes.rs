//! The gate that keeps every fault within the promised crashes.

use super::{SEEDS, cluster_state, episode, node, nodes, resolve, roster};
use crate::layout::Role;
use crate::reactive::LastCopy;
use crate::{CrashPromise, Crashes, Fault, FaultFamily, Roster, Target};

/// Five replicas, of which two may fail.
fn promising(crashes: Crashes) -> Roster {
    let mut roster = roster(6);
    let promise = CrashPromise { nodes: roster.replicas.clone(), spares: 2, crashes, is_durable: false };
    roster.layout.crash_promises.push(promise);
    roster
}

/// How many nodes a fault on all replicas strikes, while n1 is the primary and these nodes are `unrecovered`.
#[track_caller]
fn check(fault: Fault, crashes: Crashes, unrecovered: &[&str], expected: usize) {
    let mut state = cluster_state(&["n1"], &[]);
    state.crashes.unrecovered = nodes(unrecovered);
    for seed in 0..SEEDS {
        match resolve(&episode(fault, Target::All, seed), &promising(crashes), &state) {
            Ok(plan) => {
                let mut healthy = plan.nodes;
                healthy.retain(|node| !state.crashes.unrecovered.contains(node));
                assert_eq!(healthy.len(), expected, "{}", plan.words);
                assert!(expected == 0 || healthy.contains(&node("n1")), "{}", plan.words);
            }
            Err(why) => {
                assert!(expected == 0 && why.contains(&format!("`crashes = \"{crashes}\"`")), "{why}")
            }
        }
    }
}

#[test]
fn a_crash_takes_only_the_nodes_that_the_promise_has_left() {
    for fault in [Fault::Kill, Fault::KillAll] {
        check(fault, Crashes::Any, &["n2", "n3"], 3);
        check(fault, Crashes::None, &[], 0);
        for crashes in [Crashes::Minority, Crashes::Permanent] {
            check(fault, crashes, &[], 2);
            check(fault, crashes, &["n2"], 1);
            check(fault, crashes, &["n2", "n3"], 0);
        }
    }
}

#[test]
fn a_node_that_never_crashes_is_still_paused() {
    check(Fault::Pause, Crashes::None, &[], 5);
}

#[test]
fn faults_of_disks_cannot_touch_a_system_in_memory() {
    let mut roster = promising(Crashes::Minority);
    roster.services.clear();
    let families = [FaultFamily::Kill, FaultFamily::Power, FaultFamily::Disk];
    assert_eq!(families.map(|family| roster.is_sensitive_to(family)), [true, false, false]);
}

#[test]
fn a_service_in_memory_keeps_its_last_copy() {
    let stores = vec![node("store1"), node("store2")];
    let mut roster = Roster { services: stores.clone(), ..roster(3) };
    roster.layout.roles.push(Role { name: "store".to_owned(), nodes: stores.clone(), spares: 1 });
    let promise = CrashPromise { nodes: stores.clone(), spares: 1, crashes: Crashes::Any, is_durable: false };
    roster.layout.crash_promises.push(promise);
    let mut state = cluster_state(&["n1"], &[]);
    state.crashes.last_copy = LastCopy::Spared;
    for seed in 0..SEEDS {
        let kill = episode(Fault::Kill, Target::Named(stores.clone()), seed);
        state.crashes.unrecovered.clear();
        assert_eq!(resolve(&kill, &roster, &state).unwrap().nodes.len(), 1);
        state.crashes.unrecovered = nodes(&["store2"]);
        assert_eq!(resolve(&kill, &roster, &state).unwrap().nodes, nodes(&["store2"]));
    }
}
