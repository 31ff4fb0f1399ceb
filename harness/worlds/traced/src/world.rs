//! The simulated world of external systems: unmodified programs that [`procsim`] traces, in virtual time.
//!
//! Everything that touches a node runs inside the simulation, as it does inside the lab: the process that watches each node, its probes,
//! and the clients. Only the interpreter stays outside. Nothing here depends on real time, so a seed gives the same run every time.

mod brancher;
pub mod client_host;
mod clients;
mod cluster;
pub mod debug;
mod downtime;
mod environment;
mod export;
mod fork;
mod hosts;
mod lifetimes;
mod logs;
mod observing;
mod packets;
mod protocol;

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use contract::log_checker::Shortage;
use contract::observations::UnexpectedExit;
use contract::system::EVENT_LOG;
use contract::test_commands::CommandChannel;
use contract::{BrokenProgram, ClusterConfig, NotSimulated, Pause, ProcessSystem, ReplicaStates, World};
use histories::{Completion, Invocation, Key, Process};
use nemesis_policy::Link;
use nemesis_policy::machine::Machine;
use nemesis_policy::schedule::Branch;
use nemesis_policy::{Cluster, Verification};
use processes::cluster::{DiskState, Disks};
use procsim::{FullSpeed, Input, MONOTONIC_AT_START, Simulation, Summary};
use record::services::Traffic;
use replication::NodeId;

use self::clients::ClientChannel;
use self::cluster::TracedCluster;
use self::debug::Debugger;
use self::downtime::Downtime;
use self::logs::Logs;
use self::protocol::{Reply, Request};

pub use self::brancher::Brancher;
pub use self::environment::Environment;
pub use self::fork::Forked;
pub(crate) use self::observing::Observing;

/// The longest virtual time for which the simulation runs at once, so that logs are measured and progress is shown.
const ADVANCE_MAX: Duration = Duration::from_millis(100);

/// While the clients' host has not taken all requests, the simulation is interrupted this often to pass more.
const FLUSH_INTERVAL: Duration = Duration::from_millis(1);

/// Time between two reads of replicas that do not agree yet.
const REPLICA_POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The clients give up on every request by themselves. This limit only guarantees an end.
const REQUEST_TIME_MAX: Duration = Duration::from_hours(1);

/// How to simulate a cluster of an external system.
pub struct TracedConfig<'a> {
    pub cluster_config: ClusterConfig,
    pub seed: u64,
    pub disks: Disks,
    /// Writes to a directory what `tribunal clients` reads there.
    pub write_client_files: &'a dyn Fn(&Path) -> io::Result<()>,
    pub interrupted: Arc<AtomicBool>,
    /// Is told the virtual time regularly while the interpreter waits for a [`Stage`].
    pub progress: Rc<dyn Fn(Stage, Duration)>,
}

/// What the world does by itself, before and after the load.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    Starting,
    WarmingUp,
    ReadingReplicas,
}

/// A simulated cluster of an external system, and its clients.
pub struct TracedWorld {
    cluster: TracedCluster,
    clients: ClientChannel,
    downtime: Downtime,
    logs: Logs,
    /// `None` while the interpreter leads.
    stage: Option<Stage>,
    progress: Rc<dyn Fn(Stage, Duration)>,
    /// The virtual time at which the load began.
    start: Duration,
    /// Why the simulation cannot go on. The run then ends as if it had been interrupted.
    failure: Option<io::Error>,
    /// The time that the interpreter has waited for since then.
    skipped: Duration,
    brancher: Option<Rc<dyn Brancher>>,
    /// What branches have done that no fault records.
    notes: Vec<String>,
    debugger: Option<Debugger>,
    pub(crate) observing: Observing,
}

/// What the programs of a run did and read.
#[derive(Debug, Clone)]
pub struct Trace {
    pub summary: Summary,
    pub inputs: Vec<Input>,
    /// The checksum of each log of each node, by its path in the directory of the run.
    pub logs: BTreeMap<String, String>,
    pub full_speed: Option<FullSpeed>,
    /// See [`Simulation::last_shortcut`].
    pub last_shortcut: Option<Duration>,
}

impl TracedWorld {
    /// Creates the hosts, on which nothing runs yet.
    pub fn new(system: &dyn ProcessSystem, config: &TracedConfig<'_>) -> io::Result<Self> {
        let mut cluster = TracedCluster::new(system, config)?;
        Ok(Self {
            logs: Logs::open(&mut cluster.simulation, &cluster.hosts)?,
            stage: Some(Stage::Starting),
            progress: Rc::clone(&config.progress),
            cluster,
            clients: ClientChannel::new()?,
            downtime: Downtime::default(),
            start: Duration::ZERO,
            failure: None,
            skipped: Duration::ZERO,
            brancher: None,
            notes: Vec::new(),
            debugger: None,
            observing: Observing::Nothing,
        })
    }

    /// For recording and comparing its system calls.
    pub const fn simulation(&mut self) -> &mut Simulation {
        &mut self.cluster.simulation
    }

    /// Lets `brancher` decide where the run branches.
    pub fn branch_with(&mut self, brancher: Rc<dyn Brancher>) {
        self.brancher = Some(brancher);
    }

    /// Starts the nodes and the clients. Returns when the cluster serves requests, and the clients have tried their operations.
    pub fn start(&mut self, system: &dyn ProcessSystem) -> io::Result<()> {
        self.start_within(system, Duration::MAX)
    }

    pub(crate) fn start_within(&mut self, system: &dyn ProcessSystem, timeout: Duration) -> io::Result<()> {
        self.start_cluster(timeout.min(system.forms_within())).map_err(|error| self.note_abort(error))
    }

    /// What the clock of the event logs showed when the load began.
    pub fn began(&self) -> Duration {
        MONOTONIC_AT_START + self.start
    }

    /// Where this process can read the event log of each node, also after a fork.
    pub fn event_logs(&self) -> BTreeMap<String, PathBuf> {
        let TracedCluster { simulation, hosts, .. } = &self.cluster;
        hosts
            .nodes()
            .map(|(id, node)| (node.to_string(), hosts.home(simulation, id).join(EVENT_LOG)))
            .collect()
    }

    /// What has kept the simulation from going on since the load began.
    pub const fn take_failure(&mut self) -> Option<io::Error> {
        self.failure.take()
    }

    /// Kills all programs.
    pub fn finish(&mut self) -> io::Result<Trace> {
        let TracedCluster { simulation, hosts, .. } = &mut self.cluster;
        let summary = simulation.finish()?;
        self.logs.limit_all();
        Ok(Trace {
            summary,
            inputs: simulation.inputs(),
            logs: logs::checksums(simulation, hosts)?,
            full_speed: simulation.full_speed(),
            last_shortcut: simulation.last_shortcut(),
        })
    }

    /// Copies the logs of the nodes and the clients to the directory of the run. No program may run any more.
    pub fn export_logs(&self, run: &Path) -> io::Result<()> {
        self.cluster.hosts.nodes().try_for_each(|(_, node)| self.cluster.write_lifetime(node))?;
        export::logs(&self.cluster.simulation, &self.cluster.hosts, run)
    }

    /// The same for the data of the nodes.
    pub fn export_data(&self, run: &Path, interrupted: &AtomicBool) -> io::Result<()> {
        export::data(&self.cluster.simulation, &self.cluster.hosts, run, interrupted)
    }

    /// The writable layer of the image of `node`.
    pub fn layer(&self, node: NodeId) -> PathBuf {
        self.cluster.hosts.layer(&self.cluster.simulation, node)
    }

    /// The disks as nodes found them after power losses, as far as memory allows.
    pub fn disk_states(&self) -> Vec<DiskState> {
        self.cluster.disk_states.all()
    }

    fn start_cluster(&mut self, limit: Duration) -> io::Result<()> {
        let mut waiting = self.cluster.roster().all_nodes();
        self.cluster.start_due(&mut waiting)?;
        while !self.cluster.observer().formed() {
            if limit <= self.cluster.simulation.now() {
                return Err(BrokenProgram::error(self.cluster.logs.not_formed(limit)));
            }
            self.advance(limit)?;
            self.cluster.check_running()?;
            self.cluster.start_due(&mut waiting)?;
        }
        self.stage = Some(Stage::WarmingUp);
        self.clients.start(&mut self.cluster)?;
        let warmed_up = self.request(&Request::WarmUp, TracedCluster::check_running)?;
        if let Reply::Checked(Err(reason)) = warmed_up {
            return Err(BrokenProgram::error(reason));
        }
        self.cluster.simulation.note_servers()?;
        // How the nodes are installed is not under test.
        self.cluster.simulation.sync_disks()?;
        self.start = self.cluster.simulation.now();
        self.stage = None;
        Ok(())
    }

    /// Runs the simulation until something happens, at the latest until the virtual time `until`.
    fn advance(&mut self, mut until: Duration) -> io::Result<()> {
        until = until.min(self.cluster.simulation.now() + ADVANCE_MAX);
        self.cluster.simulation.note_availability(self.downtime.availability(self.cluster.simulation.now()));
        let clients = self.cluster.hosts.clients();
        if self.clients.flush()? {
            self.cluster.simulation.notify(clients)?;
        }
        if self.clients.has_unsent() {
            until = until.min(self.cluster.simulation.now() + FLUSH_INTERVAL);
        }
        for event in self.run_until(until)? {
            match event {
                procsim::Event::Wrote { host } if host == clients => {
                    if self.clients.receive()? {
                        self.cluster.simulation.notify(clients)?;
                    }
                }
                procsim::Event::Exited { host, status } if host == clients => {
                    let last_line = self.cluster.last_line(host);
                    return Err(io::Error::other(format!(
                        "the host of the clients ended: {status}{last_line}"
                    )));
                }
                event @ procsim::Event::Wrote { host } => {
                    self.cluster.handle(event)?;
                    self.logs.limit_host(host);
                }
                event => self.cluster.handle(event)?,
            }
        }
        self.logs.poll(self.cluster.simulation.now());
        if let Some(stage) = self.stage {
            (self.progress)(stage, self.now());
        }
        self.cluster.note_running();
        self.cluster.report_first_messages();
        Ok(())
    }

    /// Reads the replicas until they agree, at most for the time `within`.
    fn read_replicas(&mut self, keys: &[Key], within: Duration) -> Option<ReplicaStates> {
        let deadline = self.now() + within;
        let request = Request::ReadReplicas { nodes: self.cluster.surviving_replicas(), keys: keys.to_vec() };
        loop {
            let Reply::Replicas(states) = self.try_request(&request)? else { return None };
            let states = states?;
            if states.agree() || deadline < self.now() {
                return Some(states);
            }
            let next = self.cluster.simulation.now() + REPLICA_POLL_INTERVAL;
            while self.failure.is_none() && self.cluster.simulation.now() < next {
                self.failure = self.advance(next).err();
            }
        }
    }

    /// Sends a request to the clients, and runs the simulation until they reply or `check` fails.
    fn request(
        &mut self,
        request: &Request,
        check: fn(&TracedCluster) -> io::Result<()>,
    ) -> io::Result<Reply> {
        self.clients.send(request);
        let deadline = self.cluster.simulation.now() + REQUEST_TIME_MAX;
        while self.cluster.simulation.now() < deadline {
            self.advance(deadline)?;
            check(&self.cluster)?;
            if let Some(reply) = self.clients.take_reply() {
                return Ok(reply);
            }
        }
        Err(io::Error::other("the host of the clients did not reply"))
    }

    /// The same during the load, where an error ends the run.
    fn try_request(&mut self, request: &Request) -> Option<Reply> {
        if self.failure.is_some() {
            return None;
        }
        self.request(request, |_| Ok(())).map_err(|error| self.failure = Some(error)).ok()
    }
}

impl World for TracedWorld {
    fn now(&self) -> Duration {
        self.cluster.simulation.now().saturating_sub(self.start).max(self.skipped)
    }

    fn invoke(&mut self, invocation: &Invocation) {
        for (node, address) in self.cluster.address_changes.take_news() {
            self.clients.send(&Request::SetAddress(node, address));
        }
        self.downtime.note_invocation(invocation, self.cluster.simulation.now());
        self.clients.send(&Request::invoke(invocation));
    }

    fn wait(&mut self, until: Duration) -> Vec<Completion> {
        while self.now() < until && !self.clients.has_completions() && !self.cluster.has_news() {
            if self.failure.is_some() {
                self.skipped = until;
            } else if let Err(error) = self.advance(self.start.saturating_add(until)) {
                self.failure = Some(error);
                break;
            }
        }
        let completions = self.clients.take_completions();
        for completion in &completions {
            self.downtime.note_completion(completion);
        }
        completions
    }

    fn retire(&mut self, process: Process) {
        self.clients.send(&Request::Retire(process));
    }

    fn pause_clients(&mut self, pause: Pause) {
        self.clients.send(&Request::pause(pause));
    }

    fn set_members(&mut self, members: &[NodeId]) {
        self.clients.send(&Request::SetMembers(members.to_vec()));
    }

    fn verify_pause(&mut self) -> Verification {
        match self.try_request(&Request::VerifyPause) {
            Some(Reply::Checked(Ok(()))) => Verification::Holds,
            Some(Reply::Checked(Err(seen))) => Verification::DoesNot(seen),
            _ => Verification::DoesNot("the simulation has ended".to_owned()),
        }
    }

    fn cluster(&mut self) -> &mut dyn Cluster {
        &mut self.cluster
    }

    fn command_channel(&mut self) -> Option<&mut dyn CommandChannel> {
        Some(&mut self.cluster)
    }

    fn begin_load(&mut self) -> io::Result<()> {
        self.cluster.simulation.sync_disks()?;
        self.start = self.cluster.simulation.now();
        Ok(())
    }

    fn unexpected_exits(&mut self) -> Vec<UnexpectedExit> {
        self.cluster.take_exits(self.now())
    }

    fn shortages(&self) -> Vec<Shortage> {
        self.cluster.shortages()
    }

    fn reseed(&mut self, seed: u64) {
        self.cluster.simulation.reseed(seed);
    }

    fn delay_link(&mut self, link: Link, sent: Range<Duration>) {
        let [from, to] = [link.from, link.to].map(|node| self.cluster.hosts.id(node));
        self.cluster.simulation.delay(from, to, self.start + sent.start..self.start + sent.end);
    }

    fn stall_thread(&mut self, node: NodeId, duration: Duration) {
        let at = self.now().as_secs_f64();
        if let Some(name) = self.cluster.simulation.stall_thread(self.cluster.hosts.id(node), duration) {
            let name = histories::plain(&name);
            self.notes.push(format!("at {at:.3} s, a branch stalled the thread `{name}` of {node}, while its other threads went on"));
        }
    }

    fn wants_branch(&mut self, kind: &str) -> bool {
        self.brancher.as_ref().is_none_or(|brancher| brancher.wants(kind))
    }

    fn branch(&mut self, offer: Option<Branch>) -> io::Result<Option<Branch>> {
        match self.brancher.clone() {
            Some(brancher) if self.failure.is_none() => brancher.branch(self, offer),
            Some(_) | None => Ok(None),
        }
    }

    fn interrupted(&self) -> bool {
        self.failure.is_some()
    }

    fn applied(&mut self) -> BTreeMap<NodeId, u64> {
        self.cluster.observer().applied()
    }

    fn copies(&mut self, keys: &[Key], within: Duration) -> Option<ReplicaStates> {
        self.stage = Some(Stage::ReadingReplicas);
        let states = self.read_replicas(keys, within);
        self.stage = None;
        states
    }

    fn notes(&mut self) -> Vec<String> {
        let mut notes = std::mem::take(&mut self.notes);
        notes.extend(self.logs.take_warnings());
        notes
    }

    fn traffic(&self) -> Traffic {
        self.cluster.traffic()
    }

    fn excuse(&mut self) -> Option<String> {
        let running = self.cluster.running();
        self.cluster.observer().excuse(&running)
    }
}

/// Checks that this machine can simulate external systems.
pub fn check() -> io::Result<()> {
    procsim::check().map_err(|error| {
        io::Error::other(format!("to simulate a system with a manifest, this machine must allow user namespaces and ptrace: {error}"))
    })
}

fn io_error(error: procsim::Error) -> io::Error {
    match error {
        procsim::Error::Program { .. } => io::Error::other(NotSimulated(error.to_string())),
        procsim::Error::Interrupted => io::ErrorKind::Interrupted.into(),
        procsim::Error::Io(error) => error,
    }
}
