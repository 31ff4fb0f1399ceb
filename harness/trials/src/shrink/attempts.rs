//! Tries smaller cases in their world.
//!
//! A simulated case is tried with its own seed and the next ones, because fewer clients draw other operations. If it fails once, it always
//! fails. Real cases are tried side by side, and only the directory of the last run that failed stays.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use contract::Recording;
use record::aggregate::failure::Failure;
use record::aggregate::signature::Signature;
use record::results::Results;
use record::store::tidy::remove_run;
use record::store::{RunFolder, Store};
use worlds::real::machine_time;

use super::{End, Jobs, Reproducer, Shrunk, one_by_one};
use crate::config::test::Execution;
use crate::runner::progress::NoProgress;
use crate::runner::sim::{SimRun, SimRunOptions};
use crate::runner::traced;
use crate::{Case, RunOptions, StoredRun, run};

/// How smaller cases are tried.
#[derive(Debug)]
pub struct Attempts {
    /// Where real runs take place.
    pub store: Store,
    /// How often a real case must pass until it counts as one that does not fail.
    pub repetitions: u64,
    /// Under how many seeds a simulated case must pass.
    pub seeds: u64,
    /// The signature that a smaller case must have, too.
    pub signature: Option<Signature>,
    /// The time of the machine's clock at which the attempts end.
    pub until: Option<Duration>,
    pub interrupted: Arc<AtomicBool>,
    /// The last real run that failed.
    pub failed: Option<RunFolder>,
    /// The real runs that are in progress.
    pub jobs: Jobs,
}

/// How the repetitions of a case ended.
#[derive(Debug, Clone, Copy, Default)]
pub struct Repeated {
    pub runs: u64,
    pub failed: u64,
}

impl Attempts {
    /// Tries for at most this time, and accepts any failure of the same kind. A real case is tried once: in the same time, another case more
    /// often shows the failure.
    #[must_use]
    pub fn new(store: Store, within: Option<Duration>) -> Self {
        let until = within.map(|within| machine_time() + within);
        let interrupted = Arc::default();
        Self {
            store,
            repetitions: 1,
            seeds: 13,
            signature: None,
            until,
            interrupted,
            failed: None,
            jobs: Jobs::new(1),
        }
    }

    /// Keeps a failing run of the smallest case in `store`.
    ///
    /// # Errors
    /// When it cannot be written, or no real run has failed.
    pub fn keep(self, Shrunk { case, tried, .. }: &Shrunk, store: &Store) -> io::Result<StoredRun> {
        match (case.test.execution(), self.failed) {
            (Execution::InProcess, _) => run(case, store, RunOptions::SILENT),
            (Execution::Traced, Some(run)) => traced::run_again(&run, store),
            (Execution::Lab, Some(run)) => {
                let folder = store.take(&run)?;
                Results::read(&folder.results()).map(|results| StoredRun { folder, results })
            }
            (Execution::Lab | Execution::Traced, None) => {
                Err(io::Error::other(format!("none of {tried} smaller cases failed in the same way")))
            }
        }
    }

    /// Runs the real `case` as often as `repetitions` says. Returns how often it ran, and how often it failed.
    ///
    /// # Errors
    /// When it cannot be run.
    pub fn repeat(&mut self, case: &Case, failure: &Failure) -> io::Result<Repeated> {
        let mut cases = (0..self.repetitions).map(|_| case.clone());
        let mut repeated = Repeated::default();
        while self.stop().is_none() && self.start_next(&mut cases)? {
            if let Some((case, run)) = self.jobs.poll()? {
                repeated.runs += 1;
                repeated.failed += u64::from(self.keep_if_failed(&case, run, failure).is_some());
            }
        }
        self.jobs.cancel_all();
        Ok(repeated)
    }

    fn accepts(&self, case: &Case, failure: &Failure, results: &Results) -> bool {
        // The cause of a real run also depends on what else had happened when it stopped.
        let has_kind = results.anomalies.iter().any(|anomaly| failure.kinds.contains(&anomaly.kind));
        let is_same = failure.is_that_of(results) || case.test.execution().has_processes() && has_kind;
        is_same && (self.signature.is_none() || self.signature == Signature::of(results))
    }

    fn simulated(&self, case: &Case, failure: &Failure) -> Option<(Case, Results)> {
        let options =
            SimRunOptions { recording: Recording::Nothing, interrupted: Arc::clone(&self.interrupted) };
        (0..self.seeds).take_while(|_| self.stop().is_none()).find_map(|other| {
            let mut case = case.clone();
            case.test.seed = case.test.seed.wrapping_add(other);
            let results = SimRun::run(&case, &options, &mut NoProgress).judgement.results;
            self.accepts(&case, failure, &results).then_some((case, results))
        })
    }

    /// Runs `cases` side by side. When one fails, only the runs with fewer faults continue.
    fn real(
        &mut self,
        cases: &mut dyn Iterator<Item = Case>,
        failure: &Failure,
    ) -> io::Result<Option<(Case, Results)>> {
        while self.stop().is_none() && self.start_next(cases)? {
            if let Some((case, run)) = self.jobs.poll()?
                && let Some(results) = self.keep_if_failed(&case, run, failure)
            {
                let faults = case.schedule.episodes().len();
                self.jobs.cancel(|other| faults <= other.schedule.episodes().len());
                return Ok(Some((case, results)));
            }
        }
        self.jobs.cancel_all();
        Ok(None)
    }

    /// Starts the next of `cases` if there is room. Returns whether any run is in progress.
    fn start_next(&mut self, cases: &mut dyn Iterator<Item = Case>) -> io::Result<bool> {
        if self.jobs.has_room()
            && let Some(case) = cases.next()
        {
            self.jobs.start(case, &self.store)?;
        }
        Ok(!self.jobs.is_idle())
    }

    /// Keeps a run that failed instead of the last one that did, and returns its results. Removes any other run.
    fn keep_if_failed(
        &mut self,
        case: &Case,
        StoredRun { folder, results }: StoredRun,
        failure: &Failure,
    ) -> Option<Results> {
        if !self.accepts(case, failure, &results) {
            remove_run(&folder);
            return None;
        }
        if let Some(larger) = self.failed.replace(folder) {
            remove_run(&larger);
        }
        Some(results)
    }
}

impl Reproducer for Attempts {
    fn reproduce(&mut self, case: &Case, failure: &Failure) -> io::Result<Option<(Case, Results)>> {
        match case.test.execution() {
            Execution::InProcess => Ok(self.simulated(case, failure)),
            Execution::Lab | Execution::Traced => {
                self.real(&mut (0..self.repetitions).map(|_| case.clone()), failure)
            }
        }
    }

    fn first_failing(
        &mut self,
        cases: &mut dyn Iterator<Item = Case>,
        failure: &Failure,
    ) -> io::Result<Option<(Case, Results)>> {
        let mut cases = cases.peekable();
        match cases.peek().map(|case| case.test.execution()) {
            Some(Execution::InProcess) => one_by_one(self, &mut cases, failure),
            Some(Execution::Lab | Execution::Traced) | None => self.real(&mut cases, failure),
        }
    }

    fn repetitions(&self) -> u64 {
        self.repetitions
    }

    fn stop(&self) -> Option<End> {
        let late = || self.until.filter(|until| *until <= machine_time()).map(|_| End::OutOfTime);
        self.interrupted.load(Ordering::Relaxed).then_some(End::Interrupted).or_else(late)
    }
}
