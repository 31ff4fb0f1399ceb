//! What a search needs to know about a system.

use std::fmt::{Debug, Display};
use std::str::FromStr;
use std::time::Duration;

use oracles::Oracle;
use oracles::paxos::PaxosOracle;
use oracles::pb::PbOracle;
use oracles::rsm::RsmOracle;
use oracles::vr::VrOracle;
use systems::flaw::UnknownFlaw;
use systems::group::LeaderFinder;
use systems::pb::PrimaryFinder;
use systems::service::kv::{Answer, KeyValue, Op};
use systems::session::{Patience, Retry};
use systems::{NodeId, Replica, Session, paxos, pb, rsm, vr};

/// The shortest waiting time in a search.
const SHORT: Duration = Duration::from_millis(50);

/// The name of the view service.
const SERVICE: &str = "vs";

/// A key-value store whose interleavings can be searched.
pub trait Explored: Debug + Clone + 'static {
    type Replica: Replica;
    type Session: Session<Replica = Self::Replica, Op = Op, Answer = Answer>;
    type Oracle: Oracle<Self::Replica> + Clone;
    type Flaw: FromStr<Err = UnknownFlaw> + Display;

    /// Its known bugs.
    const FLAWS: &'static [Self::Flaw];

    /// After this time without faults a new cluster is ready for clients, and no message is on its way.
    const READY_AFTER: Duration;

    /// How long the primary is cut off so that another one succeeds it, and how long the cluster needs afterwards until no message is on
    /// its way.
    const SUCCESSION: (Duration, Duration);

    /// Whether a node ignores messages that come too early. Its clock then also advances without a timer.
    const IGNORES_EARLY: bool;

    /// How a protocol script describes [`Explored::config`], after `cluster`: the word for the number of nodes, and the other settings.
    const SETTINGS: (&'static str, &'static str);

    /// The configuration with the shortest waiting times, counted in timers that run out. So a few of them are enough for everything that
    /// can happen.
    fn config(replicas: Vec<NodeId>, flaw: Option<Self::Flaw>) -> <Self::Replica as Replica>::Config;

    /// Nodes that are not replicas.
    fn services() -> Vec<NodeId> {
        Vec::new()
    }

    /// A client's session.
    fn session(config: &<Self::Replica as Replica>::Config, patience: Patience) -> Self::Session;

    /// Whether clients get answers from `replica`, which is called `node`.
    fn leads(node: NodeId, replica: &Self::Replica) -> bool;

    /// An oracle that has seen nothing.
    fn oracle(config: &<Self::Replica as Replica>::Config) -> Self::Oracle;
}

/// Viewstamped Replication.
#[derive(Debug, Clone)]
pub enum Vr {}

/// The Paxos log.
#[derive(Debug, Clone)]
pub enum Paxos {}

/// Primary/backup with a view service.
#[derive(Debug, Clone)]
pub enum Pb {}

/// The replicated state machine with agreed views.
#[derive(Debug, Clone)]
pub enum Rsm {}

impl Explored for Vr {
    type Replica = vr::Node<KeyValue>;
    type Session = Retry<LeaderFinder<Self::Replica>>;
    type Oracle = VrOracle;
    type Flaw = vr::Flaw;

    const FLAWS: &'static [Self::Flaw] = &Self::Flaw::ALL;
    const READY_AFTER: Duration = Duration::from_millis(20);
    const SUCCESSION: (Duration, Duration) = (Duration::from_millis(100), Duration::from_millis(50));
    const IGNORES_EARLY: bool = false;
    const SETTINGS: (&'static str, &'static str) =
        ("replicas", "suspect-beats=2 snapshot-ops=1 batching=off");

    fn config(replicas: Vec<NodeId>, flaw: Option<vr::Flaw>) -> vr::Config {
        let usual = vr::Config::new(replicas);
        let batching = vr::Batching::Off;
        vr::Config { suspect_after_beats: 2, checkpoint_ops: 1, batching, flaw, ..usual }
    }

    fn session(config: &vr::Config, patience: Patience) -> Self::Session {
        Retry::new(LeaderFinder::new(config.members.clone()), patience)
    }

    fn leads(_: NodeId, replica: &Self::Replica) -> bool {
        replica.normal() == Some(vr::Role::Primary)
    }

    fn oracle(config: &vr::Config) -> VrOracle {
        VrOracle::new(config)
    }
}

impl Explored for Paxos {
    type Replica = paxos::Node;
    type Session = Retry<LeaderFinder<Self::Replica>>;
    type Oracle = PaxosOracle;
    type Flaw = paxos::Flaw;

    const FLAWS: &'static [Self::Flaw] = &Self::Flaw::ALL;
    const READY_AFTER: Duration = Duration::from_millis(520);
    const SUCCESSION: (Duration, Duration) = (Duration::from_millis(300), Duration::from_millis(300));
    const IGNORES_EARLY: bool = true;
    const SETTINGS: (&'static str, &'static str) =
        ("nodes", "patience=100ms patience-max=400ms resend-after=100ms");

    fn config(replicas: Vec<NodeId>, flaw: Option<paxos::Flaw>) -> paxos::Config {
        let (patience, patience_max, resend_after) = (2 * SHORT, 8 * SHORT, 2 * SHORT);
        paxos::Config { patience, patience_max, resend_after, flaw, ..paxos::Config::new(replicas) }
    }

    fn session(config: &paxos::Config, patience: Patience) -> Self::Session {
        Retry::new(LeaderFinder::new(config.members.clone()), patience)
    }

    fn leads(_: NodeId, replica: &Self::Replica) -> bool {
        replica.leading().is_some()
    }

    fn oracle(config: &paxos::Config) -> PaxosOracle {
        PaxosOracle::new(config)
    }
}

impl Explored for Pb {
    type Replica = pb::Node;
    type Session = Retry<PrimaryFinder>;
    type Oracle = PbOracle;
    type Flaw = pb::Flaw;

    const FLAWS: &'static [Self::Flaw] = &Self::Flaw::ALL;
    const READY_AFTER: Duration = Duration::from_millis(720);
    const SUCCESSION: (Duration, Duration) = (Duration::from_millis(200), Duration::from_millis(300));
    const IGNORES_EARLY: bool = false;
    const SETTINGS: (&'static str, &'static str) = ("servers", "ping=50ms dead-pings=1");

    fn config(replicas: Vec<NodeId>, flaw: Option<pb::Flaw>) -> pb::Config {
        let usual = pb::Config::new(SERVICE.parse().expect("this is a valid name"), replicas);
        pb::Config { ping_interval: SHORT, dead_after_pings: 1, flaw, ..usual }
    }

    fn services() -> Vec<NodeId> {
        vec![SERVICE.parse().expect("this is a valid name")]
    }

    fn session(config: &pb::Config, patience: Patience) -> Self::Session {
        Retry::new(PrimaryFinder::new(config.service), patience)
    }

    fn leads(node: NodeId, replica: &Self::Replica) -> bool {
        replica.machine().is_some() && replica.view().is_some_and(|view| view.primary.node == node)
    }

    fn oracle(config: &pb::Config) -> PbOracle {
        PbOracle::new(config)
    }
}

impl Explored for Rsm {
    type Replica = rsm::Node<KeyValue>;
    type Session = rsm::Client<KeyValue>;
    type Oracle = RsmOracle;
    type Flaw = rsm::Flaw;

    const FLAWS: &'static [Self::Flaw] = &Self::Flaw::ALL;
    const READY_AFTER: Duration = Duration::from_millis(1_020);
    const SUCCESSION: (Duration, Duration) = (Duration::from_millis(300), Duration::from_millis(500));
    const IGNORES_EARLY: bool = false;
    const SETTINGS: (&'static str, &'static str) =
        ("nodes", "patience=100ms stall-after=200ms resend-after=100ms");

    fn config(replicas: Vec<NodeId>, flaw: Option<rsm::Flaw>) -> rsm::Config {
        let (patience, stall_after, resend_after) = (2 * SHORT, 4 * SHORT, 2 * SHORT);
        rsm::Config { patience, stall_after, resend_after, flaw, ..rsm::Config::new(replicas) }
    }

    fn session(config: &rsm::Config, patience: Patience) -> Self::Session {
        rsm::Client::new(config.nodes.clone(), patience, config.flaw)
    }

    fn leads(_: NodeId, replica: &Self::Replica) -> bool {
        replica.is_serving()
    }

    fn oracle(config: &rsm::Config) -> RsmOracle {
        RsmOracle::new(config)
    }
}
