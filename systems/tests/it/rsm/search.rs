//! Random schedules of faults.

use systems::rsm::Config;

use super::cluster::config;
use super::{Rsm, is_invoke, is_transfer};
use crate::random_runs::{RandomlyTested, check};
use crate::world::Packet;

impl RandomlyTested for Rsm {
    fn replicates(packet: &Packet<Self::Replica>) -> bool {
        is_invoke(packet) || is_transfer(packet)
    }
}

/// Takes snapshots often, and sends everything in small pieces.
fn piecemeal(nodes: usize) -> Config {
    Config { kept_bytes_max: 2_000, page_bytes_max: 300, piece_bytes_max: 200, ..config(nodes, None) }
}

#[test]
fn three_nodes_survive_random_faults() {
    check::<Rsm>(skipped::seeds(0..100), &piecemeal(3));
}

#[test]
#[ignore = "long"]
fn five_nodes_survive_random_faults() {
    check::<Rsm>(skipped::seeds(1_000..1_050), &piecemeal(5));
}

#[test]
fn two_nodes_and_one_node_survive_random_faults() {
    check::<Rsm>(skipped::seeds(2_000..2_020), &piecemeal(2));
    check::<Rsm>(skipped::seeds(3_000..3_010), &piecemeal(1));
}
