//! Makes a [`System`] of a [`BuiltinSystem`]: its real clusters and its simulations both follow from that description.

use std::fmt::{self, Debug};
use std::io;
use std::time::Duration;

use contract::log_checker::LogChecker;
use contract::message::HELLO;
use contract::oracle::LogFileChecker;
use contract::system::is_key_value_function;
use contract::{
    Addresses, Administration, Clients, ClientsConfig, FlawNote, FlawSettings, Framed, LogObserver,
    NodeConfig, NodeProgram, Setting, SimConfig, Simulation, System,
};
use histories::{Function, Process};
use nemesis::Roster;
use nemesis::node_files::Files;
use replication::NodeId;
use replication::claims::Claims;
use replication::codec::{self, FRAME_HEADER_LENGTH, FRAME_PAYLOAD_MAX, Parsed, Position};
use replication::flaw::Description;

use crate::builtin::{BuiltinSystem, tcp};
use crate::sim::SimWorld;

/// A built-in system, as a [`System`].
pub struct Builtin<S>(pub S);

impl<S: BuiltinSystem> Debug for Builtin<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl<S: BuiltinSystem> System for Builtin<S> {
    fn name(&self) -> &'static str {
        S::CLAIMS.system
    }

    fn claims(&self) -> &'static Claims {
        S::CLAIMS
    }

    fn flaws(&self) -> Vec<FlawNote> {
        let note = |(flaw, settings): (&Description, Option<FlawSettings>)| FlawNote {
            system: S::CLAIMS.system,
            name: flaw.name,
            description: flaw.summary,
            source: flaw.source,
            anomaly: flaw.anomaly,
            settings,
            trial: settings.map(FlawSettings::options),
            variant_of: S::variant_of(flaw.name),
        };
        S::flaws().into_iter().map(note).collect()
    }

    fn offers(&self, f: Function) -> bool {
        !S::has_custom_operations() && is_key_value_function(f)
    }

    fn offers_custom_operations(&self) -> bool {
        S::has_custom_operations()
    }

    fn keeps_locks(&self) -> bool {
        S::KEEPS_LOCKS
    }

    fn detector(&self) -> Duration {
        S::detector(&S::config(&self.roster(S::CLAIMS.servers_default)))
    }

    fn roster(&self, nodes: usize) -> Roster {
        Roster {
            replicas: (1..=nodes).map(NodeId::replica).collect(),
            reserve: Vec::new(),
            services: S::services(),
            clients: "clients".parse().expect("this is a valid name"),
            spares: S::CLAIMS.spares.of(nodes),
        }
    }

    fn node_program(&self, node: NodeId, place: &NodeConfig) -> io::Result<NodeProgram> {
        let args = place.arguments(vec!["own".into(), self.name().into()], node);
        Ok(NodeProgram { program: std::env::current_exe()?, args, files: Files::Shared })
    }

    fn clients(&self, roster: &Roster, addresses: &Addresses, config: ClientsConfig) -> Box<dyn Clients> {
        tcp::clients::<S>(roster, addresses, config)
    }

    fn administration(&self, roster: &Roster, addresses: &Addresses) -> Option<Administration> {
        tcp::administration::<S>(roster, addresses)
    }

    fn witness(&self, roster: &Roster) -> Box<dyn LogObserver> {
        Box::new(S::witness(roster))
    }

    fn examiner(&self, roster: &Roster) -> Option<Box<dyn LogChecker>> {
        let oracle = S::oracle(&S::config(roster));
        Some(Box::new(LogFileChecker::<S::Replica, S::Oracle>::new(oracle)))
    }

    fn framed(&self, bytes: &[u8]) -> Option<Framed> {
        let length = match codec::parse(bytes, Position::WIRE, FRAME_PAYLOAD_MAX).ok()? {
            Parsed::Whole(payload) => payload.end,
            Parsed::Partial(length) => length,
        };
        // The payload of a message begins with the number of its kind, that of a hello with a letter.
        let kind = S::KINDS.get(usize::from(*bytes.get(FRAME_HEADER_LENGTH)?));
        Some(Framed { kind: (*kind.unwrap_or(&HELLO)).into(), bytes: length })
    }

    fn simulate(&self, setting: &Setting, sim: SimConfig) -> io::Result<Box<dyn Simulation>> {
        let roster = self.roster_with_reserve(setting.nodes, setting.reserve);
        Ok(Box::new(SimWorld::open_instrumented(&self.0, roster, setting, sim)?))
    }
}

/// The replicas, in the order in which the client of `process` tries them. Clients start with different replicas.
///
/// # Panics
/// When there are none.
#[must_use]
pub fn replicas_in_turn(roster: &Roster, process: Process) -> Vec<NodeId> {
    let mut replicas = roster.replicas.clone();
    let first = process.0 % replicas.len() as u64;
    replicas.rotate_left(first as usize);
    replicas
}
