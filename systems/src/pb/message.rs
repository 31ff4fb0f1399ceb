//! Messages between view service, servers and clients, and the records of the view service.

use replication::replica::Incarnation;
use replication::service::client_table::RequestNumber;
use replication::service::kv::{Answer, Op};
use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantNames};

use crate::pb::view::{View, ViewNumber};
use crate::slot::Slot;
use crate::state_transfer::{Piece, Received};

pub use replication::group::{Command, Refusal};

/// A message between nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, VariantNames)]
pub enum Message {
    /// Server to view service: the server is alive.
    Ping {
        incarnation: Incarnation,
        /// The last view that it has acknowledged; [`ViewNumber::NONE`] after a restart. From a primary this means that its backup, if
        /// there is one, has the complete state.
        acknowledged: ViewNumber,
        /// The last answer that this incarnation received. A ping without a recent echo does not count as proof of liveness, because it may
        /// have been delayed for long.
        echo: Option<Stamp>,
    },
    /// View service to server: the newest view. Answers a ping.
    Newest {
        /// The incarnation whose ping is answered.
        incarnation: Incarnation,
        view: Option<View>,
        stamp: Stamp,
    },
    /// Primary to backup: a piece of the state that the backup of this view needs. An empty piece asks how much has arrived.
    Sync(SyncPiece),
    /// Backup to primary: this much has arrived; asks for the next piece.
    SyncProgress { view: ViewNumber, received: Received },
    /// Backup to primary: the sender has the complete state and is the backup of this view.
    Synchronised { view: ViewNumber },
    /// Primary to backup: execute these commands, in this order. An empty list asks how far the backup is.
    Forward { view: ViewNumber, first: Slot, commands: Vec<Command<Op>> },
    /// Backup to primary: all commands through this position are executed.
    Executed { view: ViewNumber, through: Slot },
    /// Backup to primary: the sender is not the backup of that view, and has done nothing.
    Refused {
        view: ViewNumber,
        /// The newest view that the sender knows. It tells an old primary that it was replaced.
        newest: Option<View>,
    },
}

/// Identifies an answer of the view service. Later answers of the same incarnation have larger numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Stamp {
    pub service: Incarnation,
    /// The time of the answer, in nanoseconds for which this incarnation has run; different for each answer.
    pub at_ns: u64,
}

/// A piece of the initial state of a backup: store and client table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncPiece {
    /// The view, in case the backup does not know it yet.
    pub view: View,
    pub piece: Piece,
}

/// A client's request to a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// To the view service: which is the newest view?
    View,
    /// To the primary: execute this operation.
    Do { request: RequestNumber, op: Op },
}

/// A node's response to a client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Response {
    /// The newest view, if there is one.
    View(Option<View>),
    /// The operation has taken effect. This is final.
    Done { request: RequestNumber, answer: Answer },
    /// This copy of the request was refused.
    Refused { request: RequestNumber, refusal: Refusal },
}

/// The records of the view service. Servers keep nothing on disk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Record {
    /// The newest view.
    Announced(View),
    /// The primary of the newest view has acknowledged it.
    Acknowledged(ViewNumber),
}

/// The timers of both kinds of nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// At a server: the next ping is due.
    Ping,
    /// At a primary: the backup has not answered in time.
    Resend,
    /// At the view service: it must read its clock.
    Check,
}
