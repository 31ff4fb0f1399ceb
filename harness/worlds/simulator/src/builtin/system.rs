//! Makes a [`System`] of a [`BuiltinSystem`] that is only simulated.

use std::fmt::{self, Debug};
use std::io;
use std::time::Duration;

use contract::{ClusterConfig, FlawNote, SimConfig, SimulatedSystem, Simulation, System};
use histories::Function;
use nemesis_policy::Roster;
use replication::claims::Claims;

use crate::builtin::{BuiltinSystem, description};

/// A system under test whose nodes are values in the simulator.
pub struct Simulated<S>(pub S);

impl<S: BuiltinSystem> Debug for Simulated<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl<S: BuiltinSystem> System for Simulated<S> {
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
}

impl<S: BuiltinSystem> SimulatedSystem for Simulated<S> {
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
