//! A system whose nodes are processes, real or simulated.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nemesis_policy::Roster;
use nemesis_policy::node_files::{Files, Root};
use record::message::Route;
use record::services::ServiceNodes;
use replication::NodeId;
use serde_json::Value;

use crate::client::Successors;
use crate::log_checker::LogChecker;
use crate::test_commands::CommandSettings;
use crate::{
    Addresses, Administration, Clients, ClientsConfig, Framed, LogObserver, MessageTotals, NodeConfig, System,
};

/// How long a real cluster may take to be formed, unless its system says otherwise.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(20);

/// What the saved copy of a system has, and may give away.
#[derive(Debug, Clone, Default)]
pub struct Contents {
    /// The names of the variables whose values it has.
    pub variables: BTreeSet<String>,
    pub files: BTreeSet<PathBuf>,
    /// The names of the secrets and the variables whose values it lacks.
    pub needed_variables: BTreeSet<String>,
    /// Those of its secrets for which this machine has no value either.
    pub made_up_secrets: BTreeSet<String>,
}

/// What a saved copy of a system has in the place of its secrets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SecretsAs {
    /// While its programs run.
    Values,
    /// With the path of the original manifest, from which this machine can get the values.
    Names,
    /// For another machine.
    NamesOnly,
}

/// How the nodes of a system are started, how clients reach them, and how their event logs are read.
pub trait ProcessSystem: System {
    /// How long a real cluster may take to be formed after its processes were started.
    fn forms_within(&self) -> Duration {
        STARTUP_TIMEOUT
    }

    /// Prepares the lab before the first node of a real cluster is started. `directory` is that of the run.
    fn prepare(&self, _roster: &Roster, _addresses: &Addresses, _directory: &Path) -> io::Result<()> {
        Ok(())
    }

    /// The part of [`Self::prepare`] that the process of the clients needs, where that is another one.
    fn prepare_clients(&self, _addresses: &Addresses) {}

    /// When its programs are simulated, a thread is stalled shortly after one in so many system calls. `None` if the seed decides.
    fn preempt_one_in(&self) -> Option<NonZeroU32> {
        None
    }

    /// Whether `node` runs its programs in the root directory of an image.
    fn has_image(&self, _node: NodeId) -> bool {
        false
    }

    /// Whether nodes mount directories in [`SHARED_VOLUMES`](crate::system::SHARED_VOLUMES).
    fn has_shared_volumes(&self) -> bool {
        false
    }

    /// Whether neither its nodes nor its clients run a program that is installed on the machine, except this one.
    fn is_self_contained(&self) -> bool {
        false
    }

    /// Whether power losses and disk faults can reach any file of `node`.
    fn uses_disk(&self, _node: NodeId) -> bool {
        true
    }

    /// The nodes that its clients talk to.
    fn entry_nodes(&self, roster: &Roster) -> Vec<NodeId> {
        roster.replicas.clone()
    }

    fn successors(&self) -> Successors {
        Successors::TryNextNode
    }

    /// Its services, if it has several.
    fn services(&self, _roster: &Roster) -> Vec<ServiceNodes> {
        Vec::new()
    }

    fn contents(&self) -> Contents {
        Contents::default()
    }

    /// Changes the `form` of the secrets in the copy of the system that was saved to `directory`.
    fn write_secrets(&self, _directory: &Path, _form: SecretsAs) -> io::Result<()> {
        Ok(())
    }

    /// The names of the caller's variables that all its programs get.
    fn passed_variables(&self) -> &[String] {
        &[]
    }

    /// What the sandbox has withheld from programs that then `printed` these lines, each with the key that allows it. `run` is the
    /// directory of their run.
    fn sandbox_obstacles(&self, _printed: &str, _run: &Path) -> Vec<String> {
        Vec::new()
    }

    /// Puts its images into the copy of the system that was saved to `directory`.
    fn embed_images(&self, _directory: &Path) -> io::Result<()> {
        Ok(())
    }

    /// The program that runs `node`.
    fn node_program(&self, node: NodeId, config: &NodeConfig) -> io::Result<NodeProgram>;

    /// The root directory of `node` after an upgrade, if that replaces its image. `old` is that of its first start.
    fn upgraded_root(&self, _node: NodeId, _old: &Root, _home: &Path) -> io::Result<Option<Root>> {
        Ok(None)
    }

    /// The clients of a real cluster.
    fn clients(&self, roster: &Roster, addresses: &Addresses, config: ClientsConfig) -> Box<dyn Clients>;

    /// The administration of a real cluster, if its members can change.
    fn administration(&self, _roster: &Roster, _addresses: &Addresses) -> Option<Administration> {
        None
    }

    /// An observer that derives the state of the cluster from its nodes' event logs.
    fn observer(&self, roster: &Roster) -> Box<dyn LogObserver>;

    /// A checker of its nodes' event logs, if there is one for this protocol.
    fn log_checker(&self, _roster: &Roster) -> Option<Box<dyn LogChecker>> {
        None
    }

    /// The message between two nodes that `bytes` of a connection begin with, if this program knows the protocol. A long message may be
    /// cut short.
    fn framed(&self, _bytes: &[u8]) -> Option<Framed> {
        None
    }

    /// The fields of that message. A string is shown as it is.
    fn message_content(&self, _bytes: &[u8], _route: Route) -> Option<Value> {
        None
    }

    /// The name and the text of each file that describes its messages in Protocol Buffers.
    fn proto_files(&self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// How many messages were sent in the real run in `directory`, if its nodes count them.
    fn message_totals(&self, _roster: &Roster, _directory: &Path) -> Option<MessageTotals> {
        None
    }

    /// Completes the event logs of the real run in `directory`, just before its nodes are killed.
    fn flush_logs(&self, _roster: &Roster, _directory: &Path) -> io::Result<()> {
        Ok(())
    }

    /// The directory in which its client programs write their logs, if its clients are programs.
    fn client_logs(&self) -> Option<PathBuf> {
        None
    }

    /// `None` unless its nodes can run test commands.
    fn test_commands(&self) -> Option<CommandSettings<'_>> {
        None
    }

    /// The shell commands of its manifest.
    fn commands(&self) -> Vec<ManifestCommand<'_>> {
        Vec::new()
    }
}

/// A shell command in a manifest.
#[derive(Debug, Clone, Copy)]
pub struct ManifestCommand<'a> {
    /// Such as `run` or `ready`.
    pub key: &'static str,
    pub text: &'a str,
}

impl<'a> ManifestCommand<'a> {
    /// Its words. Some of them name programs.
    pub fn words(self) -> impl Iterator<Item = &'a str> {
        self.text.split(crate::program_files::SEPARATORS).filter(|word| !word.is_empty())
    }
}

/// A program to start, with its arguments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeProgram {
    pub program: PathBuf,
    pub args: Vec<OsString>,
    /// What it sees of the machine's files.
    pub files: Files,
}
