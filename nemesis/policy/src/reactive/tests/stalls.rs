//! The order of stalls and crashes.

use super::{Model, SECOND};
use crate::fault::FaultFamily::{self, Kill, Power, Stall};

/// The families of the faults of a run of 10 s, in their order.
fn families(nemeses: &str, seed: u64) -> Vec<FaultFamily> {
    let mut model = Model::new(nemeses, 3, seed);
    model.config.time_limit = 10 * SECOND;
    model.nodes_to_stall = model.config.roster.replicas.clone();
    let mut episodes = model.run().episodes().to_vec();
    episodes.sort_by_key(|episode| episode.id);
    episodes.iter().map(|episode| episode.fault.family()).collect()
}

#[test]
fn stalls_with_one_kind_of_crash_begin_with_a_stall_and_still_crash_if_no_thread_stalls() {
    for seed in 1..=10 {
        for (nemeses, crash) in [("stall,kill", Kill), ("stall,power", Power)] {
            let families = families(nemeses, seed);
            assert!(families[0] == Stall && families.contains(&crash), "seed {seed}: {families:?}");
        }
    }
}

#[test]
fn stalls_with_both_kinds_of_crash_begin_with_one_of_each() {
    for seed in 1..=10 {
        let families = families("stall,kill,power", seed);
        let first_stall = families.iter().position(|family| *family == Stall).expect("the run has a stall");
        let before = &families[..first_stall];
        assert!(before.contains(&Kill) && before.contains(&Power), "seed {seed}: {families:?}");
    }
}
