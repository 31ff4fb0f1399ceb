//! The simulated world: the same protocol code, clients, workloads, schedules and checkers in one thread, under virtual time.
//!
//! Nothing here reads a clock, opens a socket or uses random numbers that do not come from the run's seed, so the same seed gives the same
//! run, byte for byte. Time jumps from one event to the next. A step of a node takes no time; its effects are performed one by one. A
//! record is durable only after the disk's latency, and a crash can happen between any two effects. A crash can also lose the
//! last events of a node and keep the records that it wrote meanwhile.
//!
//! Not simulated: how long computing takes, and the bytes of files.

mod admin;
mod client_timers;
mod clients;
mod clock;
mod disk;
mod events;
mod host;
mod livelock;
mod machine;
mod network;
mod nodes;
mod packet;
mod queue;
mod shortage;
mod time_of_day;
mod timers;
mod transport;

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::Ordering;
use std::time::Duration;

use contract::log_checker::{LogReport, RunFacts};
use contract::observations::UnexpectedExit;
use contract::oracle::Oracle;
use contract::rng::{Purpose, stream};
use contract::{ClientsConfig, ClusterConfig, Lifetime, SimConfig, Simulation, World};
use hashbrown::HashMap;
use histories::checker::progress::Window;
use histories::{Completion, History, Invocation, Outcome, Process};
use nemesis_policy::machine::{DesiredState, Machine};
use nemesis_policy::observer::ClusterObserver;
use nemesis_policy::{Cluster, Link, Roster};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use record::Message;
use replication::{
    ClientId, EventLine, Input, NodeId, Outbox, Replica, Session, SessionInput, SessionOutbox,
};
use rustc_hash::FxBuildHasher;
use serde::Serialize;

use self::admin::{ADMIN, SimAdmin};
use self::clients::{Client, heard};
use self::clock::{NodeClock, SimTime};
use self::host::{Arrival, Host, HostId, InstanceNumber};
use self::network::Delivery;
use self::packet::Packet;
use self::queue::{Moment, Queue};
use self::timers::Arming;
use self::transport::{Sender, Transport};
use crate::builtin::{BuiltinSystem, Inspector, WorkloadSession, timeouts};

/// Longest virtual time until the cluster serves requests.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(20);

/// A simulated cluster and its clients.
pub struct SimWorld<P: BuiltinSystem> {
    roster: Roster,
    nodes_config: <P::Replica as Replica>::Config,
    clients_config: ClientsConfig,
    config: SimConfig,
    now: SimTime,
    /// When the load began.
    start: SimTime,
    /// The time from `start` to `now`. The interpreter asks for it far more often than it changes.
    elapsed: Duration,
    queue: Queue<Due<P::Replica, P::Admin>>,
    hosts: Vec<Host<P::Replica>>,
    host_ids: HashMap<NodeId, HostId, FxBuildHasher>,
    /// All clients that have not retired, by the first process that each serves. Nothing depends on their order.
    clients: HashMap<Process, Client<P::Session>, FxBuildHasher>,
    admin: Option<SimAdmin<P::Admin>>,
    clients_clock: NodeClock,
    transport: Transport<P::Replica>,
    desired_state: DesiredState,
    /// The node that is stopped at an event until a fault has begun or ended.
    halted: Option<HostId>,
    observer: P::Observer,
    oracle: P::Oracle,
    inspector: Option<Box<dyn Inspector<P::Replica>>>,
    /// Whether the inspector is told what the nodes do.
    notes_activity: bool,
    observed: u64,
    events: Vec<EventLine<<P::Replica as Replica>::Event>>,
    completions: Vec<Completion>,
    unexpected_exits: Vec<UnexpectedExit>,
    instances: u64,
    rng: ChaCha8Rng,
    outbox: Outbox<P::Replica>,
    session_outbox: SessionOutbox<P::Session>,
}

/// An event in the queue.
#[derive(Debug)]
enum Due<R: Replica, A: Session> {
    /// A packet arrives.
    Arrives(Packet<R>),
    /// A message has passed a slow link, unless the slowness ended before.
    PassesSlowLink(Link),
    /// A node's timer, unless it was armed again or disarmed.
    Timer { host_id: HostId, instance: InstanceNumber, timer: R::Timer, arming: Arming },
    /// A timer of a client may have expired.
    Alarm { process: Process, moment: Moment },
    /// A timer of the administrator.
    AdminTimer { timer: A::Timer, arming: Arming },
    /// A throttled node gets its time slice.
    Turn(HostId),
    /// A node's disk has finished a write.
    Synced { host_id: HostId, instance: InstanceNumber },
    /// A node that was stopped at an event continues.
    Continues { host_id: HostId, instance: InstanceNumber },
    /// The latest time at which a node crashes that is to crash in the middle of a step, if it has no step before.
    Crash { host_id: HostId, instance: InstanceNumber },
}

impl<R: Replica, A: Session> Queue<Due<R, A>> {
    /// Schedules the deliveries of messages.
    fn deliver(&mut self) -> impl FnMut(Delivery<Packet<R>>) {
        |delivery| match delivery {
            Delivery::Arrives(at, packet) => self.schedule(at, Due::Arrives(packet)),
            Delivery::PassesSlowLink(at, link) => self.schedule(at, Due::PassesSlowLink(link)),
        }
    }
}

impl<P: BuiltinSystem> SimWorld<P> {
    /// Starts the nodes of `roster` and waits until they serve requests. If they do not within [`STARTUP_TIMEOUT`], although there was no
    /// fault, the load begins anyway and shows whether the cluster answers.
    pub fn open(roster: Roster, cluster_config: &ClusterConfig, config: SimConfig) -> io::Result<Self> {
        Ok(Self::new(roster, cluster_config, config)?.started())
    }

    /// The same with what [`BuiltinSystem::instrument`] of `system` adds.
    pub(crate) fn open_instrumented(
        system: &P,
        roster: Roster,
        cluster_config: &ClusterConfig,
        config: SimConfig,
    ) -> io::Result<Self> {
        let mut world = Self::new(roster, cluster_config, config)?;
        world.inspector = system.instrument(&mut world.nodes_config);
        world.notes_activity = world.inspector.as_ref().is_some_and(|inspector| inspector.wants_activity());
        Ok(world.started())
    }

    fn started(mut self) -> Self {
        for host_id in 0..self.hosts.len() {
            self.start_node(HostId(host_id));
        }
        let give_up = SimTime::default() + STARTUP_TIMEOUT;
        while !self.observer.formed() && self.advance(give_up) {}
        self.start = self.now;
        self
    }

    fn new(roster: Roster, cluster_config: &ClusterConfig, config: SimConfig) -> io::Result<Self> {
        let mut nodes_config = P::config(&roster);
        P::configure(&mut nodes_config, &cluster_config.options)?;
        let nodes_config = P::simulated(nodes_config, &config);
        let mut chance = stream(config.seed, Purpose::World);
        let mut rng = ChaCha8Rng::seed_from_u64(chance.next_u64());
        Ok(Self {
            now: SimTime::default(),
            start: SimTime::default(),
            elapsed: Duration::ZERO,
            queue: Queue::new(),
            hosts: roster.all_nodes().into_iter().map(Host::new).collect(),
            host_ids: roster.all_nodes().into_iter().zip((0..).map(HostId)).collect(),
            clients: HashMap::default(),
            admin: P::admin(&roster, timeouts::of_admin(&config.conditions)).map(SimAdmin::new),
            clients_clock: NodeClock::draw(config.conditions.drift_ppm_max, &mut rng),
            transport: Transport::new(&config, chance.next_u64(), roster.clients),
            desired_state: DesiredState::default(),
            halted: None,
            observer: P::observer(&roster),
            oracle: P::oracle(&nodes_config),
            inspector: None,
            notes_activity: false,
            observed: 0,
            events: Vec::new(),
            completions: Vec::new(),
            unexpected_exits: Vec::new(),
            instances: 0,
            rng,
            outbox: Outbox::new(),
            session_outbox: SessionOutbox::new(),
            roster,
            nodes_config,
            clients_config: cluster_config.clients,
            config,
        })
    }

    /// Handles the next event, if one is due by `until`. Otherwise advances the time to `until` and returns false.
    fn advance(&mut self, until: SimTime) -> bool {
        let Some((at, due)) = self.queue.take_due(until) else {
            self.now = self.now.max(until);
            return false;
        };
        self.now = self.now.max(at);
        match due {
            Due::Arrives(packet) => self.arrive(packet),
            Due::PassesSlowLink(link) => {
                self.transport.network.pass_slow_link(self.now, link, self.queue.deliver())
            }
            Due::Alarm { process, moment } => self.wake_client(process, moment),
            Due::AdminTimer { timer, arming } => self.admin_timer(timer, arming),
            Due::Turn(host_id) => self.run_node(host_id),
            Due::Continues { host_id, instance } => {
                self.halted = None;
                if self.hosts[host_id.0].runs(instance) {
                    self.continue_node(host_id);
                }
            }
            Due::Timer { host_id, instance, .. }
            | Due::Synced { host_id, instance }
            | Due::Crash { host_id, instance }
                if !self.hosts[host_id.0].runs(instance) => {}
            Due::Timer { host_id, timer, arming, .. } => self.enqueue(host_id, Arrival::Timer(timer, arming)),
            Due::Synced { host_id, instance } => self.synced(host_id, instance),
            Due::Crash { host_id, .. } => self.crash(host_id),
        }
        true
    }

    #[inline]
    fn host_id(&self, node: NodeId) -> Option<HostId> {
        self.host_ids.get(&node).copied()
    }

    /// The host of `node`, unless the node is down or has no memory for `content`. It ends then.
    #[inline]
    fn receiver(&mut self, node: NodeId, content: &impl Serialize) -> Option<HostId> {
        let host_id = self.host_id(node).filter(|host_id| self.hosts[host_id.0].instance.is_some())?;
        if !self.hosts[host_id.0].shortage.allocate(|| packet::length(content)) {
            self.crash(host_id);
            return None;
        }
        Some(host_id)
    }

    #[inline]
    fn arrive(&mut self, packet: Packet<P::Replica>) {
        match packet {
            Packet::Message { from, to, message } => {
                if let Some(host_id) = self.receiver(to, &message) {
                    self.receive_input(host_id, Input::Message { from, message });
                }
            }
            Packet::Request { from, to, request } => match self.receiver(to, &request) {
                Some(host_id) if self.hosts[host_id.0].shortage.accept(from) => {
                    self.receive_input(host_id, Input::Request { from: ClientId(from.0), request });
                }
                // The host refuses the connection.
                Some(_) | None => self.sender().response(to, from, None),
            },
            Packet::Response { from, to: ADMIN, response } => self.step_admin(heard(from, response)),
            Packet::Response { from, to, response } => self.step_client(to, heard(from, response)),
        }
    }

    #[inline]
    const fn sender(&mut self) -> Sender<'_, P::Replica, P::Admin> {
        self.transport.sender(self.now, &mut self.queue)
    }

    /// The kind of a message between nodes, at which faults can aim.
    #[inline]
    fn kind(&self, message: &<P::Replica as Replica>::Message) -> &'static str {
        P::simulated_kind(&self.nodes_config, message)
    }
}

impl<P: BuiltinSystem> World for SimWorld<P> {
    fn now(&self) -> Duration {
        self.elapsed
    }

    fn reseed(&mut self, seed: u64) {
        let mut chance = stream(seed, Purpose::World);
        self.rng = ChaCha8Rng::seed_from_u64(chance.next_u64());
        self.transport.network.reseed(chance.next_u64());
    }

    fn invoke(&mut self, invocation: &Invocation) {
        let process = invocation.process;
        let Some(op) = P::Session::op(invocation) else {
            let outcome = Outcome::Fail { error: "not-offered".to_owned(), saw: None };
            return self.completions.push(Completion { process, outcome, node: None });
        };
        let name = self.clients_config.lifetime().client_of(process);
        let client = self.clients.entry(name).or_insert_with(|| {
            let timeout = timeouts::of_client(name, self.clients_config, &self.config.conditions);
            Client::new(P::simulated_session(
                &self.nodes_config,
                &self.roster,
                name,
                timeout,
                self.clients_config,
            ))
        });
        client.invocation = Some(invocation.clone());
        self.step_client(name, SessionInput::Invoke(op));
    }

    fn wait(&mut self, until: Duration) -> Vec<Completion> {
        let until = self.start + until;
        while self.completions.is_empty()
            && !self.desired_state.watch.has_seen()
            && !self.interrupted()
            && self.advance(until)
        {}
        self.elapsed = self.now.since(self.start);
        std::mem::take(&mut self.completions)
    }

    fn retire(&mut self, process: Process) {
        if self.clients_config.lifetime() == Lifetime::Process {
            self.clients.remove(&process);
        }
    }

    fn cluster(&mut self) -> &mut dyn Cluster {
        self
    }

    fn unexpected_exits(&mut self) -> Vec<UnexpectedExit> {
        std::mem::take(&mut self.unexpected_exits)
    }

    fn interrupted(&self) -> bool {
        self.config.interrupted.load(Ordering::Relaxed)
    }

    fn applied(&mut self) -> BTreeMap<NodeId, u64> {
        self.observer.applied()
    }

    fn excuse(&mut self) -> Option<String> {
        self.observer.excuse(&self.running())
    }
}

impl<P: BuiltinSystem> Simulation for SimWorld<P> {
    fn began_ns(&self) -> u64 {
        self.start.0
    }

    fn event_logs(&self) -> io::Result<BTreeMap<NodeId, Vec<u8>>> {
        let mut logs: BTreeMap<NodeId, Vec<u8>> = BTreeMap::new();
        for line in &self.events {
            let log = logs.entry(line.node).or_default();
            serde_json::to_writer(&mut *log, line)?;
            log.push(b'\n');
        }
        Ok(logs)
    }

    fn messages(&self) -> Vec<Message> {
        let since_start = |t: i64| t - self.start.0.cast_signed();
        let moved = |sent: Message| Message {
            t: since_start(sent.t),
            arrives: sent.arrives.map(since_start),
            ..sent
        };
        self.transport.messages.iter().cloned().map(moved).collect()
    }

    fn check_logs(&self, history: &History, quiet: Option<Window>) -> LogReport {
        let run_facts = RunFacts {
            history,
            began_ns: self.start.0,
            clients: self.clients_config.lifetime(),
            quiet,
            traffic: Some(self.transport.network.traffic(self.now)),
        };
        let mut anomalies = self.oracle.conclude(&run_facts);
        let mut involved_nodes = self.oracle.involved_nodes(&run_facts);
        if let Some(inspector) = &self.inspector {
            anomalies.extend(inspector.findings().anomalies(&run_facts));
            involved_nodes.extend(inspector.findings().involved_nodes(&run_facts));
        }
        LogReport { events: self.observed, anomalies, involved_nodes, ..LogReport::default() }
    }
}
