//! Tries smaller cases whose nodes are processes.

use std::io;

use engine::shrink::{Reproducer, Shrunk};
use engine::{Case, StoredRun};
use processes::host::machine_time;
use record::aggregate::failure::Failure;
use record::aggregate::symptoms::Symptoms;
use record::results::Results;
use record::store::Store;
use record::store::tidy::remove_run;

use super::{Attempts, Repeated};
use crate::shrink::Patience;
use crate::{RunOptions, executor};

impl Attempts {
    /// Keeps a failing run of the smallest case in `store`.
    pub fn keep(self, Shrunk { case, tried, .. }: &Shrunk, store: &Store) -> io::Result<StoredRun> {
        let execution = case.test.execution();
        let executor = executor(execution, RunOptions::SILENT)?;
        match self.failed {
            Some(run) => executor.adopt(&run, store),
            None if execution.has_processes() => {
                Err(io::Error::other(format!("none of {tried} smaller cases failed in the same way")))
            }
            None => executor.run(case, store),
        }
    }

    /// Runs the real `case` as often as `repetitions` says. Returns how often it ran, and how often it failed.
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

    /// Runs `cases` side by side. When one fails, only the runs with fewer faults continue.
    pub(super) fn real(
        &mut self,
        cases: &mut dyn Iterator<Item = Case>,
        failure: &Failure,
    ) -> io::Result<Option<(Case, Results)>> {
        while self.stop().is_none() && self.start_next(cases)? {
            if let Some((case, run)) = self.jobs.poll()?
                && let Some(results) = self.keep_if_failed(&case, run, failure)
            {
                // The faults of a branch are not those of its schedule.
                let faults =
                    |case: &Case| case.schedule.branches().is_empty().then(|| case.schedule.episodes().len());
                self.jobs
                    .cancel(|other| faults(&case).zip(faults(other)).is_none_or(|(own, other)| own <= other));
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
        StoredRun { folder: directory, results }: StoredRun,
        failure: &Failure,
    ) -> Option<Results> {
        let has_symptom = |original: &Symptoms| failure.recurs_in(original, &results);
        if !self.accepts(case, failure, &results) || !self.jobs.symptoms.as_ref().is_none_or(has_symptom) {
            remove_run(&directory);
            self.patience.iter_mut().for_each(Patience::note_pass);
            return None;
        }
        if let Some(patience) = &mut self.patience {
            patience.note_smaller(case, machine_time());
        }
        if let Some(larger) = self.failed.replace(directory) {
            remove_run(&larger);
        }
        Some(results)
    }
}
