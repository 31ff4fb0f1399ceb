//! What a simulated cluster offers beyond any other [`World`].

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use histories::History;
use histories::checker::progress::Window;
use record::Message;
use replication::NodeId;

use crate::log_checker::LogReport;
use crate::{ClusterConfig, Conditions, NodeOptions, System, World};

/// A system whose nodes can be values in one thread.
pub trait SimulatedSystem: System {
    /// A cluster that is simulated in this thread.
    fn simulate(&self, cluster_config: &ClusterConfig, config: SimConfig) -> io::Result<Box<dyn Simulation>>;

    /// The options of its nodes in the run of this `seed`, unless the user has chosen them.
    fn options_of_seed(&self, seed: u64) -> NodeOptions;
}

/// A simulated cluster with its clients.
pub trait Simulation: World {
    /// What the clock of the event logs showed when the load began.
    fn began_ns(&self) -> u64;

    /// The event logs of the nodes, as JSON lines; empty if they were not recorded.
    fn event_logs(&self) -> io::Result<BTreeMap<NodeId, Vec<u8>>>;

    /// The messages that were sent, in chronological order; empty if they were not recorded.
    fn messages(&self) -> Vec<Message>;

    /// What went wrong inside the system, given what the clients saw and the time in which no fault was active.
    fn check_logs(&self, history: &History, quiet: Option<Window>) -> LogReport;
}

/// How to simulate a cluster.
#[derive(Debug, Clone)]
pub struct SimConfig {
    pub seed: u64,
    pub conditions: Conditions,
    pub recording: Recording,
    /// Ends the run when set.
    pub interrupted: Arc<AtomicBool>,
}

/// Whether a simulation keeps the nodes' event logs and the messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recording {
    Events,
    Nothing,
}
