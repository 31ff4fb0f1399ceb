//! Shrinking: the smallest case that still fails in the same way, with fewer and shorter faults, fewer clients, keys and operations, and
//! default conditions.
//!
//! Each reduction proposes smaller cases, the largest steps first. The first case that still fails is kept. When no proposal fails any
//! more, the case is a local minimum. (After Zeller and Hildebrandt, *Simplifying and isolating failure-inducing input*, 2002.)

mod reduction;
mod tries;

use std::io;
use std::time::Duration;

use record::failure::Failure;
use record::results::Results;

use self::reduction::smaller_than;
use crate::Test;
use crate::case::Case;

pub use tries::Tries;

/// Runs cases to see whether they fail.
pub trait Reproducer {
    /// Runs `case`, if necessary several times. Returns the first run that failed in the same way as `failure`.
    ///
    /// # Errors
    /// When the case cannot be run.
    fn reproduce(&mut self, case: &Case, failure: &Failure) -> io::Result<Option<(Case, Results)>>;

    /// Why shrinking should stop now and return the smallest case so far.
    fn stop(&self) -> Option<End> {
        None
    }
}

/// The result of shrinking.
#[derive(Debug)]
pub struct Shrunk {
    /// The smallest case that fails.
    pub case: Case,
    pub results: Results,
    /// Number of cases tried.
    pub tried: u64,
    pub end: End,
}

/// Why shrinking ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// No smaller case that was proposed fails.
    LocalMinimum,
    /// The limit of tried cases was reached.
    OutOfTries,
    /// The time was over.
    OutOfTime,
    Interrupted,
}

/// Makes a case smaller.
#[derive(Debug)]
pub struct Shrinker<'a, C> {
    reproducer: &'a mut C,
    failure: Failure,
    tried: u64,
    tries_max: u64,
}

impl<'a, C: Reproducer> Shrinker<'a, C> {
    /// Tries at most `tries_max` cases with `reproducer`. Each must fail in the same way as `failure`.
    pub fn new(reproducer: &'a mut C, failure: Failure, tries_max: u64) -> Self {
        Self { reproducer, failure, tried: 0, tries_max }
    }

    /// Shrinks `case`. Returns `None` if it does not fail. `watch` is called with every smaller case that fails.
    ///
    /// # Errors
    /// When a case cannot be run.
    pub fn shrink(mut self, case: &Case, watch: impl FnMut(&Case, u64)) -> io::Result<Option<Shrunk>> {
        let failing = self.reproduce(case)?;
        failing.map(|(case, results)| self.shrink_failing(case, results, watch)).transpose()
    }

    /// Shrinks `case`, whose run failed with these `results`. It is not run again.
    ///
    /// # Errors
    /// When a case cannot be run.
    pub fn shrink_failing(
        mut self,
        mut case: Case,
        mut results: Results,
        mut watch: impl FnMut(&Case, u64),
    ) -> io::Result<Shrunk> {
        let first_shown = results.anomalies.iter().filter_map(|anomaly| anomaly.at_ns).min();
        let marked = Case { test: Test { shrunk: true, ..case.test.clone() }, ..case.clone() };
        let mut proposals = smaller_than(marked, first_shown.map(Duration::from_nanos));
        let end = loop {
            let Some(smaller) = proposals.next() else { break End::LocalMinimum };
            if let Some(end) =
                self.reproducer.stop().or((self.tries_max <= self.tried).then_some(End::OutOfTries))
            {
                break end;
            }
            if let Some(failing) = self.reproduce(&smaller)? {
                (case, results) = failing;
                watch(&case, self.tried);
                proposals = smaller_than(case.clone(), None);
            }
        };
        Ok(Shrunk { case, results, tried: self.tried, end })
    }

    fn reproduce(&mut self, case: &Case) -> io::Result<Option<(Case, Results)>> {
        self.tried += 1;
        self.reproducer.reproduce(case, &self.failure)
    }
}

#[cfg(test)]
mod tests {
    use nemesis::{Episode, Fault, FaultId, Schedule, Triggers};
    use record::quantity::{Count, Rate};
    use record::results::Cause;

    use super::*;
    use crate::generator::Load;
    use crate::{Test, fixtures};

    const LOAD: Duration = Duration::from_secs(10);

    /// Fails whenever a pause and a kill overlap and there are at least two clients. It is interrupted after this many calls.
    struct FailsOnOverlap(u64);

    impl Reproducer for FailsOnOverlap {
        fn reproduce(&mut self, case: &Case, _: &Failure) -> io::Result<Option<(Case, Results)>> {
            self.0 -= 1;
            let find = |fault| case.schedule.episodes().iter().find(|episode| episode.fault == fault);
            let both = find(Fault::Pause).zip(find(Fault::Kill));
            let overlap = both.is_some_and(|(one, other)| one.from < other.until && other.from < one.until);
            Ok((overlap && 2 <= case.test.concurrency.get()).then(|| (case.clone(), Results::default())))
        }

        fn stop(&self) -> Option<End> {
            (self.0 == 0).then_some(End::Interrupted)
        }
    }

    /// Shrinks a case with `faults` of 2 s, which begin 0.9 s after each other.
    fn shrink(faults: &[&str], calls_max: u64) -> Option<Shrunk> {
        let episode = |(id, fault): (u64, &&str)| {
            let fault: Fault = fault.parse().expect("a fault's name");
            let [from, until] = [id * 900, id * 900 + 2_000].map(Duration::from_millis);
            let (target, triggers) = (fault.target_default(), Triggers::default());
            Episode { id: FaultId(id), from, until, fault, target, seed: id, triggers }
        };
        let (concurrency, rate) = (Count::new(9), Rate::new(100.0));
        let test = Test { concurrency, rate, load: Load::Varied, time_limit: LOAD, ..fixtures::test("pb") };
        let schedule = Schedule::new((1..).zip(faults).map(episode).collect(), &test.roster()).unwrap();
        let failure = Failure { cause: Cause::Violation, kinds: [].into() };
        Shrinker::new(&mut FailsOnOverlap(calls_max), failure, 5_000)
            .shrink(&Case { test, schedule }, |_, _| {})
            .unwrap()
    }

    #[test]
    fn only_what_the_failure_needs_remains() {
        let faults = ["one", "pause", "loss", "kill", "hold", "bridge", "pause", "slow"];
        let Shrunk { case: Case { test, schedule }, end, .. } = shrink(&faults, u64::MAX).unwrap();
        let left: Vec<Fault> = schedule.episodes().iter().map(|episode| episode.fault).collect();
        assert_eq!((left, end), (vec![Fault::Pause, Fault::Kill], End::LocalMinimum));
        assert_eq!((test.concurrency.get(), test.keys.get(), test.load), (2, 1, Load::Steady));
        assert!(test.time_limit < Duration::from_secs(6), "{:?}", test.time_limit);
    }

    #[test]
    fn an_interrupted_search_keeps_the_smallest_case_so_far() {
        let shrunk = shrink(&["pause", "kill", "one", "loss", "bridge"], 8).unwrap();
        assert_eq!((shrunk.end, shrunk.tried), (End::Interrupted, 8));
        assert!(shrunk.case.test.time_limit < LOAD, "{:?}", shrunk.case.test.time_limit);
    }

    #[test]
    fn a_case_that_does_not_fail_is_not_shrunk() {
        assert!(shrink(&[], u64::MAX).is_none());
    }
}
