//! Messages between replicas, and the records that each keeps on disk.
//!
//! The names are those of the papers. A log is never sent as a whole: a replica fetches missing entries part by part. If a message has a
//! field `commit`, everything through that slot is committed.

use replication::replica::Incarnation;
use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantNames};

use crate::slot::Slot;
use crate::state_transfer::{Piece, Wanted};
use crate::vr::beginning::Beginning;
use crate::vr::log::{Base, Entry};
use crate::vr::view::View;

/// A message between replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, VariantNames)]
pub enum Message<O> {
    /// Primary to backup: the next entries.
    Prepare {
        view: View,
        /// The entries follow this slot.
        after: Slot,
        entries: Vec<Entry<O>>,
        commit: Slot,
    },
    /// Backup to primary: everything through this slot is durable in the sender's log.
    PrepareOk {
        view: View,
        /// The last slot before a gap.
        through: Slot,
        /// The last heartbeat that it received in this view.
        beat: Beat,
        /// Its own current heartbeat number.
        at: Beat,
    },
    /// Primary to backup, at each heartbeat: the primary is alive, and everything through `commit` is committed.
    Commit {
        view: View,
        commit: Slot,
        beat: Beat,
        /// The receiver's heartbeat number in its last message to the sender. Without a recent one, this message does not count as a sign
        /// of life, because it may have been delayed for long.
        echo: Option<Beat>,
    },
    /// Primary to backup: the sender's log does not go back far enough; the receiver needs a snapshot.
    Compacted { view: View },
    /// To all: a vote for a view, or the information that the sender has left its view for it.
    StartViewChange { view: View, stance: Stance },
    /// To the primary of the next view: the state of the sender's log.
    DoViewChange { view: View, report: Report },
    /// The new primary to all: the view has started with this log.
    StartView(Excerpt<O>),
    /// A restarted replica to all: which view are you in?
    Recovery {
        nonce: Nonce,
        /// The view it was in. A replica in another epoch answers with that epoch.
        view: View,
    },
    /// The answer of a replica with status normal.
    RecoveryResponse {
        /// The answered attempt.
        nonce: Nonce,
        view: View,
        role: Role,
    },
    /// To a replica that has the log of this view: asks for the entries after this slot.
    GetState { view: View, after: Slot, wanted: Wanted },
    /// The answer, from the log.
    NewState(Excerpt<O>),
    /// The answer if the log begins later: a piece of a snapshot, after which the log begins.
    NewSnapshot {
        view: View,
        /// The slot up to which the snapshot goes.
        base: Base,
        piece: Piece,
    },
    /// To the old and the new members: an epoch has started.
    StartEpoch {
        /// A view of the new epoch whose log the sender has.
        view: View,
        beginning: Beginning,
    },
    /// To the members of the previous epoch: the sender has everything from before this epoch, durably.
    EpochStarted { view: View },
    /// To a replica in a later epoch: asks how that epoch began.
    CheckEpoch { view: View },
}

/// A part of the log of a view.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excerpt<O> {
    pub view: View,
    /// The entries follow this slot.
    pub after: Slot,
    /// As many as fit into one message.
    pub entries: Vec<Entry<O>>,
    /// The last slot of the log.
    pub op: Slot,
    pub commit: Slot,
}

/// The number of a heartbeat. Numbers rise within an incarnation of a replica; those of two incarnations are far apart. Zero is before the
/// first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Beat(pub u64);

/// Whether a replica has only voted for a view or has left for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stance {
    /// It is still in its view. One vote alone moves no other replica.
    Votes,
    /// It has left its view, because enough replicas had voted for that.
    Left,
}

/// The state of a replica's log at a view change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// v': the last view in which the replica was normal.
    pub log_view: View,
    /// n: the last slot of the log.
    pub op: Slot,
    /// k: everything through this slot is committed, as far as the replica knows.
    pub commit: Slot,
}

/// An attempt at recovery. No two attempts are equal, in any incarnation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Nonce {
    pub incarnation: Incarnation,
    /// The number of the attempt in this incarnation.
    pub attempt: u64,
}

/// The role of a replica in its view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Orders the commands.
    Primary,
    /// Follows the primary.
    Backup,
}

/// A record that a replica makes durable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Record<O> {
    /// A piece of a snapshot. The records begin with these.
    Snapshot {
        /// The slot up to which the snapshot goes.
        base: Base,
        piece: Piece,
    },
    /// The log begins after this slot.
    Begins(Base),
    /// The replica has left all views before this one.
    View(View),
    /// The replica is normal in this view, and the end of its log was replaced.
    Installed {
        /// The view, from now on the last one in which it was normal.
        view: View,
        /// Everything through this slot stays.
        after: Slot,
        entries: Vec<Entry<O>>,
    },
    /// An epoch began after the last entry. The replica is normal in its first view.
    Epoch(Beginning),
    /// Entries were appended to the log.
    Appended {
        /// After this slot, the last one so far.
        after: Slot,
        entries: Vec<Entry<O>>,
    },
}

impl<O> Message<O> {
    /// The view that it belongs to, and so the epoch.
    pub const fn view(&self) -> View {
        match self {
            Self::Prepare { view, .. }
            | Self::PrepareOk { view, .. }
            | Self::Commit { view, .. }
            | Self::Compacted { view }
            | Self::StartViewChange { view, .. }
            | Self::DoViewChange { view, .. }
            | Self::StartView(Excerpt { view, .. })
            | Self::Recovery { view, .. }
            | Self::RecoveryResponse { view, .. }
            | Self::GetState { view, .. }
            | Self::NewState(Excerpt { view, .. })
            | Self::NewSnapshot { view, .. }
            | Self::StartEpoch { view, .. }
            | Self::EpochStarted { view }
            | Self::CheckEpoch { view } => *view,
        }
    }
}

impl Beat {
    /// The number before the first.
    pub const ZERO: Self = Self(0);

    /// The first number of an incarnation.
    pub const fn first_of(life: Incarnation) -> Self {
        Self((life.0 & 0xffff_ffff) << 24 | 1)
    }

    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// Whether it was one of the last `count` up to `now`.
    pub(crate) const fn is_recent(self, now: Self, count: u32) -> bool {
        self.0 <= now.0 && now.0 - self.0 <= count as u64
    }
}
