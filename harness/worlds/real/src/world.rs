//! The real world: nodes are processes in network namespaces, clients speak TCP to them, and time is the machine's.
#![expect(clippy::disallowed_methods, reason = "a real cluster runs in real time")]

mod admin;
pub mod clients;
mod cluster;
mod network_log;
mod readiness;
mod runtime_thread;
mod starvation;

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use contract::log_checker::Shortage;
use contract::observations::{Starvation, UnexpectedExit};
use contract::process_system::SecretsAs;
use contract::test_commands::CommandChannel;
use contract::{Addresses, ClusterConfig, Pause, ProcessSystem, ReplicaStates, World};
use histories::{Completion, Invocation, Key, Process};
use nemesis_policy::machine::Machine;
use nemesis_policy::{Cluster, Verification};
use processes::cluster::{DiskState, Disks};
use processes::interrupt::continue_unless;
use record::services::Traffic;
use record::store::RunDirectory;
use replication::NodeId;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

use self::clients::ClientThread;
use self::cluster::RealCluster;
use self::starvation::StarvationMonitor;

pub use processes::host::machine_time;

pub use self::network_log::NetworkLog;

/// Time between two reads of the nodes' logs while the cluster starts, or while a fault waits for an event; and between two checks for the
/// result of a command to the clients.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Longest time until a client's program has stopped.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// How to start a real cluster.
#[derive(Debug, Clone)]
pub struct RealConfig {
    pub cluster_config: ClusterConfig,
    pub seed: u64,
    /// Every node gets a directory in here, with its own name.
    pub directory: PathBuf,
    pub disks: Disks,
    pub clocks: Clocks,
    /// The maximum TCP retransmission timeout, if the kernel's default is not to be used.
    pub tcp_rto_max: Option<Duration>,
}

/// Which wall-clock time the nodes read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Clocks {
    Host,
    /// Each node has its own, which shows the real time until it is set.
    Separate,
}

/// A cluster of real processes, and its clients.
#[derive(Debug)]
pub struct RealWorld {
    began: Duration,
    // Dropped before the cluster, because the clients are connected through its network.
    clients: ClientThread,
    cluster: RealCluster,
    processors: StarvationMonitor,
    /// What was noticed since [`World::notes`].
    notes: Vec<String>,
    interrupted: Arc<AtomicBool>,
}

impl RealWorld {
    /// Starts the network, the nodes and the clients. Returns when the cluster serves requests.
    ///
    /// # Errors
    /// When the lab fails, a node exits, the cluster does not serve in time, or a client fails its warm-up; [`io::ErrorKind::Interrupted`]
    /// when the user ends the run.
    pub fn open(system: &dyn ProcessSystem, config: &RealConfig) -> io::Result<Self> {
        let world = Self::open_without_warm_up(system, config)?;
        if let Err(reason) = world.clients.warm_up(|| world.check_running())? {
            // A client may fail because its node has just ended.
            world.check_running()?;
            return Err(world.cluster.failed_start(reason));
        }
        // How the nodes are installed is not under test.
        world.cluster.lab.sync_disks();
        let processors = StarvationMonitor::start(&world.cluster);
        Ok(Self { began: machine_time(), processors, ..world })
    }

    /// The same, but the clients have not tried their operations.
    pub fn open_without_warm_up(system: &dyn ProcessSystem, config: &RealConfig) -> io::Result<Self> {
        let interrupted = Arc::new(AtomicBool::new(false));
        for signal in [SIGINT, SIGTERM, SIGHUP] {
            signal_hook::flag::register(signal, Arc::clone(&interrupted))?;
        }
        // Until `processes::hiding` has seen the run.
        system.write_secrets(&RunDirectory::open(&config.directory).system(), SecretsAs::Values)?;
        let mut cluster = RealCluster::open(system, config)?;
        system.prepare(cluster.roster(), &cluster.addresses, &config.directory)?;
        cluster.form(system.forms_within(), &interrupted)?;
        let clients = system.clients(cluster.roster(), &cluster.addresses, config.cluster_config.clients);
        let clients = ClientThread::start(clients)?;
        cluster.start_administrator(system)?;
        let processors = StarvationMonitor::start(&cluster);
        let began = machine_time();
        let notes = cluster.replaced().into_iter().chain(std::mem::take(&mut cluster.notes)).collect();
        Ok(Self { began, clients, cluster, processors, notes, interrupted })
    }

    /// What the machine's clock showed when [`World::now`] was zero.
    ///
    /// Oracles compare the times of the history with those of the nodes' logs, so this must be exact. The
    /// difference of two readings would be off by as long as the thread was preempted between them.
    pub const fn began(&self) -> Duration {
        self.began
    }

    /// Checks that the user has not interrupted the run, and that all started nodes are running. Only before the load.
    ///
    /// # Errors
    /// [`io::ErrorKind::Interrupted`], or which node has exited on its own, with its last line.
    pub fn check_running(&self) -> io::Result<()> {
        continue_unless(&self.interrupted)?;
        self.cluster.check_running()
    }

    /// When faults denied nodes their disk, memory or file descriptors.
    pub fn shortages(&self) -> Vec<Shortage> {
        self.cluster.shortages()
    }

    /// The disks as nodes found them after power losses, as far as memory allows.
    pub fn disk_states(&self) -> Vec<DiskState> {
        self.cluster.disk_states.all()
    }

    /// Ends the clients, the nodes and the network. Returns what went over the network.
    pub fn close(self) -> NetworkLog {
        let Self { began, clients, cluster, .. } = self;
        drop(clients);
        NetworkLog::new(cluster.close(), began)
    }

    /// Addresses of all nodes.
    pub const fn addresses(&self) -> &Addresses {
        &self.cluster.addresses
    }
}

impl World for RealWorld {
    fn now(&self) -> Duration {
        machine_time().saturating_sub(self.began)
    }

    fn invoke(&mut self, invocation: &Invocation) {
        for (node, address) in self.cluster.address_changes.take_news() {
            self.clients.set_address(node, address);
        }
        self.clients.invoke(invocation.clone());
    }

    fn wait(&mut self, until: Duration) -> Vec<Completion> {
        self.cluster.pass_reported_files();
        self.processors.look(self.now(), &self.cluster);
        self.cluster.limit_logs();
        loop {
            let left = until.saturating_sub(self.now());
            if !self.cluster.desired_state.watch.is_active() {
                return self.clients.wait(left);
            }
            let completions = self.clients.wait(left.min(POLL_INTERVAL));
            if self.cluster.has_seen_event() || !completions.is_empty() || left <= POLL_INTERVAL {
                return completions;
            }
        }
    }

    fn retire(&mut self, process: Process) {
        self.clients.retire(process);
    }

    fn pause_clients(&mut self, pause: Pause) {
        self.clients.pause(pause);
    }

    fn set_members(&mut self, members: &[NodeId]) {
        self.clients.set_members(members);
    }

    fn verify_pause(&mut self) -> Verification {
        let begin = Instant::now();
        loop {
            match self.clients.verify_pause(&self.interrupted) {
                Ok(()) => return Verification::Holds,
                // A process stops a moment after its signal.
                Err(_) if begin.elapsed() < STOP_TIMEOUT => std::thread::sleep(POLL_INTERVAL),
                Err(seen) => return Verification::DoesNot(seen),
            }
        }
    }

    fn cluster(&mut self) -> &mut dyn Cluster {
        &mut self.cluster
    }

    fn command_channel(&mut self) -> Option<&mut dyn CommandChannel> {
        Some(&mut self.cluster)
    }

    fn begin_load(&mut self) -> io::Result<()> {
        self.cluster.lab.sync_disks();
        self.processors = StarvationMonitor::start(&self.cluster);
        self.began = machine_time();
        Ok(())
    }

    fn unexpected_exits(&mut self) -> Vec<UnexpectedExit> {
        self.cluster.unexpected_exits(self.now())
    }

    fn starvations(&mut self) -> Vec<Starvation> {
        self.processors.take()
    }

    fn shortages(&self) -> Vec<Shortage> {
        self.cluster.shortages()
    }

    fn notes(&mut self) -> Vec<String> {
        self.notes.extend(self.cluster.emptied_logs());
        std::mem::take(&mut self.notes)
    }

    fn traffic(&self) -> Traffic {
        self.cluster.traffic()
    }

    fn interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    fn applied(&mut self) -> BTreeMap<NodeId, u64> {
        self.cluster.observer().applied()
    }

    fn copies(&mut self, keys: &[Key], within: Duration) -> Option<ReplicaStates> {
        let begin = Instant::now();
        let replicas = self.cluster.surviving_replicas();
        loop {
            let copies = self.clients.read_copies(&replicas, keys, &self.interrupted)?;
            if copies.agree() || within < begin.elapsed() || self.interrupted() {
                return Some(copies);
            }
        }
    }

    fn excuse(&mut self) -> Option<String> {
        let running = self.cluster.running();
        self.cluster.observer().excuse(&running)
    }
}
