//! Makes a [`System`] of a [`BuiltinSystem`]: its real clusters and its simulations both follow from that description.

use std::fmt::{self, Debug};
use std::io;
use std::time::Duration;

use contract::log_checker::LogChecker;
use contract::oracle::LogFileChecker;
use contract::{
    Addresses, Administration, Clients, ClientsConfig, ClusterConfig, FlawNote, Framed, LogObserver,
    NodeConfig, NodeProgram, ProcessSystem, SimConfig, SimulatedSystem, Simulation, System,
};
use histories::Function;
use nemesis_policy::Roster;
use nemesis_policy::node_files::Files;
use record::message::{HELLO, Route};
use replication::claims::Claims;
use replication::codec::{self, FRAME_HEADER_LENGTH, FRAME_PAYLOAD_MAX, Parsed, Position};
use replication::{NodeId, Replica};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use simulator::builtin::{BuiltinSystem, description};

use crate::builtin::tcp;

/// A system under test whose nodes are processes of this program, or values in the simulator.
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
        description::flaws::<S>()
    }

    fn offers(&self, f: Function) -> bool {
        description::offers::<S>(f)
    }

    fn offers_custom_operations(&self) -> bool {
        S::has_custom_operations()
    }

    fn keeps_locks(&self) -> bool {
        S::KEEPS_LOCKS
    }

    fn is_embedded(&self) -> bool {
        S::IS_EMBEDDED
    }

    fn detector(&self) -> Duration {
        description::detector::<S>()
    }

    fn roster(&self, nodes: usize) -> Roster {
        description::roster::<S>(nodes)
    }

    fn as_simulated(&self) -> Option<&dyn SimulatedSystem> {
        Some(self)
    }

    fn as_processes(&self) -> Option<&dyn ProcessSystem> {
        Some(self)
    }
}

impl<S: BuiltinSystem> SimulatedSystem for Builtin<S> {
    fn options_of_seed(&self, seed: u64) -> contract::NodeOptions {
        S::options_of_seed(seed)
    }

    fn simulate(&self, cluster_config: &ClusterConfig, config: SimConfig) -> io::Result<Box<dyn Simulation>> {
        description::simulate(
            &self.0,
            self.roster_with_reserve(cluster_config.nodes, cluster_config.reserve),
            cluster_config,
            config,
        )
    }
}

impl<S: BuiltinSystem> ProcessSystem for Builtin<S> {
    fn node_program(&self, node: NodeId, config: &NodeConfig) -> io::Result<NodeProgram> {
        let args = config.arguments(vec!["own".into(), self.name().into()], node);
        Ok(NodeProgram { program: std::env::current_exe()?, args, files: Files::Shared })
    }

    fn clients(&self, roster: &Roster, addresses: &Addresses, config: ClientsConfig) -> Box<dyn Clients> {
        tcp::clients::<S>(roster, addresses, config)
    }

    fn administration(&self, roster: &Roster, addresses: &Addresses) -> Option<Administration> {
        tcp::administration::<S>(roster, addresses)
    }

    fn observer(&self, roster: &Roster) -> Box<dyn LogObserver> {
        Box::new(S::observer(roster))
    }

    fn log_checker(&self, roster: &Roster) -> Option<Box<dyn LogChecker>> {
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

    fn message_content(&self, bytes: &[u8], route: Route) -> Option<Value> {
        let payload = bytes.get(FRAME_HEADER_LENGTH..)?;
        match route {
            Route::FromClient => as_json::<<S::Replica as Replica>::Request>(payload),
            Route::ToClient => as_json::<<S::Replica as Replica>::Response>(payload),
            // The kind of the message is its variant.
            Route::BetweenNodes => match as_json::<<S::Replica as Replica>::Message>(payload)? {
                Value::Object(variant) if variant.len() == 1 => variant.into_values().next(),
                Value::String(_) => None,
                other => Some(other),
            },
        }
    }
}

fn as_json<T: Serialize + DeserializeOwned>(payload: &[u8]) -> Option<Value> {
    serde_json::to_value(codec::decode::<T>(payload).ok()?).ok()
}
