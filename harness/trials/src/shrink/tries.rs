//! Tries smaller cases in their world.
//!
//! A simulated case is tried with its own seed and the next ones, because fewer clients draw other operations. If it fails once, it always
//! fails. A real case is tried several times, and only the folder of the last run that failed stays.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use contract::Recording;
use record::failure::Failure;
use record::results::{Cause, Results};
use record::signature::Signature;
use record::store::{RunFolder, Store};
use record::tidy::remove_run;
use worlds::real::machine_time;

use super::{End, Reproducer, Shrunk};
use crate::progress::NoProgress;
use crate::test::WorldKind;
use crate::trial::{Trial, TrialOptions};
use crate::{Case, Kept, RunOptions, interrupt, run};

/// How smaller cases are tried.
#[derive(Debug)]
pub struct Tries {
    /// Where real runs take place.
    pub store: Store,
    /// How often a real case must pass until it counts as one that does not fail.
    pub repetitions: u64,
    /// Under how many seeds a simulated case must pass.
    pub seeds: u64,
    /// The signature that a smaller case must have, too.
    pub signature: Option<Signature>,
    /// The time of the machine's clock at which the tries end.
    pub until: Option<Duration>,
    pub interrupted: Arc<AtomicBool>,
    /// The last real run that failed.
    pub failed: Option<RunFolder>,
}

impl Tries {
    /// Tries for at most this time, and accepts any failure of the same kind. A real case is tried once: in the same time, another case more
    /// often shows the failure.
    #[must_use]
    pub fn new(store: Store, within: Option<Duration>) -> Self {
        let (until, interrupted) = (within.map(|within| machine_time() + within), Arc::default());
        Self { store, repetitions: 1, seeds: 13, signature: None, until, interrupted, failed: None }
    }

    /// Keeps a failing run of the smallest case in `store`.
    ///
    /// # Errors
    /// When it cannot be written, or no real run has failed.
    pub fn keep(self, Shrunk { case, results, tried, .. }: &Shrunk, store: &Store) -> io::Result<Kept> {
        match (case.test.world, self.failed) {
            (WorldKind::Sim, _) => run(case, store, RunOptions::SILENT),
            (WorldKind::Real, Some(run)) => Ok(Kept { folder: store.take(&run)?, results: results.clone() }),
            (WorldKind::Real, None) => {
                Err(io::Error::other(format!("none of {tried} smaller cases failed in the same way")))
            }
        }
    }

    fn accepts(&self, failure: &Failure, results: &Results) -> bool {
        failure.is_that_of(results) && (self.signature.is_none() || self.signature == Signature::of(results))
    }

    fn simulated(&self, case: &Case, failure: &Failure) -> Option<(Case, Results)> {
        let options =
            TrialOptions { recording: Recording::Nothing, interrupted: Arc::clone(&self.interrupted) };
        (0..self.seeds).take_while(|_| self.stop().is_none()).find_map(|other| {
            let mut case = case.clone();
            case.test.seed = case.test.seed.wrapping_add(other);
            let results = Trial::run(&case, &options, &mut NoProgress).judgement.results;
            self.accepts(failure, &results).then_some((case, results))
        })
    }

    fn real(&mut self, case: &Case, failure: &Failure) -> io::Result<Option<(Case, Results)>> {
        for _ in 0..self.repetitions {
            if self.stop().is_some() {
                break;
            }
            let Kept { folder, results } = run(case, &self.store, RunOptions::SILENT)?;
            // The engine received the signal.
            if results.cause == Some(Cause::Interrupted) || interrupt::came_during_a_real_run() {
                self.interrupted.store(true, Ordering::Relaxed);
            }
            if self.accepts(failure, &results) {
                let larger = self.failed.replace(folder);
                if let Some(larger) = larger {
                    remove_run(&larger);
                }
                return Ok(Some((case.clone(), results)));
            }
            remove_run(&folder);
        }
        Ok(None)
    }
}

impl Reproducer for Tries {
    fn reproduce(&mut self, case: &Case, failure: &Failure) -> io::Result<Option<(Case, Results)>> {
        match case.test.world {
            WorldKind::Sim => Ok(self.simulated(case, failure)),
            WorldKind::Real => self.real(case, failure),
        }
    }

    fn stop(&self) -> Option<End> {
        let late = || self.until.filter(|until| *until <= machine_time()).map(|_| End::OutOfTime);
        self.interrupted.load(Ordering::Relaxed).then_some(End::Interrupted).or_else(late)
    }
}
