//! The events in a replica's event log. From the logs alone it can be derived which replica had which entries at what time, and so whether
//! a committed entry really was committed.
//!
//! Events about durable changes are written after the change is durable. So a log may lack the last event of an incarnation, but never
//! contains anything that a restart undoes. Everything through `op` of [`Event::Started`] was durable before that incarnation.

use replication::node_id::NodeId;
use replication::replica::{ClientId, Incarnation};
use replication::service::Outcome;
use replication::service::client_table::RequestNumber;
use replication::service::digest::Digest;
use serde::{Deserialize, Serialize};

use crate::slot::Slot;
use crate::vr::log::Base;
use crate::vr::message::{Nonce, Report, Role};
use crate::vr::view::View;

/// An event at a replica.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum Event {
    /// The replica started with this state on its disk.
    Started {
        node: NodeId,
        incarnation: Incarnation,
        /// v: its view; the first view if it never ran before.
        view: View,
        /// v': the last view in which it was normal.
        log_view: View,
        /// n: the last slot of its log.
        op: Slot,
        /// The digest of its log.
        prefix: Digest,
        /// The last slot of its snapshot. Everything through it is committed.
        snapshot: Slot,
        /// The digest of the state in that slot.
        digest: Digest,
    },
    /// It asks which view the others are in. Until it knows that, or has waited long enough, it takes no part in the protocol.
    Recovering { nonce: Nonce },
    /// Its recovery has ended.
    Recovered {
        view: View,
        by: Recovery,
        /// The attempt that succeeded.
        nonce: Nonce,
    },
    /// It has missed the primary's heartbeats and votes for this view. It stays in its own.
    Suspected { view: View },
    /// It has left its view, and takes part in no view before this one, durably (v = this, v' stays). It is in no view until
    /// [`Event::Normal`].
    ViewEntered { view: View },
    /// It has reported its log to the primary of the next view (DOVIEWCHANGE). Written once for each view.
    Reported { view: View, report: Report },
    /// At the next primary: enough replicas have reported, and this log was chosen.
    LogChosen {
        view: View,
        /// The reports, including its own.
        reports: Vec<(NodeId, Report)>,
        /// The replica whose log was chosen.
        from: NodeId,
    },
    /// It fetches the entries that it lacks in a view. Until they have arrived, its own log and v' stay unchanged.
    Transferring {
        view: View,
        from: NodeId,
        /// It lacks the entries after this slot.
        after: Slot,
    },
    /// It has the log of this view, durably (v = v' = this): `entries` replaced everything after `after`.
    Installed {
        view: View,
        role: Role,
        /// Everything through this slot stayed, or was replaced by a snapshot.
        after: Slot,
        entries: Vec<Logged>,
    },
    /// It is normal in this view (v = v' = this), after [`Event::Installed`] or a restart.
    Normal { view: View, role: Role },
    /// A snapshot of another replica replaced its state; [`Event::Installed`] follows.
    SnapshotInstalled {
        /// The last slot of the snapshot, with the digest of the log up to there.
        base: Base,
        /// The digest of the state in that slot.
        digest: Digest,
    },
    /// It is in a later epoch than the first one, durably, and has everything from before it. Written when it enters the epoch, and again
    /// at every later start.
    EpochBegan {
        /// The view whose log it has.
        view: View,
        members: Vec<NodeId>,
        /// The members of the previous epoch.
        former: Vec<NodeId>,
        /// The last slot of the previous epoch.
        op: Slot,
        /// Digest of the log through that slot.
        prefix: Digest,
    },
    /// It is not a member of its epoch, and takes no part in the protocol.
    Outside {
        /// The view whose log it has.
        view: View,
    },
    /// At a former member: more than half of the new members have entered the epoch, so it no longer needs to help.
    HandedOver {
        /// The view in which the epoch began.
        view: View,
    },
    /// Entries were appended to its log, durably.
    Appended { view: View, after: Slot, entries: Vec<Logged> },
    /// At a backup: it has confirmed everything through this slot to the primary (PREPAREOK). Written only when that is more than before in
    /// this view and incarnation.
    Prepared { view: View, through: Slot },
    /// At a primary: enough replicas have everything through this slot in their logs.
    Committed { view: View, op: Slot },
    /// It executed a command.
    Executed {
        view: View,
        /// The slot of the command.
        op: Slot,
        /// Its role. A primary also answers the client.
        role: Role,
        client: ClientId,
        number: RequestNumber,
        outcome: Outcome,
        /// The digest of the state after it.
        digest: Digest,
    },
    /// At a primary: it answered a read from its own state, without the log.
    ReadLocally {
        view: View,
        /// The last slot that was executed.
        op: Slot,
        client: ClientId,
        number: RequestNumber,
    },
    /// It has taken a snapshot, durably, and dropped the beginning of its log.
    Checkpointed {
        /// The last slot of the snapshot.
        op: Slot,
        /// The digest of the state in that slot.
        digest: Digest,
        /// The log now begins after this slot.
        base: Slot,
    },
    /// At a primary: it has heard too few backups for too long, or committed nothing although commands are waiting. It accepts no commands
    /// until that ends.
    FellSilent { view: View },
    /// A message was ignored.
    Ignored { from: NodeId, reason: Reason },
    /// Its records contradict each other. It has stopped for good.
    Halted { why: String },
}

/// An entry of a log. It is used to compare logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Logged {
    /// The view in which it was first appended.
    pub stamp: View,
    pub client: ClientId,
    pub number: RequestNumber,
    /// Digest of the log through this entry.
    pub prefix: Digest,
}

/// The basis of a recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Recovery {
    /// Enough replicas answered, including the primary of the newest view.
    Peers,
    /// Too few answered; it continues with its own records, which contain everything it has promised.
    Disk,
}

/// Why a message was ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// The sender is not a member, or its role does not allow this message.
    Stranger,
    /// It belongs to a view that the receiver has left.
    OldView,
    /// It belongs to an earlier epoch.
    OldEpoch,
    /// It belongs to an epoch that the receiver has not entered yet.
    LaterEpoch,
    /// It belongs to a view that the receiver has not entered yet.
    OtherView,
    /// It answers another attempt at recovery.
    OtherNonce,
    /// The receiver is recovering and takes no part in the protocol.
    Recovering,
    /// It does not fit the receiver's status.
    OtherStatus,
    /// It contradicts itself, a limit, or what the receiver has.
    Malformed,
}
