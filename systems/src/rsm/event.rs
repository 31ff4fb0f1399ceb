//! The events in a node's event log. The logs alone show which views were decided, which node was primary, and whether all members executed
//! the same.

use replication::group::CommandId;
use replication::node_id::NodeId;
use replication::replica::Incarnation;
use replication::service::{Digest, Outcome};
use serde::{Deserialize, Serialize};

use crate::paxos::Ballot;
use crate::rsm::state::StateId;
use crate::rsm::view::{View, ViewNumber, Viewstamp};

/// An event at a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum Event {
    /// The node started, with what it found on disk.
    Started {
        node: NodeId,
        incarnation: Incarnation,
        /// The last view it knows.
        view: View,
        /// The last view in which it was in sync.
        synced: ViewNumber,
        state: StateId,
    },
    /// It accepts no next view below this ballot from now on, durably.
    Promised { view: ViewNumber, ballot: Ballot },
    /// It proposes this as the next view.
    Proposed { ballot: Ballot, next: View },
    /// It accepted this as the next view, durably.
    Accepted { ballot: Ballot, next: View },
    /// It knows that this view was decided, and its view change begins.
    Installed { view: View },
    /// A backup is in sync: it has the state in which its primary begins the view.
    Synced { view: ViewNumber, state: StateId },
    /// A primary serves clients: all members are in sync, and the view change is over.
    Serving {
        view: ViewNumber,
        /// The state in which it begins, which all members have.
        state: StateId,
    },
    /// It executed a command.
    Executed {
        /// The position of the command; number 0 when it was fetched and not forwarded in this view.
        stamp: Viewstamp,
        role: Role,
        command: CommandId,
        /// The digest of the command.
        value: Digest,
        outcome: Outcome,
        state: StateId,
    },
    /// It replaced its state by that of the primary.
    Replaced { from: NodeId, state: StateId },
    /// It replaced its records on disk by a snapshot.
    Compacted { state: StateId },
    /// It ignored a message.
    Ignored { from: NodeId, reason: Reason },
    /// The node has stopped for good: its disk holds a damaged snapshot, or it has a flaw.
    Halted { why: String },
}

/// The role in which a node executed a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// The primary, after all backups had executed it: clients may see the result.
    Primary,
    /// Any node before that. The command can still be lost, and no client sees its result.
    Backup,
}

/// Why a message was ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// The sender is not a node of this cluster, or its role does not allow this message.
    Stranger,
    /// The receiver has another role.
    OtherRole,
    /// Requests before it are missing.
    Gap,
    /// It holds a damaged snapshot.
    Malformed,
}
