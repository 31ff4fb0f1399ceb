//! The events in a node's event log. They are enough to check which server was primary at what time, and that every copy executed the same
//! operations.

use replication::node_id::NodeId;
use replication::replica::{ClientId, Incarnation};
use replication::service::Outcome;
use replication::service::client_table::RequestNumber;
use replication::service::digest::Digest;
use serde::{Deserialize, Serialize};

use crate::pb::view::{Role, View, ViewNumber};
use crate::slot::Slot;

/// An event at a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum Event {
    /// The node started.
    Started { node: NodeId, incarnation: Incarnation },
    /// At the view service: the view it found on disk when it started.
    ViewRecovered { view: View, acknowledgement: Acknowledgement },
    /// At the view service: a new view was decided. It is sent to all servers as soon as it is durable.
    ViewAnnounced { view: View },
    /// At the view service: the primary has acknowledged the newest view, durably.
    ViewAcknowledged { view: ViewNumber },
    /// At the view service: it was paused, and does not count that time as silence of the servers.
    StoodStill { ms: u64 },
    /// At a server: it entered this view.
    ViewInstalled { view: View, role: Role },
    /// At a server: it was named primary but lacks the state, and does not act as primary.
    Unfit { view: ViewNumber },
    /// At a primary: its backup, if the view has one, has the complete state. From now on it executes operations.
    Ready {
        view: ViewNumber,
        /// The digest of the state, over all views.
        digest: Digest,
    },
    /// At a backup: it has the complete state that the primary had when the view began.
    Synchronised {
        view: ViewNumber,
        from: NodeId,
        /// The digest of the store and the client table, as sent.
        snapshot: Digest,
        /// The digest of the state, over all views.
        digest: Digest,
    },
    /// At a server: it executed an operation.
    Executed {
        view: ViewNumber,
        /// The position in the view.
        sequence: Slot,
        role: Role,
        client: ClientId,
        request: RequestNumber,
        outcome: Outcome,
        /// The digest of the state after it, over all views.
        digest: Digest,
    },
    /// A message was ignored.
    Ignored { from: NodeId, reason: Reason },
    /// The node stopped for good without exiting. Only a flaw does that.
    Halted { why: String },
}

/// Whether a view has been acknowledged by its primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Acknowledgement {
    /// Not yet; its backup may lack the data.
    Pending,
    /// Yes; its backup has the complete state.
    Given,
}

/// Why a message was ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// The sender is not in this cluster, or its role does not allow this message.
    Stranger,
    /// It is meant for another kind of node.
    Misdirected,
    /// It belongs to another view than the receiver's.
    OtherView,
    /// It was sent to an earlier incarnation of the receiver.
    OtherLife,
    /// It does not fit the receiver's role or status.
    OtherStage,
    /// It contradicts itself or a limit.
    Malformed,
}
