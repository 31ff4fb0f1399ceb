//! Derives the state of a group from its event logs: which replicas believe they are primary, whether the group is formed, and whether it
//! can continue without some of them.
//!
//! It knows only the events that it has received.

use std::collections::{BTreeMap, BTreeSet};

use replication::group::{Epoch, Members};
use replication::node_id::NodeId;

use crate::vr::event::Event;
use crate::vr::message::Role;
use crate::vr::view::View;

/// The state of all replicas of one group.
#[derive(Debug, Clone)]
pub struct Observer {
    /// The newest epoch that any replica has entered, and the replicas that have entered it.
    epoch: Epoch,
    members: Members,
    entered: BTreeSet<NodeId>,
    /// The view in which each replica is normal, and its role.
    normal: BTreeMap<NodeId, Position>,
}

#[derive(Debug, Clone, Copy)]
struct Position {
    view: View,
    role: Role,
}

impl Observer {
    /// An observer of the group of `members`. It has received no events yet.
    ///
    /// # Panics
    /// When there are none.
    pub fn new(members: impl IntoIterator<Item = NodeId>) -> Self {
        Self {
            epoch: Epoch::FIRST,
            members: Members::new(members),
            entered: BTreeSet::new(),
            normal: BTreeMap::new(),
        }
    }

    /// Receives `event` of `node`. The events of one replica must come in order.
    pub fn note(&mut self, node: NodeId, event: &Event) {
        match event {
            Event::Normal { view, role } => {
                let view = *view;
                let role = *role;
                self.normal.insert(node, Position { view, role });
            }
            Event::EpochBegan { view, members, .. } => self.note_epoch(node, view.epoch, members),
            Event::Started { .. }
            | Event::ViewEntered { .. }
            | Event::Transferring { .. }
            | Event::Outside { .. }
            | Event::Halted { .. } => {
                self.normal.remove(&node);
            }
            Event::Recovering { .. }
            | Event::Recovered { .. }
            | Event::Suspected { .. }
            | Event::Reported { .. }
            | Event::LogChosen { .. }
            | Event::Installed { .. }
            | Event::SnapshotInstalled { .. }
            | Event::Appended { .. }
            | Event::Prepared { .. }
            | Event::Committed { .. }
            | Event::Executed { .. }
            | Event::ReadLocally { .. }
            | Event::Checkpointed { .. }
            | Event::HandedOver { .. }
            | Event::FellSilent { .. }
            | Event::Ignored { .. } => (),
        }
    }

    fn note_epoch(&mut self, node: NodeId, epoch: Epoch, members: &[NodeId]) {
        if self.epoch < epoch
            && let Some(members) = Members::of(members.iter().copied())
        {
            self.epoch = epoch;
            self.members = members;
            self.entered.clear();
        }
        if epoch == self.epoch {
            self.entered.insert(node);
        }
    }

    /// The members of the newest epoch that any replica has entered.
    pub const fn members(&self) -> &Members {
        &self.members
    }

    /// Whether more than half of the members have entered that epoch.
    pub fn has_begun(&self) -> bool {
        self.epoch == Epoch::FIRST || self.can_continue_with(&self.entered)
    }

    /// Records that `node` died. What this incarnation reported does not apply to the next one.
    pub fn note_death(&mut self, node: NodeId) {
        self.normal.remove(&node);
    }

    /// Every replica that believes it is primary, with the view.
    pub fn primaries(&self) -> BTreeMap<NodeId, View> {
        let primaries = self.normal.iter().filter(|(_, position)| position.role == Role::Primary);
        primaries.map(|(&node, position)| (node, position.view)).collect()
    }

    /// Whether a primary has enough backups to continue, in the newest view in which any replica is normal.
    pub fn formed(&self) -> bool {
        let Some(newest) = self.normal.values().map(|position| position.view).max() else {
            return false;
        };
        let members = self.normal.iter().filter(|(node, _)| self.members.contains(**node));
        let in_it =
            || members.clone().map(|(_, position)| position).filter(|position| position.view == newest);
        self.members.majority() <= in_it().count() && in_it().any(|position| position.role == Role::Primary)
    }

    /// Whether the group can continue with only the replicas `running`.
    pub fn can_continue_with(&self, running: &BTreeSet<NodeId>) -> bool {
        let left = running.iter().filter(|&&node| self.members.contains(node));
        self.members.majority() <= left.count()
    }
}
