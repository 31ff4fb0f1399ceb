//! The nodes of a simulated external system, and the faults that are applied to them.

mod supervisors;
mod threads;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use contract::log_checker::Shortage;
use contract::observations::{ExitReason, UnexpectedExit};
use contract::system::{EVENT_LOG, SUPERVISOR_ERROR, UNDER_TEST_VARIABLE};
use contract::test_commands::{CommandChannel, CommandEvent, Order};
use contract::{Addresses, BrokenProgram, ProcessSystem};
use nemesis::lab::{Evidence, FileTriggers, Impairment};
use nemesis_policy::layout::StopScope;
use nemesis_policy::machine::{DesiredState, LinkState, Machine, Supervisors, Threads};
use nemesis_policy::observer::ClusterObserver;
use nemesis_policy::trigger::COMMIT;
use nemesis_policy::{
    Damage, Disturbance, Event, Failure, FaultId, FileSystem, Link, Loss, NodeState, Release, Roster, Shift,
};
use processes::cluster::{
    AddressChanges, DiskStates, Disks, NodeLogs, OrderFiles, Shortages, impairment, last_line,
    last_line_of_node, lose_files_in_memory,
};
use procsim::{Hold, HostId, LinkConditions, MONOTONIC_AT_START, Recipients, Simulation};
use record::crash::status_in_words;
use record::services::Traffic;
use record::store::layout::ON_DISK;
use replication::NodeId;
use tempfile::TempDir;

use super::TracedConfig;
use super::hosts::{self, Hosts, append_to};
use super::lifetimes::Lifetimes;

/// A thread that computes for longer without a system call makes the run unknown, unless it waits in a spin loop.
const SPIN_LIMIT: Duration = Duration::from_secs(10);

/// A clock is read at so many times to verify its fault, the last one after half an hour.
const CLOCK_READINGS: u32 = 30;

/// Several hundred probes all but certainly meet a disturbance of this many packets in a million.
const NOTICEABLE_PPM: u32 = 100_000;

/// Nodes dial for each request if they have opened more connections for each link than a pool has, and sent only a few segments on each.
const LASTING_CONNECTIONS_MAX: u64 = 4;
const SEGMENTS_PER_REQUEST_MAX: u64 = 6;

pub(super) struct TracedCluster {
    pub(super) simulation: Simulation,
    pub(super) hosts: Hosts,
    roster: Roster,
    addresses: Addresses,
    pub(super) address_changes: AddressChanges,
    desired: DesiredState,
    pub(super) logs: NodeLogs,
    orders: OrderFiles,
    /// The nodes that have sent nothing to another node since their last start, each with the number of packets that it sent before.
    silent: BTreeMap<NodeId, u64>,
    /// The nodes that were asked to end.
    stopping: BTreeSet<NodeId>,
    lifetimes: Lifetimes,
    pub(super) disk_states: DiskStates,
    /// When disks failed. Their nodes may exit on their own meanwhile.
    without_disk: Shortages,
    /// Nodes that have exited on their own, until they are reported.
    exits: Vec<(NodeId, ExitStatus)>,
    /// Whether a node has ended since [`Self::has_news`] was last called.
    has_new_exit: bool,
}

impl TracedCluster {
    pub(super) fn new(system: &dyn ProcessSystem, config: &TracedConfig<'_>) -> io::Result<Self> {
        let roster = system.roster_with_reserve(config.cluster_config.nodes, config.cluster_config.reserve);
        let shared_volumes =
            system.has_shared_volumes().then(|| TempDir::with_prefix("tribunal-shared-")).transpose()?;
        let mut simulation = Simulation::new(&procsim::Config {
            seed: config.seed,
            hosts: hosts::configs(system, &roster, shared_volumes.as_ref())?,
            spin_limit: SPIN_LIMIT,
            interrupted: Arc::clone(&config.interrupted),
        })?;
        simulation.test_programs_with(UNDER_TEST_VARIABLE);
        let hosts = Hosts::install(&simulation, system, &roster, config, shared_volumes)?;
        for link in roster.slow_links() {
            simulation.set_latency(hosts.id(link.from), hosts.id(link.to), roster.layout.latency(link));
        }
        let mut homes = BTreeMap::new();
        for (id, node) in hosts.nodes() {
            let home = hosts.home(&simulation, id);
            simulation.watch_writes(id, append_to(&home.join(EVENT_LOG))?)?;
            homes.insert(node, home.clone());
            if config.disks == Disks::Faulty {
                simulation.add_disk(
                    id,
                    ON_DISK.map(|name| home.join(name)).into_iter().filter(|path| path.is_dir()).collect(),
                )?;
            }
        }
        Ok(Self {
            simulation,
            hosts,
            logs: NodeLogs::new(system.observer(&roster), homes),
            desired: DesiredState::of(&roster),
            addresses: hosts::addresses(&roster),
            address_changes: AddressChanges::of(&roster),
            roster,
            orders: OrderFiles::default(),
            silent: BTreeMap::new(),
            stopping: BTreeSet::new(),
            lifetimes: Lifetimes::default(),
            disk_states: DiskStates::default(),
            without_disk: Shortages::default(),
            exits: Vec::new(),
            has_new_exit: false,
        })
    }

    pub(super) fn start_due(&mut self, waiting: &mut Vec<NodeId>) -> io::Result<()> {
        self.logs.take_due(waiting).into_iter().try_for_each(|node| self.start(node))
    }

    /// Before the load, it is an error if a node has exited.
    pub(super) fn check_running(&self) -> io::Result<()> {
        let Some((node, status)) = self.exits.first() else { return Ok(()) };
        let last_line = self.last_line(self.hosts.id(*node));
        let status = status_in_words(*status);
        Err(BrokenProgram::error(format!("{node} ended while the cluster started: {status}{last_line}")))
    }

    /// The end of a sentence about a host that has exited.
    pub(super) fn last_line(&self, host: HostId) -> String {
        last_line_of_node(&self.hosts.home(&self.simulation, host))
    }

    pub(super) fn handle(&mut self, event: procsim::Event) -> io::Result<()> {
        match event {
            procsim::Event::Wrote { host } => self.read_logs(self.hosts.name(host)),
            procsim::Event::AboutTo { host, operation, name } => {
                self.desired.watch.report_event(FileTriggers::event(operation), &name, self.hosts.name(host));
            }
            procsim::Event::Sent { host } => {
                self.desired.watch.report_event(Event::AfterSend, "", self.hosts.name(host));
            }
            procsim::Event::Replied { caller, follows_sync } => {
                self.desired.watch.report_event(
                    Event::Reply,
                    if follows_sync { COMMIT } else { "" },
                    self.hosts.name(caller),
                );
            }
            procsim::Event::Stalled { host, site } => {
                self.desired.watch.report_event(Event::Stalled, &site.to_string(), self.hosts.name(host));
            }
            procsim::Event::Exited { host, status } => {
                let node = self.hosts.name(host);
                if let Some(error) =
                    last_line(&self.hosts.home(&self.simulation, host).join(SUPERVISOR_ERROR))
                {
                    return Err(io::Error::other(format!("{node} {error}")));
                }
                self.read_logs(node);
                if !self.stopping.contains(&node) && !self.without_disk.lasts(node) {
                    self.exits.push((node, status));
                    self.has_new_exit = true;
                }
            }
        }
        Ok(())
    }

    /// Call this whenever the simulation has run.
    pub(super) fn note_running(&mut self) {
        for node in self.running() {
            self.lifetimes.note_running(node, self.time());
        }
    }

    /// Tells whoever reads the last lines of a node that has ended when it was printing them.
    pub(super) fn write_lifetime(&self, node: NodeId) -> io::Result<()> {
        self.lifetimes.write(node, &self.hosts.home(&self.simulation, self.hosts.id(node)))
    }

    pub(super) fn report_first_messages(&mut self) {
        let silent = std::mem::take(&mut self.silent);
        for (node, before) in silent {
            if before < self.packets_to_nodes(node) {
                self.desired.watch.report_event(Event::FirstMessage, "", node);
            } else {
                self.silent.insert(node, before);
            }
        }
    }

    /// Whether the interpreter has something to react to.
    pub(super) fn has_news(&mut self) -> bool {
        std::mem::take(&mut self.has_new_exit) || self.desired.watch.has_seen()
    }

    pub(super) fn take_exits(&mut self, at: Duration) -> Vec<UnexpectedExit> {
        let exit = |(node, status): (NodeId, ExitStatus)| UnexpectedExit {
            node,
            status: ExitReason::ByItself(status.to_string()),
            at,
        };
        self.exits.drain(..).map(exit).collect()
    }

    pub(super) fn shortages(&self) -> Vec<Shortage> {
        self.without_disk.all().collect()
    }

    fn start(&mut self, node: NodeId) -> io::Result<()> {
        self.stopping.remove(&node);
        self.write_lifetime(node)?;
        self.lifetimes.note_start(node, self.time());
        self.disk_states.note_start(node, || self.simulation.disk_volume(self.hosts.id(node)));
        self.silent.insert(node, self.packets_to_nodes(node));
        self.hosts.start_node(&mut self.simulation, self.hosts.id(node))
    }

    fn state(&self, node: NodeId) -> NodeState {
        let id = self.hosts.id(node);
        match (self.simulation.is_running(id), self.simulation.is_paused(id)) {
            (false, _) => NodeState::Down,
            (true, true) => NodeState::Paused,
            (true, false) => NodeState::Running,
        }
    }

    fn packets_to_nodes(&self, node: NodeId) -> u64 {
        let from = self.hosts.id(node);
        let others = self.hosts.nodes().filter(|(to, _)| *to != from);
        others
            .map(|(to, _)| self.simulation.traffic(from, to))
            .map(|sent| sent.segments + sent.datagrams)
            .sum()
    }

    fn read_logs(&mut self, node: NodeId) {
        self.logs.read(node, &mut self.desired.watch);
    }

    fn ends(&self, link: Link) -> (HostId, HostId) {
        (self.hosts.id(link.from), self.hosts.id(link.to))
    }

    fn set_conditions(&mut self, links: &BTreeSet<Link>) {
        for link in links {
            let (from, to) = self.ends(*link);
            self.simulation.set_conditions(from, to, conditions(&impairment(&self.desired.faults, *link)));
        }
    }

    pub(super) fn traffic(&self) -> Traffic {
        let hosts = [self.roster.all_nodes(), vec![self.roster.clients]].concat();
        Traffic::among(&hosts, |from, to| {
            let sent = self.simulation.traffic(self.hosts.id(from), self.hosts.id(to));
            sent.segments + sent.datagrams
        })
    }
}

impl CommandChannel for TracedCluster {
    fn send(&mut self, node: NodeId, order: &Order) -> io::Result<()> {
        let id = self.hosts.id(node);
        self.orders.send(node, &self.hosts.home(&self.simulation, id), order)?;
        self.simulation.notify(id)
    }

    fn receive(&mut self) -> Vec<(NodeId, CommandEvent)> {
        self.logs.take_command_events()
    }

    fn ready_nodes(&mut self) -> BTreeSet<NodeId> {
        let running = self.running();
        self.logs.ready_for_commands(&running)
    }
}

impl Machine for TracedCluster {
    fn nodes(&self) -> &Roster {
        &self.roster
    }

    fn kinds(&self) -> &'static [&'static str] {
        &[]
    }

    fn desired_state(&mut self) -> &mut DesiredState {
        &mut self.desired
    }

    fn time(&self) -> Duration {
        MONOTONIC_AT_START + self.simulation.now()
    }

    fn running(&self) -> BTreeSet<NodeId> {
        self.hosts.nodes().filter(|(id, _)| self.simulation.is_running(*id)).map(|(_, node)| node).collect()
    }

    fn observer(&mut self) -> &dyn ClusterObserver {
        &*self.logs.observer
    }

    fn set_node(&mut self, node: NodeId, wanted: NodeState) -> io::Result<()> {
        let id = self.hosts.id(node);
        let is_down = self.state(node) == NodeState::Down;
        if is_down && wanted != NodeState::Down {
            self.start(node)?;
        }
        match wanted {
            NodeState::Down if is_down => {}
            NodeState::Down => {
                self.simulation.kill(id)?;
                self.logs.observer.note_death(node);
            }
            NodeState::Paused => self.simulation.pause(id),
            NodeState::Running => self.simulation.resume(id),
        }
        Ok(())
    }

    fn stop(&mut self, node: NodeId) -> io::Result<()> {
        if self.state(node) != NodeState::Down {
            self.stopping.insert(node);
            let recipients = match self.roster.layout.stop_scope(node) {
                StopScope::AllProcesses => Recipients::All,
                StopScope::Watcher => Recipients::First,
            };
            self.simulation.terminate(self.hosts.id(node), recipients)?;
            self.logs.observer.note_death(node);
        }
        Ok(())
    }

    fn set_link(&mut self, link: Link, wanted: LinkState) -> io::Result<()> {
        let (from, to) = self.ends(link);
        match wanted {
            LinkState::Cut => self.simulation.cut(from, to),
            LinkState::Open => self.simulation.heal(from, to),
        }
        Ok(())
    }

    fn disturb(&mut self, _: FaultId, disturbance: &Disturbance) -> io::Result<()> {
        self.set_conditions(&disturbance.links);
        Ok(())
    }

    fn end_disturbance(&mut self, _: FaultId, disturbance: &Disturbance) -> io::Result<()> {
        self.set_conditions(&disturbance.links);
        Ok(())
    }

    fn lose_power(&mut self, id: FaultId, nodes: &BTreeSet<NodeId>, loss: Loss) -> io::Result<()> {
        for node in nodes {
            let cut = self.simulation.lose_power(self.hosts.id(*node), loss);
            let cut = cut.map_err(|error| error.downcast().map_or_else(|error| error, super::io_error))?;
            self.disk_states.note_loss(id, *node, cut);
            lose_files_in_memory(&self.hosts.home(&self.simulation, self.hosts.id(*node)));
            self.logs.observer.note_death(*node);
        }
        Ok(())
    }

    fn set_disk_failures(&mut self, node: NodeId, failures: Vec<Failure>) -> io::Result<()> {
        if self.desired.faults.may_lack_disk(node) {
            self.without_disk.begin(node, self.time());
        } else {
            self.without_disk.end(node, self.time());
        }
        let evidence = self.simulation.set_disk_failures(self.hosts.id(node), failures)?;
        self.disk_states.note_rollback(node, evidence);
        Ok(())
    }

    fn set_clock(&mut self, node: NodeId, shift: Shift) -> io::Result<()> {
        self.simulation.set_clock(self.hosts.id(node), shift);
        Ok(())
    }

    fn settled(&mut self, node: NodeId, _: NodeState) -> Result<NodeState, String> {
        Ok(self.state(node))
    }

    fn check_cut(&mut self, link: Link) -> Result<(), String> {
        let (from, to) = self.ends(link);
        match self.simulation.probe_link(from, to).arrived {
            0 => Ok(()),
            arrived => Err(format!("{arrived} probes crossed the link {link}")),
        }
    }

    /// A disturbance of few packets can escape the probes. Then it only has to be set.
    fn check_disturbed(&mut self, _: FaultId, disturbance: &Disturbance) -> Result<(), String> {
        disturbance.links.iter().try_for_each(|&link| {
            let (from, to) = self.ends(link);
            let wanted = conditions(&impairment(&self.desired.faults, link));
            let is_set =
                self.simulation.conditions(from, to) == wanted && wanted != LinkConditions::default();
            if is_set && !(is_noticeable(wanted) && self.simulation.probe_link(from, to).is_healthy()) {
                Ok(())
            } else {
                Err(format!("every probe crossed the link {link} once and in time"))
            }
        })
    }

    fn check_lost(&mut self, node: NodeId) -> Result<(), String> {
        let id = self.hosts.id(node);
        let clients = self.hosts.clients();
        if self.simulation.is_running(id) {
            Err(format!("{node} still runs"))
        } else if 0 < self.simulation.probe_link(clients, id).arrived {
            Err(format!("{node} still receives packets"))
        } else {
            Ok(())
        }
    }

    fn check_disk(&mut self, node: NodeId, failure: Failure) -> Result<(), String> {
        let holds = self.simulation.test_disk(self.hosts.id(node), failure) == Evidence::Seen;
        if holds { Ok(()) } else { Err(format!("it is not true of the disk of {node} that {failure}")) }
    }

    fn check_clock(&mut self, node: NodeId) -> Result<(), String> {
        let id = self.hosts.id(node);
        let shift = self.desired.faults.clock(node);
        // The clients' clock is always correct. A drift or a strobe shows only after a while.
        let is_wrong = |later| {
            self.simulation.read_clock(id, later) != self.simulation.read_clock(self.hosts.clients(), later)
        };
        let is_shifted =
            (0..CLOCK_READINGS).map(|doublings| Duration::from_micros(3 << doublings)).any(is_wrong);
        if self.simulation.clock(id) == shift && is_shifted == (shift != Shift::None) {
            Ok(())
        } else {
            Err(format!("the clock of {node} does not read as if it were set like this: {shift:?}"))
        }
    }

    fn packet_count(&self, link: Link) -> Option<u64> {
        let (from, to) = self.ends(link);
        Some(self.simulation.packets_sent(from, to))
    }

    fn delayed_sync_count(&self, node: NodeId) -> Option<u64> {
        self.simulation.delayed_syncs(self.hosts.id(node))
    }

    fn has_sent_datagrams(&self) -> bool {
        let sends_datagrams = |from| {
            self.hosts.nodes().any(|(to, _)| to != from && 0 < self.simulation.traffic(from, to).datagrams)
        };
        self.hosts.nodes().any(|(from, _)| sends_datagrams(from))
    }

    fn has_dialled_per_request(&self) -> bool {
        let mut connections = 0;
        let mut segments = 0;
        for from in &self.roster.replicas {
            for to in self.roster.replicas.iter().filter(|to| *to != from) {
                let sent = self.simulation.traffic(self.hosts.id(*from), self.hosts.id(*to));
                connections += sent.connections;
                segments += sent.segments;
            }
        }
        let links = self.roster.replicas.len().pow(2) as u64;
        LASTING_CONNECTIONS_MAX * links < connections && segments <= SEGMENTS_PER_REQUEST_MAX * connections
    }

    fn take_disk_damage(&mut self) -> Damage {
        self.disk_states.take_damage()
    }

    fn configure_disks(&mut self, file_system: FileSystem) {
        self.simulation.set_file_system(file_system);
    }

    fn pending_timers(&self) -> Vec<Duration> {
        let hosts = self.hosts.nodes().map(|(id, _)| id).chain([self.hosts.clients()]);
        hosts.flat_map(|id| self.simulation.timers(id)).collect()
    }

    fn has_repairable_disks(&self) -> bool {
        true
    }

    fn supervisors(&mut self) -> Option<&mut dyn Supervisors> {
        Some(self)
    }

    fn threads(&mut self) -> Option<&mut dyn Threads> {
        Some(self)
    }

    fn on_new_triggers(&mut self) {
        let filter = FileTriggers::of(self.desired.watch.triggers());
        self.simulation.watch_disks(filter.map(|filter| Box::new(filter) as _));
        let mut senders = BTreeSet::new();
        if self.desired.watch.wants(Event::AfterSend) {
            senders.extend(self.hosts.nodes().map(|(id, _)| id));
        }
        self.simulation.watch_sends(senders);
        let callers = if self.desired.watch.wants(Event::Reply) { self.roster.members() } else { Vec::new() };
        self.simulation.watch_replies(callers.into_iter().map(|node| self.hosts.id(node)).collect());
        self.logs.follow_outputs_for(&self.desired.watch);
    }
}

fn is_noticeable(conditions: LinkConditions) -> bool {
    let LinkConditions { delay, jitter, loss_ppm, duplicate_ppm, reorder_ppm, spread, flap, hold, .. } =
        conditions;
    let is_long = |time: Duration| Duration::from_millis(1) <= time;
    let is_reordered = NOTICEABLE_PPM <= reorder_ppm && is_long(spread);
    [delay, jitter, flap].into_iter().any(is_long)
        || NOTICEABLE_PPM <= loss_ppm.max(duplicate_ppm)
        || is_reordered
        || hold.is_some()
}

/// A receiver drops a corrupted packet, so that is a loss.
const fn conditions(impairment: &Impairment) -> LinkConditions {
    let &Impairment {
        delay,
        jitter,
        loss_ppm,
        bytes_per_second,
        duplicate_ppm,
        reorder_ppm,
        spread,
        corrupt_ppm,
        flap,
        breakage,
        hold,
    } = impairment;
    let hold = match hold {
        Some(Release::InOrder) => Some(Hold::InOrder),
        Some(Release::Reversed) => Some(Hold::Reversed),
        None => None,
    };
    LinkConditions {
        delay,
        jitter,
        loss_ppm: loss_ppm + corrupt_ppm,
        bytes_per_second,
        duplicate_ppm,
        reorder_ppm,
        spread,
        flap,
        hold,
        breakage,
    }
}
