//! Phase 1: collects promises. The promises of a quorum decide which values must be proposed again.
//!
//! Each promise says through which slot its sender's log is decided, and lists everything that the sender accepted after that, with the
//! ballots. So for every slot that *none* of them knows to be decided, the leader knows what all of them accepted. If a value was chosen
//! there at an earlier ballot, at least one node of the quorum accepted it, and no higher ballot proposed another: the value of the highest
//! ballot is the chosen one. If none of them accepted anything in a slot, no value was chosen there, and the leader may propose a no-op.
//! Slots that other nodes know to be decided are fetched first.

use std::collections::{BTreeMap, VecDeque};

use replication::node_id::NodeId;
use replication::time::Time;

use super::queue::Queue;
use crate::paxos::acceptor::Entry;
use crate::paxos::log::Log;
use crate::paxos::message::{Beat, Placed, Promise, Value};
use crate::paxos::{Config, rules};
use crate::slot::Slot;

/// The state of phase 1.
#[derive(Debug, Clone)]
pub(super) struct Preparing {
    promises: BTreeMap<NodeId, Progress>,
    /// For each slot, the reported entry with the highest ballot.
    reported: BTreeMap<Slot, Entry<Value>>,
    progressed: Time,
}

/// How much of a node's promise has arrived.
#[derive(Debug, Clone, Copy)]
enum Progress {
    /// The part from slot `from` on was requested after heartbeat `after`.
    Asked { from: Slot, after: Beat },
    /// The complete promise. The node's log is decided through this slot.
    Complete { committed: Slot },
}

/// The slot through which the leader's own log must be decided before it may propose, and a node that has these values.
#[derive(Debug, Clone, Copy)]
pub(super) struct Target {
    pub(super) node: NodeId,
    pub(super) committed: Slot,
}

impl Preparing {
    /// The state with only this node's own promise.
    pub(super) fn begin(now: Time, me: NodeId, log: &Log, config: &Config) -> Self {
        let asked = Progress::Asked { from: Slot::ZERO, after: Beat::default() };
        let mut promises: BTreeMap<NodeId, Progress> = config.others(me).map(|peer| (peer, asked)).collect();
        promises.insert(me, Progress::Complete { committed: log.committed() });
        Self { promises, reported: log.undecided(config), progressed: now }
    }

    pub(super) fn note_progress(&mut self, now: Time) {
        self.progressed = now;
    }

    /// The time of the last arrival.
    pub(super) fn progressed(&self, began: Time, config: &Config) -> Time {
        if rules::extends_timeouts(config) { self.progressed } else { began }
    }

    /// `peer` has answered `beat`. If it was asked for a promise before that heartbeat and has not answered, the request or the answer was
    /// lost: returns the slot from which on it must be asked again.
    pub(super) fn lost(&mut self, peer: NodeId, beat: Beat, now: Beat) -> Option<Slot> {
        match self.promises.get_mut(&peer) {
            Some(Progress::Asked { from, after }) if *after < beat => {
                *after = now;
                Some(*from)
            }
            Some(Progress::Asked { .. } | Progress::Complete { .. }) | None => None,
        }
    }

    /// Adds one part of a promise. Returns where the next part begins, if there is one.
    pub(super) fn note(
        &mut self,
        now: Time,
        from: NodeId,
        report: Promise,
        beat: Beat,
        config: &Config,
    ) -> Option<Slot> {
        match self.promises.get(&from) {
            Some(Progress::Asked { from: asked, .. }) if *asked == report.from => (),
            // A duplicate, or not the requested part.
            Some(_) | None => return None,
        }
        self.progressed = now;
        for Placed { slot, entry } in report.entries {
            if self.reported.get(&slot).is_none_or(|known| rules::prefers(&entry, known, config)) {
                self.reported.insert(slot, entry);
            }
        }
        let next = report.next.filter(|next| report.from < *next);
        let progress = match next {
            Some(from) => Progress::Asked { from, after: beat },
            None => Progress::Complete { committed: report.committed },
        };
        self.promises.insert(from, progress);
        next
    }

    /// The nodes whose promises are complete.
    pub(super) fn quorum(&self) -> Vec<NodeId> {
        self.complete().map(|target| target.node).collect()
    }

    fn complete(&self) -> impl Iterator<Item = Target> {
        self.promises.iter().filter_map(|(&node, progress)| match *progress {
            Progress::Complete { committed } => Some(Target { node, committed }),
            Progress::Asked { .. } => None,
        })
    }

    /// The node of a quorum with the longest decided log; `None` until a quorum has promised.
    pub(super) fn target(&self, config: &Config) -> Option<Target> {
        if self.complete().count() < config.quorum() {
            return None;
        }
        self.complete().max_by_key(|target| target.committed)
    }

    /// The values to propose in the slots after the decided ones: the reported values, and no-ops where nothing was reported. Also returns
    /// the last of these slots.
    pub(super) fn impose(&self, log: &Log, waiting: &mut Queue, config: &Config) -> (VecDeque<Value>, Slot) {
        let decided = log.committed();
        let last = self.reported.keys().next_back().copied().unwrap_or(decided).max(decided);
        let value = |slot| {
            rules::imposed(self.reported.get(&slot), log.acceptor().entry(slot), || waiting.pop(), config)
        };
        (decided.next().run(last.since(decided)).map(value).collect(), last)
    }
}
