//! Shrinking: the smallest case that still fails in the same way, with fewer and shorter faults, fewer clients, keys and operations, and
//! default conditions.
//!
//! Each reduction proposes smaller cases, the largest steps first. The first case that still fails is kept. When no proposal fails any
//! more, the case is a local minimum. (After Zeller and Hildebrandt, *Simplifying and isolating failure-inducing input*, 2002.)
//!
//! An attempt with a Rust protocol takes milliseconds and is deterministic, so every reduction is tried. An
//! attempt with processes, real or simulated, takes seconds and can pass by chance, so `of_processes` tries
//! likely cases first.

mod evidence;
mod of_processes;
mod reduction;
mod single_attempt;

use std::io;
use std::time::Duration;

use nemesis_policy::{Episode, Schedule};
use record::aggregate::failure::Failure;
use record::results::Results;
use record::shrink::End;

use self::evidence::Evidence;
use self::of_processes::Proposals;
use self::reduction::smaller_than;
use crate::config::case::Case;
use crate::config::fail_fast::FailFast;

pub use of_processes::crash::file_operation;
pub use of_processes::with_faults_since;
pub use reduction::{with_each_fault, with_faults, with_test};
pub use single_attempt::SingleAttempt;

/// The last faults of a long simulated run are tried by themselves with so many seeds.
const LAST_FAULTS_SEEDS: u64 = 60;

/// Runs cases to see whether they fail.
pub trait Reproducer {
    /// Runs `case`, if necessary several times. Returns the first run that failed in the same way as `failure`.
    fn reproduce(&mut self, case: &Case, failure: &Failure) -> io::Result<Option<(Case, Results)>>;

    /// Tries `cases` in their order until one fails like `failure`, or [`Self::stop`] says so. If cases run side by side, the result may also
    /// be one from an earlier call that has fewer faults than all results since.
    fn first_failing(
        &mut self,
        cases: &mut dyn Iterator<Item = Case>,
        failure: &Failure,
    ) -> io::Result<Option<(Case, Results)>> {
        one_by_one(self, cases, failure)
    }

    /// How often a smaller real case is proposed.
    fn repetitions(&self) -> u64 {
        1
    }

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

/// Makes a case smaller.
#[derive(Debug)]
pub struct Shrinker<'a, C> {
    reproducer: &'a mut C,
    failure: Failure,
    tried: u64,
    tries_max: u64,
    exact_schedule: Option<Schedule>,
}

impl<'a, C: Reproducer> Shrinker<'a, C> {
    /// Tries at most `tries_max` cases with `reproducer`. Each must fail in the same way as `failure`.
    pub fn new(reproducer: &'a mut C, failure: Failure, tries_max: u64) -> Self {
        Self { reproducer, failure, tried: 0, tries_max, exact_schedule: None }
    }

    /// The same for a simulated run of processes that only this `schedule` repeats exactly, because its faults were drawn meanwhile.
    pub fn with_exact_schedule(self, schedule: Schedule) -> Self {
        Self { exact_schedule: Some(schedule), ..self }
    }

    /// Shrinks `case`. Returns `None` if it does not fail. `watch` gets the smallest case and the number of cases tried: for every new
    /// smallest case, and before every attempt at processes.
    pub fn shrink(mut self, case: &Case, watch: impl FnMut(&Case, u64)) -> io::Result<Option<Shrunk>> {
        let failing = self.reproduce(case)?;
        failing.map(|(case, results)| self.shrink_failing(case, results, watch)).transpose()
    }

    /// Shrinks `case`, whose run failed with these `results`. It is not run again.
    pub fn shrink_failing(
        mut self,
        case: Case,
        results: Results,
        watch: impl FnMut(&Case, u64),
    ) -> io::Result<Shrunk> {
        let (case, results) = if case.test.execution().has_processes() {
            self.real(case, results, watch)?
        } else {
            self.simulated(case, results, watch)?
        };
        let out_of_tries = (self.tries_max <= self.tried).then_some(End::OutOfTries);
        let end = self.reproducer.stop().or(out_of_tries).unwrap_or(End::LocalMinimum);
        Ok(Shrunk { case, results, tried: self.tried, end })
    }

    /// Any change can alter the rest of a simulated run, and an attempt takes milliseconds. So every step is tried.
    fn simulated(
        &mut self,
        mut case: Case,
        mut results: Results,
        mut watch: impl FnMut(&Case, u64),
    ) -> io::Result<(Case, Results)> {
        let first_shown = results.anomalies.iter().filter_map(|anomaly| anomaly.at_ns).min();
        let marked = with_test(&case, |test| test.shrunk = true);
        let trimmed = Evidence { results: &results, failure: &self.failure }.trim(&marked);
        let with_last_faults = of_processes::with_last_faults(&trimmed, LAST_FAULTS_SEEDS);
        let first = with_last_faults.chain((trimmed != marked).then_some(trimmed));
        let mut failing =
            self.first_failing(first.chain(smaller_than(marked, first_shown.map(Duration::from_nanos))))?;
        while let Some(smaller) = failing {
            (case, results) = smaller;
            watch(&case, self.tried);
            failing = self.first_failing(smaller_than(case.clone(), None))?;
        }
        Ok((case, results))
    }

    /// What did not happen before the anomaly of a real run is dropped without an attempt.
    fn real(
        &mut self,
        mut case: Case,
        mut results: Results,
        mut watch: impl FnMut(&Case, u64),
    ) -> io::Result<(Case, Results)> {
        let failure = self.failure.clone();
        case = self.stopping_at_failure(&case);
        let mut proposals = Proposals::new(self.reproducer.repetitions());
        let schedule = self.exact_schedule.take().unwrap_or_else(|| case.schedule.clone());
        let mut exact = Case { schedule, ..case.clone() };
        loop {
            let evidence = Evidence { results: &results, failure: &failure };
            case = evidence.trim(&case);
            watch(&case, self.tried);
            let numbered = (self.tried..).zip(proposals.smaller_than(&case, &exact, evidence));
            let failing = self.first_failing(numbered.map(|(tried, smaller)| {
                watch(&case, tried);
                smaller
            }))?;
            let Some(failing) = failing else { return Ok((case, results)) };
            (exact, results) = failing;
            case = if exact.schedule.branches().is_empty() { exact.clone() } else { as_run(&case, &results) };
        }
    }

    fn stopping_at_failure(&self, case: &Case) -> Case {
        with_test(case, |test| {
            test.shrunk = true;
            test.fail_fast = FailFast::AnyOf(self.failure.kinds.clone());
        })
    }

    fn first_failing(&mut self, cases: impl Iterator<Item = Case>) -> io::Result<Option<(Case, Results)>> {
        let left = usize::try_from(self.tries_max.saturating_sub(self.tried)).unwrap_or(usize::MAX);
        let mut cases = cases.take(left).inspect(|_| self.tried += 1);
        self.reproducer.first_failing(&mut cases, &self.failure)
    }

    fn reproduce(&mut self, case: &Case) -> io::Result<Option<(Case, Results)>> {
        self.tried += 1;
        self.reproducer.reproduce(case, &self.failure)
    }
}

/// `case` without what came after the `failure` in its run with these `results`, and without the faults that were skipped.
pub fn trimmed(case: &Case, results: &Results, failure: &Failure) -> Case {
    Evidence { results, failure }.trim(&as_run(case, results))
}

/// `case` with only the faults that have begun in the run with these `results`.
fn as_run(case: &Case, results: &Results) -> Case {
    let has_begun = |episode: &&Episode| results.injected().any(|fault| fault.id == episode.id.0);
    let begun = case.schedule.episodes().iter().filter(has_begun).cloned().collect();
    with_faults(case, begun).unwrap_or_else(|| case.clone())
}

/// What [`Reproducer::first_failing`] does unless cases run side by side.
pub fn one_by_one(
    reproducer: &mut (impl Reproducer + ?Sized),
    cases: &mut dyn Iterator<Item = Case>,
    failure: &Failure,
) -> io::Result<Option<(Case, Results)>> {
    while reproducer.stop().is_none()
        && let Some(case) = cases.next()
    {
        if let Some(failing) = reproducer.reproduce(&case, failure)? {
            return Ok(Some(failing));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests;
