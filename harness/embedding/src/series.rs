//! Makes the runs of a test on all CPUs.
#![expect(clippy::disallowed_methods, reason = "runs are independent, so each CPU does some")]

use std::collections::BTreeMap;
use std::panic::resume_unwind;
use std::sync::{Mutex, PoisonError};
use std::{iter, thread};

use contract::Recording;
use engine::config::template::CaseTemplate;
use engine::judge::analyzed_run::AnalyzedRun;
use engine::runner::progress::NoProgress;
use engine::runner::sim::SimRunOptions;
use record::aggregate::run_queue::RunQueue;
use record::aggregate::tally::Tally;
use record::results::{Cause, VerdictKind};
use tracing::subscriber::{NoSubscriber, with_default};

use crate::panics;

/// The outcomes of all runs.
#[derive(Debug, Default)]
pub(crate) struct Series {
    pub(crate) tally: Tally,
    /// The invalid run with the lowest number.
    pub(crate) failed: Option<AnalyzedRun>,
    /// Why runs could not be judged, by seed.
    pub(crate) undecided: BTreeMap<u64, String>,
}

/// What is kept of a run.
struct Ended {
    seed: u64,
    verdict: VerdictKind,
    cause: Option<Cause>,
    reason: Option<String>,
    failed: Option<AnalyzedRun>,
}

impl Series {
    /// Runs the cases of `runs` seeds. Ends when one has failed.
    pub(crate) fn run(template: &CaseTemplate, first_seed: u64, runs: u64) -> Self {
        let queue = Mutex::new(RunQueue::new(0..runs));
        let lock = || queue.lock().unwrap_or_else(PoisonError::into_inner);
        let work = || loop {
            let Some(number) = lock().begin() else { break };
            let run = simulate(template, first_seed.wrapping_add(number));
            let mut queue = lock();
            if run.failed.is_some() {
                queue.close();
            }
            queue.end(number, run);
        };
        in_threads(thread::available_parallelism().map_or(1, usize::from), work);
        let mut series = Self::default();
        iter::from_fn(|| lock().take()).for_each(|run| series.add(run));
        series
    }

    fn add(&mut self, run: Ended) {
        self.tally.add(run.verdict, run.cause);
        if run.verdict == VerdictKind::Unknown && run.cause != Some(Cause::Vacuous) {
            self.undecided.insert(run.seed, run.reason.unwrap_or_default());
        }
        self.failed = self.failed.take().or(run.failed);
    }
}

/// Does `work` in each of `count` threads in which nodes print neither their panics nor their `tracing` events.
pub(crate) fn in_threads<T: Send>(count: usize, work: impl Fn() -> T + Sync) -> Vec<T> {
    let quietly = || {
        panics::silence_in_this_thread();
        with_default(NoSubscriber::new(), &work)
    };
    thread::scope(|scope| {
        let threads: Vec<_> = (0..count).map(|_| scope.spawn(quietly)).collect();
        threads.into_iter().map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic))).collect()
    })
}

fn simulate(template: &CaseTemplate, seed: u64) -> Ended {
    let options = SimRunOptions::recording(Recording::Nothing);
    let run = template.run(seed, &options, &mut NoProgress);
    let run = run.unwrap_or_else(|error| panic!("{error}")).trial.judgement;
    let verdict = run.results.verdict;
    let cause = run.results.cause;
    let reason = run.results.reason.clone();
    Ended { seed, verdict, cause, reason, failed: (verdict == VerdictKind::Invalid).then_some(run) }
}
