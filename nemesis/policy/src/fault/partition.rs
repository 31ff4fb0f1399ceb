//! Partitions: which links drop everything.

use rand::seq::SliceRandom;
use replication::NodeId;
use strum::{EnumMessage, IntoStaticStr, VariantArray};

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::effect::{Effect, Impact};
use crate::grudge::{Grudge, sides};
use crate::target::{Choice, ChoiceContext, Pool, Target, one_of};

/// Which links a partition cuts. The names are Jepsen's where it has one. *Members* are the replicas and the services.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray, IntoStaticStr, EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum Shape {
    /// One member is cut off from all others.
    One,
    /// The members are split into two halves.
    Majority,
    /// Fewer than a third of the members are cut off together.
    MinorityThird,
    /// Each member reaches a majority, and no two reach the same one.
    MajoritiesRing,
    /// Two sides are cut off from each other, and one member reaches both.
    Bridge,
    /// A member receives nothing from the others, but they receive its messages.
    OneWayIn,
    /// The others receive nothing from a member, but it receives their messages.
    OneWayOut,
    /// The messages of one member to another are lost; the other direction works.
    SingleLink,
    /// The clients and a member are cut off from each other.
    ClientToNode,
    /// The primary and the services, such as a view service, are cut off from each other.
    PrimaryFromService,
    /// Each primary is cut off from all other members, but not from the clients.
    Primaries,
}

impl Shape {
    pub(super) fn spec(self) -> Spec {
        use Target::{All, Backups, Majority, Minority, MinorityThird, One, Primaries, Services};
        let around_one = Spec {
            targets: &[One, Primaries, Backups, Services, Minority],
            drawn: &[&[One, Primaries]],
            members_min: 2,
            ..Spec::UNBOUND
        };
        match self {
            Self::One => {
                Spec { targets: &[One, Primaries, Backups, Services], drawn: &[&[One]], ..around_one }
            }
            Self::Majority => Spec { targets: &[Majority], drawn: &[&[Majority]], ..around_one },
            Self::MinorityThird => {
                Spec { targets: &[MinorityThird], drawn: &[&[MinorityThird]], members_min: 4, ..around_one }
            }
            Self::MajoritiesRing => {
                Spec { targets: &[All], named_max: 0, drawn: &[&[All]], members_min: 3, ..around_one }
            }
            Self::Bridge => {
                let targets = &[One, Primaries, Backups, Services];
                Spec { targets, named_max: 1, members_min: 3, ..around_one }
            }
            Self::SingleLink => {
                Spec { targets: &[One, Primaries, Backups, Services], named_max: 2, ..around_one }
            }
            Self::OneWayIn | Self::OneWayOut => around_one,
            Self::ClientToNode => Spec { members_min: 1, ..around_one },
            Self::PrimaryFromService => {
                Spec { targets: &[Primaries], drawn: &[&[Primaries]], services_min: 1, ..around_one }
            }
            Self::Primaries => {
                Spec { targets: &[Primaries], named_max: 0, drawn: &[&[Primaries]], ..around_one }
            }
        }
    }

    pub(super) fn plan(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        let members = now.members().len();
        let members_min = self.spec().members_min;
        if members < members_min {
            let name: &str = self.into();
            return Err(format!(
                "partition.{name} needs {members_min} nodes, and the group has {members} now"
            ));
        }
        let Choice { nodes, words } = match (self, target) {
            (Self::Majority, Target::Majority) => now.half()?,
            // Without all of its backups a primary can do nothing.
            (_, Target::Backups) => target.choose(Pool::Members, now)?.one(now.rng),
            _ => target.choose(Pool::Members, now)?,
        };
        let Cut { grudge, nodes, effect } = self.cut(nodes, target, now);
        if grudge.is_empty() {
            return Err(format!("{words}: this cuts no link"));
        }
        let nodes = nodes.into_iter().collect();
        let impact = Impact { why: words, effect };
        Ok(Plan {
            action: Action::Cut(grudge.links()),
            nodes,
            words: impact.to_string(),
            impact: Some(impact),
        })
    }

    fn cut(self, nodes: Vec<NodeId>, target: &Target, now: &mut ChoiceContext<'_>) -> Cut {
        let members = now.members();
        let others: Vec<NodeId> = members.iter().copied().filter(|node| !nodes.contains(node)).collect();
        let (grudge, effect) = match self {
            Self::One | Self::Primaries => {
                let effect = if nodes.len() == 1 { Effect::CutOff(others) } else { Effect::Isolated };
                (Grudge::isolate(&nodes, &members), effect)
            }
            Self::Majority | Self::MinorityThird => {
                (Grudge::between(&nodes, &others), Effect::Split { chosen: nodes.clone(), others })
            }
            Self::OneWayIn => (Grudge::deaf(&nodes, &others), Effect::Deaf(others)),
            Self::OneWayOut => (Grudge::deaf(&others, &nodes), Effect::Unheard(others)),
            Self::ClientToNode => {
                let clients = now.roster.clients;
                (Grudge::between(&nodes, &[clients]), Effect::CutOff(vec![clients]))
            }
            Self::PrimaryFromService => {
                let services = &now.roster.services;
                (Grudge::between(&nodes, services), Effect::CutOff(services.clone()))
            }
            Self::MajoritiesRing => return ring(members, now),
            Self::Bridge => return bridge(&nodes, members, now),
            Self::SingleLink => return single_link(&nodes, target, &members, now),
        };
        Cut { grudge, nodes, effect }
    }
}

/// A shape applied to nodes.
struct Cut {
    grudge: Grudge,
    /// The nodes it is aimed at in the end.
    nodes: Vec<NodeId>,
    /// What it does to them.
    effect: Effect,
}

fn ring(mut circle: Vec<NodeId>, now: &mut ChoiceContext<'_>) -> Cut {
    circle.shuffle(now.rng);
    let grudge = Grudge::ring(&circle);
    let effect = Effect::Ring(circle.clone());
    Cut { grudge, nodes: circle, effect }
}

/// Cuts the members without the bridge into two sides. `members` still holds the bridge.
fn bridge(nodes: &[NodeId], mut members: Vec<NodeId>, now: &mut ChoiceContext<'_>) -> Cut {
    let bridge = one_of(nodes, now.rng);
    members.shuffle(now.rng);
    let [left, right] = sides(bridge, &members);
    let effect = Effect::Bridge { node: bridge, left, right };
    Cut { grudge: Grudge::bridge(bridge, &members), nodes: vec![bridge], effect }
}

/// If the target names two nodes, they are sender and receiver. Otherwise one node of the target, its peer and the direction are drawn.
fn single_link(nodes: &[NodeId], target: &Target, members: &[NodeId], now: &mut ChoiceContext<'_>) -> Cut {
    let [from, to] = match target.nodes() {
        Some(&[from, to]) => [from, to],
        _ => {
            let node = one_of(nodes, now.rng);
            let peers: Vec<NodeId> = members.iter().copied().filter(|peer| *peer != node).collect();
            let mut ends = [node, one_of(&peers, now.rng)];
            ends.shuffle(now.rng);
            ends
        }
    };
    let effect = Effect::Link { from, to };
    Cut { grudge: Grudge::link(from, to), nodes: vec![from, to], effect }
}
