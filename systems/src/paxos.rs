//! A log replicated with Multi-Paxos, whose nodes take turns as leaders.
//!
//! `systems/docs/paxos.md` describes the protocol, and the scripts in `testdata/paxos` show it. The modules: [`message`]; [`acceptor`];
//! `log` (one node's log and state machine); `leader` (phases 1 and 2); `node` (follower's part and round numbers); `catch_up` (fetches
//! decided values); [`event`] and [`Observer`]; [`instances`] (the log without clients); [`Flaw`].
//!
//! Invariants, and the functions that keep them:
//! * A node follows no ballot below its promise, and a promise is durable before it is given (`Node::follow`, `Log::promise`).
//! * What a node accepts is durable before it answers (`Log::accept`).
//! * Only one incarnation of one node uses a ballot (`Node::lead`).
//! * A node leaves a round because its leader is silent only if a quorum misses that leader, too (`Node::count_agreement`).
//! * A leader proposes in a slot the value of the highest ballot that the promises of a quorum report, and a new value only where they
//!   report none (`Preparing::impose`).
//! * A leader commits a slot when a quorum of distinct nodes has accepted its value at the leader's ballot (`Proposing::commit`). Another
//!   node commits it if it accepted the value at that same ballot, or when it learns the chosen value (`Log::follow`, `Log::learn`).
//! * Slots are applied in order; a hole is filled, never skipped (`Log::commit`).
//! * A read without a slot is answered after a quorum has confirmed the leader, and after everything from earlier ballots is applied
//!   (`leader::confirming`).
//!
//! Members are fixed, and a node that lost its disk must not come back under its name.

use std::time::Duration;

use replication::node_id::NodeId;

pub mod acceptor;
pub mod ballot;
mod catch_up;
pub mod event;
pub mod flaw;
pub mod instances;
mod leader;
mod log;
pub mod message;
pub mod node;
pub mod observer;
pub mod reads;
mod rotation;
mod rules;

pub use acceptor::{Acceptor, Entry, Proposable};
pub use ballot::{Ballot, Round};
pub use event::{Cause, CommandId, Event, Reason, Role};
pub use flaw::Flaw;
pub use message::{
    Beat, Heartbeat, Message, Phase, Placed, Promise, Proposal, Question, Record, Timer, Value,
};
pub use node::Node;
pub use observer::Observer;
pub use reads::Reads;

/// Minimum time that a follower waits for its leader.
pub const ELECTION_TIMEOUT: Duration = Duration::from_millis(250);
/// Maximum time after many rounds without a leader; up to half as much is added at random.
pub const ELECTION_TIMEOUT_MAX: Duration = Duration::from_secs(1);
/// How often a leader sends a heartbeat.
pub const BEAT_INTERVAL: Duration = Duration::from_millis(50);
/// How long to wait before the first repetition of a request.
pub const RESEND_AFTER: Duration = Duration::from_millis(150);
/// Maximum number of slots in flight.
pub const WINDOW_SLOTS: usize = 1024;
/// Maximum size of the values in flight, in bytes, unless a single value is longer.
pub const WINDOW_BYTES: usize = 4 << 20;
/// Maximum number of slots in one proposal.
pub const BATCH_SLOTS_MAX: usize = 256;
/// Maximum size of one proposal, in bytes, unless a single value is longer.
pub const BATCH_BYTES_MAX: usize = 256 << 10;
/// How far beyond the decided slots a node accepts values, in slots; at least the window.
pub const AHEAD_SLOTS_MAX: usize = 4096;
/// The same in bytes.
pub const AHEAD_BYTES_MAX: usize = 32 << 20;
/// Maximum size of the decided values in memory, in bytes, before a snapshot replaces them; more if the snapshot is longer.
pub const KEPT_BYTES_MAX: usize = 4 << 20;
/// Maximum size of one part of a promise or of fetched values, in bytes, unless a single value is longer.
pub const PAGE_BYTES_MAX: usize = 256 << 10;
/// Size of the first part that a lagging node asks for, in bytes. It doubles with each answer. A long message would block a slow link.
pub const FIRST_PAGE_BYTES: usize = 4 << 10;
/// Size of the first piece of a snapshot, in bytes. A node that would lead learns from it that it needs a snapshot, and lets the sender lead,
/// whose next messages would wait for a long piece.
pub const FIRST_PIECE_BYTES: usize = 64;
/// Maximum size of a piece of a snapshot in one message, in bytes.
pub const PIECE_BYTES_MAX: usize = 256 << 10;
/// Maximum size of a piece of a snapshot in one record, in bytes.
pub const SNAPSHOT_RECORD_BYTES_MAX: usize = 4 << 20;
/// Maximum number of operations that wait at a leader. Further clients get the answer that it is busy.
pub const QUEUE_OPS_MAX: usize = 4096;
/// Maximum size of the operations that wait at a leader, in bytes.
pub const QUEUE_BYTES_MAX: usize = 16 << 20;

/// The configuration of every node of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// All nodes in the order of their turns, the same at every node; at least one.
    pub members: Vec<NodeId>,
    /// Minimum time that a follower waits for its leader.
    pub election_timeout: Duration,
    /// Maximum time after many rounds without a leader.
    pub election_timeout_max: Duration,
    /// How often a leader sends a heartbeat; well below the timeout.
    pub beat_interval: Duration,
    /// How long to wait before the first repetition of a request.
    pub resend_after: Duration,
    /// How long each leader leads. `None`: for as long as it can.
    pub turn: Option<Turn>,
    /// Maximum size of the decided values in memory, in bytes, before a snapshot replaces them.
    pub kept_bytes_max: usize,
    /// Maximum size of one part of an answer, in bytes; at least 1.
    pub page_bytes_max: usize,
    /// Maximum size of a piece of a snapshot, in bytes; at least 1.
    pub piece_bytes_max: usize,
    pub reads: Reads,
    /// Whether a node asks a quorum before it begins another round. Without that, one node that hears nothing ends every turn.
    pub pre_vote: bool,
    /// The flaw to inject, if any.
    pub flaw: Option<Flaw>,
}

/// The length of a leader's turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Turn {
    /// After this time, the next node leads.
    pub lasts: Duration,
    /// Maximum number of its own commands that it proposes in this time.
    pub commands_max: u64,
}

impl Config {
    /// The default times and limits, without a bug.
    pub fn new(members: Vec<NodeId>) -> Self {
        Self {
            members,
            election_timeout: ELECTION_TIMEOUT,
            election_timeout_max: ELECTION_TIMEOUT_MAX,
            beat_interval: BEAT_INTERVAL,
            resend_after: RESEND_AFTER,
            turn: None,
            kept_bytes_max: KEPT_BYTES_MAX,
            page_bytes_max: PAGE_BYTES_MAX,
            piece_bytes_max: PIECE_BYTES_MAX,
            reads: Reads::ThroughLog,
            pre_vote: true,
            flaw: None,
        }
    }

    /// The number of distinct nodes that decide: more than half, so that any two quorums share a node.
    pub fn quorum(&self) -> usize {
        rules::quorum(self)
    }

    /// For how long after a message of its leader a node ignores other candidates; a little less than the election timeout of any node.
    pub(crate) fn leader_protection(&self) -> Duration {
        self.election_timeout * 3 / 4
    }

    /// How long a leader continues without a quorum, or without progress in phase 1.
    pub(crate) fn step_down_timeout(&self) -> Duration {
        self.election_timeout * 2
    }

    /// After this many heartbeats without a commit, a leader with waiting requests ends its turn: 1 s with the default times.
    pub(crate) fn stall_beats(&self) -> u64 {
        (self.election_timeout.as_nanos() * 4 / self.beat_interval.as_nanos().max(1)) as u64
    }

    /// All nodes but `me`.
    pub(crate) fn others(&self, me: NodeId) -> impl Iterator<Item = NodeId> {
        self.members.iter().copied().filter(move |&member| member != me)
    }

    pub(crate) fn has(&self, flaw: Flaw) -> bool {
        self.flaw == Some(flaw)
    }
}
