//! Shortens the times in which no fault is in effect, so that a real run ends sooner. Faults that overlap move together.

use std::ops::Range;
use std::time::Duration;

use nemesis_policy::Episode;

use crate::Case;
use crate::shrink::reduction::{with_faults, with_test};

/// The limits of the time for a [`recovery`].
const RECOVERY_MIN: Duration = Duration::from_secs(1);
const RECOVERY_MAX: Duration = Duration::from_secs(5);

/// The shortest fault, such as a crash after which the nodes restart at once.
pub(super) const BRIEF: Duration = Duration::from_millis(1);

/// No pause is shortened below this.
const PAUSE_MIN: Duration = Duration::from_millis(500);

/// See [`early_time`].
const EARLY_MS: Range<u64> = 500..1_500;
const EARLY_STEP_MS: u64 = 617;

/// When the first fault of an `attempt` begins. Attempts share a snapshot, and with it the random generators of the programs, so at the
/// same time each would meet the same election timeouts.
pub(super) const fn early_time(attempt: u64) -> Duration {
    Duration::from_millis(EARLY_MS.start + attempt * EARLY_STEP_MS % (EARLY_MS.end - EARLY_MS.start))
}

/// The time that the system of `case` gets to recover from a fault.
pub(super) fn recovery(case: &Case) -> Duration {
    (2 * case.test.system.detector()).clamp(RECOVERY_MIN, RECOVERY_MAX)
}

/// People read and edit the times of a schedule.
pub(super) const fn whole_ms(time: Duration) -> Duration {
    Duration::from_millis(time.as_millis() as u64)
}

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
    let recovery = recovery(case);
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
    begin_at(case, case.schedule.episodes().first()?.from.min(PAUSE_MIN))
}

/// `case` with all faults and the end of the load moved, so that the first fault begins at `time`.
pub(super) fn begin_at(case: &Case, time: Duration) -> Option<Case> {
    let first = case.schedule.episodes().first()?.from;
    let moved = |at: Duration| (at + time).saturating_sub(first);
    let episodes = case.schedule.episodes().iter();
    let episodes = episodes.map(|it| Episode { from: moved(it.from), until: moved(it.until), ..it.clone() });
    Some(with_test(&with_faults(case, episodes.collect())?, |test| test.time_limit = moved(test.time_limit)))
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
