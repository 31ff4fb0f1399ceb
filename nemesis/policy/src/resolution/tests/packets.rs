use std::collections::BTreeSet;

use strum::VariantArray;

use super::{SEEDS, cluster_state, node, plan, roster};
use crate::action::Action;
use crate::cluster_state::ClusterState;
use crate::disturbance::{Disturbance, Fate};
use crate::fault::{Fault, PacketFault};
use crate::link::Link;
use crate::target::Target;

fn disturbance(fault: PacketFault, target: Target, seed: u64, state: &ClusterState) -> Disturbance {
    match plan(Fault::Packet(fault), target, seed, &roster(4), state).action {
        Action::Disturb(disturbance) => disturbance,
        other => panic!("a packet fault disturbs: {other:?}"),
    }
}

fn touches(link: &Link, name: &str) -> bool {
    link.from == node(name) || link.to == node(name)
}

#[test]
fn a_disturbance_affects_only_links_of_its_target_and_sometimes_one_kind_of_message() {
    let cluster_state = ClusterState { kinds: vec!["Ping", "Forward"], ..cluster_state(&["n2"], &[]) };
    let mut kinds = BTreeSet::new();
    for fault in PacketFault::VARIANTS.iter().copied() {
        for seed in 0..SEEDS {
            let disturbance = disturbance(fault, Target::Primaries, seed, &cluster_state);
            assert!(!disturbance.links.is_empty(), "{fault:?}");
            assert!(disturbance.links.iter().all(|link| touches(link, "n2")));
            kinds.extend(disturbance.kinds);
        }
    }
    assert_eq!(kinds, BTreeSet::from(["Forward", "Ping"].map(str::to_owned)));
}

#[test]
fn lost_replies_go_to_clients_only() {
    for seed in 0..SEEDS {
        let disturbance = disturbance(PacketFault::ReplyLoss, Target::One, seed, &ClusterState::default());
        assert!(matches!(disturbance.fate, Fate::Lost { .. }));
        assert!(disturbance.links.iter().all(|link| link.to == node("clients")));
    }
}

#[test]
fn a_disturbance_affects_one_link_or_one_direction_or_both() {
    let widths: BTreeSet<usize> = (0..SEEDS)
        .map(|seed| {
            let target = Target::Named(vec![node("n1")]);
            disturbance(PacketFault::Loss, target, seed, &ClusterState::default()).links.len()
        })
        .collect();
    assert_eq!(widths, BTreeSet::from([1, 4, 8]), "one link, one way, both ways");
}

#[test]
fn a_disturbance_affects_only_its_links_and_kinds() {
    let link = Link { from: node("n1"), to: node("n2") };
    let mut disturbance = Disturbance {
        links: BTreeSet::from([link]),
        kinds: BTreeSet::new(),
        fate: Fate::Lost { percent: 100 },
    };
    assert!(disturbance.concerns(link, "Ping"));
    disturbance.kinds.insert("Forward".to_owned());
    assert!(!disturbance.concerns(link, "Ping"));
    let back = Link { from: node("n2"), to: node("n1") };
    assert!(!disturbance.concerns(back, "Forward"));
}

#[test]
fn a_flapping_link_fails_in_both_directions_for_all_messages() {
    let state = ClusterState { kinds: vec!["Ping", "Forward"], ..ClusterState::default() };
    for seed in 0..SEEDS {
        let Disturbance { links, kinds, fate } =
            disturbance(PacketFault::Flapping, Target::One, seed, &state);
        assert!(kinds.is_empty() && matches!(fate, Fate::Interrupted { ms: 100..=1_000 }));
        let back = |link: &Link| links.contains(&Link { from: link.to, to: link.from });
        assert!(links.iter().all(back), "{links:?}");
    }
}
