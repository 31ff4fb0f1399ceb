//! The primary/backup service with its view service.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use contract::{ClientsConfig, EventObserver, FlawSettings, NodeOptions, SimConfig};
use histories::Process;
use nemesis_policy::observer::{ClusterObserver, Health};
use nemesis_policy::{ClusterState, Roster};
use oracles::pb::PbOracle;
use replication::NodeId;
use replication::claims::Claims;
use replication::flaw::Description;
use replication::session::{ClientTimeouts, Retry};
use simulator::builtin::{BuiltinSystem, NoAdministrator};
use strum::VariantNames;
use systems::claims;
use systems::pb::{Config, Event, Flaw, Message, Node, Observer, PrimaryFinder, Role};

use crate::builtin;

/// The primary/backup service with its view service.
#[derive(Debug, Clone, Copy)]
pub struct Pb;

/// Reads the event logs of its nodes.
#[derive(Debug)]
pub struct PbObserver {
    observer: Observer,
    replicas: usize,
}

impl Pb {
    /// The view service's name.
    ///
    /// # Panics
    /// Never: it is a valid name.
    pub fn service() -> NodeId {
        "vs".parse().expect("this is a valid name")
    }
}

impl BuiltinSystem for Pb {
    type Replica = Node;
    type Session = Retry<PrimaryFinder>;
    type Admin = NoAdministrator<Node>;
    type Observer = PbObserver;
    type Oracle = PbOracle;

    const CLAIMS: &'static Claims = &claims::PB;
    const KINDS: &'static [&'static str] = Message::VARIANTS;

    fn kind(message: &Message) -> &'static str {
        message.into()
    }

    fn flaws() -> Vec<(&'static Description, Option<FlawSettings>)> {
        Flaw::ALL.into_iter().map(|flaw| (flaw.description(), real_settings(flaw))).collect()
    }

    fn services() -> Vec<NodeId> {
        vec![Self::service()]
    }

    fn config(roster: &Roster) -> Config {
        Config::new(Self::service(), roster.replicas.clone())
    }

    fn configure(config: &mut Config, options: &NodeOptions) -> io::Result<()> {
        config.flaw = builtin::parse(&options.flaw)?;
        Ok(())
    }

    fn simulated(config: Config, sim: &SimConfig) -> Config {
        let conditions = sim.conditions;
        Config {
            ping_interval: conditions.timeout(config.ping_interval),
            resend_after: conditions.timeout(config.resend_after),
            resend_after_max: conditions.timeout(config.resend_after_max),
            sync_piece_bytes_max: config.sync_piece_bytes_max.min(conditions.transfer_bytes_max as usize),
            ..config
        }
    }

    fn detector(config: &Config) -> Duration {
        config.dead_after()
    }

    fn session(_: &Roster, _: Process, timeout: ClientTimeouts, _: ClientsConfig) -> Self::Session {
        Retry::new(PrimaryFinder::new(Self::service()), timeout)
    }

    fn observer(roster: &Roster) -> PbObserver {
        PbObserver { observer: Observer::new(Self::service()), replicas: roster.replicas.len() }
    }

    fn oracle(config: &Config) -> PbOracle {
        PbOracle::new(config)
    }
}

impl EventObserver for PbObserver {
    type Event = Event;

    fn observe(&mut self, node: NodeId, event: &Event) -> Option<nemesis_policy::Event> {
        self.observer.note(node, event);
        match event {
            Event::ViewInstalled { role: Role::Primary, .. } => Some(nemesis_policy::Event::NewPrimary),
            Event::ViewAnnounced { .. } => Some(nemesis_policy::Event::ViewChange),
            _ => None,
        }
    }
}

impl ClusterObserver for PbObserver {
    fn note_death(&mut self, node: NodeId) {
        self.observer.note_death(node);
    }

    fn formed(&self) -> bool {
        // A single replica never gets a backup.
        self.observer.formed() || (self.replicas == 1 && !self.observer.primaries().is_empty())
    }

    fn cluster_state(&self, health: &Health) -> ClusterState {
        let primaries = self.observer.primaries().iter();
        let alive = primaries.filter(|(node, _)| health.running.contains(node));
        let is_expendable = |node: &NodeId| self.is_expendable(*node, health);
        ClusterState {
            primaries: alive.map(|(node, view)| (*node, format!("primary of view {view}"))).collect(),
            expendable: health.running.iter().copied().filter(is_expendable).collect(),
            copies: self.observer.copies(&health.running),
            ..ClusterState::default()
        }
    }

    fn excuse(&self, running: &BTreeSet<NodeId>) -> Option<String> {
        self.observer.lost(running)
    }
}

/// Settings with which real processes show `flaw`.
const fn real_settings(flaw: Flaw) -> Option<FlawSettings> {
    match flaw {
        Flaw::GetLocalRead => Some(FlawSettings::of("register").under("primaries")),
        Flaw::RestartedBackupNotResynced => Some(FlawSettings::of("append").under("kill").every_s(2)),
        Flaw::SolePrimaryRestartServes => Some(FlawSettings::of("append").under("kill-all")),
        Flaw::Volatile => Some(FlawSettings::of("append").under("kill-service,partition")),
        Flaw::IgnoreBackupError
        | Flaw::DedupNotSynced
        | Flaw::SyncOutsideLock
        | Flaw::AckBeforeSync
        | Flaw::PromoteWithoutAck
        | Flaw::FailedPingZeroesView
        | Flaw::PutNotDeduped
        | Flaw::AppendDedupNotAtomic
        | Flaw::ExecuteBeforeBackup
        | Flaw::ForwardUnordered
        | Flaw::ExitOnSyncFailure
        | Flaw::HandlerLockDeadlock => None,
    }
}

impl PbObserver {
    /// Whether the others can serve without `node`, whatever its own state. If a fault has affected the view service recently, it may still
    /// declare any server dead, so no other server can be expected to take over.
    fn is_expendable(&self, node: NodeId, health: &Health) -> bool {
        let is_served = health.sound.contains(&Pb::service());
        let mut others = if is_served { health.sound.clone() } else { BTreeSet::new() };
        others.insert(node);
        self.observer.expendable(&others).contains(&node)
    }
}
