//! A built-in system whose servers are processes in the simulated world too: `vr-processes`.
//!
//! The simulator runs only the protocol. This runs the whole server, with its sockets and its write-ahead log, as it would an external
//! system. That is much slower, but gives branches, `explain`, stacks, core files and the list of system calls.

use std::sync::Arc;
use std::time::Duration;

use contract::{BuiltinNode, FlawNote, ProcessSystem, System};
use histories::Function;
use nemesis_policy::Roster;
use replication::claims::Claims;

/// What follows the name of the built-in system.
pub const SUFFIX: &str = "-processes";

#[derive(Debug)]
pub(super) struct AsProcesses {
    name: String,
    system: Arc<dyn BuiltinNode>,
}

impl AsProcesses {
    pub(super) fn of(system: Arc<dyn BuiltinNode>) -> Self {
        Self { name: format!("{}{SUFFIX}", system.name()), system }
    }
}

impl System for AsProcesses {
    fn name(&self) -> &str {
        &self.name
    }

    fn claims(&self) -> &Claims {
        self.system.claims()
    }

    fn flaws(&self) -> Vec<FlawNote> {
        self.system.flaws()
    }

    fn keeps_locks(&self) -> bool {
        self.system.keeps_locks()
    }

    fn offers(&self, f: Function) -> bool {
        self.system.offers(f)
    }

    fn detector(&self) -> Duration {
        self.system.detector()
    }

    fn roster(&self, nodes: usize) -> Roster {
        self.system.roster(nodes)
    }

    /// The world of simulated processes has no administrator.
    fn can_change_members(&self) -> bool {
        false
    }

    fn as_processes(&self) -> Option<&dyn ProcessSystem> {
        self.system.as_processes()
    }
}
