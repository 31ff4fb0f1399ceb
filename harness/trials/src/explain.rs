//! Finds when the failure of a simulated run became inevitable, by running futures from points along it.
//!
//! In a future, all that the simulation draws follows another seed. Active faults end when they did in the run, and no other begins.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use engine::bisection::{Bisection, Ending};
use engine::future;
use nemesis::schedule::Branch;
use record::Moment;
use record::aggregate::failure::Failure;
use record::aggregate::symptoms::Symptoms;
use record::causality::{Causality, Excerpt, Jump};
use record::fault::FaultRecord;
use record::results::{Cause, Results};
use record::store::Store;
use record::text::duration::nanos;
use worlds::host::machine_time;

use crate::config::test::Execution;
use crate::runner::interrupt;
use crate::runner::sim::Simulator;
use crate::{Case, Executor, StoredRun};

/// The load of a future goes on for this long after the time at which the run showed its failure.
const AFTER_SHOWN: Duration = Duration::from_secs(2);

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

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CausalityError {
    #[error(
        "the run does not replay exactly, so its futures would say nothing about it; the first difference is {0}"
    )]
    NotExact(String),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Runs the futures of one run.
pub(crate) trait Futures {
    /// Runs one from each of these `times`, as far as the `plan` has time left.
    fn run(&mut self, times: Vec<Duration>, plan: &mut FuturePlan) -> Result<Round, CausalityError>;

    /// What each node printed around `jump`. `None` if the nodes are not programs.
    fn excerpts(&self, jump: Option<Jump>) -> Option<BTreeMap<String, Excerpt>>;
}

/// What all futures of a run have in common.
#[derive(Clone)]
pub(crate) struct FuturePlan {
    last_seed: u64,
    faults: Vec<FaultRecord>,
    load_end: Duration,
    /// By the machine's clock.
    deadline: Duration,
    interrupted: Arc<AtomicBool>,
}

/// The futures of one round of the search.
#[derive(Default)]
pub(crate) struct Round {
    /// The results of each, with the time at which it has left the run.
    pub(crate) futures: Vec<(Duration, Results)>,
    /// Why a future had no snapshot, if one had none.
    pub(crate) refusal: Option<String>,
}

/// A run within this process takes milliseconds, so each future is run from the start.
struct FromTheStart<'a>(&'a Question<'a>);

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
        let mut plan = FuturePlan {
            last_seed: 1,
            faults,
            load_end: load.min(shown + AFTER_SHOWN),
            deadline: machine_time() + self.budget,
            interrupted: interrupt::flag()?,
        };
        let mut futures = self.futures()?;
        let mut causality = Causality::new(self.failure.to_string(), Vec::new(), None);
        causality.until = Some(Moment::after_begin(nanos(shown)));
        for _ in 0..ROUNDS_MAX {
            let times = bisection.next_round();
            let planned = times.len();
            if planned == 0 {
                break;
            }
            let round = if plan.is_over() { Round::default() } else { futures.run(times, &mut plan)? };
            causality.is_unfinished = plan.is_over() && round.futures.len() < planned;
            for (at, results) in &round.futures {
                match results.cause {
                    Some(Cause::Interrupted) => causality.is_unfinished = true,
                    Some(Cause::Harness | Cause::Unsupported | Cause::BrokenProgram) => {
                        causality.undecided += 1
                    }
                    _ if self.failure.recurs_in(&symptoms, results) => bisection.record(*at, Ending::Failed),
                    _ => bisection.record(*at, Ending::Passed),
                }
            }
            causality.points = bisection.points();
            causality.jump = bisection.jump();
            if causality.is_unfinished {
                break;
            }
            watch(&causality, round.refusal.as_deref());
        }
        match futures.excerpts(causality.jump) {
            Some(logs) => causality.logs = logs,
            None => causality.is_in_process = true,
        }
        Ok(causality)
    }

    fn futures(&self) -> Result<Box<dyn Futures + '_>, CausalityError> {
        match self.case.test.execution() {
            Execution::InProcess => {
                let again = Simulator::default().attempt(self.case, self.scratch)?;
                if again.anomalies != self.run.results.anomalies {
                    return Err(CausalityError::NotExact("in its anomalies".to_owned()));
                }
                Ok(Box::new(FromTheStart(self)))
            }
            #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
            Execution::Traced => Ok(Box::new(crate::runner::traced::FromSnapshots::new(self)?)),
            #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
            Execution::Traced => Err(io::Error::from(worlds::host::Unsupported::TRACING).into()),
            Execution::Lab => Err(io::Error::other("a real run has no futures").into()),
        }
    }
}

impl FuturePlan {
    /// The branch of one more future.
    pub(crate) fn next(&mut self, at: Duration) -> Branch {
        self.last_seed += 1;
        future::without_new_faults(&self.faults, at, self.last_seed, self.load_end)
    }

    /// Whether no further future is to begin.
    pub(crate) fn is_over(&self) -> bool {
        self.deadline <= machine_time() || self.interrupted.load(Ordering::Relaxed)
    }
}

impl Futures for FromTheStart<'_> {
    fn run(&mut self, times: Vec<Duration>, plan: &mut FuturePlan) -> Result<Round, CausalityError> {
        let Question { case, scratch, .. } = self.0;
        let simulator = Simulator { interrupted: Arc::clone(&plan.interrupted) };
        let mut round = Round::default();
        for at in times {
            if plan.is_over() {
                break;
            }
            let future =
                Case { test: case.test.clone(), schedule: case.schedule.clone().with_branch(plan.next(at)) };
            round.futures.push((at, simulator.attempt(&future, scratch)?));
        }
        Ok(round)
    }

    fn excerpts(&self, _: Option<Jump>) -> Option<BTreeMap<String, Excerpt>> {
        None
    }
}
