//! Checks the event logs of all nodes after a run for violations of the protocol.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::ops::Range;
use std::time::Duration;

use histories::checker::progress::Window;
use histories::{Anomaly, History};
use record::fault::FaultRecord;
use record::results::{AnomalyDetail, InvolvedNodes, NodeExit, Property};
use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::Lifetime;

/// Checks the event logs of a finished run.
pub trait LogChecker: Debug {
    /// Receives the periods in which nodes had a good reason to abort. Called before the first line is read.
    fn allow_aborts(&mut self, _shortages: &[Shortage]) {}

    /// Receives the faults of the run, some of which make a correct node lose data. Called before [`LogChecker::check_logs`].
    fn note_faults(&mut self, _faults: &[FaultRecord]) {}

    /// What [`LogChecker::check_logs`] has found about each invariant and assertion of a user's system.
    fn properties(&self) -> Vec<Property> {
        Vec::new()
    }

    /// Each different alarm, invariant and assertion among the anomalies that [`LogChecker::check_logs`] has found.
    fn anomaly_details(&self) -> Vec<AnomalyDetail> {
        Vec::new()
    }

    /// The last values that each node has reported, by name.
    fn last_values(&self) -> BTreeMap<NodeId, BTreeMap<String, String>> {
        BTreeMap::new()
    }

    /// Sentences about lines that did not count, for example because of [`LogChecker::allow_aborts`].
    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    /// Sentences about what nodes wrote that could not be read, and may show a violation. With any, the run is not valid.
    fn unread_evidence(&self) -> Vec<String> {
        Vec::new()
    }

    /// Reads a line of the event log of `node`. Lines of different nodes may come in any order.
    fn read(&mut self, node: NodeId, line: &str);

    /// Returns everything that contradicts the protocol.
    fn check_logs(&mut self, run_facts: &RunFacts<'_>) -> LogReport;
}

/// A time in which a fault denied a node its disk, memory or file descriptors. A correct program may abort then.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shortage {
    pub node: NodeId,
    /// By the clock of the event logs.
    pub during: Range<Duration>,
}

/// What is known once a run is over.
#[derive(Debug)]
pub struct RunFacts<'a> {
    /// The operations of the clients.
    pub history: &'a History,
    /// Reading of the event logs' clock at the start of the history, in nanoseconds.
    pub began_ns: u64,
    /// How long clients lived. A client that served several processes answered some operations itself, so they caused no requests.
    pub clients: Lifetime,
    /// The time between the end of the last fault and the final kill, in the history's time.
    pub quiet: Option<Window>,
    /// Network traffic, if it was counted.
    pub traffic: Option<Traffic>,
}

/// Number of messages that the nodes sent each other.
#[derive(Debug, Clone, Default)]
pub struct Traffic {
    /// Number of messages by kind.
    pub sent: BTreeMap<&'static str, u64>,
    /// Length of the time in which they were sent.
    pub within: Duration,
    /// Number of messages that were stalled without a fault, some of them for longer than the nodes wait for a heartbeat.
    pub stalls: u64,
}

/// What a [`LogChecker`] has found.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LogReport {
    /// Number of events that were checked.
    pub events: u64,
    pub anomalies: Vec<Anomaly>,
    /// The nodes that took part in them, where that is known.
    pub involved_nodes: Vec<InvolvedNodes>,
    /// The version of the system, if its nodes reported it.
    pub version: Option<String>,
    /// The exits that the nodes have logged. They are not among the anomalies.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub exits: Vec<LoggedExit>,
}

/// The end of the server of a node.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LoggedExit {
    pub exit: NodeExit,
    pub verdict: ExitVerdict,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExitVerdict {
    Bug,
    /// With the reason, as a clause.
    Excused(String),
    /// It is a bug if the world has seen the node end by itself. Only the world knows whom the nemesis or the kernel has killed.
    EndsNode,
}
