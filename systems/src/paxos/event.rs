//! The events in a node's event log. From the logs alone it can be derived which values were chosen by which quorum, without relying on the
//! conclusions of any node.
//!
//! How the oracles use them: *Accepted* events are written after the acceptance is durable and before any other node hears of it. A value
//! is **chosen** in a slot as soon as a majority of distinct nodes has accepted it at one ballot; [`Event::Applied`] at any node must name
//! a value that was already chosen in that slot. *Promised* events limit the ballots at which a node may accept afterwards, also after
//! restarts. Of the leader's events, only [`Event::Proposed`] counts (only one incarnation of one node writes it for each ballot); the
//! others are the leader's own view.

use replication::node_id::NodeId;
use replication::replica::Incarnation;
use replication::service::Outcome;
use replication::service::digest::Digest;
use serde::{Deserialize, Serialize};

use crate::paxos::ballot::{Ballot, Round};
use crate::slot::Slot;

pub use replication::group::CommandId;

/// An event at a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum Event {
    /// The node started with the state on its disk. `promised` is never below any promise of an earlier incarnation.
    Started {
        node: NodeId,
        incarnation: Incarnation,
        /// Its highest promised ballot, if any.
        promised: Option<Ballot>,
        /// The log is decided and applied through this slot. An earlier incarnation may have been further.
        committed: Slot,
        /// Digest of everything applied so far.
        digest: Digest,
    },
    /// It misses its leader, and agrees that this round begins.
    Suspected { round: Round },
    /// It entered a later round.
    Rotated { round: Round, leader: NodeId, cause: Cause },
    /// From now on, it accepts nothing below this ballot, durably. The ballot only rises, also over restarts.
    Promised {
        ballot: Ballot,
        /// Its log is decided through this slot.
        committed: Slot,
    },
    /// Leader: it asks for promises.
    Preparing { ballot: Ballot },
    /// Leader: a quorum has promised. It proposes the reported values again, and leads.
    TookOver {
        ballot: Ballot,
        /// The nodes whose promises it counted, including its own.
        quorum: Vec<NodeId>,
        /// Its log was decided through this slot.
        committed: Slot,
        /// The last slot in which it proposes a reported value or a no-op.
        imposed: Slot,
    },
    /// Leader: it proposes these values in consecutive slots. A ballot has one value in each slot.
    Proposed { ballot: Ballot, first: Slot, values: Vec<Digest> },
    /// It accepted these values in consecutive slots, durably. The ballot is not below its promise.
    Accepted { ballot: Ballot, first: Slot, values: Vec<Digest> },
    /// It learned from another node that these values were chosen in consecutive slots. Durable, but not an acceptance.
    Learned { from: NodeId, first: Slot, values: Vec<Digest> },
    /// It applied a decided slot. The slots of one incarnation are consecutive, except for snapshots.
    Applied {
        slot: Slot,
        value: Digest,
        /// The ballot of the applied entry: one at which the value was accepted by some node, not always the one at which it was chosen.
        ballot: Ballot,
        role: Role,
        /// The command; `None` for a no-op.
        command: Option<CommandId>,
        /// The result; `None` for a no-op.
        outcome: Option<Outcome>,
        /// Digest of everything applied so far, including this slot and the answers.
        digest: Digest,
    },
    /// Leader: a read arrived. Its answer must reflect everything that was answered before this moment.
    ReadAsked { command: CommandId },
    /// Leader: it answered a read from its own state, without a slot.
    ReadAnswered {
        command: CommandId,
        /// The last slot it has applied.
        after: Slot,
    },
    /// It replaced its state by a snapshot of another node.
    Installed {
        from: NodeId,
        /// The last slot applied in the snapshot.
        through: Slot,
        /// Digest of everything applied in the snapshot.
        digest: Digest,
    },
    /// It wrote a snapshot and dropped slots before it.
    Compacted {
        /// The last slot applied in the snapshot.
        through: Slot,
        /// The last slot whose value is no longer kept in memory.
        forgotten: Slot,
        /// Number of slots in memory now.
        kept: u64,
        /// Their approximate size in bytes.
        kept_bytes: u64,
    },
    /// Leader: its turn has ended.
    SteppedDown { ballot: Ballot, cause: Cause },
    /// It ignored a message.
    Ignored { from: NodeId, reason: Reason },
    /// The node has stopped for good: its disk is damaged, or it has a flaw.
    Halted { why: String },
}

/// Why a round began or ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// A quorum misses the leader.
    Timeout,
    /// Another node is in a later round.
    Larger,
    /// The leader got no answers from a quorum, or made no progress in phase 1, for too long.
    NoQuorum,
    /// The leader's turn has ended.
    TurnOver,
    /// The node lacks more than others still keep value by value. One that has everything leads sooner.
    Behind,
}

/// The role in which a node applied a slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// The leader, which answers the client.
    Leader,
    /// Any other node.
    Follower,
}

/// Why a message was ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// The sender is not a member of the cluster, or may not send such a message.
    Stranger,
    /// It belongs to a ballot or a round that has ended.
    OldBallot,
    /// The current leader is alive, so no other node may lead.
    LeaderHeard,
    /// The receiver is in another phase.
    OtherStage,
    /// It is for slots too far beyond the decided ones.
    TooFarAhead,
    /// It contradicts itself, a limit, or an earlier message.
    Malformed,
}
