//! Finds the moment of a run from which on its futures fail, by a bisection whose answers are noisy.
//!
//! Each round tries a few points. The *split* is the gap between two neighbouring points that explains all results best by one rate before
//! it and a higher one after it. The next round divides that gap, or tries its ends again once it is narrow. Earlier results always count,
//! so a gap that chance has suggested is given up again.

use std::collections::BTreeMap;
use std::time::Duration;

use record::Moment;
use record::causality::{Jump, Point};
use record::text::duration::nanos;

/// A run can branch at least every 100 ms.
const GAP_MIN: Duration = Duration::from_millis(120);

/// The points inside the whole run, and inside a gap.
const FIRST_POINTS: usize = 5;
const FURTHER_POINTS: usize = 4;

const TRIALS_OF_NEW_POINT: u32 = 2;

/// Both ends of a jump are tried at least this often.
const TRIALS_OF_JUMP: u32 = 10;

/// The share of failing futures rises by at least this much at a jump.
const RISE_MIN: f64 = 0.6;

/// The log-likelihood by which two rates must explain the results better than one. Chance reaches that in under one search in a hundred.
const EVIDENCE_MIN: f64 = 8.0;

/// The state of the search.
#[derive(Debug)]
pub struct Bisection {
    end: Duration,
    /// Times at which a jump is likely, such as the beginnings of faults.
    hints: Vec<Duration>,
    points: BTreeMap<Duration, Point>,
}

/// Whether a future has failed like the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    Passed,
    Failed,
}

/// A gap between neighbouring points.
#[derive(Debug, Clone, Copy)]
struct Split {
    jump: Jump,
    evidence: f64,
}

impl Bisection {
    /// A search between the start of the load and `end`. A fault that begins or ends at one of the `edges` is tried on both sides.
    pub fn new(end: Duration, edges: impl IntoIterator<Item = Duration>) -> Self {
        let mut hints: Vec<Duration> =
            edges.into_iter().flat_map(|edge| [edge, edge + Duration::from_nanos(1)]).collect();
        hints.sort_unstable();
        hints.dedup();
        Self { end, hints, points: BTreeMap::new() }
    }

    /// Counts a future that has branched `at` this time, which may be a little later than was asked for.
    pub fn record(&mut self, at: Duration, ending: Ending) {
        let point = Point { at: Moment::after_begin(nanos(at)), trials: 0, failed: 0 };
        let point = self.points.entry(at).or_insert(point);
        point.trials += 1;
        point.failed += u32::from(ending == Ending::Failed);
    }

    /// The time of each future to try next, the earliest first. There is none when the search is over.
    pub fn next_round(&self) -> Vec<Duration> {
        let repeated = |at: Duration, count: u32| std::iter::repeat_n(at, count as usize);
        if self.points.is_empty() {
            let inside = self.between(Duration::ZERO, self.end, FIRST_POINTS);
            let all = [Duration::ZERO].into_iter().chain(inside).chain([self.end]);
            return all.flat_map(|at| repeated(at, TRIALS_OF_NEW_POINT)).collect();
        }
        let Some(Split { jump: Jump { before, after }, .. }) = self.split() else { return Vec::new() };
        let [from, to] = [before, after].map(|point| Duration::from_nanos(point.at.0.unsigned_abs()));
        if to - from <= GAP_MIN {
            let missing = |point: Point| TRIALS_OF_JUMP.saturating_sub(point.trials);
            return repeated(from, missing(before)).chain(repeated(to, missing(after))).collect();
        }
        let inside = self.between(from, to, FURTHER_POINTS).into_iter();
        let inside = inside.flat_map(|at| repeated(at, TRIALS_OF_NEW_POINT));
        [from].into_iter().chain(inside).chain([to]).collect()
    }

    /// All points so far, the earliest first.
    pub fn points(&self) -> Vec<Point> {
        self.points.values().copied().collect()
    }

    /// Where the share of failing futures jumps, if it clearly does.
    pub fn jump(&self) -> Option<Jump> {
        let Split { jump, evidence } = self.split()?;
        (EVIDENCE_MIN <= evidence && RISE_MIN <= jump.after.share() - jump.before.share()).then_some(jump)
    }

    fn split(&self) -> Option<Split> {
        let points = self.points();
        let all = pooled(&points);
        let split = |index: usize| {
            let (before, after) = points.split_at(index);
            let [earlier, later] = [before, after].map(pooled);
            let evidence = log_likelihood(earlier) + log_likelihood(later) - log_likelihood(all);
            let jump = Jump { before: points[index - 1], after: points[index] };
            (earlier.share() < later.share()).then_some(Split { jump, evidence })
        };
        (1..points.len()).filter_map(split).max_by(|a, b| a.evidence.total_cmp(&b.evidence))
    }

    /// At most `count` times between two others: hints that are evenly spread, and evenly spaced times for the rest.
    fn between(&self, from: Duration, to: Duration, count: usize) -> Vec<Duration> {
        let hints: Vec<Duration> = self.hints.iter().copied().filter(|at| from < *at && *at < to).collect();
        let taken = hints.len().min(count - 1);
        let mut times: Vec<Duration> =
            (1..=taken).map(|nth| hints[nth * hints.len() / (taken + 1)]).collect();
        let parts = (count - taken + 1).min((to - from).div_duration_f64(GAP_MIN / 2) as usize).max(2) as u32;
        times.extend((1..parts).map(|nth| from + (to - from) * nth / parts));
        times.sort_unstable();
        times.dedup();
        times
    }
}

fn pooled(points: &[Point]) -> Point {
    Point {
        at: Moment::default(),
        trials: points.iter().map(|point| point.trials).sum(),
        failed: points.iter().map(|point| point.failed).sum(),
    }
}

/// Of its results, under the rate that they suggest.
fn log_likelihood(point: Point) -> f64 {
    let term = |count: u32| match count {
        0 => 0.0,
        _ => f64::from(count) * (f64::from(count) / f64::from(point.trials)).ln(),
    };
    term(point.failed) + term(point.trials - point.failed)
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    use super::*;

    const END: Duration = Duration::from_secs(30);
    const SEARCHES: u64 = 200;

    /// The jump that a search finds if a future from a time fails with the chance that `share` gives for its seconds.
    fn search(seed: u64, share: impl Fn(f64) -> f64) -> Option<Jump> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut bisection = Bisection::new(END, [7, 9, 21].map(Duration::from_secs));
        for _ in 0..12 {
            for asked in bisection.next_round() {
                let at = Duration::from_nanos(nanos(asked).next_multiple_of(50_000_000));
                let fails = rng.random_bool(share(at.as_secs_f64()));
                bisection.record(at, if fails { Ending::Failed } else { Ending::Passed });
            }
        }
        bisection.jump()
    }

    /// In how many searches the jump is found within 200 ms, if the share rises from `before` to `after` at a time that the seed chooses.
    fn hits(before: f64, after: f64) -> usize {
        let is_hit = |seed: &u64| {
            let moment = 1.0 + *seed as f64 * 0.137;
            let jump = search(*seed, |at| if at < moment { before } else { after });
            jump.is_some_and(|jump| (jump.after.at.0 as f64 / 1e9 - moment).abs() < 0.2)
        };
        (0..SEARCHES).filter(is_hit).count()
    }

    #[test]
    fn a_jump_from_never_to_always_is_found_every_time() {
        assert_eq!(hits(0.0, 1.0), 200);
    }

    #[test]
    fn a_noisy_jump_is_found_in_most_searches() {
        assert!(160 <= hits(0.1, 0.95), "{}", hits(0.1, 0.95));
    }

    #[test]
    fn a_share_without_a_jump_is_seldom_taken_for_one() {
        let claims =
            |share: fn(f64) -> f64| (0..SEARCHES).filter(|seed| search(*seed, share).is_some()).count();
        assert_eq!([claims(|_| 0.0), claims(|_| 1.0)], [0, 0]);
        assert!(claims(|_| 0.5) <= 2, "{}", claims(|_| 0.5));
        assert!(claims(|at| at / 30.0) <= 10, "{}", claims(|at| at / 30.0));
    }
}
