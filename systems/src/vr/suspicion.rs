//! How replicas agree to leave a view.
//!
//! A replica that does not hear its primary votes for the next view at each heartbeat, and stays in its view. When f + 1 replicas vote for
//! a view or for later ones, each replica that knows this leaves for that view. A vote expires unless it is repeated. A replica that *has*
//! left cannot return; the others follow it, because enough had voted. So one replica with a bad link does not change the view, and no
//! replica is left behind.
//!
//! A primary also suspects itself. If commands are waiting and nothing is committed for too long, its entries do not arrive, although its
//! heartbeats may. It then stops its heartbeats and votes for the next view.

use std::collections::BTreeMap;

use replication::node_id::NodeId;
use replication::quorum;

use crate::slot::Slot;
use crate::vr::TIMEOUT_DOUBLINGS_MAX;
use crate::vr::view::View;

/// A primary gives up after it has committed nothing for this many times the silence after which a backup votes for another view.
const STALLED_SILENCES: u32 = 2;

/// How long the primary has been silent, and the votes for other views.
#[derive(Debug, Clone, Default)]
pub(super) struct Suspicion {
    /// Number of heartbeats since the last sign of life.
    silent: u32,
    /// Number of views that it has left since one began.
    left: u32,
    /// The view it has voted for.
    voted: Option<View>,
    votes: BTreeMap<NodeId, Vote>,
    /// At a primary: the committed slot at the last heartbeat.
    committed: Slot,
    /// At a primary: number of heartbeats since the last commit, while commands are waiting.
    stalled: u32,
    /// How many times it has left a view as a stalled primary since its last commit.
    stalls: u32,
}

/// A vote for a view.
#[derive(Debug, Clone, Copy)]
struct Vote {
    view: View,
    /// In heartbeats.
    age: u32,
}

impl Suspicion {
    /// The primary was heard from: `me` withdraws its vote.
    pub(super) fn hear(&mut self, me: NodeId) {
        self.silent = 0;
        self.voted = None;
        self.votes.remove(&me);
    }

    /// Whether the last sign of life is at least `beats` heartbeats old.
    pub(super) const fn is_silent_for(&self, beats: u32) -> bool {
        beats <= self.silent
    }

    /// `me` votes for `view`. Returns whether that is new.
    pub(super) fn vote(&mut self, me: NodeId, view: View) -> bool {
        self.note(me, view);
        self.voted.replace(view) != Some(view)
    }

    /// Records that it has left a view.
    pub(super) fn leave(&mut self, me: NodeId) {
        self.hear(me);
        self.left = self.left.saturating_add(1);
        self.stalls += u32::from(0 < std::mem::take(&mut self.stalled));
    }

    /// Records that its view has begun.
    pub(super) fn settle(&mut self, me: NodeId) {
        self.hear(me);
        self.left = 0;
    }

    /// Called at each heartbeat of a primary whose log ends at `op`.
    pub(super) fn watch_commits(&mut self, commit: Slot, op: Slot) {
        if self.committed < commit {
            self.stalls = 0;
        }
        let waits = commit < op && commit <= self.committed;
        self.stalled = if waits { self.stalled.saturating_add(1) } else { 0 };
        self.committed = commit;
    }

    /// A backup is fetching missing entries, so that it can confirm later. The primary does not count as stalled.
    pub(super) fn reset_stall(&mut self) {
        self.stalled = 0;
    }

    /// Whether a primary has committed nothing for so long that another one should try. On slow links the next primary may not be faster,
    /// so each further attempt may take twice as long.
    pub(super) fn has_stalled(&self, beats: u32) -> bool {
        let doublings = self.stalls.min(TIMEOUT_DOUBLINGS_MAX);
        beats.saturating_mul(STALLED_SILENCES << doublings) <= self.stalled
    }

    /// Counts a heartbeat. Votes expire when they are `beats_max` old.
    pub(super) fn tick(&mut self, beats_max: u32) {
        self.silent = self.silent.saturating_add(1);
        for vote in self.votes.values_mut() {
            vote.age += 1;
        }
        self.votes.retain(|_, vote| vote.age < beats_max);
    }

    /// `node` votes for `view`. An earlier vote for a later view stays.
    pub(super) fn note(&mut self, node: NodeId, view: View) {
        let later = |vote: &Vote| view < vote.view;
        if !self.votes.get(&node).is_some_and(later) {
            self.votes.insert(node, Vote { view, age: 0 });
        }
    }

    /// The latest view for which at least `enough` replicas vote. Votes for later views count, too.
    pub(super) fn voted_by(&self, enough: usize) -> Option<View> {
        quorum::reached_by(enough, self.votes.values().map(|vote| vote.view))
    }

    /// Number of heartbeats to wait until a view must have started.
    pub(super) fn timeout_beats(&self, beats: u32) -> u32 {
        let doublings = self.left.saturating_sub(1).min(TIMEOUT_DOUBLINGS_MAX);
        beats.saturating_mul(1 << doublings)
    }
}

#[cfg(test)]
mod tests {
    use replication::node_id::NodeId;

    use super::Suspicion;
    use crate::slot::Slot;
    use crate::vr::view::View;

    fn votes(views: &[u64]) -> Suspicion {
        let mut suspicion = Suspicion::default();
        for (index, &view) in views.iter().enumerate() {
            suspicion.note(NodeId::replica(index + 1), View::in_first_epoch(view));
        }
        suspicion
    }

    #[test]
    fn one_vote_changes_nothing_and_two_of_three_change_to_the_earlier_view() {
        assert_eq!(votes(&[7]).voted_by(2), None);
        assert_eq!(votes(&[7, 5]).voted_by(2), Some(View::in_first_epoch(5)));
    }

    #[test]
    fn a_vote_that_is_not_repeated_expires() {
        let mut suspicion = votes(&[5, 5]);
        suspicion.tick(2);
        suspicion.note(NodeId::replica(1), View::in_first_epoch(5));
        suspicion.tick(2);
        assert_eq!(suspicion.voted_by(2), None);
        assert_eq!(suspicion.voted_by(1), Some(View::in_first_epoch(5)));
    }

    #[test]
    fn a_late_vote_for_an_earlier_view_does_not_replace_a_later_one() {
        let mut suspicion = votes(&[5]);
        suspicion.note(NodeId::replica(1), View::in_first_epoch(4));
        assert_eq!(suspicion.voted_by(1), Some(View::in_first_epoch(5)));
    }

    #[test]
    fn a_stalled_primary_gives_up_and_has_twice_the_time_in_its_next_view() {
        let mut suspicion = Suspicion::default();
        let mut beats_until_stalled = || {
            let mut beats = 0;
            while !suspicion.has_stalled(10) {
                suspicion.watch_commits(Slot(3), Slot(4));
                beats += 1;
            }
            suspicion.leave(NodeId::replica(1));
            beats
        };
        assert_eq!(
            [beats_until_stalled(), beats_until_stalled()],
            [21, 40],
            "the first heartbeat shows a commit"
        );
        suspicion.watch_commits(Slot(4), Slot(5));
        assert_eq!((suspicion.stalls, suspicion.stalled), (0, 0));
    }

    #[test]
    fn the_waiting_time_doubles_with_every_view_that_does_not_start_up_to_a_limit() {
        let mut suspicion = Suspicion::default();
        let timeout_beats = [(); 7].map(|()| {
            suspicion.leave(NodeId::replica(1));
            suspicion.timeout_beats(10)
        });
        assert_eq!(timeout_beats, [10, 20, 40, 80, 160, 160, 160]);
    }
}
