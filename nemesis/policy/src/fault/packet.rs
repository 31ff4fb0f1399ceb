//! Packet faults: messages are lost, late, duplicated or held. (If no message passes at all, that is a partition.)
//!
//! The links and kinds of messages are drawn too, because bugs differ: some show only when all messages around a primary are late, others
//! only when a single kind of message on a single link is.

use std::collections::BTreeSet;

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;
use replication::NodeId;
use strum::{EnumMessage, IntoStaticStr, VariantArray};

use super::spec::Spec;
use crate::action::{Action, Plan};
use crate::disturbance::{Disturbance, Fate, Release};
use crate::link::Link;
use crate::target::{Choice, ChoiceContext, Pool, Target, one_of};
use crate::trigger::Visibility;

/// What is done to messages from and to the target.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray, IntoStaticStr, EnumMessage,
)]
#[strum(serialize_all = "kebab-case")]
pub enum PacketFault {
    /// Some messages are lost.
    Loss,
    /// Messages are delayed, and arrive in order.
    Delay,
    /// Some messages arrive a second time, later.
    Duplicate,
    /// Some messages are overtaken by later ones.
    Reorder,
    /// Messages are held until the fault is over, across restarts and changes of the primary.
    Hold,
    /// Messages of one kind are held until the fault is over.
    HoldKind,
    /// Replies of a node to clients are lost; their requests arrive.
    ReplyLoss,
    /// A link has little bandwidth, so that long messages take long.
    Slow,
    /// Some packets arrive with a flipped bit. The receiver's checksum detects it.
    Corrupt,
    /// Delays vary from message to message, so that messages overtake each other.
    Jitter,
    /// A link goes down and up again, every 0.1 to 1 s.
    Flapping,
    /// Every message between the target and other members takes 30 ms longer.
    Latency,
    /// Messages from other members to the target are held until the fault is over.
    HoldIn,
    /// The messages of one member to another are held until the fault is over.
    HoldLink,
    /// Up to a tenth of the messages between the target and other members are lost.
    RareLoss,
    /// Many messages between the target and other members arrive a second time, within milliseconds.
    ShortDuplicate,
    /// Many messages between the target and other members are overtaken, by milliseconds.
    ShortReorder,
    /// A few messages between the target and other members are up to a second late, and the others are on time.
    LongTail,
}

impl PacketFault {
    pub(super) fn spec(self) -> Spec {
        use Target::{All, Backups, Minority, One, Primaries, Services};
        let drawn: &[&[Target]] = match self {
            Self::Loss | Self::Delay | Self::Duplicate | Self::Reorder => &[&[One, Primaries, All]],
            Self::Hold => &[&[One, Primaries, Primaries]],
            Self::ReplyLoss | Self::Slow => &[&[One, Primaries]],
            Self::Corrupt | Self::Jitter | Self::Flapping => &[&[One, Primaries, All]],
            // Half of the time, `hold` does the same.
            Self::HoldKind => &[],
            // They are steps of the scenarios of real runs.
            Self::Latency | Self::LongTail | Self::HoldIn | Self::HoldLink => &[],
            // Together they are the nemesis `unreliable-network`.
            Self::RareLoss | Self::ShortDuplicate | Self::ShortReorder => &[],
        };
        let spec =
            Spec { targets: &[One, Primaries, Backups, Services, Minority, All], drawn, ..Spec::UNBOUND };
        if self == Self::HoldLink { Spec { named_max: 2, members_min: 2, ..spec } } else { spec }
    }

    /// Whether the random schedules of its family draw it in a world with this `visibility`. In simulated runs the later faults happen only if
    /// they are named, so that old seeds draw the same faults.
    pub(super) fn is_usual_at(self, visibility: Visibility) -> bool {
        visibility == Visibility::BlackBox || !matches!(self, Self::Corrupt | Self::Jitter | Self::Flapping)
    }

    pub(super) fn plan(self, target: &Target, now: &mut ChoiceContext<'_>) -> Result<Plan, String> {
        let Choice { nodes, words } = target.choose(Pool::Members, now)?;
        let Reach { links, kinds, words: reach } = reach(self, target, &nodes, now);
        if links.is_empty() {
            return Err(format!("{words}: no link is affected"));
        }
        let fate = fate(self, now.rng);
        Ok(Plan {
            action: Action::Disturb(Disturbance { links, kinds, fate }),
            nodes: nodes.into_iter().collect(),
            words: format!("{words}: of {reach}, {fate}"),
            impact: None,
        })
    }
}

/// The longest delay, in milliseconds; one is drawn. A failure detector's timeout lies somewhere between them.
const SPREADS_MS: [u64; 5] = [10, 50, 200, 800, 2_000];

/// The same for delays that mix the messages of a few rounds, but rarely make a timer expire.
const SHORT_SPREADS_MS: [u64; 3] = [3, 20, 60];

/// The late messages of `long-tail`. The longer delays are rarer, because TCP holds back all that follows a late segment.
const TAILS: [Fate; 3] = [
    Fate::Overtaken { percent: 30, ms_max: 60 },
    Fate::Overtaken { percent: 10, ms_max: 250 },
    Fate::Overtaken { percent: 3, ms_max: 1_000 },
];

/// The bandwidth of a slow link; one is drawn.
const SLOW_BYTES_PER_SECOND: [u64; 4] = [1_000, 8_000, 64_000, 512_000];

/// How long a flapping link is down, and then up; one is drawn.
const FLAPS_MS: [u64; 4] = [100, 250, 500, 1_000];

/// What `latency` adds to each message. The nemesis of a real run reacts to a line of a log in less than that.
const LATENCY_MS: u64 = 30;

/// One packet fault in N affects a single kind of message, if the world can tell kinds apart.
const ONE_KIND_ONE_IN: u32 = 2;

/// Which messages around the target are affected.
struct Reach {
    links: BTreeSet<Link>,
    kinds: BTreeSet<String>,
    words: String,
}

fn reach(fault: PacketFault, aim: &Target, nodes: &[NodeId], now: &mut ChoiceContext<'_>) -> Reach {
    let clients = now.roster.clients;
    let members = now.members();
    let target = if nodes.len() == 1 { "it" } else { "them" };
    match (fault, aim.nodes()) {
        (PacketFault::ReplyLoss, _) => {
            return whole(links(nodes, &[clients]), format!("answers from {target} to clients"));
        }
        (PacketFault::Flapping, _) => {
            let all: Vec<NodeId> = members.iter().copied().chain([clients]).collect();
            return cable(nodes, &all, now.rng);
        }
        (
            PacketFault::Latency
            | PacketFault::LongTail
            | PacketFault::RareLoss
            | PacketFault::ShortDuplicate
            | PacketFault::ShortReorder,
            _,
        ) => {
            return whole(both_ways(nodes, &members), format!("messages between {target} and members"));
        }
        (PacketFault::HoldIn, _) => {
            return whole(links(&members, nodes), format!("messages from members to {target}"));
        }
        (PacketFault::HoldLink, Some(&[from, to])) => {
            return whole(links(&[from], &[to]), format!("messages on {}", Link { from, to }));
        }
        (PacketFault::HoldLink, _) => return one_link(nodes, &members, now.rng),
        _ => {}
    }
    if let Some(kind) = one_kind(fault, now) {
        return Reach {
            links: both_ways(nodes, &members),
            kinds: BTreeSet::from([kind.to_owned()]),
            words: format!("{kind} messages from and to {target}"),
        };
    }
    let all: Vec<NodeId> = members.iter().copied().chain([clients]).collect();
    match now.rng.random_range(0..4) {
        0 => whole(both_ways(nodes, &all), format!("messages from and to {target}")),
        1 => whole(links(nodes, &all), format!("messages from {target}")),
        2 => whole(links(&all, nodes), format!("messages to {target}")),
        _ => one_link(nodes, &all, now.rng),
    }
}

/// A link that goes down does so in both directions: that of a node to all others, or to one of them.
fn cable(nodes: &[NodeId], all: &[NodeId], rng: &mut ChaCha8Rng) -> Reach {
    if rng.random_range(0..2) == 0 {
        return whole(both_ways(nodes, all), "messages from and to the target".to_owned());
    }
    let node = one_of(nodes, rng);
    let peers: Vec<NodeId> = all.iter().copied().filter(|peer| *peer != node).collect();
    let peer = one_of(&peers, rng);
    whole(both_ways(&[node], &[peer]), format!("messages between {node} and {peer}"))
}

fn one_kind(fault: PacketFault, now: &mut ChoiceContext<'_>) -> Option<&'static str> {
    if fault == PacketFault::Corrupt {
        // A physical link cannot tell kinds of messages apart.
        return None;
    }
    let is_one = now.rng.random_range(0..ONE_KIND_ONE_IN) == 0 || fault == PacketFault::HoldKind;
    // Drawn even if it is not used, so that the later draws of a seed stay the same.
    let kind = now.cluster_state.kinds.choose(now.rng).copied();
    if is_one { kind } else { None }
}

fn one_link(nodes: &[NodeId], all: &[NodeId], rng: &mut ChaCha8Rng) -> Reach {
    let node = one_of(nodes, rng);
    let peers: Vec<NodeId> = all.iter().copied().filter(|peer| *peer != node).collect();
    let peer = one_of(&peers, rng);
    let link = if rng.random_range(0..2) == 0 {
        Link { from: node, to: peer }
    } else {
        Link { from: peer, to: node }
    };
    whole(BTreeSet::from([link]), format!("messages on {link}"))
}

fn whole(links: BTreeSet<Link>, words: String) -> Reach {
    Reach { links, kinds: BTreeSet::new(), words }
}

fn both_ways(nodes: &[NodeId], others: &[NodeId]) -> BTreeSet<Link> {
    let mut both = links(nodes, others);
    both.extend(links(others, nodes));
    both
}

fn links(from: &[NodeId], to: &[NodeId]) -> BTreeSet<Link> {
    let pairs = from.iter().flat_map(|from| to.iter().map(move |to| (*from, *to)));
    pairs.filter(|(from, to)| from != to).map(|(from, to)| Link { from, to }).collect()
}

fn fate(fault: PacketFault, rng: &mut ChaCha8Rng) -> Fate {
    let ms_max = *SPREADS_MS.choose(rng).expect("there are spreads to choose from");
    let percent = rng.random_range(5..=60);
    match fault {
        PacketFault::Loss => Fate::Lost { percent },
        PacketFault::ReplyLoss => Fate::Lost { percent: [30, 70, 100][rng.random_range(0..3)] },
        PacketFault::Delay => Fate::Delayed { ms_max },
        PacketFault::Duplicate => Fate::Doubled { percent, ms_max },
        PacketFault::Reorder => Fate::Overtaken { percent, ms_max },
        PacketFault::Hold | PacketFault::HoldKind => {
            Fate::Held { release: [Release::InOrder, Release::Reversed][rng.random_range(0..2)] }
        }
        PacketFault::HoldIn | PacketFault::HoldLink => Fate::Held { release: Release::InOrder },
        PacketFault::Latency => Fate::Late { ms: LATENCY_MS },
        PacketFault::Slow => Fate::Slowed {
            bytes_per_second: SLOW_BYTES_PER_SECOND[rng.random_range(0..SLOW_BYTES_PER_SECOND.len())],
        },
        PacketFault::RareLoss => Fate::Lost { percent: rng.random_range(1..=10) },
        PacketFault::ShortDuplicate => {
            Fate::Doubled { percent: rng.random_range(20..=100), ms_max: short_spread_ms(rng) }
        }
        PacketFault::ShortReorder => {
            Fate::Overtaken { percent: rng.random_range(20..=100), ms_max: short_spread_ms(rng) }
        }
        PacketFault::LongTail => *TAILS.choose(rng).expect("there are tails to choose from"),
        PacketFault::Corrupt => Fate::Corrupted { percent },
        PacketFault::Jitter => Fate::Overtaken { percent: 100, ms_max },
        PacketFault::Flapping => Fate::Interrupted { ms: FLAPS_MS[rng.random_range(0..FLAPS_MS.len())] },
    }
}

fn short_spread_ms(rng: &mut ChaCha8Rng) -> u64 {
    *SHORT_SPREADS_MS.choose(rng).expect("there are spreads to choose from")
}
