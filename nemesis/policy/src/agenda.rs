//! The beginnings and ends of a schedule's faults, in the order in which they are due.

use std::collections::VecDeque;
use std::time::Duration;

use crate::episode::{Episode, FaultId};
use crate::fault::Phase;
use crate::schedule::Schedule;

/// A fault that is due to begin or to end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edge {
    /// Since the start of the load.
    pub due: Duration,
    pub phase: Phase,
    pub episode: Episode,
}

/// The edges of a schedule that are still to come.
///
/// They are ordered by time. At the same time, faults end before others begin.
#[derive(Debug, Clone)]
pub struct Agenda {
    edges: VecDeque<Edge>,
}

impl Agenda {
    pub fn new(schedule: &Schedule) -> Self {
        let edges_of = |episode: &Episode| {
            [(episode.from, Phase::Begin), (episode.until, Phase::End)].map(|(due, phase)| Edge {
                due,
                phase,
                episode: episode.clone(),
            })
        };
        let mut edges: Vec<Edge> = schedule.episodes().iter().flat_map(edges_of).collect();
        edges.sort_by_key(|edge| {
            let ends_first = match edge.phase {
                Phase::End => 0,
                Phase::Begin => 1,
            };
            (edge.due, ends_first, edge.episode.id)
        });
        Self { edges: edges.into() }
    }

    /// When the next edge is due, since the start of the load.
    pub fn next_due(&self) -> Option<Duration> {
        self.edges.front().map(|edge| edge.due)
    }

    /// Takes the next edge if it is due at `now`.
    pub fn take_due(&mut self, now: Duration) -> Option<Edge> {
        match self.next_due() {
            Some(due) if due <= now => self.edges.pop_front(),
            Some(_) | None => None,
        }
    }

    /// Makes fault `id` end at `due`, or when it would have ended anyway if that is earlier.
    pub fn end_by(&mut self, id: FaultId, due: Duration) {
        let is_end = |edge: &Edge| edge.phase == Phase::End && edge.episode.id == id;
        if let Some(index) = self.edges.iter().position(|edge| is_end(edge) && due < edge.due)
            && let Some(edge) = self.edges.remove(index)
        {
            let index = self.edges.partition_point(|other| other.due < due);
            self.edges.insert(index, Edge { due, ..edge });
        }
    }

    /// Removes the end of fault `id`, which was skipped.
    pub fn forget(&mut self, id: FaultId) {
        self.edges.retain(|edge| edge.episode.id != id);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use replication::NodeId;

    use super::Agenda;
    use crate::episode::{Episode, FaultId, Triggers};
    use crate::fault::{Fault, Phase};
    use crate::roster::Roster;
    use crate::schedule::Schedule;
    use crate::target::Target;

    fn agenda(spans_s: &[(u64, u64)]) -> Agenda {
        let roster = Roster {
            replicas: vec![NodeId::replica(1)],
            reserve: Vec::new(),
            services: Vec::new(),
            clients: "clients".parse().unwrap(),
            spares: 0,
            layout: Default::default(),
            runbook: Default::default(),
        };
        let episode = |(index, (from, until)): (u64, &(u64, u64))| Episode {
            id: FaultId(index),
            from: Duration::from_secs(*from),
            until: Duration::from_secs(*until),
            fault: Fault::Pause,
            target: Target::One,
            seed: 0,
            triggers: Triggers::default(),
        };
        Agenda::new(&Schedule::new((1..).zip(spans_s).map(episode).collect(), &roster).unwrap())
    }

    fn take_all(agenda: &mut Agenda, now_s: u64) -> Vec<(u64, Phase)> {
        std::iter::from_fn(|| agenda.take_due(Duration::from_secs(now_s)))
            .map(|edge| (edge.episode.id.0, edge.phase))
            .collect()
    }

    #[test]
    fn nothing_is_taken_before_it_is_due() {
        let mut agenda = agenda(&[(2, 4)]);
        assert_eq!(agenda.next_due(), Some(Duration::from_secs(2)));
        assert_eq!(take_all(&mut agenda, 1), []);
        assert_eq!(take_all(&mut agenda, 2), [(1, Phase::Begin)]);
        assert_eq!(agenda.next_due(), Some(Duration::from_secs(4)));
        assert_eq!(take_all(&mut agenda, 9), [(1, Phase::End)]);
        assert_eq!(agenda.next_due(), None);
    }

    #[test]
    fn edges_come_by_time_and_ends_before_begins() {
        let mut agenda = agenda(&[(5, 8), (1, 5), (2, 9)]);
        let order = [
            (2, Phase::Begin),
            (3, Phase::Begin),
            (2, Phase::End),
            (1, Phase::Begin),
            (1, Phase::End),
            (3, Phase::End),
        ];
        assert_eq!(take_all(&mut agenda, 10), order);
    }

    #[test]
    fn a_fault_can_end_earlier_but_not_later() {
        let mut agenda = agenda(&[(1, 9), (2, 4)]);
        agenda.end_by(FaultId(1), Duration::from_secs(3));
        agenda.end_by(FaultId(2), Duration::from_secs(5));
        let order = [(1, Phase::Begin), (2, Phase::Begin), (1, Phase::End), (2, Phase::End)];
        assert_eq!(take_all(&mut agenda, 4), order);
    }

    #[test]
    fn a_skipped_fault_has_no_end() {
        let mut agenda = agenda(&[(1, 5), (2, 9)]);
        assert_eq!(take_all(&mut agenda, 1), [(1, Phase::Begin)]);
        agenda.forget(FaultId(1));
        assert_eq!(take_all(&mut agenda, 10), [(2, Phase::Begin), (2, Phase::End)]);
    }
}
