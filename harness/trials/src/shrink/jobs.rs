//! Runs of processes side by side. A process can wait for only one lab or simulation, so each run has a worker of its own.

use std::cell::RefCell;
use std::io;
use std::path::Path;
use std::time::Duration;

use engine::{Case, StoredRun};
use processes::pool::{Answered, Pool, Worker, send};
use processes::runner::{Reply, create_beside_others};
use record::aggregate::symptoms::Symptoms;
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store, layout};

use crate::search::RunnerCache;
use crate::{Registry, RunOptions, executor};

/// The longest wait for a run, after which the caller can start another one or give up.
const WAIT_MAX: Duration = Duration::from_millis(20);

thread_local! {
    /// A simulation belongs to the thread that traces it, whereas [`Jobs`] can move to another.
    static RUNNER: RefCell<RunnerCache> = RefCell::default();
}

/// The runs of processes that are in progress. They are cancelled and removed when this is dropped.
#[derive(Debug)]
pub struct Jobs {
    /// Those of the original run. A smaller run must show the same alarm, exit, invariant or assertion.
    pub(super) symptoms: Option<Symptoms>,
    /// Whether the runs record their features.
    pub(crate) are_compared: bool,
    count_max: usize,
    pool: Pool<Job>,
    /// Number of those in the pool that were asked to end.
    cancelled: usize,
}

#[derive(Debug)]
struct Job {
    case: Case,
    directory: RunDirectory,
    is_cancelled: bool,
}

impl Jobs {
    /// Makes at most this many runs at a time.
    pub const fn new(count_max: usize) -> Self {
        Self { symptoms: None, are_compared: false, count_max, pool: Pool::EMPTY, cancelled: 0 }
    }

    pub(crate) const fn has_room(&self) -> bool {
        self.pool.len() - self.cancelled < self.count_max
    }

    pub(crate) const fn is_idle(&self) -> bool {
        self.pool.len() == self.cancelled
    }

    /// Starts a run of `case` in `store`, from a snapshot if there can be one.
    pub(crate) fn start(&mut self, case: Case, store: &Store) -> io::Result<()> {
        let directory = create_beside_others(&case, store)?;
        if self.are_compared {
            fs_err::write(directory.features(), "")?;
        }
        let mut runner = RUNNER.take();
        let fork = runner.runner_of(&case, RunOptions::SILENT)?.fork_for(&case, &directory)?;
        RUNNER.set(runner);
        let path = fs_err::canonicalize(directory.path())?;
        let worker = fork.map_or_else(|| Worker::start(&["run-folder".as_ref(), path.as_ref()]), Ok)?;
        self.pool.add(Job { case, directory, is_cancelled: false }, worker);
        Ok(())
    }

    /// Waits for a moment. Returns a run that has ended, if there is one.
    pub(crate) fn poll(&mut self) -> io::Result<Option<(Case, StoredRun)>> {
        let Some(Answered { purpose: job, answer, worker }) = self.pool.wait(WAIT_MAX)? else {
            return Ok(None);
        };
        drop(worker);
        let results = answer.and_then(Reply::into_result);
        if job.is_cancelled {
            self.cancelled -= 1;
            job.remove();
            return Ok(None);
        }
        let results =
            results.map_err(|error| io::Error::other(format!("a run has left no results: {error}")))?;
        Ok(Some((job.case, StoredRun { folder: job.directory, results })))
    }

    /// Ends the runs whose case is `obsolete`, without waiting for them.
    pub(crate) fn cancel(&mut self, obsolete: impl Fn(&Case) -> bool) {
        for (job, worker) in self.pool.jobs().filter(|(job, _)| !job.is_cancelled && obsolete(&job.case)) {
            job.is_cancelled = true;
            self.cancelled += 1;
            worker.interrupt();
        }
    }

    /// Ends all runs, and waits until they are gone.
    pub(crate) fn cancel_all(&mut self) {
        self.cancel(|_| true);
        while !self.pool.is_empty() {
            // If it cannot wait, the workers are killed with the pool.
            let Ok(_) = self.poll() else { break };
        }
        drop(RUNNER.take());
    }
}

impl Drop for Jobs {
    fn drop(&mut self) {
        self.cancel_all();
    }
}

impl Job {
    fn remove(self) {
        // A run that is cancelled at its very start has not listed its files.
        if layout::list(self.directory.path()).is_ok() {
            remove_run(&self.directory);
        }
    }
}

/// The worker of a job: runs the case in `directory`, replies, and returns its exit code.
pub(crate) fn run_directory(directory: &Path, registry: &Registry) -> io::Result<u8> {
    processes::host::end_with_parent()?;
    let directory = RunDirectory::open(directory);
    let case = Case::load(&directory, registry)?;
    let results = executor(case.test.execution(), RunOptions::SILENT)?.run_in(&case, &directory)?;
    send(
        &mut io::stdout(),
        &Reply {
            result: Ok(&results),
            cpu_time_of_programs: RunnerCache::default().cpu_time_of_all_programs(),
            time: processes::stopwatch::take(),
        },
    )?;
    Ok(results.exit_code())
}

#[cfg(test)]
mod tests {
    use engine::Test;
    use engine::config::test::WorldKind;
    use engine::workload::Workload;
    use nemesis_policy::Schedule;

    use super::*;

    #[test]
    fn a_run_that_is_cancelled_at_its_start_leaves_nothing() {
        let store = tempfile::tempdir().unwrap();
        let case = Case {
            test: Test::new(
                crate::Registry::builtin().look_up(&"pb".into()).unwrap(),
                Workload::Append,
                WorldKind::Real,
            ),
            schedule: Schedule::default(),
        };
        let directory = case.create_in(&Store::at(store.path())).unwrap();
        fs_err::create_dir_all(directory.system()).unwrap();
        fs_err::write(directory.system().join("client.py"), "").unwrap();
        fs_err::write(directory.path().join(".tmp0123456789abcdef"), "half of the results")
            .expect("it is writable");
        Job { case, directory: directory.clone(), is_cancelled: false }.remove();
        assert!(!directory.path().exists());
    }
}
