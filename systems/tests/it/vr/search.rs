//! Groups of replicas under random faults.

use replication::ClientId;
use replication::group::Members;
use systems::vr::{Batching, Config, Reads};

use super::cluster::{config, with_reserve};
use super::{Vr, is_prepare, is_state};
use crate::random_runs::{RandomlyTested, check};
use crate::timeouts::{HASTY, STUBBORN};
use crate::world::{Packet, System, World, ms, n};

impl RandomlyTested for Vr {
    fn client(world: &mut World<Self>, number: usize) -> ClientId {
        let first = n(1 + number % world.config.members.len());
        world.client_of(first, if number % 3 == 2 { HASTY } else { STUBBORN })
    }

    /// If there are nodes in reserve, an administrator asks a random replica for other members.
    fn meddle(world: &mut World<Self>) {
        if world.config.reserve.is_empty() || world.rng.usize(0..15) > 0 {
            return;
        }
        let nodes = Vr::nodes(&world.config);
        let count = world.rng.usize(1..=nodes.len());
        let members = world.rng.choose_multiple(nodes.iter().copied(), count);
        let via = world.rng.usize(0..nodes.len());
        let whose = world.rng.usize(0..nodes.len());
        let epoch = world.node(nodes[whose]).map(|replica| replica.beginning().epoch);
        world.ask_for_members(nodes[via], epoch.unwrap_or_default(), Members::new(members));
    }

    fn replicates(packet: &Packet<Self::Replica>) -> bool {
        is_prepare(packet) || is_state(packet)
    }
}

/// Takes snapshots often, and sends everything in small pieces.
fn piecemeal(nodes: usize) -> Config {
    Config { checkpoint_ops: 5, piece_bytes_max: 200, entries_bytes_max: 150, ..config(nodes, None) }
}

#[test]
#[ignore = "long"]
fn groups_whose_members_change_survive_random_faults() {
    check::<Vr>(skipped::seeds(7_000..7_100), &with_reserve(config(3, None), 2));
    check::<Vr>(skipped::seeds(7_500..7_600), &with_reserve(piecemeal(3), 3));
    check::<Vr>(skipped::seeds(8_000..8_040), &with_reserve(piecemeal(5), 2));
    check::<Vr>(skipped::seeds(8_500..8_540), &with_reserve(piecemeal(1), 3));
    let leased = Config { reads: Reads::Leased(ms(400)), ..config(3, None) };
    check::<Vr>(skipped::seeds(9_000..9_100), &with_reserve(leased, 2));
}

#[test]
#[ignore = "long"]
fn three_replicas_survive_random_faults() {
    check::<Vr>(skipped::seeds(0..100), &config(3, None));
    check::<Vr>(skipped::seeds(500..600), &piecemeal(3));
}

#[test]
fn five_replicas_survive_random_faults() {
    check::<Vr>(skipped::seeds(1_000..1_040), &config(5, None));
    check::<Vr>(skipped::seeds(1_500..1_540), &piecemeal(5));
}

#[test]
fn seven_two_and_single_replicas_survive_random_faults() {
    check::<Vr>(skipped::seeds(2_000..2_010), &piecemeal(7));
    check::<Vr>(skipped::seeds(3_000..3_020), &piecemeal(2));
    check::<Vr>(skipped::seeds(4_000..4_020), &piecemeal(1));
}

#[test]
fn groups_without_batching_survive_random_faults() {
    let one_by_one = Config { batching: Batching::Off, ..piecemeal(3) };
    check::<Vr>(skipped::seeds(5_000..5_050), &one_by_one);
}

#[test]
fn reads_by_lease_survive_random_faults() {
    let leased = Config { reads: Reads::Leased(ms(400)), ..config(3, None) };
    check::<Vr>(skipped::seeds(6_000..6_100), &leased);
}
