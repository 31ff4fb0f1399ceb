//! A replicated state machine whose views are agreed upon with Paxos, after yfs lab 7. `systems/docs/rsm.md` describes the protocol,
//! and the scripts in `testdata/rsm` show it.
//!
//! Three layers, each without input or output of its own, and the node that connects them:
//! * `agreement`: with Paxos the members of a view agree on the next one.
//! * `failure_detector`: notices from heartbeats that a member is gone.
//! * `state`: the service, and what another node needs to get to the same state.
//! * [`node`]: the primary numbers and forwards requests, backups execute them in order, and only then the primary executes and answers.
//!
//! Invariants, and where each is kept:
//! * A view is decided by a majority of the view before (`Agreement::on_accepted`), and differs from it by one member at most
//!   (`Node::wanted_members`).
//! * The primary of a view has executed every request that was answered before (`agreement::next_primary`).
//! * A client is answered after all members of the view have executed its request, durably (`Node::execute_forwarded`).
//! * In a new view clients are served after all members have the state of the primary (`Node::serve_when_in_sync`).

use std::time::Duration;

use replication::node_id::NodeId;

use crate::state_transfer::{Fetching, Pace};

mod agreement;
pub mod client;
pub mod event;
mod failure_detector;
pub mod flaw;
pub mod message;
pub mod node;
pub mod observer;
mod rules;
mod state;
pub mod view;

pub use client::Client;
pub use event::{Event, Reason, Role};
pub use flaw::Flaw;
pub use message::{Beat, Message, Record, Timer};
pub use node::Node;
pub use observer::Observer;
pub use state::StateId;
pub use view::{View, ViewNumber, Viewstamp};

/// How long a member may be silent before the others propose a view without it.
pub const FAILURE_TIMEOUT: Duration = Duration::from_millis(300);
/// How long a member may answer heartbeats and make no progress with its work before the others propose a view without it.
pub const STALL_AFTER: Duration = Duration::from_millis(1_200);
/// Interval between heartbeats of the primary, and between the checks of each node whether another one is gone.
pub const BEAT_INTERVAL: Duration = Duration::from_millis(50);
/// How long to wait before a request for state is repeated. The time doubles with each repetition, up to `FAILURE_TIMEOUT`.
pub const RESEND_AFTER: Duration = Duration::from_millis(150);
/// Maximum number of requests that are forwarded but not yet executed by all members.
pub const WINDOW_OPS: usize = 1024;
/// Maximum number of requests in one message.
pub const BATCH_OPS_MAX: usize = 256;
/// Maximum size of the requests in one message, in bytes, unless a single request is longer.
pub const BATCH_BYTES_MAX: usize = 256 << 10;
/// Maximum number of requests that wait at the primary; further clients are told that it is busy.
pub const QUEUE_OPS_MAX: usize = 4096;
/// A node can join when it lacks at most this many commands.
pub const JOIN_LAG_MAX: usize = 1024;
/// Maximum size of the executed commands in memory, for nodes that lag a little, and on disk before a snapshot replaces them; more if the
/// snapshot is longer. In bytes.
pub const KEPT_BYTES_MAX: usize = 4 << 20;
/// While a node fetches a snapshot, the primary keeps this many times more commands, because a snapshot is useful only with all commands
/// after it.
pub const KEPT_WHILE_SENDING: usize = 16;
/// Size of the first part that a lagging node asks for, in bytes. It doubles with each answer.
pub const FIRST_PAGE_BYTES: usize = 16 << 10;
/// Maximum size of the fetched commands in one message, in bytes, unless a single command is longer.
pub const PAGE_BYTES_MAX: usize = 256 << 10;
/// Maximum size of a piece of a snapshot in one message, in bytes.
pub const PIECE_BYTES_MAX: usize = 256 << 10;
/// Maximum size of a piece of a snapshot in one record, in bytes.
pub const SNAPSHOT_RECORD_BYTES_MAX: usize = 4 << 20;

/// The configuration of every node of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// All nodes, the same at every node. The first one founds the cluster, and the others join it.
    pub nodes: Vec<NodeId>,
    /// How long a member may be silent.
    pub failure_timeout: Duration,
    /// How long a member may make no progress.
    pub stall_after: Duration,
    /// How often the primary sends heartbeats; well below the timeout.
    pub beat_interval: Duration,
    /// How long to wait before a request for state is repeated.
    pub resend_after: Duration,
    /// Maximum size of the executed commands that are kept, in bytes.
    pub kept_bytes_max: usize,
    /// Maximum size of the fetched commands in one message, in bytes.
    pub page_bytes_max: usize,
    /// Maximum size of a piece of a snapshot in one message, in bytes; at least 1.
    pub piece_bytes_max: usize,
    /// The flaw to inject, if any.
    pub flaw: Option<Flaw>,
}

impl Config {
    /// The default times and limits, without a bug.
    pub const fn new(nodes: Vec<NodeId>) -> Self {
        Self {
            nodes,
            failure_timeout: FAILURE_TIMEOUT,
            stall_after: STALL_AFTER,
            beat_interval: BEAT_INTERVAL,
            resend_after: RESEND_AFTER,
            kept_bytes_max: KEPT_BYTES_MAX,
            page_bytes_max: PAGE_BYTES_MAX,
            piece_bytes_max: PIECE_BYTES_MAX,
            flaw: None,
        }
    }

    /// A transfer of state that begins now.
    pub(crate) fn fetching(&self) -> Fetching {
        let wait = self.resend_after;
        let wait_max = self.failure_timeout.max(self.resend_after);
        let bytes_max = self.page_bytes_max;
        Fetching::new(Pace { wait, wait_max, bytes: FIRST_PAGE_BYTES.min(bytes_max), bytes_max })
    }

    pub(crate) fn has(&self, flaw: Flaw) -> bool {
        self.flaw == Some(flaw)
    }
}
