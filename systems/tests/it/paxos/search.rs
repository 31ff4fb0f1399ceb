//! The Paxos log under random faults. dslabs lab 3 tests 20 to 22, 25 and 26 are searches of this kind.

use std::ops::Range;

use systems::paxos::{Config, Reads};

use super::cluster::config;
use super::{Paxos, is_accept, is_snapshot};
use crate::random_runs::{self, RandomlyTested};
use crate::world::Packet;

impl RandomlyTested for Paxos {
    fn replicates(packet: &Packet<Self::Replica>) -> bool {
        is_accept(packet) || is_snapshot(packet)
    }
}

/// Takes snapshots often, sends everything in small pieces, and answers reads in either way.
fn check(seeds: Range<u64>, nodes: usize) {
    let small =
        Config { kept_bytes_max: 2_000, page_bytes_max: 300, piece_bytes_max: 200, ..config(nodes, None) };
    random_runs::check::<Paxos>(seeds.clone().skip(1).step_by(2), &small);
    random_runs::check::<Paxos>(seeds.step_by(2), &Config { reads: Reads::Confirmed, ..small });
}

#[test]
#[ignore = "long"]
fn three_nodes_survive_random_faults() {
    check(skipped::seeds(0..150), 3);
}

#[test]
fn five_nodes_survive_random_faults() {
    check(skipped::seeds(1_000..1_080), 5);
}

#[test]
fn two_nodes_and_one_node_survive_random_faults() {
    check(skipped::seeds(2_000..2_020), 2);
    check(skipped::seeds(3_000..3_020), 1);
}
