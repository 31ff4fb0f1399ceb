//! Runs a [`Replica`] as a real process: sockets, timers and a write-ahead file.
//!
//! One process runs one node in one thread. The engine owns the replica and works in turns: it takes the input that has arrived, steps the
//! replica, makes the records durable with one write and one fdatasync, and only then sends the messages and answers that follow them. What
//! comes before the first record is sent at once, so that other nodes write to their disks at the same time. From outside this looks as if the
//! effects were performed one by one, in order.
//!
//! Each node opens one connection to every other node and only sends on it; clients open their own. No peer can block the engine: messages
//! for a slow connection wait in a bounded queue, and are dropped when it is full. Replicas expect that.
//!
//! This module does not know which system it runs.
#![expect(clippy::disallowed_methods, reason = "real nodes use the machine's clocks and randomness")]

mod accept;
mod clock;
mod engine;
mod events;
mod link;
mod log;
mod peer;
mod queue;
mod receive;
mod socket;
mod timers;

pub mod client;

use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;
use tokio::task::{JoinSet, LocalSet};
use tracing::debug;

pub use client::Client;
pub use clock::{MACHINE_CLOCK, machine_time};
pub use engine::EventFormat;
pub use log::LogError;

use accept::Arrivals;
use engine::Engine;
use events::EventLog;
use log::Log;
use queue::Queue;
use replication::codec::{self, CodecError};
use replication::node_id::NodeId;
use replication::replica::{Boot, Incarnation, Replica};

/// An incarnation must fit into a double, so that no reader of the event log rounds it.
const INCARNATION_BITS: u32 = 53;

/// Maximum number of batches of frames that wait for the engine, separately for nodes and clients. If there are more, the connections are
/// not read.
const ARRIVALS_MAX: usize = 256;

/// The configured part of [`Boot`]; the incarnation is drawn at each start.
#[derive(Debug, Clone, Copy)]
pub struct BootArgs {
    pub node: NodeId,
    /// Random seed; each incarnation mixes its number into it.
    pub seed: u64,
}

/// The addresses of a node and of its peers.
#[derive(Debug, Clone)]
pub struct Listen {
    pub address: SocketAddr,
    /// The addresses of all nodes; its own may be among them and is ignored.
    pub peers: BTreeMap<NodeId, SocketAddr>,
}

/// Why a node could not start or had to stop; completes the sentence "failed to ..".
#[derive(Debug)]
pub enum ServerError {
    /// The runtime, or the handler of SIGTERM, could not be set up.
    Runtime(io::Error),
    /// The address cannot be listened on.
    Bind { address: SocketAddr, source: io::Error },
    /// The write-ahead file cannot be used.
    Log(LogError),
    /// A record of the log is complete, but does not belong to this system.
    Record {
        path: PathBuf,
        /// Position of the record, in bytes.
        position: u64,
        source: CodecError,
    },
    /// The event log cannot be used.
    Events { path: PathBuf, source: io::Error },
}

/// Runs a node in this thread until SIGTERM.
///
/// `data` is the directory of its write-ahead file and belongs to it alone; `events` is the file its event log is appended to, one
/// [`EventLine`] per line.
pub fn serve<R: Replica + 'static>(
    config: &R::Config,
    boot: BootArgs,
    listen: Listen,
    data: &Path,
    events: &Path,
) -> Result<(), ServerError> {
    let options = ServeOptions { event_format: EventFormat::Json, lasts: None };
    serve_with_options::<R>(config, boot, listen, data, events, options)
}

/// Options for running a node.
#[derive(Debug, Clone, Copy)]
pub struct ServeOptions<E> {
    pub event_format: EventFormat<E>,
    /// How long it runs; `None` forever.
    pub lasts: Option<Duration>,
}

/// Like [`serve`], with options.
///
/// # Errors
/// As [`serve`].
pub fn serve_with_options<R: Replica + 'static>(
    config: &R::Config,
    boot: BootArgs,
    listen: Listen,
    data: &Path,
    events: &Path,
    options: ServeOptions<R::Event>,
) -> Result<(), ServerError> {
    raise_descriptor_limit();
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(ServerError::Runtime)?;
    LocalSet::new().block_on(&runtime, async {
        let mut terminate = signal(SignalKind::terminate()).map_err(ServerError::Runtime)?;
        let server = Server::<R>::open(config, boot, listen, data, events).await?;
        let server = Server { event_format: options.event_format, ..server };
        let end = options.lasts.map(|lasts| clock::now() + lasts);
        server
            .run(async move {
                tokio::select! {
                    _ = terminate.recv() => (),
                    () = clock::until(end) => (),
                }
            })
            .await
    })
}

/// A node that is ready to run: it listens, and has read its records.
#[derive(Debug)]
pub struct Server<R: Replica> {
    boot: Boot,
    listener: TcpListener,
    peers: BTreeMap<NodeId, SocketAddr>,
    replica: R,
    log: Log,
    events: EventLog,
    event_format: EventFormat<R::Event>,
}

impl<R: Replica + 'static> Server<R> {
    /// Starts to listen, locks the data directory, and restores the node from its records.
    pub async fn open(
        config: &R::Config,
        args: BootArgs,
        listen: Listen,
        data: &Path,
        events: &Path,
    ) -> Result<Self, ServerError> {
        let BootArgs { node, seed } = args;
        let Listen { address, mut peers } = listen;
        peers.remove(&node);
        let listener =
            TcpListener::bind(address).await.map_err(|source| ServerError::Bind { address, source })?;
        let incarnation = random_incarnation()?;
        let boot = Boot { node, incarnation, seed: mix(seed, incarnation) };
        let (log, entries) = Log::open(data, node).map_err(ServerError::Log)?;
        let records = entries
            .iter()
            .map(|entry| {
                codec::decode(&entry.record).map_err(|source| {
                    let path = log.path().to_owned();
                    let position = entry.position.0;
                    ServerError::Record { path, position, source }
                })
            })
            .collect::<Result<Vec<R::Record>, ServerError>>()?;
        let events = EventLog::open(events, node, incarnation)
            .map_err(|source| ServerError::Events { path: events.to_owned(), source })?;
        let replica = R::recover(config, boot, records);
        Ok(Self { boot, listener, peers, replica, log, events, event_format: EventFormat::Json })
    }

    /// The address it listens on.
    pub fn address(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    /// Runs the node until `stop` is ready. Must be called in a [`LocalSet`]. Dropping the future also stops the node: its work in progress
    /// is lost as in a crash, and all connections are closed.
    pub async fn run(self, stop: impl Future<Output = ()>) -> Result<(), ServerError> {
        let Self { boot, listener, peers, replica, log, events, event_format } = self;
        let (nodes, from_nodes) = mpsc::channel(ARRIVALS_MAX);
        let (clients, from_clients) = mpsc::channel(ARRIVALS_MAX);
        let known = peers.keys().copied().collect();
        let mut tasks = JoinSet::new();
        tasks.spawn_local(accept::accept(listener, Rc::new(accept::Inbound { known, nodes, clients })));
        let mut queues = BTreeMap::new();
        for (peer, address) in peers {
            let queue = Rc::new(Queue::default());
            tasks.spawn_local(peer::keep_sending(boot.node, peer, address, Rc::clone(&queue)));
            queues.insert(peer, queue);
        }
        let engine = Engine::new(boot.node, replica, queues, log, events, event_format);
        tokio::select! {
            ended = engine.run(Arrivals { nodes: from_nodes, clients: from_clients }) => ended,
            () = stop => Ok(()),
        }
    }
}

/// Raises the limit of file descriptors as far as the process may. Connections to dead peers soon use up the usual 1024. If this fails, the
/// node still runs, with fewer connections.
fn raise_descriptor_limit() {
    let limit = getrlimit(Resource::Nofile);
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit }) {
        debug!(%error, "failed to raise the limit of file descriptors");
    }
}

fn random_incarnation() -> Result<Incarnation, ServerError> {
    let drawn = getrandom::u64().map_err(|error| ServerError::Runtime(io::Error::other(error)))?;
    Ok(Incarnation(drawn >> (u64::BITS - INCARNATION_BITS)))
}

/// The seed of this incarnation: a bijective mix (the finalizer of `SplitMix64`) of the node's seed and its incarnation.
fn mix(seed: u64, incarnation: Incarnation) -> u64 {
    let mut z = seed.wrapping_add(incarnation.0.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

impl fmt::Display for ServerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Runtime(source) => write!(f, "set up the node's runtime: {source}"),
            Self::Bind { address, source } => write!(f, "listen on {address}: {source}"),
            Self::Log(source) => write!(f, "{source}"),
            Self::Record { path, position, source } => {
                write!(
                    f,
                    "read {}: the record at byte {position} is not of this system: {source}",
                    path.display()
                )
            }
            Self::Events { path, source } => write!(f, "append to {}: {source}", path.display()),
        }
    }
}

impl std::error::Error for ServerError {}
