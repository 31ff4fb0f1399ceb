//! A former member's duty to the next epoch.
//!
//! Former members that know the change inform the new ones at each heartbeat (STARTEPOCH), until more than half of the new members have
//! confirmed that they are in the epoch (EPOCHSTARTED). After that, the new group informs every replica that sends a message of an older
//! epoch.

use std::collections::BTreeSet;

use replication::group::Members;
use replication::node_id::NodeId;

use crate::slot::Slot;
use crate::vr::Beginning;

/// What a former member knows about the new ones.
#[derive(Debug, Clone)]
pub(super) struct Handover {
    /// The new members that have entered the epoch.
    started: BTreeSet<NodeId>,
}

impl Handover {
    /// The duty of `me` in the epoch of `beginning`, if it is a former member.
    pub(super) fn of(me: NodeId, beginning: &Beginning) -> Option<Self> {
        let started = beginning.members.iter().filter(|&member| member == me).collect();
        (Slot::ZERO < beginning.op && beginning.former.contains(me)).then_some(Self { started })
    }

    /// The `members` that have not confirmed that they are in the epoch.
    pub(super) fn missing(&self, members: &Members) -> impl Iterator<Item = NodeId> {
        members.iter().filter(|node| !self.started.contains(node))
    }

    /// `from` has entered the epoch. Returns whether enough `members` have.
    pub(super) fn note(&mut self, from: NodeId, members: &Members) -> bool {
        if members.contains(from) {
            self.started.insert(from);
        }
        members.majority() <= self.started.len()
    }
}
