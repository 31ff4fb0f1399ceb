//! Finds when the failure of a simulated run became inevitable, by running futures from points along it.
//!
//! In a future, all that the simulation draws follows another seed. Active faults end when they did in the run, and no other begins.

use std::io;
use std::time::Duration;

use engine::bisection::{Bisection, Ending};
use engine::judge::analyzed_run::{add_comparison, rewrite_page};
use engine::{Case, StoredRun};
use processes::runner::{CausalityError, FuturePlan, Past, Round};
use record::Moment;
use record::aggregate::failure::Failure;
use record::aggregate::symptoms::Symptoms;
use record::causality::Causality;
use record::clues::Clues;
use record::fault::FaultRecord;
use record::features::Spectrum;
use record::results::Cause;
use record::store::{RunDirectory, Store};
use record::text::duration::nanos;

use crate::RunOptions;
use crate::runner::executors::runner;

/// The load of a future goes on for this long after the time at which the run showed its failure.
pub(crate) const AFTER_SHOWN: Duration = Duration::from_secs(2);

const ROUNDS_MAX: usize = 12;

/// What to explain, and with which means.
#[derive(Debug)]
pub struct Question<'a> {
    pub run: &'a StoredRun,
    pub case: &'a Case,
    pub failure: &'a Failure,
    /// Where the futures are run. They are removed again.
    pub scratch: &'a Store,
    /// How many run at a time.
    pub jobs: usize,
    /// No future begins after this time.
    pub budget: Duration,
}

impl Question<'_> {
    /// Searches until the jump is found or the budget is spent. `watch` gets the answer so far after each round, and the reason why
    /// futures had no snapshot, if they had none.
    pub fn answer(
        &self,
        mut watch: impl FnMut(&Causality, Option<&str>),
    ) -> Result<Causality, CausalityError> {
        let results = &self.run.results;
        let load = Duration::from_secs_f64(results.durations_ms.load / 1e3).min(self.case.test.time_limit);
        let shown = self.failure.shown_in(results).unwrap_or(load).min(load);
        let faults: Vec<FaultRecord> = results.injected().cloned().collect();
        let edges = faults.iter().flat_map(|fault| [fault.begin_ns, fault.end_ns]).map(Duration::from_nanos);
        let mut bisection = Bisection::new(shown, edges);
        let symptoms = Symptoms::of(results);
        let mut plan = FuturePlan::new(faults, load.min(shown + AFTER_SHOWN), self.budget)?;
        let Self { run, case, scratch, jobs, .. } = *self;
        let mut futures =
            runner(case.test.execution(), RunOptions::SILENT)?.futures(Past { run, case, scratch, jobs })?;
        let mut causality = Causality::new(self.failure.to_string(), Vec::new(), None);
        causality.until = Some(Moment::after_begin(nanos(shown)));
        let mut spectrum = Spectrum::default();
        for _ in 0..ROUNDS_MAX {
            let times = bisection.next_round();
            let planned = times.len();
            if planned == 0 {
                break;
            }
            let round = if plan.is_over() { Round::default() } else { futures.run(times, &mut plan)? };
            causality.is_unfinished = plan.is_over() && round.futures.len() < planned;
            let mut features = round.features.into_iter();
            for (at, results) in &round.futures {
                let features = features.next().flatten();
                match results.cause {
                    Some(Cause::Interrupted) => causality.is_unfinished = true,
                    Some(Cause::Harness | Cause::Unsupported | Cause::BrokenProgram) => {
                        causality.undecided += 1
                    }
                    _ if self.failure.recurs_in(&symptoms, results) => {
                        bisection.record(*at, Ending::Failed);
                        features.into_iter().for_each(|features| spectrum.add_failing(features));
                    }
                    _ => {
                        bisection.record(*at, Ending::Passed);
                        features.into_iter().for_each(|features| spectrum.add_passing(features));
                    }
                }
            }
            causality.points = bisection.points();
            causality.jump = bisection.jump();
            if causality.is_unfinished {
                break;
            }
            watch(&causality, round.refusal.as_deref());
        }
        causality.comparison = spectrum.comparison();
        match futures.excerpts(causality.jump) {
            Some(logs) => causality.logs = logs,
            None => causality.is_in_process = true,
        }
        Ok(causality)
    }
}

/// Stores `causality` with the run in `directory`, and adds it to the page.
pub fn keep(causality: &Causality, directory: &RunDirectory) -> io::Result<()> {
    causality.write(directory)?;
    // The variations of a diagnosis keep the faults, so their comparison says more.
    match &causality.comparison {
        Some(comparison) if Clues::of(directory).comparison.is_none() => {
            add_comparison(directory, comparison.clone())
        }
        Some(_) | None => rewrite_page(directory),
    }
}
