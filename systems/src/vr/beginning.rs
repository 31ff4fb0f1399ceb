//! The beginning of an epoch: its members, the former members, and the slot after which it begins.

use replication::group::{Configuration, Epoch, Members};
use replication::node_id::NodeId;
use replication::service::digest::Digest;
use serde::{Deserialize, Serialize};

use crate::slot::Slot;
use crate::vr::view::View;

/// The beginning of an epoch. Everything through `op` was committed by the former members, and every replica in this epoch has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Beginning {
    pub epoch: Epoch,
    pub members: Members,
    /// The members of the previous epoch. In the first epoch, its own members.
    pub former: Members,
    /// The slot of the change of members, which is the last one of the previous epoch; zero in the first epoch.
    pub op: Slot,
    /// Digest of the log through `op`.
    pub prefix: Digest,
}

impl Beginning {
    /// The beginning of the first epoch of a group of `members`.
    pub fn first(members: Members) -> Self {
        Self {
            epoch: Epoch::FIRST,
            former: members.clone(),
            members,
            op: Slot::ZERO,
            prefix: Digest::default(),
        }
    }

    /// The beginning of the next epoch.
    pub fn next(&self, members: Members, op: Slot, prefix: Digest) -> Self {
        Self { epoch: self.epoch.next(), members, former: self.members.clone(), op, prefix }
    }

    /// The first view of the epoch.
    pub const fn view(&self) -> View {
        View::first_of(self.epoch)
    }

    /// The configuration, as clients learn it.
    pub fn configuration(&self) -> Configuration {
        Configuration { epoch: self.epoch, members: self.members.iter().collect() }
    }

    /// The members and the former members, each once.
    pub fn concerned(&self) -> impl Iterator<Item = NodeId> {
        let replaced = self.former.iter().filter(|node| !self.members.contains(*node));
        self.members.iter().chain(replaced)
    }
}
