//! What a search needs to know about a system.

use std::fmt::Display;
use std::str::FromStr;
use std::time::Duration;

use contract::oracle::Oracle;
use oracles::paxos::PaxosOracle;
use oracles::pb::PbOracle;
use oracles::rsm::RsmOracle;
use oracles::vr::VrOracle;
use replication::group::LeaderFinder;
use replication::service::kv::{Answer, KeyValue, Op};
use replication::session::{ClientTimeouts, Retry};
use replication::{NodeId, Replica, Session};
use systems::flaw::UnknownFlaw;
use systems::pb::{self, PrimaryFinder};
use systems::{paxos, rsm, vr};

/// The shortest waiting time in a search.
const SHORT: Duration = Duration::from_millis(50);

/// The name of the view service.
const SERVICE: &str = "vs";

/// A node of a key-value store whose interleavings can be searched.
pub trait Explored: Replica + 'static {
    type Session: Session<Replica = Self, Op = Op, Answer = Answer>;
    type Oracle: Oracle<Self> + Clone;
    type Flaw: FromStr<Err = UnknownFlaw> + Display;

    /// Its flaws.
    const FLAWS: &'static [Self::Flaw];

    /// Makes an oracle that has seen nothing.
    const ORACLE: fn(&Self::Config) -> Self::Oracle;

    /// After this time without faults a new cluster is ready for clients, and no message is on its way.
    const READY_AFTER: Duration;

    /// How long the primary is cut off so that another one succeeds it, and how long the cluster needs afterwards until no message is on
    /// its way.
    const SUCCESSION: (Duration, Duration);

    /// Whether a node ignores messages that come too early. Its clock then also advances without a timer.
    const IGNORES_EARLY: bool;

    /// How a protocol script describes [`Explored::config`], after `cluster`: the word for the number of nodes, and the other settings.
    const SETTINGS: (&'static str, &'static str);

    /// The configuration with the shortest waiting times, counted in timers that expire. So a few of them are enough for everything that
    /// can happen.
    fn config(replicas: Vec<NodeId>, flaw: Option<Self::Flaw>) -> Self::Config;

    /// Nodes that are not replicas.
    fn services() -> Vec<NodeId> {
        Vec::new()
    }

    fn session(config: &Self::Config, timeout: ClientTimeouts) -> Self::Session;

    /// Whether clients get answers from this node, which is called `node`.
    fn leads(&self, node: NodeId) -> bool;
}

impl Explored for vr::Node<KeyValue> {
    type Session = Retry<LeaderFinder<Self>>;
    type Oracle = VrOracle;
    type Flaw = vr::Flaw;

    const FLAWS: &'static [Self::Flaw] = &Self::Flaw::ALL;
    const ORACLE: fn(&vr::Config) -> VrOracle = VrOracle::new;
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

    fn session(config: &vr::Config, timeout: ClientTimeouts) -> Self::Session {
        Retry::new(LeaderFinder::new(config.members.clone()), timeout)
    }

    fn leads(&self, _: NodeId) -> bool {
        self.normal() == Some(vr::Role::Primary)
    }
}

impl Explored for paxos::Node {
    type Session = Retry<LeaderFinder<Self>>;
    type Oracle = PaxosOracle;
    type Flaw = paxos::Flaw;

    const FLAWS: &'static [Self::Flaw] = &Self::Flaw::ALL;
    const ORACLE: fn(&paxos::Config) -> PaxosOracle = PaxosOracle::new;
    const READY_AFTER: Duration = Duration::from_millis(520);
    const SUCCESSION: (Duration, Duration) = (Duration::from_millis(300), Duration::from_millis(300));
    const IGNORES_EARLY: bool = true;
    const SETTINGS: (&'static str, &'static str) =
        ("nodes", "patience=100ms patience-max=400ms resend-after=100ms");

    fn config(replicas: Vec<NodeId>, flaw: Option<paxos::Flaw>) -> paxos::Config {
        let timeout = 2 * SHORT;
        let election_timeout_max = 8 * SHORT;
        let resend_after = 2 * SHORT;
        paxos::Config {
            election_timeout: timeout,
            election_timeout_max,
            resend_after,
            flaw,
            ..paxos::Config::new(replicas)
        }
    }

    fn session(config: &paxos::Config, timeout: ClientTimeouts) -> Self::Session {
        Retry::new(LeaderFinder::new(config.members.clone()), timeout)
    }

    fn leads(&self, _: NodeId) -> bool {
        self.leading().is_some()
    }
}

impl Explored for pb::Node {
    type Session = Retry<PrimaryFinder>;
    type Oracle = PbOracle;
    type Flaw = pb::Flaw;

    const FLAWS: &'static [Self::Flaw] = &Self::Flaw::ALL;
    const ORACLE: fn(&pb::Config) -> PbOracle = PbOracle::new;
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

    fn session(config: &pb::Config, timeout: ClientTimeouts) -> Self::Session {
        Retry::new(PrimaryFinder::new(config.service), timeout)
    }

    fn leads(&self, node: NodeId) -> bool {
        self.machine().is_some() && self.view().is_some_and(|view| view.primary.node == node)
    }
}

impl Explored for rsm::Node<KeyValue> {
    type Session = rsm::Client<KeyValue>;
    type Oracle = RsmOracle;
    type Flaw = rsm::Flaw;

    const FLAWS: &'static [Self::Flaw] = &Self::Flaw::ALL;
    const ORACLE: fn(&rsm::Config) -> RsmOracle = RsmOracle::new;
    const READY_AFTER: Duration = Duration::from_millis(1_020);
    const SUCCESSION: (Duration, Duration) = (Duration::from_millis(300), Duration::from_millis(500));
    const IGNORES_EARLY: bool = false;
    const SETTINGS: (&'static str, &'static str) =
        ("nodes", "patience=100ms stall-after=200ms resend-after=100ms");

    fn config(replicas: Vec<NodeId>, flaw: Option<rsm::Flaw>) -> rsm::Config {
        let timeout = 2 * SHORT;
        let stall_after = 4 * SHORT;
        let resend_after = 2 * SHORT;
        rsm::Config {
            failure_timeout: timeout,
            stall_after,
            resend_after,
            flaw,
            ..rsm::Config::new(replicas)
        }
    }

    fn session(config: &rsm::Config, timeout: ClientTimeouts) -> Self::Session {
        rsm::Client::new(config.nodes.clone(), timeout, config.flaw)
    }

    fn leads(&self, _: NodeId) -> bool {
        self.is_serving()
    }
}
