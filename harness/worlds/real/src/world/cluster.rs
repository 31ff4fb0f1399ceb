//! The processes of a real cluster, and the network between them.

mod supervisors;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use contract::log_checker::Shortage;
use contract::observations::{self, UnexpectedExit};
use contract::rng::{Purpose, stream};
use contract::system::{EVENT_LOG, HOSTS_FILE};
use contract::test_commands::{CommandChannel, CommandEvent, Order};
use contract::{Addresses, BrokenProgram, NodeConfig, NodeProgram, ProcessSystem};
use nemesis::lab::{
    Capture, CpuWaits, Evidence, FeatureUse, Impairment, InMemory, Lab, LabConfig, LabError, NodeCommand,
    NodeExit, NodeFileEvent, ProbeResult,
};
use nemesis::programs::Variables;
use nemesis_policy::machine::{DesiredState, LinkState, Machine, Membership, Resources, Supervisors};
use nemesis_policy::observer::ClusterObserver;
use nemesis_policy::{
    Damage, Disturbance, Event, Failure, FaultId, FileSystem, Limit, Limits, Link, Loss, NodeState, Roster,
    Shift,
};
use processes::cluster::operations::Roots;
use processes::cluster::{
    AddressChanges, DiskStates, Disks, FifoCleanup, LogLimit, NodeLogs, OUTPUTS, OrderFiles, Shortages,
    impairment, last_line_of_node, lose_files_in_memory,
};
use processes::interrupt::continue_unless;
use procfs_core::{FromRead, VmStat};
use rand::Rng;
use record::crash::status_in_words;
use record::services::Traffic;
use replication::NodeId;

use crate::world::admin::AdminThread;
use crate::world::readiness::{Readiness, Starts};
use crate::world::{Clocks, POLL_INTERVAL, RealConfig, machine_time};

/// Every node listens on this port, at an address of its own.
const PORT: u16 = 7000;

/// A program may need this long to log that it could not allocate memory or open a file.
const LOG_TIMEOUT: Duration = Duration::from_secs(1);

/// A program may need this long to end after it could not allocate memory or open a file.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);

/// The processes of a real cluster, and the network between them.
#[derive(Debug)]
pub(super) struct RealCluster {
    // Dropped before the lab, because it is connected through the lab's network.
    admin: Option<AdminThread>,
    pub(super) lab: Lab,
    _in_memory: Vec<InMemory>,
    /// What this machine could not set up.
    pub(super) notes: Vec<String>,
    roster: Roster,
    pub(super) addresses: Addresses,
    pub(super) address_changes: AddressChanges,
    commands: BTreeMap<NodeId, NodeCommand>,
    images: BTreeMap<NodeId, Roots>,
    hosts_file: PathBuf,
    pub(super) desired_state: DesiredState,
    logs: NodeLogs,
    orders: OrderFiles,
    _fifos: FifoCleanup,
    starts: Starts,
    /// The blocked file operations, which wait until a fault could begin at that moment.
    held: Vec<NodeFileEvent>,
    /// Those that were last reported to the nemesis.
    reported: Vec<NodeFileEvent>,
    pub(super) disk_states: DiskStates,
    /// When disks failed. Their nodes may exit on their own meanwhile.
    without_disk: Shortages,
    /// When nodes had too little memory or too few file descriptors.
    without_resources: Shortages,
    log_limit: RefCell<LogLimit>,
    /// The directory with the logs of client programs.
    client_logs: Option<PathBuf>,
    /// Whether the nodes run a user's program.
    is_external: bool,
    /// Nodes that may exit because of a resource limit, and until when.
    limited: BTreeMap<NodeId, Duration>,
    /// Nodes that have exited on their own, until they are reported.
    exits: Vec<NodeExit>,
    /// Number of processes that the kernel had killed for lack of memory at the last check.
    out_of_memory_kills: u64,
}

impl RealCluster {
    /// A network for the nodes of `system`, none of which runs yet.
    pub(super) fn open(system: &dyn ProcessSystem, config: &RealConfig) -> io::Result<Self> {
        let roster = system.roster_with_reserve(config.cluster_config.nodes, config.cluster_config.reserve);
        let nodes = roster.all_nodes();
        let seed = stream(config.seed, Purpose::Packets).next_u64();
        let clients = roster.clients;
        let tcp_rto_max = config.tcp_rto_max;
        let lab =
            LabConfig { nodes: nodes.clone(), clients, seed, tcp_rto_max, layout: roster.layout.clone() };
        let mut lab = Lab::open(&lab).map_err(io::Error::other)?;
        add_latencies(&lab, &roster)?;
        let addresses = addresses(&lab, &nodes)?;
        let commands = commands(system, config, &roster, &addresses)?;
        let mut in_memory = Vec::new();
        for command in commands.values().filter(|command| command.files.directories().is_some()) {
            in_memory.extend(InMemory::mount(&command.directory)?);
        }
        if config.disks == Disks::Faulty {
            nodes.iter().try_for_each(|node| add_disk(&mut lab, *node, &commands[node]))?;
        }
        if config.clocks == Clocks::Separate {
            lab.separate_clocks().map_err(io::Error::other)?;
        }
        let mut notes = Vec::new();
        if config.clocks == Clocks::Separate && config.disks == Disks::Host && system.is_external() {
            // Only a disk of the lab can stamp files with the time of their node.
            let added = nodes.iter().try_for_each(|node| add_disk(&mut lab, *node, &commands[node]));
            notes.extend(
                added.err().map(|error| format!("file times do not follow the clocks of the nodes: {error}")),
            );
        }
        let mut images = BTreeMap::new();
        for (&node, command) in &commands {
            images.extend(
                Roots::of(system, node, &command.files, &command.directory)?.map(|roots| (node, roots)),
            );
        }
        let homes = commands.iter().map(|(node, command)| (*node, command.directory.clone())).collect();
        Ok(Self {
            admin: None,
            _in_memory: in_memory,
            notes,
            commands,
            held: Vec::new(),
            reported: Vec::new(),
            disk_states: DiskStates::default(),
            without_disk: Shortages::default(),
            without_resources: Shortages::default(),
            log_limit: RefCell::default(),
            client_logs: system.client_logs(),
            is_external: system.is_external(),
            limited: BTreeMap::new(),
            exits: Vec::new(),
            desired_state: DesiredState::of(&roster),
            address_changes: AddressChanges::of(&roster),
            images,
            hosts_file: config.directory.join(HOSTS_FILE),
            logs: NodeLogs::new(system.observer(&roster), homes),
            orders: OrderFiles::default(),
            _fifos: FifoCleanup::of(nodes.iter().map(|node| config.directory.join(node.as_str()))),
            starts: Starts::new(
                nodes.clone(),
                system.manifest().map_or(Readiness::AtFirstLine, |_| Readiness::Reported),
            ),
            out_of_memory_kills: out_of_memory_kills(),
            lab,
            roster,
            addresses,
        })
    }

    /// Truncates logs that have become too long.
    pub(super) fn limit_logs(&self) {
        let is_due = self.log_limit.borrow_mut().take_turn(processes::host::machine_time());
        if is_due {
            self.limit_logs_now();
        }
    }

    fn limit_logs_now(&self) {
        let mut limit = self.log_limit.borrow_mut();
        limit.limit_nodes(|bytes_max| self.lab.shorten_logs(bytes_max));
        self.client_logs.iter().for_each(|directory| limit.limit_clients(directory));
    }

    /// A warning for each log that was truncated since the last call.
    pub(super) fn emptied_logs(&self) -> Vec<String> {
        self.limit_logs_now();
        self.log_limit.borrow_mut().take_warnings()
    }

    pub(super) fn shortages(&self) -> Vec<Shortage> {
        self.without_disk.all().chain(self.without_resources.all()).collect()
    }

    /// The error for a start that failed because of what a node or a client did.
    pub(super) fn failed_start(&self, reason: String) -> io::Error {
        let sentences: Vec<String> = [reason].into_iter().chain(self.emptied_logs()).collect();
        let message = sentences.join("; ");
        if self.is_external { BrokenProgram::error(message) } else { io::Error::other(message) }
    }

    /// The missing feature for which this run uses a fallback.
    pub(super) fn replaced(&self) -> Option<String> {
        self.lab.replaced().map(|missing| match missing.part.needed_for() {
            FeatureUse::Replaceable(other) => format!("{other}: {missing}"),
            FeatureUse::Without(_) | FeatureUse::SomeFaults(_) | FeatureUse::Option(_) => missing.to_string(),
        })
    }

    /// Ends all processes. Returns what the network has recorded.
    pub(super) fn close(self) -> Capture {
        drop(self.admin);
        self.lab.close()
    }

    /// How long the threads of each node and of the clients have waited for a CPU.
    pub(super) fn processor_waits(&self) -> BTreeMap<NodeId, CpuWaits> {
        let nodes = self.roster.all_nodes().into_iter().map(|node| (node, self.lab.processor_waits(node)));
        nodes.chain([(self.roster.clients, CpuWaits::of_this_process())]).collect()
    }

    /// Starts the administrator's thread, if the members of `system` can change.
    pub(super) fn start_administrator(&mut self, system: &dyn ProcessSystem) -> io::Result<()> {
        let administration = system.administration(&self.roster, &self.addresses);
        self.admin = administration.map(AdminThread::start).transpose()?;
        Ok(())
    }

    /// Starts all nodes, each when those that it depends on have come far enough, and waits until they serve.
    pub(super) fn form(&mut self, limit: Duration, interrupted: &AtomicBool) -> io::Result<()> {
        let mut waiting = self.roster.all_nodes();
        self.start_due(&mut waiting)?;
        let begin = Instant::now();
        while !self.observer().formed() {
            self.start_due(&mut waiting)?;
            self.check_running()?;
            continue_unless(interrupted)?;
            if limit < begin.elapsed() {
                return Err(self.failed_start(self.logs.not_formed(limit)));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    fn start_due(&mut self, waiting: &mut Vec<NodeId>) -> io::Result<()> {
        self.logs.take_due(waiting).into_iter().try_for_each(|node| self.start(node))
    }

    /// Whether all nodes run that were started. The error names one that has exited on its own, with its last line. Every wait before the
    /// load calls this, so it also enforces the limits of logs.
    pub(super) fn check_running(&self) -> io::Result<()> {
        self.limit_logs();
        let Ok(NodeExit { node, status, .. }) = self.lab.exits().try_recv() else { return Ok(()) };
        let last = last_line_of_node(&self.commands[&node].directory);
        let reason = format!(
            "{node} ended while the cluster started: {}{last}",
            status.map_or_else(|| in_words(None), status_in_words)
        );
        // Without a status, the process that watches the node was killed, which no program of the node can do.
        Err(if status.is_some() { self.failed_start(reason) } else { io::Error::other(reason) })
    }

    /// Nodes whose process ended since the last call although the nemesis did not kill them. A program may end when its disk fails.
    pub(super) fn unexpected_exits(&mut self, at: Duration) -> Vec<UnexpectedExit> {
        self.collect_exits();
        let exits = std::mem::take(&mut self.exits);
        if exits.is_empty() {
            return Vec::new();
        }
        let killed = out_of_memory_kills();
        let is_short = std::mem::replace(&mut self.out_of_memory_kills, killed) < killed;
        let status = |status: Option<ExitStatus>| {
            if is_short && was_killed(status) {
                observations::ExitReason::OutOfMemory
            } else {
                observations::ExitReason::ByItself(in_words(status))
            }
        };
        exits
            .into_iter()
            .map(|exit| UnexpectedExit { node: exit.node, status: status(exit.status), at })
            .collect()
    }

    /// Reads who has ended since the last call.
    fn collect_exits(&mut self) {
        let now = machine_time();
        let exits: Vec<NodeExit> = self.lab.exits().try_iter().collect();
        for exit in exits {
            match self.limited.get(&exit.node) {
                Some(&until) if now < until => self.restart_limited(exit, until),
                _ if self.without_disk.lasts(exit.node) => {}
                _ => self.exits.push(exit),
            }
        }
    }

    /// Restarts a node that exited under a resource limit: at the end of the fault, or now if that is over.
    fn restart_limited(&mut self, exit: NodeExit, until: Duration) {
        self.note_death(exit.node);
        self.without_resources.prolong(exit.node, machine_time());
        let wanted = self.desired_state.faults.node_state(exit.node);
        if until != Duration::MAX && self.set_node(exit.node, wanted).is_err() {
            self.exits.push(exit);
        }
    }

    fn start(&mut self, node: NodeId) -> io::Result<()> {
        self.disk_states.note_start(node, || self.lab.volume(node));
        self.starts.note_start(node, &self.lab);
        self.lab.start(node, &self.commands[&node]).map_err(io::Error::other)
    }

    /// The observer learns of the death after everything that the node has reported.
    fn note_death(&mut self, node: NodeId) {
        self.read_logs();
        self.logs.observer.note_death(node);
    }

    fn read_logs(&mut self) {
        for &node in self.commands.keys() {
            let has_new_line = self.logs.read(node, &mut self.desired_state.watch);
            if has_new_line && self.starts.is_ready_by_line(node) {
                self.desired_state.watch.report_event(Event::Ready, "", node);
            }
        }
        for node in self.starts.take_first_messages(&self.lab) {
            self.desired_state.watch.report_event(Event::FirstMessage, "", node);
        }
        for file_event in self.lab.file_events() {
            self.desired_state.watch.report_event(file_event.event, &file_event.name, file_event.node);
            self.held.push(file_event);
        }
    }

    /// Unblocks the file operations that were reported to the nemesis. The faults that waited for them have begun.
    pub(super) fn pass_reported_files(&mut self) {
        for file_event in self.reported.drain(..) {
            self.lab.pass_file(&file_event);
        }
    }

    /// Whether an event has happened for which a fault waits.
    pub(super) fn has_seen_event(&mut self) -> bool {
        self.read_logs();
        self.desired_state.watch.has_seen()
    }

    fn set_impairments(&self, links: &BTreeSet<Link>) -> io::Result<()> {
        let set = |link: &Link| self.lab.set_impairment(*link, &self.impairment_of(*link));
        links.iter().try_for_each(set).map_err(io::Error::other)
    }

    fn impairment_of(&self, link: Link) -> Impairment {
        let of_faults = impairment(&self.desired_state.faults, link);
        Impairment { delay: of_faults.delay + self.roster.layout.latency(link), ..of_faults }
    }

    pub(super) fn traffic(&self) -> Traffic {
        let hosts = [self.roster.all_nodes(), vec![self.roster.clients]].concat();
        Traffic::among(&hosts, |from, to| {
            self.lab.sent(Link { from, to }).map_or(0, |sent| sent.segments + sent.datagrams)
        })
    }
}

/// A node may exit on its own at any moment, also while it gets a signal. Its exit is judged like any other.
fn unless_ended(signalled: Result<(), LabError>) -> io::Result<()> {
    match signalled {
        Ok(()) | Err(LabError::Down(_)) => Ok(()),
        Err(error) => Err(io::Error::other(error)),
    }
}

fn addresses(lab: &Lab, nodes: &[NodeId]) -> io::Result<Addresses> {
    let address = |&node: &NodeId| {
        let address = lab.address(node).map_err(io::Error::other)?;
        Ok((node, SocketAddr::new(IpAddr::V4(address), PORT)))
    };
    nodes.iter().map(address).collect::<io::Result<_>>().map(Addresses)
}

/// Mounts a separate disk over everything that `node` stores, but not over its logs, which belong to the harness.
fn add_disk(lab: &mut Lab, node: NodeId, command: &NodeCommand) -> io::Result<()> {
    let directories = ["data", "private"].map(|name| command.directory.join(name));
    let directories: Vec<PathBuf> = directories.into_iter().filter(|directory| directory.is_dir()).collect();
    lab.add_disk(node, &directories).map_err(io::Error::other)
}

/// The command that starts each node. Creates the nodes' directories.
fn add_latencies(lab: &Lab, roster: &Roster) -> io::Result<()> {
    for link in roster.slow_links() {
        let impairment = Impairment { delay: roster.layout.latency(link), ..Impairment::NONE };
        lab.set_impairment(link, &impairment).map_err(io::Error::other)?;
    }
    Ok(())
}

fn commands(
    system: &dyn ProcessSystem,
    config: &RealConfig,
    roster: &Roster,
    addresses: &Addresses,
) -> io::Result<BTreeMap<NodeId, NodeCommand>> {
    let mut seeds = stream(config.seed, Purpose::Nodes);
    let command = |node: NodeId| {
        let directory = config.directory.join(node.as_str());
        let data = directory.join("data");
        std::fs::create_dir_all(&data)?;
        let node_config = NodeConfig {
            addresses: addresses.clone(),
            reserve: roster.reserve.clone(),
            data,
            events: directory.join(EVENT_LOG),
            seed: seeds.next_u64(),
            options: config.cluster_config.options.clone(),
        };
        let NodeProgram { program, args, files } = system.node_program(node, &node_config)?;
        files.root().map_or(Ok(()), nemesis::lab::mount_layer)?;
        let [stdout, stderr] = OUTPUTS.map(|name| directory.join(name));
        let env = if system.is_external() {
            Variables::in_sandbox(system.passed_variables())
        } else {
            Variables::default()
        };
        Ok((node, NodeCommand { program, args, env, files, directory, stdout, stderr }))
    };
    roster.all_nodes().into_iter().map(command).collect()
}

impl CommandChannel for RealCluster {
    fn send(&mut self, node: NodeId, order: &Order) -> io::Result<()> {
        self.orders.send(node, &self.commands[&node].directory, order)
    }

    fn receive(&mut self) -> Vec<(NodeId, CommandEvent)> {
        self.logs.take_command_events()
    }

    fn ready_nodes(&mut self) -> BTreeSet<NodeId> {
        let running = self.running();
        self.read_logs();
        self.logs.ready_for_commands(&running)
    }
}

impl Machine for RealCluster {
    fn nodes(&self) -> &Roster {
        &self.roster
    }

    fn kinds(&self) -> &'static [&'static str] {
        &[]
    }

    fn desired_state(&mut self) -> &mut DesiredState {
        &mut self.desired_state
    }

    fn time(&self) -> Duration {
        machine_time()
    }

    fn running(&self) -> BTreeSet<NodeId> {
        let is_up = |node: &NodeId| self.lab.state(*node).is_ok_and(|state| state != NodeState::Down);
        self.roster.all_nodes().into_iter().filter(is_up).collect()
    }

    fn observer(&mut self) -> &dyn ClusterObserver {
        self.read_logs();
        &*self.logs.observer
    }

    fn set_node(&mut self, node: NodeId, wanted: NodeState) -> io::Result<()> {
        let state = self.lab.state(node).map_err(io::Error::other)?;
        if state == NodeState::Down && wanted != NodeState::Down {
            self.start(node)?;
        }
        match (state, wanted) {
            (NodeState::Running | NodeState::Paused, NodeState::Down) => {
                unless_ended(self.lab.kill(node)).map(|()| self.note_death(node))
            }
            (NodeState::Running | NodeState::Down, NodeState::Paused) => unless_ended(self.lab.pause(node)),
            (NodeState::Paused, NodeState::Running) => unless_ended(self.lab.resume(node)),
            (NodeState::Running, NodeState::Running) if self.lab.awaits_resume(node) => {
                unless_ended(self.lab.resume(node))
            }
            (NodeState::Down, NodeState::Down | NodeState::Running)
            | (NodeState::Paused, NodeState::Paused)
            | (NodeState::Running, NodeState::Running) => Ok(()),
        }
    }

    fn stop(&mut self, node: NodeId) -> io::Result<()> {
        if self.lab.state(node).map_err(io::Error::other)? == NodeState::Down {
            return Ok(());
        }
        unless_ended(self.lab.terminate(node)).map(|()| self.note_death(node))
    }

    fn set_link(&mut self, link: Link, wanted: LinkState) -> io::Result<()> {
        let done = match wanted {
            LinkState::Cut => self.lab.cut(link),
            LinkState::Open => self.lab.reconnect(link),
        };
        done.map_err(io::Error::other)
    }

    fn disturb(&mut self, _: FaultId, disturbance: &Disturbance) -> io::Result<()> {
        self.set_impairments(&disturbance.links)
    }

    fn end_disturbance(&mut self, _: FaultId, disturbance: &Disturbance) -> io::Result<()> {
        self.set_impairments(&disturbance.links)
    }

    fn lose_power(&mut self, id: FaultId, nodes: &BTreeSet<NodeId>, loss: Loss) -> io::Result<()> {
        for (node, cut) in self.lab.cut_power(nodes, loss).map_err(io::Error::other)? {
            self.disk_states.note_loss(id, node, cut);
            lose_files_in_memory(&self.commands[&node].directory);
        }
        self.collect_exits();
        self.read_logs();
        nodes.iter().for_each(|node| self.logs.observer.note_death(*node));
        Ok(())
    }

    fn set_disk_failures(&mut self, node: NodeId, failures: Vec<Failure>) -> io::Result<()> {
        if self.desired_state.faults.may_lack_disk(node) {
            self.without_disk.begin(node, machine_time());
        } else {
            self.without_disk.end(node, machine_time());
        }
        let evidence = self.lab.replace_disk_failures(node, failures).map_err(io::Error::other)?;
        self.disk_states.note_rollback(node, evidence);
        Ok(())
    }

    fn set_clock(&mut self, node: NodeId, shift: Shift) -> io::Result<()> {
        self.lab.set_clock(node, shift).map_err(io::Error::other)
    }

    fn settled(&mut self, node: NodeId, wanted: NodeState) -> Result<NodeState, String> {
        self.lab.settled(node, wanted).map_err(|error| error.to_string())
    }

    fn check_cut(&mut self, link: Link) -> Result<(), String> {
        match self.lab.probe(link) {
            Ok(ProbeResult::Dropped) => Ok(()),
            Ok(ProbeResult::Arrived) => Err(format!("a test packet passed the cut link {link}")),
            Ok(ProbeResult::Lost) => {
                Err(format!("a test packet on {link} was lost before it reached the cut"))
            }
            Err(error) => Err(format!("no test packet could be sent on {link}: {error}")),
        }
    }

    fn check_lost(&mut self, node: NodeId) -> Result<(), String> {
        self.check_cut(Link { from: node, to: self.roster.clients })
    }

    fn check_disk(&mut self, node: NodeId, failure: Failure) -> Result<(), String> {
        match self.lab.test_disk(node, failure).map_err(|error| error.to_string())? {
            Evidence::Seen => Ok(()),
            Evidence::Missing => Err(format!("a test of the disk of {node} did not show that {failure}")),
        }
    }

    fn check_clock(&mut self, node: NodeId) -> Result<(), String> {
        self.lab.check_clock(node).map_err(|seen| seen.to_string())
    }

    /// Reads how the switch treats the packets of each link.
    fn check_disturbed(&mut self, _: FaultId, disturbance: &Disturbance) -> Result<(), String> {
        disturbance.links.iter().try_for_each(|&link| {
            let seen = self.lab.impairment(link).map_err(|error| error.to_string())?;
            let holds = seen == self.impairment_of(link) && seen != Impairment::NONE;
            if holds {
                Ok(())
            } else {
                Err(format!("the switch treats packets on {link} like this: {seen:?}"))
            }
        })
    }

    fn packet_count(&self, link: Link) -> Option<u64> {
        self.lab.packets_sent(link).ok()
    }

    fn delayed_sync_count(&self, node: NodeId) -> Option<u64> {
        self.lab.delayed_syncs(node)
    }

    fn has_sent_datagrams(&self) -> bool {
        let replicas = &self.roster.replicas;
        let mut links = replicas.iter().flat_map(|&from| replicas.iter().map(move |&to| Link { from, to }));
        links.any(|link| self.lab.sent(link).is_ok_and(|sent| 0 < sent.datagrams))
    }

    fn take_disk_damage(&mut self) -> Damage {
        self.disk_states.take_damage()
    }

    fn configure_disks(&mut self, file_system: FileSystem) {
        self.lab.set_file_system(file_system);
    }

    fn has_repairable_disks(&self) -> bool {
        true
    }

    fn on_new_triggers(&mut self) {
        self.lab.watch_files(self.desired_state.watch.triggers());
        self.logs.follow_outputs_for(&self.desired_state.watch);
    }

    fn on_events_taken(&mut self) {
        self.pass_reported_files();
        self.reported = std::mem::take(&mut self.held);
    }

    fn membership(&mut self) -> Option<&mut dyn Membership> {
        if self.admin.is_some() { Some(self) } else { None }
    }

    fn supervisors(&mut self) -> Option<&mut dyn Supervisors> {
        Some(self)
    }

    fn resources(&mut self) -> Option<&mut dyn Resources> {
        Some(self)
    }
}

impl Membership for RealCluster {
    fn ask_for_members(&mut self, members: &BTreeSet<NodeId>) {
        if let Some(admin) = &self.admin {
            admin.request(members.clone());
        }
    }
}

impl Resources for RealCluster {
    fn set_limits(&mut self, node: NodeId, limits: Limits) -> io::Result<()> {
        self.collect_exits();
        if limits.end_programs() {
            self.limited.insert(node, Duration::MAX);
            self.without_resources.begin(node, machine_time());
        } else if let Some(until) = self.limited.get_mut(&node).filter(|until| **until == Duration::MAX) {
            *until = machine_time() + EXIT_TIMEOUT;
            self.without_resources.end(node, machine_time() + LOG_TIMEOUT);
        }
        self.lab.set_limits(node, limits).map_err(io::Error::other)
    }

    fn check_limit(&mut self, node: NodeId, limit: Limit) -> Result<(), String> {
        self.lab.check_limit(node, limit).map_err(|seen| seen.to_string())
    }
}

/// Whether a process was ended by SIGKILL, or reports that its child was.
fn was_killed(status: Option<ExitStatus>) -> bool {
    const KILL: i32 = 9;
    status.is_none_or(|status| status.signal() == Some(KILL) || status.code() == Some(128 + KILL))
}

/// Number of processes that the kernel has killed so far because memory was short.
fn out_of_memory_kills() -> u64 {
    let Ok(VmStat(counters)) = VmStat::from_file("/proc/vmstat") else { return 0 };
    counters.get("oom_kill").map_or(0, |count| count.cast_unsigned())
}

fn in_words(status: Option<ExitStatus>) -> String {
    status.map_or_else(|| "killed by another process".to_owned(), |status| status.to_string())
}
