//! Which nodes disk faults hit.

use std::collections::BTreeSet;

use super::{SEEDS, cluster_state, episode, nodes, resolve, roster};
use crate::fault::{DiskFault, Fault};
use crate::target::Target;

fn check_bit_rot(members: usize, target: &Target, expected: &[&str]) {
    let plan = |seed| {
        let episode = episode(Fault::Disk(DiskFault::BitRot), target.clone(), seed);
        resolve(&episode, &roster(members), &cluster_state(&["n1"], &[])).ok()
    };
    let hit: BTreeSet<_> = (0..SEEDS).filter_map(plan).flat_map(|plan| plan.nodes).collect();
    assert_eq!(hit, nodes(expected));
}

#[test]
fn bit_rot_stays_within_one_minority_unless_its_nodes_are_stated() {
    for target in [Target::One, Target::Minority] {
        check_bit_rot(3, &target, &[]);
        check_bit_rot(4, &target, &["n3"]);
        check_bit_rot(6, &target, &["n4", "n5"]);
    }
    check_bit_rot(4, &Target::Primaries, &["n1"]);
}
