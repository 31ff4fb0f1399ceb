//! What the interpreter recorded apart from the operations: faults, node exits, and the reads after the load.

use std::collections::BTreeMap;
use std::time::Duration;
use std::{fmt, io};

use histories::Key;
use nemesis_policy::runbook::UnfinishedTask;
use record::fault::{FaultRecord, with_actions};
use record::services::Traffic;
use record::text::duration::{nanoseconds, optional_nanoseconds};
use replication::NodeId;
use serde::{Deserialize, Serialize};

use crate::ReplicaStates;
use crate::test_commands::CommandLog;

/// A node whose process ended although the nemesis did not kill it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnexpectedExit {
    pub node: NodeId,
    pub status: ExitReason,
    /// Time since the start of the load.
    #[serde(with = "nanoseconds")]
    pub at: Duration,
}

/// How the process of a node ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExitReason {
    /// The kernel killed it because the machine had too little memory.
    OutOfMemory,
    /// It exited on its own: its exit status or its panic, for people.
    ByItself(String),
}

impl fmt::Display for ExitReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OutOfMemory => f.write_str("killed by the kernel for lack of memory"),
            Self::ByItself(status) => f.write_str(status),
        }
    }
}

/// A period in which a node, or the clients, waited too long for a CPU. The machine was busy, which is not the system's fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Starvation {
    pub node: NodeId,
    /// Time since the start of the load.
    #[serde(with = "nanoseconds")]
    pub from: Duration,
    /// Time since the start of the load.
    #[serde(with = "nanoseconds")]
    pub to: Duration,
    /// How long one of its threads waited for a CPU meanwhile.
    #[serde(with = "nanoseconds")]
    pub waited: Duration,
}

/// The result of reading every object once.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FinalReads {
    /// Start, as time since the start of the load.
    #[serde(with = "nanoseconds")]
    pub begin: Duration,
    /// Time until every object had been read, or until the reader gave up.
    #[serde(with = "nanoseconds")]
    pub took: Duration,
    /// Objects that could not be read within the limit.
    pub unread: Vec<Key>,
}

/// What happened when the primary was to be killed at the end of the run.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PrimaryKill {
    /// The run ended before the kill.
    #[default]
    NotReached,
    /// It was not killed: by the system's claims the other nodes cannot continue without it.
    Spared,
    /// Within the limit there was no primary that the system claims it can lose.
    NoneExpendable,
    /// The key `primary` of the manifest matched no node.
    NoneKnown,
    /// It was killed, and every object was read again.
    Killed(FinalReads),
}

/// A write that was repeated until the system accepted it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FinalWrite {
    #[serde(with = "nanoseconds")]
    pub begin: Duration,
    #[serde(with = "nanoseconds")]
    pub took: Duration,
    pub accepted: bool,
}

/// The nodes that did not answer the last operations of a custom workload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilentNodes {
    pub nodes: Vec<NodeId>,
    /// Whether operations still failed in the last attempt. Otherwise no client reached these nodes, or others answered for them.
    pub were_asked: bool,
}

/// A task of the operator that was not done in time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StuckTask {
    pub task: UnfinishedTask,
    /// Since when the harness waited for it, as time since the start of the load.
    #[serde(with = "nanoseconds")]
    pub begin: Duration,
    #[serde(with = "nanoseconds")]
    pub waited: Duration,
}

/// What was done after the load.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FinalPhase {
    /// The write after the last fault had ended, if the workload writes.
    pub written: Option<FinalWrite>,
    /// The reads after the last fault had ended.
    pub healed: FinalReads,
    /// The replicas of a system with a manifest, if none of them is known as its primary. Each is expected to answer clients.
    pub equal_nodes: Vec<NodeId>,
    pub silent_nodes: Option<SilentNodes>,
    pub primary_killed: PrimaryKill,
    /// How much of its log each node applied, if the workload waits for all nodes to catch up.
    #[serde(rename = "level")]
    pub applied_indexes: Option<AppliedIndexes>,
    /// What each replica held by itself, if the system lets clients read that.
    pub copies: Option<ReplicaStates>,
    /// The reason why the system's own claims allow it not to answer.
    pub excuse: Option<String>,
}

/// How much of its log each node had applied.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct AppliedIndexes {
    /// Number of applied log positions by node.
    pub applied: BTreeMap<NodeId, u64>,
    /// How long the harness waited for the nodes to catch up.
    #[serde(with = "nanoseconds")]
    pub waited: Duration,
}

impl AppliedIndexes {
    /// Whether all nodes applied the same number of positions.
    pub fn converged(&self) -> bool {
        let mut counts = self.applied.values();
        let first = counts.next();
        counts.all(|count| Some(count) == first)
    }
}

/// Everything that the interpreter recorded besides the operations.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Observations {
    /// Faults, in the order in which they began.
    #[serde(with = "with_actions")]
    pub faults: Vec<FaultRecord>,
    /// Whether the event of any fault's trigger has happened.
    pub has_triggered: bool,
    /// What the nodes of a system with several services got after the load had begun.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub traffic: Option<Traffic>,
    /// A schedule that repeats them, if they were drawn during the run.
    #[serde(skip)]
    pub drawn: Option<nemesis_policy::Schedule>,
    /// The load provoked no conflicts, so it need not have reached the situations of its workload.
    #[serde(skip)]
    pub lacks_conflicts: bool,
    /// A thin load did not keep asking a system that was down, so the history cannot time its recovery.
    #[serde(skip)]
    pub lacks_recovery_probes: bool,
    #[serde(rename = "departures")]
    pub unexpected_exits: Vec<UnexpectedExit>,
    /// Times in which the machine was too busy, in their order.
    pub starvations: Vec<Starvation>,
    #[serde(rename = "aftermath")]
    pub final_phase: FinalPhase,
    /// `None` if the system cannot have test commands.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commands: Option<CommandLog>,
    /// What the operator could not complete after all faults had ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stuck_task: Option<StuckTask>,
    /// What else people should know.
    pub notes: Vec<String>,
    /// Whether the run was ended early.
    pub interrupted: bool,
    /// The error that has ended the run early.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub abandoned: Option<String>,
    /// Whether the run was ended early because a reply did not fit its request.
    pub has_malformed_reply: bool,
    /// When the run was ended early because it had shown an anomaly.
    #[serde(with = "optional_nanoseconds")]
    pub stopped_early: Option<Duration>,
    /// Why the workload could not draw any more operations.
    pub generator_failure: Option<String>,
    /// How long the workload let clients rest during the load, all clients together.
    #[serde(with = "nanoseconds")]
    pub rested: Duration,
    /// Length of the load.
    #[serde(with = "nanoseconds")]
    pub load: Duration,
    /// Length of everything after the load.
    #[serde(with = "nanoseconds")]
    pub recover: Duration,
}

impl Observations {
    /// Whether the run ended at once and left operations open, because of the user, an anomaly or an error.
    pub const fn was_cut_short(&self) -> bool {
        self.interrupted || self.stopped_early.is_some() || self.abandoned.is_some()
    }

    /// The same for a run that `error` has ended.
    pub fn abandoned_after(self, error: &io::Error) -> Self {
        Self { abandoned: Some(error.to_string()), ..self }
    }
}
