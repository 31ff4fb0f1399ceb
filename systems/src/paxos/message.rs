//! The messages between nodes, the values in the log, and the records on disk.

use replication::codec;
use replication::group::Command;
use replication::service::digest::Digest;
use replication::service::kv::Op;
use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantNames};

use crate::paxos::acceptor::{Entry, Proposable};
use crate::paxos::ballot::{Ballot, Round};
use crate::slot::Slot;
use crate::state_transfer::Piece;
pub use crate::state_transfer::Wanted;

/// A message between nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, VariantNames)]
pub enum Message {
    /// Any node to all: the sender is in this round now. From a leader, it means that the leader's turn has ended.
    NewRound { round: Round },
    /// A follower to all: it is in this round and misses its leader. May the next round begin?
    Suspect { round: Round },
    /// The answer to `Suspect`: the sender misses the leader of this round, too.
    Agree { round: Round },
    /// A new leader to all (phase 1a): promise to accept nothing below this ballot, and report what you accepted.
    Prepare {
        ballot: Ballot,
        /// The first slot to report. The first request names slot 0, later ones ask for the next part.
        from: Slot,
    },
    /// The answer to `Prepare`, sent once the promise is durable (phase 1b).
    Promise(Promise),
    /// A leader to all (phase 2a): accept these values.
    Accept(Proposal),
    /// The answer to `Accept`, sent once the values are durable (phase 2b).
    Accepted { ballot: Ballot, first: Slot, count: u64 },
    /// A leader to all: it is alive, and the log is decided this far.
    Heartbeat(Heartbeat),
    /// The answer to a heartbeat.
    HeartbeatAck { ballot: Ballot, beat: Beat },
    /// The sender is in a later round and refuses this ballot.
    Nack { ballot: Ballot, round: Round },
    /// A leader to all: do you still follow me? It needs the answers for reads that arrived before.
    Confirm { ballot: Ballot, question: Question },
    /// The answer to `Confirm`: the sender had promised no later ballot when the question arrived.
    Confirmed { ballot: Ballot, question: Question },
    /// A node that lags asks for decided values.
    Fetch {
        /// The first missing slot.
        from: Slot,
        wanted: Wanted,
    },
    /// The answer to `Fetch`.
    Chosen {
        first: Slot,
        /// The values of consecutive slots, each with a ballot at which it was accepted.
        entries: Vec<Entry<Value>>,
        /// The sender's log is decided through this slot.
        committed: Slot,
    },
    /// The answer to `Fetch` when the values are no longer kept: a piece of a snapshot.
    Snapshot {
        /// The last slot applied in the snapshot.
        through: Slot,
        piece: Piece,
    },
}

/// One part of a promise: values that its sender accepted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promise {
    pub ballot: Ballot,
    /// The first slot that this part reports.
    pub from: Slot,
    /// The sender's log is decided through this slot. Decided values can be fetched and are not listed.
    pub committed: Slot,
    /// The accepted values in later slots, in order, each with its ballot.
    pub entries: Vec<Placed>,
    /// Where the next part begins; `None` after the last one.
    pub next: Option<Slot>,
}

/// Values for consecutive slots.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal {
    pub ballot: Ballot,
    pub first: Slot,
    pub values: Vec<Value>,
    /// The leader's log is decided through this slot.
    pub committed: Slot,
}

/// A leader's heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heartbeat {
    pub ballot: Ballot,
    pub phase: Phase,
    pub beat: Beat,
    /// The leader's log is decided through this slot. A follower may commit only what it accepted at this same ballot.
    pub committed: Slot,
}

/// The phase of a leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// Phase 1: it collects promises.
    Preparing,
    /// Phase 2: it proposes values.
    Leading,
}

/// Number of a heartbeat in its ballot or view, from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Beat(pub u64);

/// Number of a `Confirm` question in its ballot, from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Question(pub u64);

/// The content of a slot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Value {
    /// No command: the promises of a quorum proved that no other value can have been chosen there.
    Noop,
    /// A client's command. A retry keeps its number, and may get a second slot.
    Command(Command<Op>),
}

/// An entry and its slot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placed {
    pub slot: Slot,
    pub entry: Entry<Value>,
}

/// A record that a node makes durable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Record {
    /// From now on, it accepts nothing below this ballot.
    Promised(Ballot),
    /// It accepted these values in consecutive slots. This is also a promise.
    Accepted {
        ballot: Ballot,
        first: Slot,
        values: Vec<Value>,
        /// Its own log was decided through this slot at that time.
        committed: Slot,
    },
    /// It learned that these were chosen in consecutive slots.
    Learned {
        first: Slot,
        /// The values, with the ballots that were sent with them.
        entries: Vec<Entry<Value>>,
    },
    /// A piece of a snapshot. The pieces of one snapshot follow each other.
    Snapshot {
        /// The last slot applied in the snapshot.
        through: Slot,
        piece: Piece,
    },
}

/// The timers of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// A follower has heard nothing from its leader for too long.
    LeaderSilent,
    /// A leader's next heartbeat is due.
    Heartbeat,
    /// A leader proposes all commands that have arrived since the last time, and asks for confirmation of the reads among them.
    Flush,
}

impl Beat {
    /// Number of heartbeats from `earlier` to this one; zero if this one is earlier.
    pub const fn since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0)
    }

    /// The next heartbeat.
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

impl Question {
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

impl Value {
    /// The client's command; `None` for a no-op.
    pub const fn command(&self) -> Option<&Command<Op>> {
        match self {
            Self::Noop => None,
            Self::Command(command) => Some(command),
        }
    }

    /// The digest that identifies it in event logs.
    pub fn digest(&self) -> Digest {
        Digest::of(&codec::payload(self))
    }
}

impl Proposable for Value {
    fn bytes(&self) -> usize {
        VALUE_OVERHEAD + self.command().map_or(0, |command| command.op.bytes())
    }
}

/// Approximate size of a value without its operation, in bytes.
const VALUE_OVERHEAD: usize = 64;
