//! Shortens the times in which no fault is in effect, so that a real run ends sooner. Faults that overlap move together.

use std::time::Duration;

use nemesis_policy::Episode;

use crate::Case;
use crate::shrink::reduction::{with_faults, with_test};

/// The time that a system gets to recover where faults were removed: twice its failure detector's, within these limits.
const RECOVERY_MIN: Duration = Duration::from_secs(1);
const RECOVERY_MAX: Duration = Duration::from_secs(5);

/// No pause is shortened below this.
const PAUSE_MIN: Duration = Duration::from_millis(500);

/// For each of `episodes`, how long no fault was in effect before it.
pub(super) fn gaps(episodes: &[Episode]) -> Vec<Duration> {
    let mut busy_until = Duration::ZERO;
    let gap = |episode: &Episode| {
        let gap = episode.from.saturating_sub(busy_until);
        busy_until = busy_until.max(episode.until);
        gap
    };
    episodes.iter().map(gap).collect()
}

/// `smaller` without the time of the faults that were removed from `case`. No pause gets shorter than it was in `case`.
pub(super) fn close_gaps(case: &Case, smaller: &Case) -> Option<Case> {
    let recovery = (2 * case.test.system.detector()).clamp(RECOVERY_MIN, RECOVERY_MAX);
    let episodes = case.schedule.episodes();
    let before = gaps(episodes);
    let pause_max = |episode: &Episode| {
        let index = episodes.iter().position(|known| known.id == episode.id);
        recovery.max(index.map_or(Duration::ZERO, |index| before[index]))
    };
    shortened(smaller, pause_max, recovery.max(tail(case)))
}

/// `case` with the shortest pause before its first fault.
pub(super) fn begin_early(case: &Case) -> Option<Case> {
    let first = case.schedule.episodes().first()?.id;
    shortened(case, |episode| if episode.id == first { PAUSE_MIN } else { Duration::MAX }, Duration::MAX)
}

/// `case` with no pause longer than `pause_max`.
pub(super) fn limit(case: &Case, pause_max: Duration) -> Option<Case> {
    shortened(case, |_| pause_max, pause_max)
}

/// Limits that would shorten a pause of `case`, the shortest first.
pub(super) fn shorter(case: &Case) -> impl Iterator<Item = Duration> {
    let longest = gaps(case.schedule.episodes()).into_iter().chain([tail(case)]).max().unwrap_or_default();
    (0..12)
        .map(|doublings| PAUSE_MIN * (1 << doublings))
        .take_while(move |limit| *limit + PAUSE_MIN < longest)
}

/// How long the load continues after the last fault.
fn tail(case: &Case) -> Duration {
    case.test.time_limit.saturating_sub(case.schedule.ends())
}

fn shortened(case: &Case, pause_max: impl Fn(&Episode) -> Duration, tail_max: Duration) -> Option<Case> {
    let mut episodes = case.schedule.episodes().to_vec();
    let mut saved = Duration::ZERO;
    for (gap, episode) in gaps(&episodes).into_iter().zip(&mut episodes) {
        saved += gap.saturating_sub(pause_max(episode));
        (episode.from, episode.until) = (episode.from - saved, episode.until - saved);
    }
    let time_limit = case.test.time_limit.checked_sub(saved + tail(case).saturating_sub(tail_max))?;
    Some(with_test(&with_faults(case, episodes)?, |test| test.time_limit = time_limit))
}
