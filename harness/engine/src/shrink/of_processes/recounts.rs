//! Removes the first steps of a scenario.
//!
//! Its faults count their events from its start, as in `on = "2 new-primary"`. Without the earlier faults, those elections never happen. So
//! the first fault that is left begins at once, and the later ones count from there.

use nemesis_policy::{Episode, Trigger, Triggers};

use super::pauses::whole_ms;
use crate::Case;
use crate::shrink::evidence::Evidence;
use crate::shrink::reduction::with_faults;

/// `smaller`, which lacks some faults of `case`, with those new counts. `None` if no fault waits for an event after a removed one.
pub(super) fn of(case: &Case, smaller: &Case, evidence: Evidence<'_>) -> Option<Case> {
    let kept = smaller.schedule.episodes();
    let first = kept.iter().filter(|it| it.triggers.on.is_some()).min_by_key(|it| evidence.begin(it))?;
    let begin = evidence.begin(first);
    let is_passed = |episode: &&Episode| episode.from == first.from && evidence.begin(episode) <= begin;
    let passed = Vec::from_iter(case.schedule.episodes().iter().filter(is_passed));
    if passed.iter().all(|episode| kept.contains(episode)) {
        return None;
    }
    let saved = whole_ms(begin.saturating_sub(first.from));
    let moved = |episode: &Episode| match &episode.triggers.on {
        Some(on) if episode.from == first.from => recounted(episode, on, &passed),
        Some(_) | None if begin <= episode.from => {
            Episode { from: episode.from - saved, until: episode.until - saved, ..episode.clone() }
        }
        Some(_) | None => episode.clone(),
    };
    with_faults(smaller, kept.iter().map(moved).collect())
}

/// `episode` without those events of its trigger `on` for which the `passed` faults have waited.
fn recounted(episode: &Episode, on: &Trigger, passed: &[&Episode]) -> Episode {
    let triggers = passed.iter().filter_map(|other| other.triggers.on.as_ref());
    let is_alike = |other: &&Trigger| **other == Trigger { count: other.count, ..on.clone() };
    let happened = triggers.filter(is_alike).map(|other| other.count).max().unwrap_or(0);
    let Triggers { lasts, off, .. } = episode.triggers.clone();
    if happened < on.count {
        let on = Some(Trigger { count: on.count - happened, ..on.clone() });
        return Episode { triggers: Triggers { on, lasts, off }, ..episode.clone() };
    }
    let until = lasts.map_or(episode.until, |lasts| episode.from + lasts);
    Episode { until, triggers: Triggers { on: None, lasts: None, off }, ..episode.clone() }
}
