//! Primary/backup replication of a key-value store under a view service.
//!
//! One [`ViewService`] decides which server is primary and which is backup, as a sequence of numbered [`View`]s. The primary orders all
//! operations, including reads. The backup executes each operation first; only then the primary executes and answers it. So both servers
//! have everything that a client has seen, and the backup can take over at any time.
//!
//! `systems/docs/pb.md` describes the whole protocol. The modules: [`view`], `succession` (which view follows which), [`ViewService`]
//! (receives pings and announces views), [`Server`] (`server/` has its parts as primary and as backup), [`PrimaryFinder`] (how clients find
//! the primary), [`event`] and [`Observer`] (what is visible from outside), [`Flaw`].
//!
//! Invariants, and the functions that keep them:
//! * Only a server with the complete state acts as primary: the primary of the first view, or a server that was primary or synchronised
//!   backup in its last view (`Server::become_primary`).
//! * A view is acknowledged only after its backup has confirmed that it has the complete state (`Server::acknowledge`).
//! * A primary with a backup executes an operation only after the backup has, in order (`Primary::on_executed`).
//! * A backup executes only the operations of its own view, in order, after its synchronisation (`Backup::on_forward`).
//! * A server only enters later views (`Server::enter`).
//!
//! Limits: it does not survive the loss of all copies (servers keep nothing on disk; the cluster is then unavailable, but never empty). It
//! does not replace a dead server while the view service is down. It does not work around a cut between primary and backup if both reach
//! the view service.

use std::time::Duration;

use replication::node_id::NodeId;
use replication::replica::{Boot, Input, Outbox, Replica};
use replication::service::kv::KeyValue;
use replication::service::{self, Machine};
use replication::time::Time;

use crate::flawed::Flawed;

mod awake_clock;
pub mod event;
pub mod flaw;
pub mod message;
pub mod observer;
mod primary_finder;
mod resend_timer;
mod rules;
pub mod server;
mod succession;
pub mod view;
pub mod view_service;

pub use event::{Acknowledgement, Event};
pub use flaw::Flaw;
pub use message::{Command, Message, Record, Refusal, Request, Response, Stamp, SyncPiece, Timer};
pub use observer::Observer;
pub use primary_finder::PrimaryFinder;
pub use server::Server;
pub use view::{Member, Role, View, ViewNumber};
pub use view_service::ViewService;

/// Interval between pings of a server to the view service.
pub const PING_INTERVAL: Duration = Duration::from_millis(100);
/// A server is considered dead after this many ping intervals without a ping.
pub const DEAD_AFTER_PINGS: u32 = 5;
/// How old the answer echoed in a ping may be, in multiples of the time after which a server is considered dead. Leaves room for slow
/// links.
pub const ECHO_AGE_SILENCES: u32 = 4;
/// How long a primary waits before it asks its backup whether a message has arrived, at first.
pub const RESEND_AFTER: Duration = Duration::from_millis(200);
/// How long it waits at most; the time doubles with each question.
pub const RESEND_AFTER_MAX: Duration = Duration::from_secs(2);
/// Maximum size of a piece of the store sent at once, in bytes.
pub const SYNC_PIECE_BYTES_MAX: usize = 256 << 10;
/// Maximum number of operations that wait at a primary. Beyond it clients are told that it is busy.
pub const QUEUE_OPS_MAX: usize = 1024;
/// Maximum number of operations in one message to the backup.
pub const FORWARD_OPS_MAX: usize = 128;
/// Maximum size of the arguments in one message to the backup, in bytes, unless a single operation is larger.
pub const FORWARD_BYTES_MAX: usize = 256 << 10;

/// The configuration of every node of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    pub service: NodeId,
    pub servers: Vec<NodeId>,
    pub ping_interval: Duration,
    /// A server is considered dead after this many intervals without a ping.
    pub dead_after_pings: u32,
    /// How long a primary waits before it asks its backup whether a message has arrived, at first.
    pub resend_after: Duration,
    /// How long it waits at most.
    pub resend_after_max: Duration,
    /// Maximum size of a piece of the store sent at once, in bytes; at least 1.
    pub sync_piece_bytes_max: usize,
    /// Maximum number of operations that wait at a primary.
    pub queue_ops_max: usize,
    /// Maximum number of clients whose last answer is remembered; at least 1.
    pub clients_max: usize,
    /// The flaw to inject, if any.
    pub flaw: Option<Flaw>,
}

/// A node of the cluster: the view service, or one of the servers.
#[derive(Debug, Clone)]
pub enum Node {
    /// Decides who is primary and who is backup.
    ViewService(Box<ViewService>),
    /// Stores the data.
    Server(Box<Server>),
    /// Has stopped for good. Only a flaw does that.
    Halted,
}

impl Config {
    /// The default times and limits, without a bug.
    pub fn new(service: NodeId, servers: Vec<NodeId>) -> Self {
        Self {
            service,
            servers,
            ping_interval: PING_INTERVAL,
            dead_after_pings: DEAD_AFTER_PINGS,
            resend_after: RESEND_AFTER,
            resend_after_max: RESEND_AFTER_MAX,
            sync_piece_bytes_max: SYNC_PIECE_BYTES_MAX,
            queue_ops_max: QUEUE_OPS_MAX,
            clients_max: service::CLIENTS_MAX,
            flaw: None,
        }
    }

    /// How old the answer echoed in a ping may be. A ping with an older one was delayed in the network.
    pub(crate) fn echo_age_max(&self) -> Duration {
        self.dead_after() * ECHO_AGE_SILENCES
    }

    /// How long a server may be silent until it is considered dead.
    pub fn dead_after(&self) -> Duration {
        self.ping_interval * self.dead_after_pings
    }

    pub(crate) fn has(&self, flaw: Flaw) -> bool {
        self.flaw == Some(flaw)
    }
}

impl Node {
    /// The newest view that this node knows.
    pub fn view(&self) -> Option<&View> {
        match self {
            Self::ViewService(service) => service.view(),
            Self::Server(server) => server.view(),
            Self::Halted => None,
        }
    }

    /// The state of this node, if it is a server with the complete state.
    pub fn machine(&self) -> Option<&Machine<KeyValue>> {
        match self {
            Self::Server(server) => server.machine(),
            Self::ViewService(_) | Self::Halted => None,
        }
    }

    fn has_flaw(&self) -> bool {
        match self {
            Self::ViewService(service) => service.config().flaw.is_some(),
            Self::Server(server) => server.config().flaw.is_some(),
            Self::Halted => true,
        }
    }

    fn on_input(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        match self {
            Self::ViewService(service) => service.step(now, input, out),
            Self::Server(server) => server.step(input, out),
            Self::Halted => (),
        }
    }
}

impl Replica for Node {
    type Config = Config;
    type Message = Message;
    type Request = Request;
    type Response = Response;
    type Timer = Timer;
    type Record = Record;
    type Event = Event;

    fn recover(config: &Config, boot: Boot, records: Vec<Record>) -> Self {
        if boot.node == config.service {
            Self::ViewService(Box::new(ViewService::recover(
                config,
                boot,
                Self::filter_records(config, records),
            )))
        } else {
            Self::Server(Box::new(Server::new(config, boot)))
        }
    }

    fn step(&mut self, now: Time, input: Input<Self>, out: &mut Outbox<Self>) {
        if self.has_flaw() {
            crate::flawed::step(self, input, out, |node, input, out| node.on_input(now, input, out));
        } else {
            self.on_input(now, input, out);
        }
    }
}
