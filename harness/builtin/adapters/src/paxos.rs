//! The Paxos log, as a key-value service.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use contract::{ClientsConfig, EventObserver, FlawSettings, NodeOptions, SimConfig};
use histories::Process;
use nemesis_policy::observer::{ClusterObserver, Health};
use nemesis_policy::{ClusterState, Roster};
use oracles::paxos::PaxosOracle;
use replication::NodeId;
use replication::claims::Claims;
use replication::flaw::Description;
use replication::group::LeaderFinder;
use replication::session::{ClientTimeouts, Retry};
use simulator::builtin::{BuiltinSystem, NoAdministrator, replicas_in_turn};
use strum::VariantNames;
use systems::paxos::{Config, Event, Flaw, Message, Node, Observer};
use systems::{Slot, claims};

use crate::builtin::{self, SIMULATED_KEPT_TRANSFERS};

/// Minimum size of a chunk of a state transfer in a simulation, in bytes. With smaller ones a node would never catch up.
const SIMULATED_PIECE_BYTES_MIN: usize = 512;

/// One simulated cluster in N sends reads through the log. The others confirm them with a quorum.
const READS_DIVISOR: u64 = 3;

/// The Paxos log as a key-value store.
#[derive(Debug, Clone, Copy)]
pub struct Paxos;

/// Reads the event logs of its nodes.
#[derive(Debug)]
pub struct PaxosObserver(Observer);

impl BuiltinSystem for Paxos {
    type Replica = Node;
    type Session = Retry<LeaderFinder<Node>>;
    type Admin = NoAdministrator<Node>;
    type Observer = PaxosObserver;
    type Oracle = PaxosOracle;

    const CLAIMS: &'static Claims = &claims::PAXOS;
    const KINDS: &'static [&'static str] = Message::VARIANTS;

    fn kind(message: &Message) -> &'static str {
        message.into()
    }

    fn flaws() -> Vec<(&'static Description, Option<FlawSettings>)> {
        Flaw::ALL.into_iter().map(|flaw| (flaw.description(), real_settings(flaw))).collect()
    }

    fn config(roster: &Roster) -> Config {
        Config::new(roster.replicas.clone())
    }

    fn configure(config: &mut Config, options: &NodeOptions) -> io::Result<()> {
        config.flaw = builtin::parse(&options.flaw)?;
        config.reads = builtin::parse(&options.reads)?.unwrap_or(config.reads);
        Ok(())
    }

    fn simulated(config: Config, sim: &SimConfig) -> Config {
        let conditions = sim.conditions;
        let transfer_bytes = (conditions.transfer_bytes_max as usize).max(SIMULATED_PIECE_BYTES_MIN);
        Config {
            election_timeout: conditions.timeout(config.election_timeout),
            election_timeout_max: conditions.timeout(config.election_timeout_max),
            beat_interval: conditions.timeout(config.beat_interval),
            resend_after: conditions.timeout(config.resend_after),
            page_bytes_max: config.page_bytes_max.min(transfer_bytes),
            piece_bytes_max: config.piece_bytes_max.min(transfer_bytes),
            kept_bytes_max: config.kept_bytes_max.min(transfer_bytes * SIMULATED_KEPT_TRANSFERS),
            pre_vote: conditions.pre_vote || config.flaw.is_none(),
            ..config
        }
    }

    fn options_of_seed(seed: u64) -> NodeOptions {
        let reads = if seed.is_multiple_of(READS_DIVISOR) { "log" } else { "quorum" };
        NodeOptions { reads: Some(reads.to_owned()), ..NodeOptions::default() }
    }

    fn detector(config: &Config) -> Duration {
        config.election_timeout
    }

    fn session(
        roster: &Roster,
        process: Process,
        timeout: ClientTimeouts,
        _: ClientsConfig,
    ) -> Self::Session {
        Retry::new(LeaderFinder::new(replicas_in_turn(roster, process)), timeout)
    }

    fn observer(_: &Roster) -> PaxosObserver {
        PaxosObserver(Observer::default())
    }

    fn oracle(config: &Config) -> PaxosOracle {
        PaxosOracle::new(config)
    }
}

impl EventObserver for PaxosObserver {
    type Event = Event;

    fn observe(&mut self, node: NodeId, event: &Event) -> Option<nemesis_policy::Event> {
        self.0.note(node, event);
        match event {
            Event::TookOver { .. } => Some(nemesis_policy::Event::NewPrimary),
            Event::Preparing { .. } => Some(nemesis_policy::Event::ViewChange),
            _ => None,
        }
    }
}

impl ClusterObserver for PaxosObserver {
    fn formed(&self) -> bool {
        !self.0.leaders().is_empty()
    }

    fn cluster_state(&self, health: &Health) -> ClusterState {
        let leaders = self.0.leaders().iter();
        let alive = leaders.filter(|(node, _)| health.running.contains(node));
        ClusterState {
            primaries: alive.map(|(node, ballot)| (*node, format!("leader of ballot {ballot}"))).collect(),
            expendable: health.running.clone(),
            ..ClusterState::default()
        }
    }

    fn applied(&self) -> BTreeMap<NodeId, u64> {
        let applied = self.0.applied().iter();
        applied.map(|(node, Slot(slot))| (*node, *slot)).collect()
    }

    fn excuse(&self, _: &BTreeSet<NodeId>) -> Option<String> {
        None
    }
}

/// Settings with which real processes show `flaw`.
const fn real_settings(flaw: Flaw) -> Option<FlawSettings> {
    match flaw {
        Flaw::LeaderLocalRead => Some(FlawSettings::of("register").under("primaries")),
        Flaw::AcceptNotDurable => Some(FlawSettings::of("append").under("kill-all")),
        Flaw::PromiseNotDurable => {
            Some(FlawSettings::of("append").under("kill,primaries").every_s(1).for_s(40))
        }
        Flaw::GatherCommittedOnly | Flaw::NoopWithoutRead | Flaw::OwnValueFirst => {
            Some(FlawSettings::of("append").under("primaries,kill-primaries").for_s(40))
        }
        Flaw::CommitWithoutValue => {
            Some(FlawSettings::of("append").under("primaries,pause-primaries").for_s(40))
        }
        Flaw::DuplicateCommand => {
            Some(FlawSettings::of("append").under("partition,kill-primaries").for_s(40))
        }
        Flaw::QuorumTwoOfFive => Some(FlawSettings::of("append").under("majority").for_s(40)),
        Flaw::HoleSkipped | Flaw::RoundWithoutQuorum | Flaw::BlockingSend | Flaw::BroadcastSubset => {
            Some(FlawSettings::of("append").under("partition,pause,kill").for_s(40))
        }
        Flaw::StartNeedsAllPeers => Some(FlawSettings::of("append").under("one,kill").every_s(2).for_s(40)),
        Flaw::PreferRemote
        | Flaw::AcceptBelowPromise
        | Flaw::StalePromiseCounted
        | Flaw::AckNotIdentified
        | Flaw::SyncLongerThanTimeout => None,
    }
}
