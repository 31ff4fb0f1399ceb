//! Finds the [`Window`] in which chance has decided a failure.
//!
//! Reruns from late in a failing run all fail, and those from early in it rarely do. Most failures are decided shortly before they show,
//! so the search goes back from there in growing steps, and then halves the gap. In a run of 20 s, that takes up to 8 reruns if the failure
//! was decided in the last second, and up to 25 otherwise.

use std::io;
use std::time::Duration;

use record::Moment;
use record::causality::{Point, Window};
use record::text::duration::nanos;

use super::experiments::Experiments;
use super::reruns::Original;
use super::sample::Seen;
use super::statistics::Ending;

/// A failure counts as decided at a moment if 3 of 3 reruns from there fail.
const RERUNS: u32 = 3;

/// The search goes back by 1 s, then by 3 s, 9 s, and so on.
const FIRST_STEP: Duration = Duration::from_secs(1);
const STEP_FACTOR: u32 = 3;

/// A gap is not halved below this.
const GAP_MIN: Duration = Duration::from_millis(300);

/// `None` if the time is up before the reruns from the start have ended, or if those have no verdict.
pub(super) fn find_window(
    original: &Original,
    experiments: &mut Experiments<'_>,
) -> io::Result<Option<Window>> {
    search(original.shown, &mut |at| rerun_from(at, original, experiments))
}

/// `rerun` gives the results of the reruns from a moment, or `None` to end the search.
fn search(
    shown: Duration,
    rerun: &mut dyn FnMut(Duration) -> io::Result<Option<Point>>,
) -> io::Result<Option<Window>> {
    let Some(mut open) = rerun(Duration::ZERO)? else { return Ok(None) };
    if is_decided(open) {
        return Ok(Some(Window::AtStart { start: open }));
    }
    let mut closed = None;
    let mut gap = Duration::ZERO..shown;
    let mut step = FIRST_STEP;
    while GAP_MIN < gap.end - gap.start {
        let at = gap.end - step.min((gap.end - gap.start) / 2);
        let Some(point) = rerun(at)? else { break };
        if is_decided(point) {
            closed = Some(point);
            gap.end = at;
            step *= STEP_FACTOR;
        } else {
            open = point;
            gap.start = at;
        }
    }
    Ok(Some(closed.map_or(Window::After { open }, |closed| Window::Between { open, closed })))
}

const fn is_decided(point: Point) -> bool {
    point.failed == RERUNS
}

/// Ends at the first rerun that passes. `None` if the time is up, or if a rerun has no verdict.
fn rerun_from(
    at: Duration,
    original: &Original,
    experiments: &mut Experiments<'_>,
) -> io::Result<Option<Point>> {
    let mut cases = (1..=RERUNS).map(|seed| original.rerun(&original.case, at, seed.into()));
    let mut point = Point { at: Moment::after_begin(nanos(at)), trials: 0, failed: 0 };
    let mut seen = Seen::default();
    let mut is_conclusive = true;
    while is_conclusive && point.failed == point.trials && point.trials < RERUNS {
        let Some(attempt) = experiments.next_ended(&mut cases)? else { return Ok(None) };
        point.trials += 1;
        match seen.add(attempt, None, experiments) {
            Ending::Failed => point.failed += 1,
            Ending::Passed | Ending::OtherFailure | Ending::Missed => {}
            Ending::Undecided => is_conclusive = false,
        }
    }
    experiments.jobs.cancel(|_| true);
    Ok(is_conclusive.then_some(point))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHOWN: Duration = Duration::from_secs(20);

    /// The window and the number of reruns, if exactly those from `decided_ms` on fail, and there is time for `points_max` points.
    fn search_with(decided_ms: u64, points_max: u32) -> (Option<Window>, u32) {
        let mut points = 0;
        let mut reruns = 0;
        let window = search(SHOWN, &mut |at| {
            let failed = if Duration::from_millis(decided_ms) <= at { RERUNS } else { 0 };
            points += 1;
            reruns += failed.max(1);
            let point = Point { at: Moment::after_begin(nanos(at)), trials: failed.max(1), failed };
            Ok((points <= points_max).then_some(point))
        });
        (window.expect("no rerun has an error"), reruns)
    }

    #[test]
    fn the_window_is_narrow_and_contains_the_decisive_moment() {
        for decided_ms in (1..19_700).step_by(97) {
            let (Some(window), reruns) = search_with(decided_ms, u32::MAX) else { panic!("{decided_ms}") };
            let period = window.begin().0..window.end().expect("a later rerun has failed").0;
            assert!(period.contains(&(decided_ms as i64 * 1_000_000)), "{decided_ms}: {window:?}");
            assert!(period.end - period.start <= 420_000_000, "{window:?}");
            assert!(reruns <= if 19_000 < decided_ms { 8 } else { 25 }, "{decided_ms}: {reruns}");
        }
    }

    #[test]
    fn no_end_is_claimed_that_the_reruns_have_not_shown() {
        assert!(matches!(search_with(0, u32::MAX), (Some(Window::AtStart { .. }), RERUNS)));
        assert!(matches!(search_with(19_990, u32::MAX).0, Some(Window::After { .. })));
        assert!(matches!(search_with(5_000, 1).0, Some(Window::After { open }) if open.at == Moment(0)));
        assert_eq!(search_with(5_000, 0).0, None);
    }
}
