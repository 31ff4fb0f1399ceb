//! Test commands: programs of the user that run inside nodes, and whose exit status is judged.
//!
//! The interpreter decides what runs when. It appends [`Order`]s to a file of the node, and learns from the node's event log what became
//! of them. Neither uses the network, so a partition delays no order.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use std::{fmt, io};

use record::Moment;
use replication::NodeId;
use serde::{Deserialize, Serialize};
use strum::VariantArray;

/// The file in a node's directory with its orders, one JSON object per line.
pub const ORDERS: &str = "orders.jsonl";

/// The FIFO in a node's directory to which programs without an SDK write their assertions.
pub const SDK_FIFO: &str = "assertions/sdk.jsonl";

/// The name of the workload that has no clients.
pub const COMMANDS_WORKLOAD: &str = "commands";

/// When a test command runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, VariantArray)]
#[serde(rename_all = "kebab-case")]
pub enum CommandKind {
    /// Before the load, alone and without faults.
    First,
    /// Repeatedly, in several copies.
    ParallelDriver,
    /// Repeatedly, while no other driver runs.
    SerialDriver,
    /// Once, as the only driver of its run.
    SingletonDriver,
    /// Repeatedly, beside the drivers.
    Anytime,
    /// After the load, when the faults are healed and all other commands have been killed.
    Eventually,
    /// After the load, if every command has ended by itself.
    Finally,
}

/// A command that a node can run.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TestCommand {
    /// The name of its template. `None` if the manifest lists the command itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<String>,
    pub name: String,
    pub kind: CommandKind,
}

/// Numbers the commands that a run has started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct CommandId(pub usize);

/// What the interpreter asks of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Order {
    /// Report the commands that the node has now.
    List,
    Start {
        id: CommandId,
        command: TestCommand,
        seed: u64,
    },
    Kill(CommandId),
    /// The faults are healed, as the node has asked.
    ConfirmQuietPeriod,
}

/// What a node reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CommandEvent {
    Listed(Vec<TestCommand>),
    Ended(CommandId, CommandEnd),
    /// A program asks for so much time without faults.
    QuietPeriod(Duration),
    AssertionDeclared,
    AssertionReached,
    AssertionFailed,
    /// The program of the node has succeeded. The node can still run test commands.
    ProgramFinished,
    /// The node has ended, and its commands with it.
    NodeEnded,
}

/// How a command ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CommandEnd {
    Succeeded,
    Failed(CommandFailure),
    /// Its exit code says that it could not test anything.
    Inconclusive,
    /// It could not be started, for this reason.
    NotStarted(String),
    /// It was still running when its time was over.
    Killed,
    /// It ended with its node.
    Lost,
}

/// The evidence of a command that has failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandFailure {
    /// `exited with 1`.
    pub status: String,
    /// The last lines that it printed.
    pub output: Vec<String>,
    /// The tests that it reports as failed, or else the function in which it has crashed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub places: Vec<String>,
    /// More of it, for the page. Empty without a `log`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub excerpt: String,
    /// The file with all of its output, relative to the directory of its node. `None` if too many have been kept.
    pub log: Option<String>,
}

/// One execution of a command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandRun {
    pub command: TestCommand,
    pub node: NodeId,
    pub begin: Moment,
    pub end: Moment,
    pub outcome: CommandEnd,
}

/// What the test commands of a run did.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CommandLog {
    /// The commands of the template that the run has chosen. Empty if the system has none.
    pub commands: BTreeSet<TestCommand>,
    /// In the order in which they ended.
    pub runs: Vec<CommandRun>,
    /// The command that should have ended the run, if no node could start one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed_ending: Option<TestCommand>,
    /// The nodes that were ready when the load began, and not again after its faults.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unready_nodes: BTreeSet<NodeId>,
    /// Whether a program has declared an assertion.
    pub has_declared_assertions: bool,
    /// The nodes that have evaluated an assertion, and the last time of the load at which each was running.
    pub asserting_nodes: BTreeMap<NodeId, Moment>,
}

/// What a manifest says about test commands as a whole.
#[derive(Debug, Clone, Copy)]
pub struct CommandSettings<'a> {
    /// The templates that runs choose from. `None` means all.
    pub only_templates: Option<&'a [String]>,
}

/// Connects the interpreter with the nodes that run test commands.
pub trait CommandChannel {
    /// Passes `order` to `node`. A node that ends first never executes it.
    fn send(&mut self, node: NodeId, order: &Order) -> io::Result<()>;

    /// What the nodes have reported since the last call.
    fn receive(&mut self) -> Vec<(NodeId, CommandEvent)>;

    /// The nodes that run, and have been ready since their last start.
    fn ready_nodes(&mut self) -> BTreeSet<NodeId>;
}

impl CommandKind {
    /// The kind of the file with this `name` in a template.
    pub fn of_file(name: &str) -> Option<Self> {
        Self::VARIANTS.iter().copied().find(|kind| name.starts_with(kind.prefix()))
    }

    /// Whether it is one of the three kinds of drivers.
    pub const fn is_driver(self) -> bool {
        matches!(self, Self::ParallelDriver | Self::SerialDriver | Self::SingletonDriver)
    }

    /// Whether it runs while faults are injected.
    pub const fn is_load(self) -> bool {
        self.is_driver() || matches!(self, Self::Anytime)
    }

    const fn prefix(self) -> &'static str {
        match self {
            Self::First => "first_",
            Self::ParallelDriver => "parallel_driver_",
            Self::SerialDriver => "serial_driver_",
            Self::SingletonDriver => "singleton_driver_",
            Self::Anytime => "anytime_",
            Self::Eventually => "eventually_",
            Self::Finally => "finally_",
        }
    }
}

impl fmt::Display for TestCommand {
    /// `main/first_setup.py`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.template {
            Some(template) => write!(f, "{template}/{}", self.name),
            None => f.write_str(&self.name),
        }
    }
}

impl CommandSettings<'_> {
    /// Whether runs may choose the template of `command`.
    pub fn allows(&self, command: &TestCommand) -> bool {
        command.template.as_ref().zip(self.only_templates).is_none_or(|(name, only)| only.contains(name))
    }
}
