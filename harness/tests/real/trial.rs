//! A primary/backup cluster in the lab whose faults are injected by the scenario.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use adapters::pb::Pb;
use contract::event_log::EventLog;
use contract::{Addresses, NodeConfig, NodeOptions, ProcessSystem, System};
use nemesis::lab::{Impairment, Lab, LabConfig, NodeCommand};
use nemesis_policy::node_files::Files;
use nemesis_policy::{Link, NodeState};
use real_world::builtin::Builtin;
use replication::{ClientId, EventLine, NodeId};
use systems::pb::{Event, Observer};

use super::clients::{Client, DirectSession};
use super::scenario::scratch;
use super::wait::{LIMIT, await_some, await_that};

/// Every node listens on this port.
const PORT: u16 = 7000;

/// A cluster, its logs, and the faults that can be injected into it.
pub(crate) struct Trial {
    pub(crate) lab: Lab,
    commands: BTreeMap<NodeId, NodeCommand>,
    addresses: Addresses,
    logs: BTreeMap<NodeId, EventLog>,
    observer: Observer,
    clients_opened: u64,
}

/// The settings of a cluster.
pub(crate) struct ClusterConfig {
    /// Number of servers. They are called n1, n2 and so on.
    pub(crate) servers: usize,
    /// Number of servers that are started at the beginning.
    pub(crate) started: usize,
    /// The flaw to inject.
    pub(crate) flaw: Option<&'static str>,
}

impl Trial {
    /// Makes the hosts, and starts the view service and the servers.
    pub(crate) fn open(config: &ClusterConfig) -> Self {
        let roster = Builtin(Pb).roster(config.servers);
        let nodes = roster.members();
        let lab = LabConfig {
            nodes: nodes.clone(),
            clients: roster.clients,
            seed: 7,
            tcp_rto_max: None,
            layout: Default::default(),
        };
        let lab = Lab::open(&lab).expect("the doctor reported that a lab can be opened");
        let address = |node: &NodeId| {
            let address = lab.address(*node).expect("it is one of the hosts");
            (*node, SocketAddr::new(IpAddr::V4(address), PORT))
        };
        let addresses = Addresses(nodes.iter().map(address).collect());
        let commands = nodes.iter().map(|node| (*node, command(*node, &addresses, config))).collect();
        let logs = nodes.iter().map(|node| (*node, EventLog::new(events(*node)))).collect();
        let observer = Observer::new(Pb::service());
        let mut trial = Self { lab, commands, addresses, logs, observer, clients_opened: 0 };
        trial.start(Pb::service());
        for number in 1..=config.started {
            trial.start(NodeId::replica(number));
        }
        trial
    }

    /// Starts a node, or restarts it with its data.
    pub(crate) fn start(&mut self, node: NodeId) {
        self.lab
            .start(node, &self.commands[&node])
            .unwrap_or_else(|error| panic!("{node} is not started: {error}"));
    }

    pub(crate) fn kill(&mut self, node: NodeId) {
        self.lab.kill(node).unwrap_or_else(|error| panic!("{node} is not killed: {error}"));
        self.observer().note_death(node);
    }

    /// Cuts `node` off from the view service.
    pub(crate) fn cut(&self, node: NodeId) {
        to_service(node).into_iter().try_for_each(|link| self.lab.cut(link)).expect("there are such links");
    }

    /// Undoes [`Trial::cut`].
    pub(crate) fn reconnect(&self, node: NodeId) {
        to_service(node)
            .into_iter()
            .try_for_each(|link| self.lab.reconnect(link))
            .expect("there are such links");
    }

    /// Impairs the link from the clients to a node.
    pub(crate) fn shape_requests(&self, node: NodeId, shape: &Impairment) {
        self.lab.set_impairment(Link { from: clients(), to: node }, shape).expect("there is such a link");
    }

    /// Impairs all links between servers and clients. Those of the view service are spared: it would take a server whose pings are lost
    /// for dead, and together with a kill that is more than the system claims to survive.
    pub(crate) fn shape_all(&self, shape: &Impairment) {
        let servers = self.addresses.0.keys().copied().filter(|node| *node != Pb::service());
        let hosts: Vec<NodeId> = servers.chain([clients()]).collect();
        for from in &hosts {
            for to in hosts.iter().filter(|to| *to != from) {
                self.lab.set_impairment(Link { from: *from, to: *to }, shape).expect("there is such a link");
            }
        }
    }

    /// Number of packets of the clients that a node's kernel has received.
    pub(crate) fn requests_arrived(&self, node: NodeId) -> u64 {
        self.lab.counters(Link { from: clients(), to: node }).expect("there is such a link").forwarded
    }

    /// The running servers, as the lab sees them.
    fn running(&self) -> BTreeSet<NodeId> {
        let is_up = |node: &NodeId| self.lab.state(*node).is_ok_and(|state| state != NodeState::Down);
        self.commands.keys().copied().filter(is_up).collect()
    }

    /// Waits for a view whose backup has the whole state.
    pub(crate) fn await_pair(&mut self) -> Pair {
        self.await_pair_that("there is one", |_| true)
    }

    /// Waits for a pair for which `is` returns true. `text` describes it.
    pub(crate) fn await_pair_that(&mut self, text: &str, is: impl Fn(Pair) -> bool) -> Pair {
        self.await_logs(&format!("a pair: {text}"), |observer| {
            if !observer.formed() {
                return None;
            }
            let view = observer.newest()?;
            Some(Pair { primary: view.primary.node, backup: view.backup?.node }).filter(|pair| is(*pair))
        })
    }

    /// Waits until `node` is the primary of the newest view.
    pub(crate) fn await_primary(&mut self, node: NodeId) {
        self.await_logs(&format!("{node} as primary"), |observer| {
            let view = observer.newest()?;
            (view.primary.node == node && observer.primaries().get(&node) == Some(&view.number)).then_some(())
        });
    }

    /// Waits until `node` has started this many times.
    pub(crate) fn await_lives(&mut self, node: NodeId, count: usize) {
        let lives = || fs::read_to_string(events(node)).unwrap_or_default().matches("\"started\"").count();
        assert!(await_that(LIMIT, || count <= lives()), "{node} has not begun {count} lives");
    }

    /// The nodes of which any one may be killed now, as the system claims.
    pub(crate) fn expendable(&mut self) -> Vec<NodeId> {
        let running = self.running();
        self.observer().expendable(&running).into_iter().collect()
    }

    /// Why the cluster will never answer again, by its own claims.
    pub(crate) fn lost(&mut self) -> Option<String> {
        let running = self.running();
        self.observer().lost(&running)
    }

    /// A new client that repeats requests for at most `limit`.
    pub(crate) fn client_for(&mut self, limit: Duration) -> Client {
        self.clients_opened += 1;
        Client::patient(ClientId(self.clients_opened), &self.addresses, limit)
    }

    /// A new client with the usual time limit.
    pub(crate) fn client(&mut self) -> Client {
        self.client_for(LIMIT)
    }

    /// A client that talks only to `node`, and waits at most `patience` for a reply.
    pub(crate) fn direct(&mut self, node: NodeId, patience: Duration) -> Client<DirectSession> {
        self.clients_opened += 1;
        Client::direct(ClientId(self.clients_opened), &self.addresses, node, patience)
    }

    /// The observer, after it has read everything that the nodes reported.
    pub(crate) fn observer(&mut self) -> &mut Observer {
        for (node, log) in &mut self.logs {
            for line in log.fresh_lines().expect("a log can be read") {
                if let Ok(line) = serde_json::from_str::<EventLine<Event>>(&line) {
                    self.observer.note(*node, &line.event);
                }
            }
        }
        &mut self.observer
    }

    fn await_logs<T>(&mut self, what: &str, see: impl Fn(&Observer) -> Option<T>) -> T {
        let seen = await_some(LIMIT, || see(self.observer()));
        seen.unwrap_or_else(|| panic!("{what} did not come about: {:?}", self.observer))
    }
}

/// A primary and its backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Pair {
    pub(crate) primary: NodeId,
    pub(crate) backup: NodeId,
}

fn clients() -> NodeId {
    Builtin(Pb).roster(1).clients
}

fn to_service(node: NodeId) -> [Link; 2] {
    [Link { from: node, to: Pb::service() }, Link { from: Pb::service(), to: node }]
}

fn events(node: NodeId) -> PathBuf {
    scratch().join(node.as_str()).join("events.jsonl")
}

fn command(node: NodeId, addresses: &Addresses, config: &ClusterConfig) -> NodeCommand {
    let home = scratch().join(node.as_str());
    let data = home.join("data");
    fs::create_dir_all(&data).expect("a scenario may write where it was told to");
    let flaw = config.flaw.map(str::to_owned);
    let node_config = NodeConfig {
        addresses: addresses.clone(),
        reserve: Vec::new(),
        data,
        events: events(node),
        seed: 7,
        options: NodeOptions { flaw, ..NodeOptions::default() },
    };
    NodeCommand {
        program: env!("CARGO_BIN_EXE_tribunal").into(),
        args: Builtin(Pb).node_program(node, &node_config).expect("this program knows its own path").args,
        env: nemesis::programs::Variables::default(),
        files: Files::Shared,
        stdout: home.join("stdout.log"),
        stderr: home.join("stderr.log"),
        directory: home,
    }
}
