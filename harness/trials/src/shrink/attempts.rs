//! Tries smaller cases in their world.
//!
//! A simulated case is tried with its own seed and the next ones, because fewer clients draw other operations. If it fails once, it always
//! fails. Real cases are tried side by side, and only the directory of the last run that failed stays.

mod processes;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ::processes::host::machine_time;
use engine::runner::sim::Simulator;
use engine::shrink::{Reproducer, one_by_one};
use engine::{Case, Executor};
use record::aggregate::failure::Failure;
use record::aggregate::signature::Signature;
use record::aggregate::symptoms::Symptoms;
use record::results::Results;
use record::shrink::End;
use record::store::{RunDirectory, Store};

use super::{Jobs, Patience};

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
    /// Ends the attempts at processes earlier.
    pub patience: Option<Patience>,
    pub interrupted: Arc<AtomicBool>,
    /// The last real run that failed.
    pub failed: Option<RunDirectory>,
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
    pub fn new(store: Store, within: Option<Duration>) -> Self {
        let until = within.map(|within| machine_time() + within);
        let interrupted = Arc::default();
        Self {
            store,
            repetitions: 1,
            seeds: 13,
            signature: None,
            until,
            patience: None,
            interrupted,
            failed: None,
            jobs: Jobs::new(1),
        }
    }

    /// Accepts a run of processes only if it shows the same alarm, exit, invariant or assertion as the original one.
    pub fn with_symptoms(mut self, symptoms: Symptoms) -> Self {
        self.jobs.symptoms = Some(symptoms);
        self
    }

    fn accepts(&self, case: &Case, failure: &Failure, results: &Results) -> bool {
        // The cause of a real run also depends on what else had happened when it stopped.
        let has_kind = results.anomalies.iter().any(|anomaly| failure.kinds.contains(&anomaly.kind));
        let is_same = failure.is_that_of(results) || case.test.execution().has_processes() && has_kind;
        is_same && (self.signature.is_none() || self.signature == Signature::of(results))
    }

    fn simulated(&self, case: &Case, failure: &Failure) -> io::Result<Option<(Case, Results)>> {
        let simulator = Simulator { interrupted: Arc::clone(&self.interrupted) };
        for other in (0..self.seeds).take_while(|_| self.stop().is_none()) {
            let mut case = case.clone();
            case.test.seed = case.test.seed.wrapping_add(other);
            let results = simulator.attempt(&case, &self.store)?;
            if self.accepts(&case, failure, &results) {
                return Ok(Some((case, results)));
            }
        }
        Ok(None)
    }
}

impl Reproducer for Attempts {
    fn reproduce(&mut self, case: &Case, failure: &Failure) -> io::Result<Option<(Case, Results)>> {
        if case.test.execution().has_processes() {
            self.real(&mut (0..self.repetitions).map(|_| case.clone()), failure)
        } else {
            self.simulated(case, failure)
        }
    }

    fn first_failing(
        &mut self,
        cases: &mut dyn Iterator<Item = Case>,
        failure: &Failure,
    ) -> io::Result<Option<(Case, Results)>> {
        let mut cases = cases.peekable();
        if cases.peek().is_none_or(|case| case.test.execution().has_processes()) {
            self.real(&mut cases, failure)
        } else {
            one_by_one(self, &mut cases, failure)
        }
    }

    fn repetitions(&self) -> u64 {
        self.repetitions
    }

    fn stop(&self) -> Option<End> {
        let now = machine_time();
        let is_late = self.until.is_some_and(|until| until <= now)
            || self.patience.is_some_and(|patience| patience.is_over(now));
        if self.interrupted.load(Ordering::Relaxed) {
            Some(End::Interrupted)
        } else {
            is_late.then_some(End::OutOfTime)
        }
    }
}
