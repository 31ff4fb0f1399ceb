//! The clients' end of the connections to all nodes. Services answer here, because no partition may cut them off from a node.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{io, thread};

use contract::Addresses;
use replication::NodeId;
use serde_json::json;
use tokio::sync::{OnceCell, oneshot};
use tokio::time::{Instant, sleep, timeout_at};

use super::connection::{self, RETRY_INTERVAL};
use super::message::{Body, Message, body, receive, send};
use super::names::is_client;
use super::relay::CLIENTS;
use super::services::Services;
use super::topology::Topology;
use crate::lock;

/// The client that tells the nodes their neighbours.
const TOPOLOGY_CLIENT: &str = "c00";

/// Connects clients and services with all nodes.
#[derive(Debug, Default)]
pub(crate) struct Router {
    connections: BTreeMap<NodeId, Mutex<Option<TcpStream>>>,
    services: Mutex<Services>,
    /// The last number of a request.
    asked: AtomicU64,
    waiting: Mutex<BTreeMap<u64, oneshot::Sender<Message>>>,
    topology: Topology,
    /// Set when all nodes have confirmed their neighbours, or had the time.
    has_topology: OnceCell<()>,
}

impl Router {
    /// Connects with the nodes at `addresses`, whenever they run.
    pub(crate) fn open(addresses: &Addresses, topology: Topology) -> Arc<Self> {
        let connections = addresses.0.keys().map(|node| (*node, Mutex::default())).collect();
        let router = Arc::new(Self { connections, topology, ..Self::default() });
        for (node, address) in &addresses.0 {
            let router = Arc::clone(&router);
            let node = *node;
            let address = *address;
            thread::spawn(move || router.keep_connected(node, address));
        }
        router
    }

    /// Asks `node` on behalf of `client`. The answer comes later, or never. `None` if there is no connection to the node `by` then.
    pub(super) async fn ask(
        &self,
        client: &str,
        node: NodeId,
        body: Body,
        by: Instant,
    ) -> Option<PendingRequest<'_>> {
        loop {
            match self.ask_now(client, node, body.clone()) {
                Ok(request) => return Some(request),
                Err(_) if Instant::now() < by => sleep(RETRY_INTERVAL).await,
                Err(_) => return None,
            }
        }
    }

    fn ask_now(&self, client: &str, node: NodeId, mut body: Body) -> io::Result<PendingRequest<'_>> {
        let (sender, answer) = oneshot::channel();
        let number = self.asked.fetch_add(1, Ordering::Relaxed) + 1;
        lock(&self.waiting).insert(number, sender);
        let request = PendingRequest { router: self, number, answer };
        body.insert("msg_id".to_owned(), json!(number));
        self.send(node, &Message::new(client, node.as_str(), &body))?;
        Ok(request)
    }

    /// Tells every node its neighbours, once. Waits until all have confirmed them, because a program may handle messages in any order.
    pub(super) async fn send_topology(&self, within: Duration) {
        let by = Instant::now() + within;
        let send_topology = async || {
            let mut requests = Vec::new();
            for node in self.connections.keys() {
                requests.extend(self.ask(TOPOLOGY_CLIENT, *node, self.neighbours(), by).await);
            }
            for request in requests {
                request.answer(by).await;
            }
        };
        self.has_topology.get_or_init(send_topology).await;
    }

    fn neighbours(&self) -> Body {
        let nodes: Vec<NodeId> = self.connections.keys().copied().collect();
        body(json!({"type": "topology", "topology": self.topology.neighbours(&nodes)}))
    }

    fn send(&self, node: NodeId, message: &Message) -> io::Result<()> {
        send(lock(&self.connections[&node]).as_mut().ok_or(io::ErrorKind::NotConnected)?, message)
    }

    fn keep_connected(&self, node: NodeId, address: SocketAddr) {
        loop {
            // The node is down or cut off.
            let _ = self.read_from(node, address);
            *lock(&self.connections[&node]) = None;
            thread::sleep(RETRY_INTERVAL);
        }
    }

    /// Reads from `node` until the connection ends.
    fn read_from(&self, node: NodeId, address: SocketAddr) -> io::Result<()> {
        let mut stream = connection::open(address)?;
        send(&mut stream, &Message::new(CLIENTS, node.as_str(), &json!({"type": "hello"})))?;
        *lock(&self.connections[&node]) = Some(stream.try_clone()?);
        if self.has_topology.initialized() {
            // It may have started again.
            self.ask_now(TOPOLOGY_CLIENT, node, self.neighbours())?;
        }
        loop {
            let message = receive(&mut stream)?;
            if let Some(answer) = self.route(message) {
                self.send(node, &answer)?;
            }
        }
    }

    /// Passes a message on. Returns what a service answers.
    fn route(&self, message: Message) -> Option<Message> {
        if !is_client(&message.dest) {
            return lock(&self.services).answer(&message);
        }
        let asked = message.in_reply_to?;
        // Whoever asked may have given up.
        let _ = lock(&self.waiting).remove(&asked)?.send(message);
        None
    }
}

/// A request that may be answered.
pub(super) struct PendingRequest<'a> {
    router: &'a Router,
    number: u64,
    answer: oneshot::Receiver<Message>,
}

impl PendingRequest<'_> {
    /// The answer, if it comes `by` then.
    pub(super) async fn answer(mut self, by: Instant) -> Option<Message> {
        timeout_at(by, &mut self.answer).await.ok()?.ok()
    }
}

impl Drop for PendingRequest<'_> {
    fn drop(&mut self) {
        lock(&self.router.waiting).remove(&self.number);
    }
}
