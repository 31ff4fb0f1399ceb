//! Accepts connections: other nodes send messages on them, clients send requests.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use crate::peer::pump;
use crate::queue::Queue;
use crate::receive::Receiver;
use crate::{clock, socket};
use bytes::Bytes;
use replication::codec::{HELLO_PAYLOAD_MAX, Hello, Initiator};
use replication::node_id::NodeId;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tracing::{debug, warn};

/// Maximum number of open connections; further ones are closed at once.
const CONNECTIONS_MAX: usize = 4096;

/// How long a new connection may take to send its hello.
const HELLO_WITHIN: Duration = Duration::from_secs(5);

/// Pause after the operating system failed to accept a connection, for instance because it has no file descriptors left.
const ACCEPT_AGAIN_AFTER: Duration = Duration::from_millis(50);

/// A connection whose hello has arrived.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) initiator: Initiator,
    /// Frames to write on it.
    pub(super) queue: Queue,
}

/// What arrived on a connection.
#[derive(Debug)]
pub(super) enum Arrival {
    /// The payloads of whole frames.
    Payloads(Rc<Connection>, Vec<Bytes>),
    /// Its end.
    Ended(Rc<Connection>),
}

/// What arrived on all connections, for the engine.
#[derive(Debug)]
pub(super) struct Arrivals {
    /// From nodes. The engine takes these first, so that many clients do not make a node seem dead.
    pub(super) nodes: mpsc::Receiver<Arrival>,
    pub(super) clients: mpsc::Receiver<Arrival>,
}

/// The nodes that may connect, and the channels for input.
#[derive(Debug)]
pub(super) struct Inbound {
    pub(super) known: BTreeSet<NodeId>,
    pub(super) nodes: mpsc::Sender<Arrival>,
    pub(super) clients: mpsc::Sender<Arrival>,
}

/// Accepts connections forever.
pub(super) async fn accept(listener: TcpListener, inbound: Rc<Inbound>) {
    let mut connections = JoinSet::new();
    loop {
        let accepted = listener.accept().await;
        while connections.try_join_next().is_some() {}
        match accepted {
            Ok((_, address)) if CONNECTIONS_MAX <= connections.len() => {
                warn!(%address, "refused a connection: {CONNECTIONS_MAX} are open");
            }
            Ok((stream, address)) => {
                let inbound = Rc::clone(&inbound);
                connections.spawn_local(async move {
                    let Err(reason) = serve_connection(stream, &inbound).await;
                    debug!(%address, %reason, "connection ended");
                });
            }
            Err(error) => {
                warn!(%error, "failed to accept a connection");
                clock::until(Some(clock::now() + ACCEPT_AGAIN_AFTER)).await;
            }
        }
    }
}

/// Serves one connection until it ends. The error says why it ended.
async fn serve_connection(mut stream: TcpStream, inbound: &Inbound) -> io::Result<Infallible> {
    socket::watch_accepted(&stream)?;
    let mut receiver = Receiver::default();
    let hello = tokio::time::timeout(HELLO_WITHIN, hello(&mut stream, &mut receiver)).await;
    let Hello { from: initiator } = hello.map_err(|_| io::Error::other("no hello in time"))??;
    let arrivals = match initiator {
        Initiator::Node(node) if !inbound.known.contains(&node) => {
            warn!(%node, "refused a connection of a node that is not among the peers");
            return Err(io::Error::other(format!("{node} is not among the peers")));
        }
        Initiator::Node(_) => &inbound.nodes,
        Initiator::Client(_) => &inbound.clients,
    };
    let connection = Rc::new(Connection { initiator, queue: Queue::default() });
    let (reader, writer) = stream.split();
    let reason = tokio::select! {
        Err(error) = hear(reader, receiver, &connection, arrivals) => error,
        error = pump(&connection.queue, writer, Vec::new()) => error,
    };
    drop(stream);
    connection.queue.close();
    // This fails only if the engine has ended.
    _ = arrivals.send(Arrival::Ended(connection)).await;
    Err(reason)
}

async fn hello(stream: &mut TcpStream, receiver: &mut Receiver) -> io::Result<Hello> {
    loop {
        if let Some(payload) = receiver.payload(HELLO_PAYLOAD_MAX).map_err(io::Error::other)? {
            let hello = Hello::decode(&payload).inspect_err(|error| warn!(%error, "refused a connection"));
            return hello.map_err(io::Error::other);
        }
        receiver.read(stream).await?;
    }
}

/// Passes input to the engine until the connection ends.
async fn hear(
    mut reader: tokio::net::tcp::ReadHalf<'_>,
    mut receiver: Receiver,
    connection: &Rc<Connection>,
    arrivals: &mpsc::Sender<Arrival>,
) -> io::Result<Infallible> {
    loop {
        let payloads = receiver.payloads().map_err(io::Error::other)?;
        if !payloads.is_empty() {
            let sent = arrivals.send(Arrival::Payloads(Rc::clone(connection), payloads)).await;
            sent.map_err(|_| io::Error::other("the engine has ended"))?;
        }
        receiver.read(&mut reader).await?;
    }
}
