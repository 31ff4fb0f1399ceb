//! Viewstamped Replication: a group of 2f + 1 replicas agrees on a log of commands and continues to work while f of them are down.
//!
//! After Liskov and Cowling, *Viewstamped Replication Revisited* (MIT-CSAIL-TR-2012-021), corrected where the published protocol is wrong.
//! In each [`View`] one replica is primary. It appends every command to its log and sends it to the backups. When f backups also have it in
//! their logs, the primary executes it and answers. When the backups no longer hear the primary, the group changes to the next view, whose
//! primary takes over the log.
//!
//! `systems/docs/vr.md` describes the whole protocol. The modules: [`view`] (which replica is primary), [`log`],
//! [`Node`] (a replica; `node/` has one file for each phase of the protocol), [`message`] (messages and records), [`event`] and
//! [`Observer`] (what is visible from outside), [`Reads`], [`Flaw`], [`Reconfiguration`] (changes the members). [`replication::group`] has the
//! messages of clients.
//!
//! The parts of a replica, each with its own data: `store` (everything durable), `primary`, `backup`, `suspicion` (votes for the next view),
//! `election` (the choice of its log), `recovering`, `catch_up` (state transfer), `handover` (to new members), `lease`.
//!
//! Differences from the paper, and the reasons:
//! * **The view, the last normal view and the log are durable.** Diskless recovery as published loses acknowledged operations: a restarted
//!   replica has forgotten which views it had promised to leave, and supports an old view again while its old promise is still in transit.
//!   Here recovery only finds out which view the others are in ([`Flaw::RecoveryForgetsView`] is the published rule).
//! * **State transfer replaces nothing until all of the new state has arrived.** In the paper, a replica first truncates its log to the
//!   commit number. If it then reports to the next view change, its short log is considered up to date ([`Flaw::StateTransferTruncates`]).
//! * **No replica leaves a view alone.** A replica that does not hear the primary votes for the next view and stays. It leaves when f + 1
//!   replicas vote. So one bad link does not change the view ([`Flaw::NoSvcQuorum`]). The others follow a replica that has left.
//! * **No replica enters an epoch until it has everything that was committed before it.** Until then, a new member answers nothing, and an
//!   old member is still in the old epoch, also on disk, and counts there ([`Flaw::EpochWithoutTransfer`]).
//! * **A primary that hears too few backups stops sending heartbeats.** Otherwise, if a link carried its heartbeats but not the answers,
//!   the group would wait for it forever.
//!
//! Invariants, and the functions that keep them. They are also checked at every change of status (`Node::change_status`):
//! * v' <= v, and v never decreases, also over restarts (`Node::enter`, `Store::install`). Both belong to one epoch (`Node::end_epoch`,
//!   `Node::join`).
//! * A replica in an epoch has everything that was committed before it (the same functions). A view belongs to one epoch, and its quorums
//!   are counted among the members of that epoch (`Node::admits`).
//! * Nothing follows a change of members in the log of an epoch (`Primary::append_batch`).
//! * What a replica confirms is durable (`Store::append`).
//! * Only the part of a log that may be uncommitted is ever replaced, and all of it at once (`Store::install`).
//! * While v' stays the same, the log never gets shorter: its replica has confirmed all of it (`rules::has_passed_start`, `Store::install`).
//! * Commands are executed in the order of the log without gaps, each after it is committed (`Node::commit_through`).
//! * A recovering replica sends no messages that others count (`Node::takes_part`).
//!
//! Limit: a replica that has lost its disk must not be restarted under its old name.

use std::time::Duration;

use replication::node_id::NodeId;
use strum::EnumString;

mod backup;
pub mod beginning;
mod catch_up;
mod checkpoint;
mod election;
pub mod event;
mod fetch;
pub mod flaw;
mod handover;
mod lease;
pub mod log;
pub mod message;
pub mod node;
pub mod observer;
mod primary;
pub mod reads;
mod reconfiguration;
mod recovering;
pub mod request;
mod rules;
mod store;
mod suspicion;
pub mod view;

pub use beginning::Beginning;
pub use event::Event;
pub use flaw::Flaw;
pub use log::{Base, Entry, Log};
pub use message::{Beat, Excerpt, Message, Nonce, Record, Report, Role, Stance};
pub use node::{Node, Timer};
pub use observer::Observer;
pub use reads::Reads;
pub use reconfiguration::Reconfiguration;
pub use request::{Operation, Request};
pub use view::View;

/// Interval between heartbeats of a primary, and between the checks of a backup whether they arrive.
pub const BEAT_INTERVAL: Duration = Duration::from_millis(50);
/// Number of missed heartbeats after which a backup votes for the next view.
pub const SUSPECT_AFTER_BEATS: u32 = 10;
/// How old the echo in a heartbeat may be, in multiples of the time after which a backup votes for the next view. Leaves room for slow
/// links.
pub const ECHO_AGE_SILENCES: u32 = 4;
/// A replica waits twice as long for each further view that does not begin. Maximum number of doublings.
pub const TIMEOUT_DOUBLINGS_MAX: u32 = 4;
/// Maximum number of commands that a primary has accepted and not yet committed. Beyond it clients are told that it is busy.
pub const COMMANDS_MAX: usize = 1024;
/// Maximum number of commands in one batch.
pub const BATCH_OPS_MAX: usize = 128;
/// Maximum size of the entries in one message or record, in bytes, unless a single entry is larger.
pub const ENTRIES_BYTES_MAX: usize = 256 << 10;
/// Maximum size of a piece of a snapshot in one message or record, in bytes.
pub const PIECE_BYTES_MAX: usize = 256 << 10;
/// Number of commands after which a snapshot is taken, at the earliest.
pub const CHECKPOINT_OPS: usize = 4096;
/// Size of the entries after which a snapshot is taken although there were fewer commands, in bytes.
pub const CHECKPOINT_BYTES: usize = 64 << 20;
/// Maximum size of the log that is kept before a snapshot, in bytes, for replicas that lack only a little.
pub const KEPT_BYTES_MAX: usize = 16 << 20;
/// How long a backup that has received a heartbeat stays in its view, if reads use leases. Shorter than the silence after which it would
/// leave.
pub const LEASE: Duration = Duration::from_millis(400);
/// The share of a lease that a primary relies on, in percent. The rest allows for clocks that run at different rates.
pub const LEASE_TRUSTED_PERCENT: u32 = 80;

/// Maximum number of members that a group can be changed to have.
pub const MEMBERS_MAX: usize = 15;

/// The configuration of every replica of a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    /// The members of the first epoch.
    pub members: Vec<NodeId>,
    /// Other nodes that may become members later.
    pub reserve: Vec<NodeId>,
    pub beat_interval: Duration,
    /// Number of missed heartbeats after which a backup votes for the next view; at least 1.
    pub suspect_after_beats: u32,
    pub batching: Batching,
    pub reads: Reads,
    /// Maximum size of a piece of a snapshot in one message, in bytes; at least 1.
    pub piece_bytes_max: usize,
    /// Maximum size of the entries in one message, in bytes.
    pub entries_bytes_max: usize,
    /// Number of commands after which a snapshot is taken, at the earliest; at least 1. As many are kept before it.
    pub checkpoint_ops: usize,
    /// The flaw to inject, if any.
    pub flaw: Option<Flaw>,
}

/// Whether commands are sent in batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum Batching {
    /// Each command is appended and sent as it comes.
    Off,
    /// While some commands are in transit to the backups, new ones wait, and are then sent together.
    On,
}

impl Config {
    /// A group of `members` with the default times and limits, without a bug.
    pub const fn new(members: Vec<NodeId>) -> Self {
        Self {
            members,
            reserve: Vec::new(),
            beat_interval: BEAT_INTERVAL,
            suspect_after_beats: SUSPECT_AFTER_BEATS,
            batching: Batching::On,
            reads: Reads::ThroughLog,
            piece_bytes_max: PIECE_BYTES_MAX,
            entries_bytes_max: ENTRIES_BYTES_MAX,
            checkpoint_ops: CHECKPOINT_OPS,
            flaw: None,
        }
    }

    /// How long a primary may be silent before a backup votes for the next view.
    pub fn suspect_after(&self) -> Duration {
        self.beat_interval * self.suspect_after_beats
    }

    pub(crate) fn is_configured(&self, node: NodeId) -> bool {
        self.members.contains(&node) || self.reserve.contains(&node)
    }

    /// Whether this group follows the protocol.
    pub(crate) const fn is_correct(&self) -> bool {
        self.flaw.is_none()
    }

    pub(crate) fn has(&self, flaw: Flaw) -> bool {
        self.flaw == Some(flaw)
    }
}
