//! Which entries are committed: those that a quorum has in the log of one view.

use histories::AnomalyKind;
use replication::NodeId;
use systems::Slot;
use systems::vr::View;
use systems::vr::event::Logged;

use super::VrOracle;
use crate::votes::Proposal;

impl VrOracle {
    /// `node` has `entries` after slot `after`. Each was proposed by the primary of the view with which it is stamped.
    pub(super) fn count_proposals(&mut self, node: NodeId, after: Slot, entries: &[Logged]) {
        for (slot, entry) in after.next().run(entries.len()).zip(entries) {
            let proposal = Proposal { view: entry.stamp, slot, value: entry.prefix };
            self.applied.votes.propose(node, proposal, &mut self.findings);
        }
    }

    /// `node` has the log of `view`. Everything in it after slot `after` counts as accepted in that view.
    pub(super) fn count_entries(&mut self, node: NodeId, view: View, after: Slot) {
        let committed = self.committed.map_or(Slot::ZERO, |committed| committed.slot);
        let mut slot = after.max(committed).next();
        while slot <= self.logs.last(node) {
            // An unreported entry is the one that other replicas have there, because a view has one log.
            let prefix = self.logs.prefix(node, slot).or_else(|| self.applied.votes.value(view, slot));
            if let Some(value) = prefix {
                self.accept(node, Proposal { view, slot, value });
            }
            slot = slot.next();
        }
    }

    /// `node` restarted with everything through `slot` as committed. It may not have logged that it had these entries itself.
    pub(super) fn count_unlogged(&mut self, node: NodeId, slot: Slot) {
        if let Some(epoch) = self.epochs.values().rfind(|epoch| epoch.after.slot < slot) {
            self.applied.votes.count_unlogged(node, slot, &epoch.members);
        }
    }

    /// `node` accepted `entry`, and so did the replicas that have an unreported entry there.
    fn accept(&mut self, node: NodeId, entry: Proposal<View>) {
        for acceptor in self.logs.unreported_holders(entry.view, entry.slot).into_iter().chain([node]) {
            let Some(epoch) = self.epochs.get(&entry.view.epoch) else { return };
            if self.applied.votes.accept(acceptor, entry, &epoch.members, &mut self.findings) {
                self.commit(entry);
            }
        }
    }

    /// A quorum has `entry`. All replicas that are in a later view must have it, too.
    fn commit(&mut self, entry: Proposal<View>) {
        let Proposal { view, slot, .. } = entry;
        // Logs that are equal in one slot are equal up to there.
        self.applied.votes.choose_through(slot);
        for (node, later) in self.logs.shorter_in_later_views(view, slot) {
            let sentence = format!(
                "{node} has the log of view {later} without slot {slot}, which was committed in view {view}"
            );
            self.findings.add(AnomalyKind::Forgotten, [node], sentence);
        }
        if self.committed.is_none_or(|former| former.slot < slot) {
            self.committed = Some(entry);
        }
    }

    /// `node` has installed the log of `view`. It must contain everything that was committed in earlier views.
    pub(super) fn compare_with_committed(&mut self, node: NodeId, view: View) {
        let Some(committed) = self.committed.filter(|committed| committed.view < view) else { return };
        let Proposal { view: former, slot, value } = committed;
        let last = self.logs.last(node);
        let problem = if last < slot {
            format!("which ends at slot {last}")
        } else if self.logs.prefix(node, slot).is_some_and(|prefix| prefix != value) {
            format!("with another entry in slot {slot}")
        } else {
            return;
        };
        let sentence = format!(
            "{node} installed the log of view {view}, {problem}, although slot {slot} had been committed in view {former}"
        );
        self.findings.add(AnomalyKind::Forgotten, [node], sentence);
    }
}
