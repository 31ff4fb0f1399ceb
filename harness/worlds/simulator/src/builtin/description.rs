//! What follows from a [`BuiltinSystem`] for its [`System`](contract::System), whether or not its nodes can be processes.

use std::io;
use std::time::Duration;

use contract::system::is_key_value_function;
use contract::{ClusterConfig, FlawNote, FlawSettings, SimConfig, Simulation};
use histories::{Function, Process};
use nemesis_policy::Roster;
use replication::NodeId;
use replication::flaw::Description;

use crate::builtin::BuiltinSystem;
use crate::world::SimWorld;

/// The flaws that can be injected into it.
pub fn flaws<S: BuiltinSystem>() -> Vec<FlawNote> {
    let note = |(flaw, settings): (&Description, Option<FlawSettings>)| FlawNote {
        system: S::CLAIMS.system,
        name: flaw.name,
        description: flaw.summary,
        source: flaw.source,
        anomaly: flaw.anomaly,
        settings,
        options: settings.map(FlawSettings::options),
        variant_of: S::variant_of(flaw.name),
    };
    S::flaws().into_iter().map(note).collect()
}

/// Whether its clients can do `f`.
pub fn offers<S: BuiltinSystem>(f: Function) -> bool {
    !S::has_custom_operations() && is_key_value_function(f)
}

/// The timeout of its failure detector.
pub fn detector<S: BuiltinSystem>() -> Duration {
    S::detector(&S::config(&roster::<S>(S::CLAIMS.servers_default)))
}

/// The nodes of a cluster with `nodes` replicas.
pub fn roster<S: BuiltinSystem>(nodes: usize) -> Roster {
    Roster {
        replicas: (1..=nodes).map(NodeId::replica).collect(),
        reserve: Vec::new(),
        services: S::services(),
        clients: "clients".parse().expect("this is a valid name"),
        spares: S::CLAIMS.spares.of(nodes),
        layout: Default::default(),
        runbook: Default::default(),
    }
}

/// A simulated cluster of `system` with the nodes of `roster`.
pub fn simulate<S: BuiltinSystem>(
    system: &S,
    roster: Roster,
    cluster_config: &ClusterConfig,
    config: SimConfig,
) -> io::Result<Box<dyn Simulation>> {
    Ok(Box::new(SimWorld::open_instrumented(system, roster, cluster_config, config)?))
}

/// The replicas, in the order in which the client of `process` tries them. Clients start with different replicas.
///
/// # Panics
/// When there are none.
pub fn replicas_in_turn(roster: &Roster, process: Process) -> Vec<NodeId> {
    let mut replicas = roster.replicas.clone();
    let first = process.0 % replicas.len() as u64;
    replicas.rotate_left(first as usize);
    replicas
}
