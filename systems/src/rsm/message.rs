//! Messages between nodes, and the records that each keeps on disk.
//!
//! Every message names the view of its sender. A node answers a message of an earlier view with its own view, and a message of a later view
//! by asking for that view. So no node stays behind, and every handler deals with one view only.

use replication::group::Command;
use serde::{Deserialize, Serialize};
use strum::{IntoStaticStr, VariantNames};

use crate::paxos::{Ballot, Entry};
use crate::rsm::state::StateId;
use crate::rsm::view::{View, ViewNumber, Viewstamp};
use crate::slot::Slot;
use crate::state_transfer::{Piece, Wanted};

pub use crate::paxos::Beat;

/// A message between nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr, VariantNames)]
pub enum Message<O> {
    /// Agreement, phase 1a: promise to accept no other proposal for the next view below this ballot.
    Prepare { view: ViewNumber, ballot: Ballot },
    /// Agreement, phase 1b: promised, durably.
    Promise {
        view: ViewNumber,
        ballot: Ballot,
        /// What it has accepted as the next view, if anything.
        accepted: Option<Entry<View>>,
        /// The last view in which it was in sync.
        synced: ViewNumber,
    },
    /// Agreement, phase 2a: accept this as the next view.
    Accept { view: ViewNumber, ballot: Ballot, next: View },
    /// Agreement, phase 2b: accepted, durably.
    Accepted { view: ViewNumber, ballot: Ballot },
    /// Agreement: the sender has promised a later ballot.
    Nack { view: ViewNumber, promised: Ballot },
    /// This view was decided.
    NewView(View),
    /// Asks for the current view, if it is later than this one.
    GetView { view: ViewNumber },
    /// The primary is alive.
    Heartbeat { view: ViewNumber, beat: Beat },
    /// The primary forwards requests to the backups.
    Invoke {
        view: ViewNumber,
        /// The number of the first request in this view.
        first: Slot,
        commands: Vec<Command<O>>,
    },
    /// A backup has executed all requests through this one. Also the answer to a heartbeat.
    Executed {
        view: ViewNumber,
        /// The last heartbeat it received.
        beat: Beat,
        /// The number of the last request it executed in this view; none while it is not in sync.
        through: Option<Slot>,
    },
    /// A node asks the primary for the commands that it lacks. From a node that is not a member, this is also a request to join.
    Fetch {
        view: ViewNumber,
        state: StateId,
        wanted: Wanted,
        /// The state that the primary named in its last answer in this view. `None` proves nothing: perhaps the node cannot receive.
        goal: Option<StateId>,
    },
    /// The answer to `Fetch`: the commands that follow the receiver's state.
    Commands {
        view: ViewNumber,
        /// The state they follow.
        after: StateId,
        commands: Vec<Command<O>>,
        /// The sender's state, which the receiver has to reach.
        goal: StateId,
    },
    /// The answer to `Fetch` when the receiver's state is too old, or not one of the sender's: a piece of a snapshot.
    Snapshot { view: ViewNumber, state: StateId, piece: Piece },
}

/// A record that a node makes durable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Record<O> {
    /// It accepts no next view below this ballot.
    Promised(Ballot),
    /// It accepted this as the next view.
    Accepted { ballot: Ballot, next: View },
    /// This view was decided.
    Installed(View),
    /// It was in sync in this view, and had executed this many of its requests.
    Synced(Viewstamp),
    /// It executed these commands. A primary writes them when it forwards them, before it executes them.
    Commands(Vec<Command<O>>),
    /// A piece of its state after this many commands. The pieces of one snapshot follow each other.
    Snapshot { executed: Slot, piece: Piece },
}

/// The timers of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// Heartbeats are due, and the check whether another node is silent.
    Tick,
    /// The primary forwards all requests that have arrived meanwhile.
    Flush,
}

impl<O> Message<O> {
    /// The view of its sender.
    pub const fn view(&self) -> ViewNumber {
        match self {
            Self::Prepare { view, .. }
            | Self::Promise { view, .. }
            | Self::Accept { view, .. }
            | Self::Accepted { view, .. }
            | Self::Nack { view, .. }
            | Self::GetView { view }
            | Self::Heartbeat { view, .. }
            | Self::Invoke { view, .. }
            | Self::Executed { view, .. }
            | Self::Fetch { view, .. }
            | Self::Commands { view, .. }
            | Self::Snapshot { view, .. } => *view,
            Self::NewView(view) => view.number,
        }
    }
}
