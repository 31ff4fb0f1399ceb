//! After the last fault has ended, every running node catches up with the others (I10).
//!
//! `applied_log` checks that nodes have equal states at equal slots. This module finds nodes that never get there.

use std::collections::{BTreeMap, VecDeque};

use contract::log_checker::RunFacts;
use histories::{Anomaly, AnomalyKind};
use replication::NodeId;
use replication::group::Members;
use systems::Slot;

use super::{anomaly, time};

/// Longest time that a node may need to catch up without a fault, in nanoseconds.
const CATCH_UP_NS_MAX: u64 = 3_000_000_000;

/// Progress is recorded once per interval, in nanoseconds.
const INTERVAL_NS: u64 = 100_000_000;

/// Maximum number of intervals to remember; the latest ones are kept, because only the end of a run is judged.
const INTERVALS_MAX: usize = 1 << 14;

/// How far each node had applied the log over time.
#[derive(Debug, Clone)]
pub(super) struct CatchUp {
    /// The last slot that any node had applied.
    highest: Progress,
    /// Only members have to catch up.
    members: BTreeMap<NodeId, Watched>,
}

/// The last applied slot at the end of each interval in which something happened.
#[derive(Debug, Clone, Default)]
struct Progress(VecDeque<Reached>);

#[derive(Debug, Clone)]
struct Reached {
    interval: u64,
    slot: Slot,
}

#[derive(Debug, Clone, Default)]
struct Watched {
    applied: Progress,
    last_event: u64,
    /// When it became a member; zero if it was one from the start.
    joined: u64,
}

impl CatchUp {
    pub(super) fn new(members: impl Iterator<Item = NodeId>) -> Self {
        let members = members.map(|node| (node, Watched::default())).collect();
        Self { highest: Progress::default(), members }
    }

    /// The members change at `t`. New members get time to catch up.
    pub(super) fn change_members(&mut self, t: u64, members: &Members) {
        self.members.retain(|node, _| members.contains(*node));
        for node in members.iter() {
            self.members.entry(node).or_insert(Watched { joined: t, ..Watched::default() });
        }
    }

    pub(super) fn members(&self) -> impl Iterator<Item = NodeId> {
        self.members.keys().copied()
    }

    /// `node` logged an event at `t`. It had applied the log through `applied`, and the most advanced node through `highest`.
    pub(super) fn note(&mut self, t: u64, node: NodeId, applied: Slot, highest: Slot) {
        self.highest.note(t, highest);
        if let Some(watched) = self.members.get_mut(&node) {
            watched.last_event = t;
            watched.applied.note(t, applied);
        }
    }

    /// The nodes that were running but stayed behind.
    pub(super) fn conclude(&self, run_facts: &RunFacts<'_>) -> Vec<Anomaly> {
        let Some(quiet) = run_facts.quiet else { return Vec::new() };
        let from = run_facts.began_ns + quiet.from.0;
        let to = run_facts.began_ns + quiet.to.0;
        let deadline = to.saturating_sub(CATCH_UP_NS_MAX);
        if deadline < from {
            return Vec::new();
        }
        let goal = self.highest.at((deadline / INTERVAL_NS).saturating_sub(1));
        let lagging = self.members.iter().filter_map(|(node, watched)| {
            let applied = watched.applied.at(to / INTERVAL_NS);
            let lags = from <= watched.last_event && watched.joined <= deadline && applied < goal;
            lags.then(|| {
                let deadline = time(deadline, run_facts);
                let to = time(to, run_facts);
                let sentence = format!(
                    "at {to}, {node} had applied the log only through slot {applied}, but slot {goal} had been applied elsewhere before {deadline} and there was no fault since"
                );
                anomaly(AnomalyKind::DivergentState, sentence)
            })
        });
        lagging.collect()
    }
}

impl Progress {
    fn note(&mut self, t: u64, slot: Slot) {
        let interval = t / INTERVAL_NS;
        self.0.pop_back_if(|last| last.interval == interval);
        self.0.push_back(Reached { interval, slot });
        if INTERVALS_MAX < self.0.len() {
            self.0.pop_front();
        }
    }

    fn at(&self, interval: u64) -> Slot {
        let until_then = self.0.partition_point(|reached| reached.interval <= interval);
        until_then.checked_sub(1).map_or(Slot::ZERO, |last| self.0[last].slot)
    }
}
