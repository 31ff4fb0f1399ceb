//! The members of each epoch. Quorums are counted among them, and an epoch starts once, where the one before ended (I6).

use histories::AnomalyKind;
use replication::NodeId;
use replication::group::{Epoch, Members};
use systems::vr::View;

use super::VrOracle;
use super::logs::Entry;
use crate::quorum::names;

/// An epoch, as the first replica that entered it described it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Started {
    pub(super) members: Members,
    /// The last log entry of the epoch before.
    pub(super) after: Entry,
}

impl VrOracle {
    /// `node` entered the epoch that started after the log entry `after`, and has the log of `view`.
    pub(super) fn enter_epoch(&mut self, node: NodeId, view: View, members: &[NodeId], after: Entry) {
        let epoch = view.epoch;
        // After a restart, a replica may have entered a later view of the epoch than the one whose log it has.
        let is_restarted = self.views.latest(node).is_some_and(|latest| latest.epoch == epoch);
        if !is_restarted {
            self.views.reach(node, view, "entered the epoch of", &mut self.findings);
        } else if !self.epochs.contains_key(&epoch) {
            self.count_unlogged(node, after.slot);
        }
        self.outside.remove(&node);
        self.view_change_votes.vote(node, view);
        self.logs.enter_epoch(node, View::first_of(epoch), after);
        self.compare_epoch(node, epoch, members, after);
        // If the members were unknown when it restarted, its entries of this epoch have not been counted.
        if is_restarted && let Some(end) = self.logs.end(node).filter(|end| end.view.epoch == epoch) {
            self.count_entries(node, end.view, after.slot);
        }
    }

    /// `node` says that `epoch` started with these `members` after the log entry `after`.
    fn compare_epoch(&mut self, node: NodeId, epoch: Epoch, members: &[NodeId], after: Entry) {
        let entered = Members::of(members.iter().copied()).map(|members| Started { members, after });
        let problem = match (entered, self.epochs.get(&epoch)) {
            (None, _) => "without members".to_owned(),
            (Some(entered), None) => return self.start_epoch(node, epoch, entered),
            (Some(entered), Some(known)) if entered == *known => return,
            (Some(entered), Some(known)) => {
                format!("with {}, but it had started with {}", entered.describe(), known.describe())
            }
        };
        self.findings.add(
            AnomalyKind::BrokenSuccession,
            members.iter().copied().chain([node]),
            format!("{node} entered epoch {epoch} {problem}"),
        );
    }

    /// `node` is the first to enter `epoch`.
    fn start_epoch(&mut self, node: NodeId, epoch: Epoch, started: Started) {
        let newest = self.epochs.last_key_value().map_or(Epoch::FIRST, |(newest, _)| *newest);
        if newest.next() != epoch {
            let sentence = format!("{node} entered epoch {epoch} directly after epoch {newest}");
            self.findings.add(AnomalyKind::BrokenSuccession, [node], sentence);
        }
        let Entry { slot, prefix } = started.after;
        self.applied.votes.use_chosen(node, slot, Some(prefix), "started an epoch after", &mut self.findings);
        self.applied.catch_up.change_members(self.findings.now(), &started.members);
        self.epochs.insert(epoch, started);
    }
}

impl Started {
    fn describe(&self) -> String {
        format!("the members {} after slot {}", names(self.members.iter()), self.after.slot)
    }
}
