//! The primary/backup service with its view service.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use contract::{ClientsConfig, FlawTrial, Health, NodeOptions, Observing, SimConfig, Witness};
use histories::Process;
use nemesis::{Roster, Standing};
use oracles::pb::PbOracle;
use strum::VariantNames;
use systems::NodeId;
use systems::claims::{self, Claims};
use systems::flaw::Description;
use systems::pb::{Config, Event, Flaw, Message, Node, Observer, PrimaryFinder, Role};
use systems::session::{ClientTimeouts, Retry};
use worlds::own::{NoAdministrator, OwnSystem};

use crate::own;

/// The primary/backup service with its view service.
#[derive(Debug, Clone, Copy)]
pub struct Pb;

/// Reads the event logs of its nodes.
#[derive(Debug)]
pub struct PbWitness {
    observer: Observer,
    replicas: usize,
}

impl Pb {
    /// The view service's name.
    ///
    /// # Panics
    /// Never: it is a valid name.
    #[must_use]
    pub fn service() -> NodeId {
        "vs".parse().expect("this is a valid name")
    }
}

impl OwnSystem for Pb {
    type Replica = Node;
    type Session = Retry<PrimaryFinder>;
    type Admin = NoAdministrator<Node>;
    type Witness = PbWitness;
    type Oracle = PbOracle;

    const CLAIMS: &'static Claims = &claims::PB;
    const KINDS: &'static [&'static str] = Message::VARIANTS;

    fn kind(message: &Message) -> &'static str {
        message.into()
    }

    fn flaws() -> Vec<(&'static Description, Option<FlawTrial>)> {
        Flaw::ALL.into_iter().map(|flaw| (flaw.description(), trial(flaw))).collect()
    }

    fn services() -> Vec<NodeId> {
        vec![Self::service()]
    }

    fn config(roster: &Roster) -> Config {
        Config::new(Self::service(), roster.replicas.clone())
    }

    fn configure(config: &mut Config, options: &NodeOptions) -> io::Result<()> {
        config.flaw = own::parse(&options.flaw)?;
        Ok(())
    }

    fn simulated(config: Config, _: &NodeOptions, sim: &SimConfig) -> Config {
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

    fn session(_: &Roster, _: Process, patience: ClientTimeouts, _: ClientsConfig) -> Self::Session {
        Retry::new(PrimaryFinder::new(Self::service()), patience)
    }

    fn witness(roster: &Roster) -> PbWitness {
        PbWitness { observer: Observer::new(Self::service()), replicas: roster.replicas.len() }
    }

    fn oracle(config: &Config) -> PbOracle {
        PbOracle::new(config)
    }
}

impl Observing for PbWitness {
    type Event = Event;

    fn observe(&mut self, node: NodeId, event: &Event) -> Option<nemesis::Event> {
        self.observer.note(node, event);
        match event {
            Event::ViewInstalled { role: Role::Primary, .. } => Some(nemesis::Event::NewPrimary),
            Event::ViewAnnounced { .. } => Some(nemesis::Event::ViewChange),
            _ => None,
        }
    }
}

impl Witness for PbWitness {
    fn note_death(&mut self, node: NodeId) {
        self.observer.note_death(node);
    }

    fn formed(&self) -> bool {
        // A single replica never gets a backup.
        self.observer.formed() || (self.replicas == 1 && !self.observer.primaries().is_empty())
    }

    fn standing(&self, health: &Health) -> Standing {
        let primaries = self.observer.primaries().iter();
        let alive = primaries.filter(|(node, _)| health.running.contains(node));
        let is_expendable = |node: &NodeId| self.is_expendable(*node, health);
        Standing {
            primaries: alive.map(|(node, view)| (*node, format!("primary of view {view}"))).collect(),
            expendable: health.running.iter().copied().filter(is_expendable).collect(),
            copies: self.observer.copies(&health.running),
            ..Standing::default()
        }
    }

    fn excuse(&self, running: &BTreeSet<NodeId>) -> Option<String> {
        self.observer.lost(running)
    }
}

/// Settings with which real processes show `flaw`.
const fn trial(flaw: Flaw) -> Option<FlawTrial> {
    match flaw {
        Flaw::GetLocalRead => Some(FlawTrial::of("register").under("primaries")),
        Flaw::RestartedBackupNotResynced => Some(FlawTrial::of("append").under("kill").every_s(2)),
        Flaw::SolePrimaryRestartServes => Some(FlawTrial::of("append").under("kill-all")),
        Flaw::Volatile => Some(FlawTrial::of("append").under("kill-service,partition")),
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

impl PbWitness {
    /// Whether the others can serve without `node`, whatever its own state. If a fault has affected the view service recently, it may still
    /// declare any server dead, so no other server can be expected to take over.
    fn is_expendable(&self, node: NodeId, health: &Health) -> bool {
        let is_served = health.sound.contains(&Pb::service());
        let mut others = if is_served { health.sound.clone() } else { BTreeSet::new() };
        others.insert(node);
        self.observer.expendable(&others).contains(&node)
    }
}
