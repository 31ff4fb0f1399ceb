//! The lab: hosts, links and processes on one Linux machine, into which faults can be injected.
//!
//! Each node is a host with its own address, network interface and processes; the clients have a host too. One switch forwards all packets,
//! and each directed link has its own rules. Nothing is visible outside, the only requirement is user namespaces, and nothing is left
//! behind, no matter which process is killed and when (see [`sandbox`]).
//!
//! The lab only injects faults and reports what it sees. Its caller chooses the faults and counts overlapping ones.
//!
//! ```no_run
//! use std::process::ExitCode;
//! use nemesis::lab::{self, EngineCommand, Lab, LabConfig};
//! use nemesis_policy::Link;
//! use replication::NodeId;
//!
//! fn main() -> ExitCode {
//!     // First of all, run the role of a process that the lab started.
//!     if let Some(code) = lab::entry() {
//!         return code;
//!     }
//!     if std::env::args().nth(1).as_deref() == Some("engine") {
//!         return engine().map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS);
//!     }
//!     // While there is one thread only: the rest happens inside.
//!     let engine = EngineCommand { args: vec!["engine".into()], env: Vec::new() };
//!     lab::confine(&engine).map_or(ExitCode::FAILURE, ExitCode::from)
//! }
//!
//! fn engine() -> Result<(), lab::LabError> {
//!     let nodes = (1..=3).map(NodeId::replica).collect();
//!     let clients = "clients".parse().expect("a good name");
//!     let mut lab = Lab::open(&LabConfig { nodes, clients, seed: 7, tcp_rto_max: None, layout: Default::default() })?;
//!     lab.cut(Link { from: NodeId::replica(1), to: NodeId::replica(2) })?;
//!     Ok(())
//! }
//! ```
#![expect(
    clippy::disallowed_methods,
    reason = "the lab needs threads, clocks and processes; the policy does not depend on them"
)]

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use clocks::Clock;
use disks::{PowerCut, Volume};
use nemesis_policy::disk::{Failure, Loss};
use nemesis_policy::limit::{Limit, Limits};
use nemesis_policy::link::Link;
use nemesis_policy::{FileSystem, Layout, NodeState};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use replication::NodeId;

mod confinement;
mod doctor;
mod error;
mod idle_cpus;
mod network;
mod node;
mod sandbox;

pub use confinement::command::confined_shell;
pub use confinement::confine_thread;
pub use confinement::hidden::{is_hidden, with_hidden};
pub use confinement::landlock::check_landlock;
pub use disks::Evidence;
pub use doctor::feature::{Feature, FeatureUse};
pub use doctor::missing::MissingFeature;
pub use doctor::{
    Outcome, Probe, check, check_clocks, check_disks, check_namespaces, check_tcp_waits, probe_all,
};
pub use error::LabError;
pub use idle_cpus::IdleCpus;
use nemesis_policy::trigger::Trigger;
pub use network::address::HOSTS_MAX;
pub use network::capture::{Capture, Packet};
pub use network::host::{PROBE_PORT, bring_up_loopback};
pub use network::links::{Counters, Impairment, Sent};
pub use network::name_hosts;
pub use network::probe::ProbeResult;
pub use network::switch::QUEUE_DELAY_MAX;
pub use node::FileView;
pub use node::boot_id::{draw_boot_id, set_boot_id};
pub use node::cpu_waits::CpuWaits;
pub use node::disk::{FileTriggers, NodeFileEvent};
pub use node::in_memory::InMemory;
pub use node::logs::shorten_log;
pub use node::mounts::create_for_all_users;
pub use node::mounts::{KernelTooOld, can_isolate};
pub use node::private_mount::private_mount;
pub use node::root::mount_layer;
pub use node::root_entry::{Identity, OpenFiles, RootEntry};
pub use node::state::group_state;
pub use node::{NodeCommand, NodeExit};
pub use sandbox::entry::entry;
pub use sandbox::environment::{is_installed, program_directories};
pub use sandbox::{EngineCommand, confine, termination_requested};

pub use clocks::MACHINE_CLOCK;
pub use nemesis_policy::clock::{Ahead, Drift, Shift};

use self::node::clock;
use network::Network;
use network::address::HostIndex;
use network::links::{LinkState, Links, Power};
use network::tun::Offload;
use node::disk::NodeDisk;
use node::logs::Logs;
use node::{KILL_TIMEOUT, Node, NodeResources};

/// How often the syncs of a killed node are aborted. One that was on its way to the disk can begin to stall after the first time.
const RELEASE_INTERVAL: Duration = Duration::from_millis(100);

/// The hosts of a lab, and their settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LabConfig {
    /// The nodes, in the order of their addresses.
    pub nodes: Vec<NodeId>,
    /// The host of all clients, which is the engine's own.
    pub clients: NodeId,
    /// Decides which packets are lost and how long they are held.
    pub seed: u64,
    /// The longest time TCP waits before it retransmits, on kernels that can set it (Linux 6.15); `None` for the kernel's default of two
    /// minutes. With one second, connections recover about a second after a partition ends, and not after half its length.
    pub tcp_rto_max: Option<Duration>,
    /// The host names and fixed addresses.
    pub layout: Layout,
}

/// An open lab. Dropping it kills all nodes and removes the network.
#[derive(Debug)]
pub struct Lab {
    // Fields are dropped in this order: first the users of the disks and of the network, then the network.
    nodes: BTreeMap<NodeId, Node>,
    disks: BTreeMap<NodeId, NodeDisk>,
    exits: (Sender<NodeExit>, Receiver<NodeExit>),
    network: Network,
    /// When the packet capture began.
    started: Instant,
    links: Arc<Links>,
    /// In the order of their addresses; the clients are the last.
    hosts: Vec<NodeId>,
    layout: Layout,
    /// The clocks of nodes that have their own.
    clocks: BTreeMap<NodeId, Arc<Clock>>,
    /// The boot ids of the nodes that can lose power.
    boot_ids: BTreeMap<NodeId, String>,
    /// Draws them.
    rng: ChaCha8Rng,
    /// The resource limits of the nodes.
    limits: BTreeMap<NodeId, Limits>,
    logs: Logs,
    probes_sent: u64,
}

impl Lab {
    /// Creates the hosts and connects them. Must be called in a process started by [`confine`], from a thread in the engine's own network.
    ///
    /// # Errors
    /// When called outside, when there are more hosts than [`HOSTS_MAX`], two with the same name, or the machine refuses a device or a
    /// namespace.
    pub fn open(config: &LabConfig) -> Result<Self, LabError> {
        let hosts = names(config)?;
        let links = Arc::new(Links::between(hosts.len()));
        let started = Instant::now();
        let network = Network::open(config, &links, started)?;
        Ok(Self {
            nodes: BTreeMap::new(),
            disks: BTreeMap::new(),
            exits: channel(),
            network,
            started,
            links,
            hosts,
            layout: config.layout.clone(),
            clocks: BTreeMap::new(),
            boot_ids: BTreeMap::new(),
            rng: ChaCha8Rng::seed_from_u64(config.seed),
            limits: BTreeMap::new(),
            logs: Logs::default(),
            probes_sent: 0,
        })
    }

    /// Kills all nodes, removes the network, and returns the packet capture.
    pub fn close(mut self) -> Capture {
        self.kill_all();
        let hosts = std::mem::take(&mut self.hosts);
        Capture { recorder: self.network.stop(), started: self.started, hosts }
    }

    /// The missing feature for which this lab uses a fallback.
    pub fn replaced(&self) -> Option<&MissingFeature> {
        self.network.replaced()
    }

    /// A host's address. The clients use the engine's.
    pub fn address(&self, host: NodeId) -> Result<Ipv4Addr, LabError> {
        Ok(self.network.address(self.index(host)?))
    }

    /// Gives `host` another address in the same network. Packets for its former address are dropped.
    pub fn set_address(&mut self, host: NodeId, address: Ipv4Addr) -> Result<(), LabError> {
        let index = self.index(host)?;
        self.network.set_address(index, address)
    }

    /// Mounts a disk of `node`, which can lose power and fail, over `directories`. Programs that are already running do not see it.
    ///
    /// # Errors
    /// [`LabError::Missing`] when the machine cannot mount it.
    pub fn add_disk(&mut self, node: NodeId, directories: &[PathBuf]) -> Result<(), LabError> {
        let disk =
            NodeDisk::mount(directories).map_err(|error| MissingFeature::of(Feature::Disks, &error))?;
        self.disks.insert(node, disk);
        self.boot_ids.insert(node, draw_boot_id(&mut self.rng));
        Ok(())
    }

    pub fn set_file_system(&self, file_system: FileSystem) {
        self.disks.values().for_each(|disk| disk.set_file_system(file_system));
    }

    /// Everything on all disks counts as synced.
    pub fn sync_disks(&self) {
        self.disks.values().for_each(NodeDisk::sync);
    }

    /// These nodes lose power: their processes are killed at once, and what they had not synced is gone. Returns the nodes whose disks have
    /// kept something nevertheless.
    pub fn lose_power(&mut self, nodes: &BTreeSet<NodeId>, loss: Loss) -> Result<BTreeSet<NodeId>, LabError> {
        let cuts = self.cut_power(nodes, loss)?;
        Ok(cuts
            .into_iter()
            .filter(|(_, cut)| cut.evidence == Evidence::Missing)
            .map(|(node, _)| node)
            .collect())
    }

    /// As [`Lab::lose_power`], and describes what each disk has lost. The nodes are silent until their next start, and then have new boot ids.
    pub fn cut_power(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        loss: Loss,
    ) -> Result<BTreeMap<NodeId, PowerCut>, LabError> {
        self.power_off(nodes)?;
        let running = self.nodes.iter().filter(|(name, node)| nodes.contains(name) && !node.is_gone());
        running.for_each(|(_, node)| node.send_kill());
        let limit = Instant::now() + KILL_TIMEOUT;
        let mut cuts = BTreeMap::new();
        for name in nodes {
            self.await_killed(*name, limit)?;
            let disk = self.disks.get_mut(name).ok_or(LabError::NoDisk(*name))?;
            cuts.insert(*name, disk.cut_power(loss).map_err(LabError::os("mount a disk again"))?);
        }
        Ok(cuts)
    }

    /// A cheap copy of the state of the disk of `node`, if it has one.
    pub fn volume(&self, node: NodeId) -> Option<Volume> {
        self.disks.get(&node).map(NodeDisk::volume)
    }

    /// Takes these nodes off the network, and stops their processes.
    fn power_off(&mut self, nodes: &BTreeSet<NodeId>) -> Result<(), LabError> {
        for node in nodes {
            self.links.set_power(self.index(*node)?, Power::Off);
            self.boot_ids.insert(*node, draw_boot_id(&mut self.rng));
        }
        self.network.note_change();
        nodes.iter().filter_map(|node| self.running(*node).ok()).for_each(Node::power_off);
        Ok(())
    }

    /// Replaces the active failures of the disk of `node`. The node must be down when a rollback ends.
    pub fn set_disk_failures(&mut self, node: NodeId, failures: Vec<Failure>) -> Result<(), LabError> {
        self.replace_disk_failures(node, failures).map(drop)
    }

    /// As [`Lab::set_disk_failures`]. The evidence is missing if a rollback or a truncation ends without effect.
    pub fn replace_disk_failures(
        &mut self,
        node: NodeId,
        failures: Vec<Failure>,
    ) -> Result<Evidence, LabError> {
        let disk = self.disks.get_mut(&node).ok_or(LabError::NoDisk(node))?;
        disk.set_failures(failures).map_err(LabError::os("mount a disk again"))
    }

    /// How many syncs of programs the disk of `node` has slowed down or stalled. `None` if it has no disk.
    pub fn delayed_syncs(&self, node: NodeId) -> Option<u64> {
        Some(self.disks.get(&node)?.delayed_syncs())
    }

    /// Blocks programs at the file operations for which one of `triggers` waits.
    pub fn watch_files(&self, triggers: &[Trigger]) {
        self.disks.values().for_each(|disk| disk.watch(triggers));
    }

    /// The file events since the last call.
    pub fn file_events(&self) -> Vec<NodeFileEvent> {
        self.disks.iter().flat_map(|(node, disk)| disk.file_events(*node)).collect()
    }

    /// Unblocks the program that caused an event.
    pub fn pass_file(&self, event: &NodeFileEvent) {
        self.disks.get(&event.node).into_iter().for_each(|disk| disk.pass(event.number));
    }

    /// Tests whether the disk of `node` fails like this.
    pub fn test_disk(&self, node: NodeId, failure: Failure) -> Result<Evidence, LabError> {
        self.disks.get(&node).map(|disk| disk.test(failure)).ok_or(LabError::NoDisk(node))
    }

    /// Starts a program on a node, and returns when it has been executed.
    pub fn start(&mut self, node: NodeId, command: &NodeCommand) -> Result<(), LabError> {
        match self.nodes.get_mut(&node) {
            // A supervisor ends a moment after its program.
            Some(former) if former.state() == NodeState::Down => {
                former.await_end(Instant::now() + KILL_TIMEOUT)?
            }
            Some(_) => return Err(LabError::Runs(node)),
            None => {}
        }
        let network = self.network.namespace(self.index(node)?);
        let refused = |error: std::io::Error| LabError::Start(node, error.to_string());
        let logs = self.logs.of(command).map_err(refused)?;
        let clock = self.clocks.get(&node).cloned();
        if let (Some(disk), Some(clock)) = (self.disks.get(&node), &clock) {
            disk.set_clock(clock);
        }
        let boot_id = self.boot_ids.get(&node).cloned();
        let disk = self.disks.get(&node).and_then(NodeDisk::directory);
        let hostname = self.layout.hostname(node);
        let around =
            NodeResources { network, exits: self.exits.0.clone(), logs, disk, clock, boot_id, hostname };
        self.links.set_power(self.index(node)?, Power::On);
        self.network.note_change();
        let mut started = Node::start(node, command, around)?;
        if let Some(processor_percent) = self.limits.get(&node).and_then(|limits| limits.processor_percent) {
            let limits = Limits { processor_percent: Some(processor_percent), ..Limits::default() };
            started.set_limits(limits)?;
        }
        self.nodes.insert(node, started);
        Ok(())
    }

    /// Sets the resource limits of a node. Limits on memory and descriptors end when it is restarted.
    pub fn set_limits(&mut self, node: NodeId, limits: Limits) -> Result<(), LabError> {
        self.index(node)?;
        self.limits.insert(node, limits);
        match self.nodes.get_mut(&node).filter(|node| !node.is_gone()).map(|node| node.set_limits(limits)) {
            // It has ended meanwhile.
            None | Some(Ok(()) | Err(LabError::Down(_))) => Ok(()),
            Some(Err(error)) => Err(error),
        }
    }

    /// Checks that the processes of a node have this limit. A node that has ended since has all limits.
    pub fn check_limit(&self, node: NodeId, limit: Limit) -> Result<(), LabError> {
        self.index(node)?;
        let is_met = self.nodes.get(&node).is_none_or(|node| node.has_limit(limit));
        if is_met { Ok(()) } else { Err(LabError::NotLimited(node, limit)) }
    }

    /// Stops every process of a node (SIGSTOP), and returns when all have stopped.
    pub fn pause(&mut self, node: NodeId) -> Result<(), LabError> {
        self.running(node)?.pause()
    }

    /// Whether a node was paused and not resumed. It looks running while a process has yet to take its SIGSTOP.
    pub fn awaits_resume(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(Node::awaits_resume)
    }

    /// Continues the processes of a node.
    pub fn resume(&mut self, node: NodeId) -> Result<(), LabError> {
        self.running(node)?.resume()
    }

    /// Sends SIGTERM to the processes of a node that the layout names, and does not wait. Their exit is not reported.
    pub fn terminate(&mut self, node: NodeId) -> Result<(), LabError> {
        let scope = self.layout.stop_scope(node);
        self.running(node).map(|node| node.send_terminate(scope))
    }

    /// Kills every process of a node, paused or not, and returns when all are gone.
    pub fn kill(&mut self, node: NodeId) -> Result<(), LabError> {
        self.running(node)?.send_kill();
        self.await_killed(node, Instant::now() + KILL_TIMEOUT)
    }

    /// Waits for the end of a node that has been sent a kill, and aborts the syncs that keep its programs alive.
    fn await_killed(&mut self, name: NodeId, limit: Instant) -> Result<(), LabError> {
        let Some(node) = self.nodes.get_mut(&name) else { return Ok(()) };
        let Some(disk) = self.disks.get(&name) else { return node.await_end(limit) };
        // Otherwise a program could see the error of an aborted call.
        node.await_kill_sent(limit);
        loop {
            disk.release();
            let ended = node.await_end(limit.min(Instant::now() + RELEASE_INTERVAL));
            if ended.is_ok() || limit <= Instant::now() {
                return ended;
            }
        }
    }

    /// Gives every node a separate clock, from its next start on. Until it is set, it shows the true time.
    pub fn separate_clocks(&mut self) -> Result<(), LabError> {
        for host in &self.hosts {
            let clock = Clock::new().map_err(LabError::os("make a clock"))?;
            self.clocks.insert(*host, Arc::new(clock));
        }
        Ok(())
    }

    pub fn set_clock(&self, node: NodeId, shift: Shift) -> Result<(), LabError> {
        self.clock(node)?.set(shift);
        Ok(())
    }

    /// Checks that programs of a node read the time to which its clock was set. Starts such a program.
    pub fn check_clock(&self, node: NodeId) -> Result<(), LabError> {
        clock::check(self.clock(node)?).map_err(|seen| LabError::WrongClock(node, seen))
    }

    fn clock(&self, node: NodeId) -> Result<&Clock, LabError> {
        let none = || LabError::WrongClock(node, "it has the clock of the machine".to_owned());
        self.clocks.get(&node).map(|clock| &**clock).ok_or_else(none)
    }

    /// The state of a node, read from its processes.
    pub fn state(&self, node: NodeId) -> Result<NodeState, LabError> {
        self.index(node)?;
        Ok(self.nodes.get(&node).map_or(NodeState::Down, Node::state))
    }

    /// The state of a node, read for up to a second until it is `wanted`: a node that was seen paused may still need a moment to stop.
    pub fn settled(&self, node: NodeId, wanted: NodeState) -> Result<NodeState, LabError> {
        self.index(node)?;
        let settled = |node: &Node| node.settled(wanted);
        Ok(self.nodes.get(&node).map_or(NodeState::Down, settled))
    }

    /// How long the threads of a node have waited for a CPU; nothing for a node that is down.
    pub fn processor_waits(&self, node: NodeId) -> CpuWaits {
        self.nodes.get(&node).map(Node::processor_waits).unwrap_or_default()
    }

    /// Reports nodes that exited although the lab neither killed them nor asked them to end.
    pub fn exits(&self) -> &Receiver<NodeExit> {
        &self.exits.1
    }

    /// Truncates every log that is longer than `bytes_max`, and returns their paths.
    pub fn shorten_logs(&self, bytes_max: u64) -> Vec<PathBuf> {
        self.logs.shorten(bytes_max)
    }

    /// Drops all packets of a link from now on, including those on their way.
    pub fn cut(&self, link: Link) -> Result<(), LabError> {
        self.link_state(link)?.cut();
        self.network.note_change();
        Ok(())
    }

    /// Undoes [`Lab::cut`].
    pub fn reconnect(&self, link: Link) -> Result<(), LabError> {
        self.link_state(link)?.reconnect();
        self.network.note_change();
        Ok(())
    }

    pub fn is_cut(&self, link: Link) -> Result<bool, LabError> {
        self.link_state(link).map(LinkState::is_cut)
    }

    /// What programs have sent on a link.
    pub fn sent(&self, link: Link) -> Result<Sent, LabError> {
        self.link_state(link).map(LinkState::sent)
    }

    /// The number of all packets that programs have sent over `link`, whether or not they arrived.
    pub fn packets_sent(&self, link: Link) -> Result<u64, LabError> {
        self.link_state(link).map(LinkState::packets)
    }

    /// Sets what a link does to its packets; [`Impairment::NONE`] removes it. Independent of cutting and healing.
    pub fn set_impairment(&self, link: Link, impairment: &Impairment) -> Result<(), LabError> {
        let state = self.link_state(link)?;
        let sender = self.index(link.from)?;
        if impairment.counts_packets() {
            self.set_offload(sender, Offload::Nothing)?;
        }
        state.set_impairment(impairment);
        let counts =
            |state: &LinkState| state.impairment().is_some_and(|impairment| impairment.counts_packets());
        if self.links.leaving(sender).iter().any(counts) {
            return Ok(());
        }
        self.set_offload(sender, Offload::Segmentation)
    }

    /// What a link does to its packets.
    pub fn impairment(&self, link: Link) -> Result<Impairment, LabError> {
        Ok(self.link_state(link)?.impairment().unwrap_or(Impairment::NONE))
    }

    /// How many packets a link has forwarded and dropped.
    pub fn counters(&self, link: Link) -> Result<Counters, LabError> {
        self.link_state(link).map(LinkState::counters)
    }

    /// Sends a datagram over a link and returns what happened to it. Usually immediate; takes a second and the link's delay if all are
    /// lost.
    pub fn probe(&mut self, link: Link) -> Result<ProbeResult, LabError> {
        self.probes_sent += 1;
        let from = self.index(link.from)?;
        let to = self.index(link.to)?;
        let result = self.network.probe(from, to, &self.links, self.probes_sent);
        result.map_err(LabError::os("send a probe"))
    }

    /// Kills all at once, then waits for each; a node that does not end in time ends with the engine.
    fn kill_all(&mut self) {
        self.nodes.values().for_each(Node::send_kill);
        self.disks.values().for_each(NodeDisk::release);
        let limit = Instant::now() + KILL_TIMEOUT;
        for mut node in std::mem::take(&mut self.nodes).into_values() {
            let _ = node.await_end(limit);
        }
    }

    fn set_offload(&self, host: HostIndex, offload: Offload) -> Result<(), LabError> {
        let set = self.network.set_offload(host, offload);
        set.map_err(LabError::os("set the offload of a network interface"))
    }

    fn running(&self, node: NodeId) -> Result<&Node, LabError> {
        self.index(node)?;
        self.nodes.get(&node).filter(|node| !node.is_gone()).ok_or(LabError::Down(node))
    }

    fn link_state(&self, link: Link) -> Result<&LinkState, LabError> {
        let number = self.links.number(self.index(link.from)?, self.index(link.to)?);
        Ok(self.links.link(number))
    }

    fn index(&self, name: NodeId) -> Result<HostIndex, LabError> {
        let index = self.hosts.iter().position(|host| *host == name);
        index.map(HostIndex).ok_or(LabError::Unknown(name))
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        self.kill_all();
    }
}

/// The hosts of a lab, in the order of their addresses.
fn names(config: &LabConfig) -> Result<Vec<NodeId>, LabError> {
    let names: Vec<NodeId> = config.nodes.iter().copied().chain([config.clients]).collect();
    if names.len() > HOSTS_MAX {
        return Err(LabError::TooManyHosts { asked: names.len(), max: HOSTS_MAX });
    }
    let mut sorted = names.clone();
    sorted.sort_unstable();
    match sorted.windows(2).find(|pair| pair[0] == pair[1]) {
        Some(pair) => Err(LabError::Twice(pair[0])),
        None => Ok(names),
    }
}

#[cfg(test)]
mod tests {
    use super::{Lab, LabConfig, LabError, NodeId};

    #[test]
    fn a_lab_can_be_moved_to_another_thread() {
        fn moved_to_a_thread<T: Send>() {}
        moved_to_a_thread::<Lab>();
    }

    #[test]
    fn a_lab_is_opened_only_inside_of_confine() {
        let clients = NodeId::replica(1);
        let config =
            LabConfig { nodes: Vec::new(), clients, seed: 1, tcp_rto_max: None, layout: Default::default() };
        assert!(matches!(Lab::open(&config), Err(LabError::Outside)));
    }
}
