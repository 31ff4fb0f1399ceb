//! A system under test.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fmt, io};

use histories::Function;
use histories::promise::Consistency;
use nemesis_policy::runbook::Member;
use nemesis_policy::{Layout, Roster};
use replication::NodeId;
use replication::claims::{Claims, FaultKind};
use serde::Serialize;

use crate::{ClientsConfig, Delivery, FlawSettings, NodeConfig, NodeOptions, ProcessSystem, SimulatedSystem};

pub use crate::process_system::NodeProgram;

/// The largest cluster.
pub const NODES_MAX: usize = 50;

/// File name of a node's event log in the node's directory.
pub const EVENT_LOG: &str = "events.jsonl";

/// The file in the directory of a run that nodes and clients see as `/etc/hosts`.
pub const HOSTS_FILE: &str = "hosts";

/// The file in the directory of a simulated node with its [`NodeLifetime`].
pub const LIFETIME: &str = "lifetime.json";

/// The file in the directory of a simulated node that says why its supervisor has ended through no fault of the system.
pub const SUPERVISOR_ERROR: &str = "supervisor.error";

/// A file beside a run's copy of a manifest with an `upgrade`. If it exists, the nodes have the new version from the start.
pub const ONLY_NEW_VERSION: &str = "only-new-version";

/// The directory beside those of the nodes with the volumes that they share.
pub const SHARED_VOLUMES: &str = "shared-volumes";

/// The environment variable that the programs of a simulated run have, with the value 1.
pub const SIMULATED_VARIABLE: &str = "TRIBUNAL_SIMULATED";

/// The one that only its servers and test commands have. Their threads may be stalled, and those of probes and actions are not.
pub const UNDER_TEST_VARIABLE: &str = "TRIBUNAL_UNDER_TEST";

/// When a simulated node ran last, by the clock of the event logs.
#[derive(Debug, Clone, Copy, serde::Serialize, serde::Deserialize)]
pub struct NodeLifetime {
    pub started_ns: u64,
    /// Before the fault that ended it.
    pub last_running_ns: u64,
}

/// A system under test: what it is called, what it promises, and in which ways its nodes can run.
pub trait System: fmt::Debug + Send + Sync {
    /// Its name on the command line.
    fn name(&self) -> &str;

    /// What it promises, which faults it survives, and what it needs.
    fn claims(&self) -> &Claims;

    /// What it is, in one line.
    fn summary(&self) -> &str {
        self.claims().summary
    }

    /// The flaws that can be injected into it.
    fn flaws(&self) -> Vec<FlawNote>;

    /// Whether its clients can keep a lock until another one wants it.
    fn keeps_locks(&self) -> bool {
        false
    }

    /// Whether it is a user's protocol in `tribunal-test`. Only those follow the `routing` and `message_variants` of a run's conditions.
    fn is_embedded(&self) -> bool {
        false
    }

    /// Whether it has clients. Otherwise only its own programs can be the workload.
    fn has_clients(&self) -> bool {
        true
    }

    /// Whether its clients can do `f`.
    fn offers(&self, f: Function) -> bool {
        is_key_value_function(f)
    }

    /// Whether its clients can do the operations of custom workloads.
    fn offers_custom_operations(&self) -> bool {
        self.is_external()
    }

    /// Whether its manifest says which operations its client offers. A client program is otherwise assumed to offer nearly all.
    fn lists_its_operations(&self) -> bool {
        false
    }

    /// Whether its manifest names a client of tribunal's own. Otherwise each client of a manifest costs a process.
    fn has_builtin_client(&self) -> bool {
        false
    }

    /// The `timeout` of its manifest, if its clients are programs.
    fn client_timeout(&self) -> Option<Duration> {
        None
    }

    /// The shipped workload files whose operations its clients are known to offer, and that `tribunal try` performs unasked.
    fn offered_workload_files(&self) -> Vec<&str> {
        Vec::new()
    }

    /// What it promises about its answers, unless the user says otherwise.
    fn consistencies(&self) -> &[Consistency] {
        &[Consistency::Linearizable]
    }

    /// What its queues promise.
    fn delivery(&self) -> Delivery {
        Delivery::default()
    }

    /// The share of all operations that it claims to serve under any fault, if it claims one.
    fn availability(&self) -> Option<f64> {
        None
    }

    /// A program that must be installed first: a sentence that says how to install it. This may run commands of its manifest.
    fn missing_program(&self) -> Option<String> {
        None
    }

    /// What was assumed when its description was read. Its user should see that before it starts.
    fn notes(&self) -> &[String] {
        &[]
    }

    /// The timeout of its failure detector: how long its nodes wait for a silent node before they consider it dead.
    fn detector(&self) -> Duration;

    /// Whether its nodes report that they stand for election, so that a fault can wait for a view change.
    fn reports_elections(&self) -> bool {
        true
    }

    /// The names of the values that its nodes report, such as `term`. A fault can wait for a change of one.
    fn value_names(&self) -> Vec<&str> {
        Vec::new()
    }

    /// The number of its replicas, if it cannot run with any other.
    fn fixed_nodes(&self) -> Option<usize> {
        None
    }

    /// Whether its description states the number of its replicas. Only the user may then choose another.
    fn states_nodes(&self) -> bool {
        false
    }

    /// The nodes of a cluster with `nodes` replicas.
    fn roster(&self, nodes: usize) -> Roster;

    /// The nodes of a cluster with `nodes` replicas and `reserve` further nodes that can become replicas.
    fn roster_with_reserve(&self, nodes: usize, reserve: usize) -> Roster {
        Roster { reserve: (nodes + 1..=nodes + reserve).map(NodeId::replica).collect(), ..self.roster(nodes) }
    }

    /// Whether its members can change while it runs.
    fn can_change_members(&self) -> bool {
        self.claims().survives(FaultKind::Membership)
    }

    /// Path of the manifest that describes it, if it is not part of this program.
    fn manifest(&self) -> Option<PathBuf> {
        None
    }

    /// Whether its nodes may rightly send nothing, as in Maelstrom's challenges, so that `--nemesis partition` has nothing to stop.
    fn may_never_communicate(&self) -> bool {
        false
    }

    /// Whether its code is not part of this program.
    fn is_external(&self) -> bool {
        self.build().is_some()
    }

    /// Whether its programs open their own connections. Those of Maelstrom's protocol only see messages.
    fn has_connections(&self) -> bool {
        true
    }

    /// Identifies its programs as they are now, if it is not part of this program. This reads all of its files.
    fn build(&self) -> Option<String> {
        None
    }

    /// The commit of the system, if it is not part of this program and its directory belongs to a Git repository.
    fn commit(&self) -> Option<String> {
        None
    }

    /// Writes to `directory` everything needed to test this system again, if that is not part of this program. Returns the path of its
    /// manifest.
    fn save(&self, _directory: &Path) -> io::Result<Option<PathBuf>> {
        Ok(None)
    }

    /// How its nodes run as processes, if they can.
    fn as_processes(&self) -> Option<&dyn ProcessSystem> {
        None
    }

    /// How its nodes run as values in the simulator, if they can.
    fn as_simulated(&self) -> Option<&dyn SimulatedSystem> {
        None
    }
}

/// Whether the key-value service of the built-in systems can do `f`.
pub const fn is_key_value_function(f: Function) -> bool {
    matches!(
        f,
        Function::Read
            | Function::Write
            | Function::Cas
            | Function::Append
            | Function::Get
            | Function::Put
            | Function::Add
            | Function::Enqueue
            | Function::Dequeue
            | Function::Inc
            | Function::Acquire
            | Function::Release
            | Function::Txn
    )
}

/// A system whose nodes this program runs.
pub trait BuiltinNode: System {
    /// Runs `node` in this thread until SIGTERM.
    fn serve(&self, node: NodeId, config: &NodeConfig) -> io::Result<()>;
}

/// The size and options of a cluster.
#[derive(Debug, Clone)]
pub struct ClusterConfig {
    /// Number of replicas.
    pub nodes: usize,
    /// Number of further nodes that run and can become replicas.
    pub reserve: usize,
    pub clients: ClientsConfig,
    pub options: NodeOptions,
}

/// The address on which each node listens.
#[derive(Debug, Clone)]
pub struct Addresses(pub BTreeMap<NodeId, SocketAddr>);

impl Addresses {
    /// The same, but the name of each of the `members` has the address of its host.
    pub fn with_moved(&self, members: &[Member]) -> Self {
        let mut addresses = self.0.clone();
        addresses.extend(members.iter().map(|Member { host, name }| (*name, self.0[host])));
        Self(addresses)
    }

    /// The contents of `/etc/hosts` for the nodes and their clients.
    pub fn hosts_file(&self, layout: &Layout) -> String {
        let line = |(node, address): (&NodeId, &SocketAddr)| {
            format!("{} {}\n", address.ip(), layout.names(*node).join(" "))
        };
        let nodes = self.0.iter().map(line);
        format!("127.0.0.1 localhost\n{}", nodes.collect::<String>())
    }
}

/// A flaw that can be injected into a system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct FlawNote {
    pub system: &'static str,
    /// Its name on the command line.
    pub name: &'static str,
    /// What is wrong, in one line.
    pub description: &'static str,
    /// Where it was seen.
    pub source: &'static str,
    /// The anomaly it leads to.
    pub anomaly: &'static str,
    /// Settings with which real processes show it within a minute, if any are known.
    #[serde(skip)]
    pub settings: Option<FlawSettings>,
    /// The same, as options of `tribunal run`.
    #[serde(rename = "trial")]
    pub options: Option<&'static str>,
    /// Another flaw that is part of this one. Runs find both for the same reason, so they count as one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variant_of: Option<&'static str>,
}
