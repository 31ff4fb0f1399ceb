//! Nodes that run in the test's own thread, and can be killed and restarted.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;
use std::{fs, process};

use replica_server::{BootArgs, Client, Listen, LogError, Server, ServerError};
use replication::{ClientId, Conclusion, EventLine, NodeId};
use tempfile::TempDir;
use tokio::task::{JoinHandle, LocalSet};

use crate::toy::{Answer, Ask, Event, Toy, ToySession};

/// Time limit for each test.
pub(crate) const LIMIT: Duration = Duration::from_mins(3);

static CLUSTERS: AtomicU16 = AtomicU16::new(0);

/// Several nodes with their own addresses.
pub(crate) struct TestCluster {
    directory: TempDir,
    pub(crate) peers: BTreeMap<NodeId, SocketAddr>,
    running: BTreeMap<NodeId, JoinHandle<Result<(), ServerError>>>,
}

/// Runs a test on this many running nodes.
pub(crate) fn with_running(nodes: usize, test: impl AsyncFnOnce(TestCluster)) {
    with_stopped(nodes, async |mut cluster| {
        for number in 1..=nodes {
            cluster.start(node(number)).await;
        }
        test(cluster).await;
    });
}

/// Runs a test with a limit, in one thread, on this many nodes that do not run yet.
pub(crate) fn with_stopped(nodes: usize, test: impl AsyncFnOnce(TestCluster)) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let limited = async { tokio::time::timeout(LIMIT, test(TestCluster::new(nodes))).await };
    LocalSet::new().block_on(&runtime, limited).expect("the test is over in time");
}

/// Waits until `happened` is true.
#[expect(clippy::disallowed_methods, reason = "the nodes have real sockets and timers")]
pub(crate) async fn eventually(mut happened: impl FnMut() -> bool) {
    while !happened() {
        // The nodes run during this pause. An interval would leave them none if looking takes longer than its period.
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

pub(crate) fn node(number: usize) -> NodeId {
    NodeId::replica(number)
}

impl TestCluster {
    /// This many nodes, none of which runs yet. All addresses in 127/8 belong to this machine, so tests need not share addresses.
    pub(crate) fn new(nodes: usize) -> Self {
        let cluster = CLUSTERS.fetch_add(1, Ordering::Relaxed);
        let [high, low] = (process::id() as u16).to_be_bytes();
        let ip = |n: usize| Ipv4Addr::new(127, high, low, u8::try_from(n).unwrap());
        let address = |n: usize| SocketAddr::from((ip(n), 7000 + cluster));
        let peers = (1..=nodes).map(|number| (node(number), address(number))).collect();
        Self { directory: tempfile::tempdir().unwrap(), peers, running: BTreeMap::new() }
    }

    pub(crate) async fn start(&mut self, node: NodeId) {
        let server = self.open_released(node).await.unwrap_or_else(|error| panic!("failed to {error}"));
        self.running.insert(node, tokio::task::spawn_local(server.run(std::future::pending())));
    }

    /// Opens a node as soon as its address and its log are free. Other tests copy all descriptors of this process for a moment.
    pub(crate) async fn open_released(&self, node: NodeId) -> Result<Server<Toy>, ServerError> {
        loop {
            match self.open(node).await {
                Err(ServerError::Bind { .. } | ServerError::Log(LogError::InUse(_))) => {
                    tokio::task::yield_now().await
                }
                opened => return opened,
            }
        }
    }

    pub(crate) async fn open(&self, node: NodeId) -> Result<Server<Toy>, ServerError> {
        let listen = Listen { address: self.peers[&node], peers: self.peers.clone() };
        let data = self.data(node);
        let members = self.peers.keys().copied().collect();
        Server::open(&members, BootArgs { node, seed: 1 }, listen, &data, &self.events_path(node)).await
    }

    /// Ends a node between two of its turns, without notice to the others.
    pub(crate) async fn kill(&mut self, node: NodeId) {
        let running = self.running.remove(&node).unwrap();
        running.abort();
        assert!(running.await.unwrap_err().is_cancelled());
    }

    /// Waits until a node ends by itself.
    pub(crate) async fn ended(&mut self, node: NodeId) -> Result<(), ServerError> {
        self.running.remove(&node).unwrap().await.unwrap()
    }

    pub(crate) fn client(&self, id: u64) -> Client<ToySession> {
        Client::new(ToySession::default(), ClientId(id), self.peers.clone())
    }

    /// A client that repeats a request whose answer is late.
    pub(crate) fn repeating_client(&self) -> Client<ToySession> {
        Client::new(ToySession::repeating(), ClientId(1), self.peers.clone())
    }

    /// A client that gives up its first operation after this many milliseconds.
    pub(crate) fn hasty_client(&self, patience_ms: u64) -> Client<ToySession> {
        let session = ToySession::with_timeout(Duration::from_millis(patience_ms));
        Client::new(session, ClientId(1), self.peers.clone())
    }

    pub(crate) fn data(&self, node: NodeId) -> PathBuf {
        self.directory.path().join(node.as_str())
    }

    pub(crate) fn events_path(&self, node: NodeId) -> PathBuf {
        self.directory.path().join(format!("{node}.events"))
    }

    pub(crate) fn events(&self, node: NodeId) -> Vec<EventLine<Event>> {
        let text = fs::read_to_string(self.events_path(node)).unwrap_or_default();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Number of ticks of a node in all its incarnations.
    pub(crate) fn ticks(&self, node: NodeId) -> usize {
        self.events(node).iter().filter(|line| matches!(line.event, Event::Ticked(_))).count()
    }

    /// The last ping of `from` that `to` has received.
    pub(crate) fn last_ping(&self, from: NodeId, to: NodeId) -> u64 {
        let heard = self.events(to).into_iter().rev().find_map(|line| match line.event {
            Event::Heard { from: sender, ping } if sender == from => Some(ping),
            Event::Heard { .. } | Event::Started { .. } | Event::Ticked(_) => None,
        });
        heard.unwrap_or(0)
    }
}

pub(crate) async fn ask(client: &mut Client<ToySession>, node: NodeId, ask: Ask) -> Answer {
    match client.invoke((node, ask)).await {
        Conclusion::Answered(answer) => answer,
        other => panic!("no answer: {other:?}"),
    }
}
