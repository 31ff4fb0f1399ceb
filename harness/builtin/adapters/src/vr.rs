//! Viewstamped Replication, as a key-value service.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use contract::{ClientsConfig, EventObserver, FlawSettings, NodeOptions, SimConfig};
use histories::Process;
use nemesis_policy::observer::{ClusterObserver, Group, Health};
use nemesis_policy::{ClusterState, Roster};
use oracles::vr::VrOracle;
use replication::NodeId;
use replication::claims::Claims;
use replication::flaw::Description;
use replication::group::LeaderFinder;
use replication::service::kv::{KeyValue, Op};
use replication::session::{ClientTimeouts, Retry};
use simulator::builtin::{BuiltinSystem, replicas_in_turn};
use strum::VariantNames;
use systems::claims;
use systems::vr::{Config, Event, Flaw, Message, Node, Observer, Reads, Reconfiguration, Role};

use crate::builtin;

/// A simulated replica takes snapshots often if the size limit of its state transfers is below this, in bytes.
const OFTEN_BELOW_BYTES: u32 = 100 << 10;

/// Number of operations between two snapshots that are taken often.
const CHECKPOINT_OPS_OFTEN: usize = 20;

/// Viewstamped Replication of a key-value store.
#[derive(Debug, Clone, Copy)]
pub struct Vr;

/// Reads the event logs of its nodes.
#[derive(Debug)]
pub struct VrObserver(Observer);

impl BuiltinSystem for Vr {
    type Replica = Node<KeyValue>;
    type Session = Retry<LeaderFinder<Node<KeyValue>>>;
    type Admin = Retry<LeaderFinder<Reconfiguration<KeyValue>>>;
    type Observer = VrObserver;
    type Oracle = VrOracle;

    const CLAIMS: &'static Claims = &claims::VR;
    const KINDS: &'static [&'static str] = Message::<Op>::VARIANTS;

    fn kind(message: &Message<Op>) -> &'static str {
        message.into()
    }

    fn flaws() -> Vec<(&'static Description, Option<FlawSettings>)> {
        Flaw::ALL.into_iter().map(|flaw| (flaw.description(), real_settings(flaw))).collect()
    }

    /// Every recovery flaw needs replicas without a disk, and the missing disk is what runs find first.
    fn variant_of(flaw: &str) -> Option<&'static str> {
        let flaw = flaw.parse::<Flaw>().ok()?;
        let diskless = Flaw::RecoveryForgetsView;
        (flaw.is_diskless() && flaw != diskless).then_some(diskless.description().name)
    }

    fn config(roster: &Roster) -> Config {
        Config { reserve: roster.reserve.clone(), ..Config::new(roster.replicas.clone()) }
    }

    fn configure(config: &mut Config, options: &NodeOptions) -> io::Result<()> {
        config.flaw = builtin::parse(&options.flaw)?;
        config.reads = builtin::parse(&options.reads)?.unwrap_or(config.reads);
        config.batching = builtin::parse(&options.batching)?.unwrap_or(config.batching);
        Ok(())
    }

    fn simulated(config: Config, sim: &SimConfig) -> Config {
        let conditions = sim.conditions;
        let transfer_bytes_max = conditions.transfer_bytes_max as usize;
        let takes_snapshots_often = conditions.transfer_bytes_max < OFTEN_BELOW_BYTES;
        Config {
            beat_interval: conditions.timeout(config.beat_interval),
            piece_bytes_max: config.piece_bytes_max.min(transfer_bytes_max),
            entries_bytes_max: config.entries_bytes_max.min(transfer_bytes_max),
            checkpoint_ops: if takes_snapshots_often { CHECKPOINT_OPS_OFTEN } else { config.checkpoint_ops },
            reads: match config.reads {
                Reads::ThroughLog => Reads::ThroughLog,
                Reads::Leased(lease) => Reads::Leased(conditions.timeout(lease)),
            },
            ..config
        }
    }

    /// One group in four answers reads by lease, and every second one batches its requests.
    fn options_of_seed(seed: u64) -> NodeOptions {
        let reads = if matches!(seed % 8, 2 | 5) { "lease" } else { "log" };
        let batching = if seed.is_multiple_of(2) { "on" } else { "off" };
        NodeOptions { flaw: None, reads: Some(reads.to_owned()), batching: Some(batching.to_owned()) }
    }

    fn detector(config: &Config) -> Duration {
        config.suspect_after()
    }

    fn session(
        roster: &Roster,
        process: Process,
        timeout: ClientTimeouts,
        _: ClientsConfig,
    ) -> Self::Session {
        Retry::new(LeaderFinder::new(replicas_in_turn(roster, process)), timeout)
    }

    fn admin(roster: &Roster, timeout: ClientTimeouts) -> Option<Self::Admin> {
        let can_change = !roster.reserve.is_empty();
        can_change.then(|| Retry::new(LeaderFinder::new(roster.all_nodes()), timeout))
    }

    fn observer(roster: &Roster) -> VrObserver {
        VrObserver(Observer::new(roster.replicas.iter().copied()))
    }

    fn oracle(config: &Config) -> VrOracle {
        VrOracle::new(config)
    }
}

impl EventObserver for VrObserver {
    type Event = Event;

    fn observe(&mut self, node: NodeId, event: &Event) -> Option<nemesis_policy::Event> {
        self.0.note(node, event);
        match event {
            Event::Normal { role: Role::Primary, .. } => Some(nemesis_policy::Event::NewPrimary),
            Event::ViewEntered { .. } => Some(nemesis_policy::Event::ViewChange),
            _ => None,
        }
    }
}

impl ClusterObserver for VrObserver {
    fn note_death(&mut self, node: NodeId) {
        self.0.note_death(node);
    }

    fn formed(&self) -> bool {
        self.0.formed()
    }

    fn cluster_state(&self, health: &Health) -> ClusterState {
        let primaries = self.0.primaries().into_iter();
        let alive = primaries.filter(|(node, _)| health.running.contains(node));
        let spare = |node: &NodeId| self.0.can_continue_with(&(&health.sound - &[*node].into()));
        ClusterState {
            primaries: alive.map(|(node, view)| (node, format!("primary of view {view}"))).collect(),
            expendable: health.running.iter().copied().filter(spare).collect(),
            ..ClusterState::default()
        }
    }

    fn group(&self) -> Option<Group> {
        Some(Group { members: self.0.members().iter().collect(), begun: self.0.has_begun() })
    }

    fn excuse(&self, running: &BTreeSet<NodeId>) -> Option<String> {
        let serves = self.0.can_continue_with(running);
        (!serves).then(|| "at most half of the members are running".to_owned())
    }
}

/// Settings with which real processes show `flaw`.
const fn real_settings(flaw: Flaw) -> Option<FlawSettings> {
    match flaw {
        Flaw::ReadWithoutLease | Flaw::LeaseIgnoresNewView => {
            Some(FlawSettings::of("register").under("primaries"))
        }
        Flaw::QuorumCountsSelfTwice | Flaw::NoSvcQuorum => {
            Some(FlawSettings::of("append").under("primaries"))
        }
        Flaw::ClientTablePrimaryOnly => {
            Some(FlawSettings::of("append").under("client-to-node,kill-primaries").every_s(1))
        }
        Flaw::DvcLongestLog | Flaw::DvcLastEntryViewstamp => {
            Some(FlawSettings::of("append").under("turns").every_s(2))
        }
        Flaw::OldViewPrepare => {
            Some(FlawSettings::of("append").under("pause-primaries,partition").every_s(1))
        }
        Flaw::PrepareGapAccepted
        | Flaw::RecoverySingleResponse
        | Flaw::RecoveryNoNonce
        | Flaw::RecoveryForgetsView => Some(FlawSettings::of("append").under("kill,partition").every_s(1)),
        Flaw::RecoveringParticipates | Flaw::RecoveryStrictlyGreater => {
            Some(FlawSettings::of("append").under("kill").every_s(2))
        }
        Flaw::EpochWithoutTransfer => Some(FlawSettings::of("append").under("membership")),
        Flaw::StateTransferTruncates | Flaw::StartViewOlderView | Flaw::PrepareKnownBySender => None,
    }
}
