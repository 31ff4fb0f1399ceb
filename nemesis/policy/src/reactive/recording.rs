//! Records the faults of a reactive run as a schedule.
//!
//! Elections take a different time in every run. So a fault that began or ended at an event is recorded with that event and not with its
//! time. Events are counted from the start of the scenario: `on = "2 new-primary"` stays right however long the first election takes.

use std::collections::BTreeMap;
use std::time::Duration;

use replication::NodeId;

use super::observed::Counts;
use crate::episode::{Episode, FaultId, Triggers};
use crate::fault::{Fault, Site};
use crate::target::Target;
use crate::trigger::Trigger;

/// The precision of recorded times.
pub(super) const MILLISECOND: Duration = Duration::from_millis(1);

/// A point of the run.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Mark {
    pub(super) time: Duration,
    pub(super) counts: Counts,
}

/// An event for which a scenario has waited.
#[derive(Debug, Clone)]
pub(super) struct StartCondition {
    pub(super) trigger: Trigger,
    /// When the wait began.
    pub(super) since: Duration,
    pub(super) node: Option<NodeId>,
}

/// The faults so far.
#[derive(Debug, Default)]
pub(super) struct Recording {
    episodes: Vec<Episode>,
    /// When each active fault began.
    active: BTreeMap<FaultId, Mark>,
    scenario: Mark,
}

impl Recording {
    pub(super) fn len(&self) -> usize {
        self.episodes.len()
    }

    /// The active faults, the oldest first.
    pub(super) fn active(&self) -> Vec<FaultId> {
        self.active.keys().copied().collect()
    }

    pub(super) fn begin_scenario(&mut self, now: Mark) {
        self.scenario = now;
    }

    /// The episode of a fault that begins `now`, at `start_condition` if there is one. It has no end yet.
    pub(super) fn draft(
        &self,
        fault: Fault,
        target: Target,
        seed: u64,
        now: Mark,
        start_condition: Option<&StartCondition>,
    ) -> Episode {
        let (from, on) = match start_condition {
            None => (now.time, None),
            Some(StartCondition { trigger, since, .. }) => match counted(trigger, self.scenario, now) {
                Some(trigger) => (self.scenario.time, Some(trigger)),
                None => (*since, Some(trigger.clone())),
            },
        };
        let id = FaultId(self.episodes.len() as u64 + 1);
        let from = whole_ms(from);
        let triggers = Triggers { on, ..Triggers::default() };
        Episode { id, from, until: from + MILLISECOND, fault, target, seed, triggers }
    }

    pub(super) fn begin(&mut self, episode: Episode, now: Mark) {
        self.active.insert(episode.id, now);
        self.episodes.push(episode);
    }

    /// The active stall has begun at `site`. A replay stalls a thread there, whatever else has changed.
    pub(super) fn note_site(&mut self, site: Site) {
        let is_open = |episode: &&mut Episode| {
            episode.fault == Fault::Stall(None) && self.active.contains_key(&episode.id)
        };
        if let Some(episode) = self.episodes.iter_mut().rfind(is_open) {
            episode.fault = Fault::Stall(Some(site));
        }
    }

    /// Ends a fault `now`, at `start_condition` if there is one. In a replay, its events may come up to `slack` later.
    pub(super) fn end(
        &mut self,
        id: FaultId,
        now: Mark,
        start_condition: Option<&StartCondition>,
        slack: Duration,
    ) {
        let Some(begun) = self.active.remove(&id) else { return };
        let off = start_condition.and_then(|start_condition| counted(&start_condition.trigger, begun, now));
        let episode = self.episodes.iter_mut().rfind(|episode| episode.id == id);
        close(episode.expect("an active fault has an episode"), begun.time, now.time, off, slack);
    }

    /// All episodes. The active ones end at `now`.
    pub(super) fn episodes(&self, now: Duration) -> Vec<Episode> {
        let mut episodes = self.episodes.clone();
        for episode in &mut episodes {
            if let Some(begun) = self.active.get(&episode.id) {
                close(episode, begun.time, now, None, Duration::ZERO);
            }
        }
        episodes
    }
}

fn close(episode: &mut Episode, begun: Duration, now: Duration, off: Option<Trigger>, slack: Duration) {
    let triggers = &mut episode.triggers;
    if triggers.on.is_some() && off.is_none() {
        triggers.lasts = Some(whole_ms(now.saturating_sub(begun)).max(MILLISECOND));
    }
    triggers.off = off;
    let has_event = triggers.on.is_some() || triggers.off.is_some();
    let until = if has_event { now + slack } else { now };
    episode.until = episode.until.max(whole_ms(until)).min(Episode::UNTIL_MAX);
}

/// The trigger that names the last event like that of `trigger` for someone who counts from `since` on.
fn counted(trigger: &Trigger, since: Mark, now: Mark) -> Option<Trigger> {
    let count = now.counts.since(since.counts, trigger).filter(|count| 0 < *count)?;
    Some(Trigger { count, ..trigger.clone() })
}

pub(super) fn whole_ms(time: Duration) -> Duration {
    Duration::new(time.as_secs(), time.subsec_millis() * 1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trigger::Event;

    #[test]
    fn a_beginning_counts_events_from_the_start_of_the_scenario_and_an_end_from_the_beginning() {
        let mark = |seconds, new_primaries| Mark {
            time: Duration::from_secs(seconds),
            counts: Counts { new_primaries, ..Counts::default() },
        };
        let start_condition = StartCondition {
            trigger: Trigger::next(Event::NewPrimary),
            since: Duration::from_secs(11),
            node: None,
        };
        let mut recording = Recording::default();
        recording.begin_scenario(mark(10, 5));
        recording.begin(
            recording.draft(Fault::Kill, Target::ThatNode, 0, mark(12, 7), Some(&start_condition)),
            mark(12, 7),
        );
        recording.end(FaultId(1), mark(13, 8), Some(&start_condition), Duration::from_secs(2));
        let [Episode { from, until, triggers, .. }] = &recording.episodes(Duration::MAX)[..] else {
            panic!()
        };
        assert_eq!((from.as_secs(), until.as_secs()), (10, 15));
        assert_eq!(
            (triggers.on.clone(), triggers.off.clone()),
            ("2 new-primary".parse().ok(), "new-primary".parse().ok())
        );
    }
}
