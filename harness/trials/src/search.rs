//! Runs the seeds of a series or a campaign, one after another.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use processes::runner::Runner;
use record::store::Store;

use crate::config::test::Execution;
use crate::runner::executors::runner;
use crate::{Case, RunOptions};

pub use processes::runner::{EarlyStop, ExploreOptions, Explored, ExploredRun, SearchMemory};

#[doc(hidden)]
#[deprecated(note = "use `trials::search::RunnerCache`")]
pub use RunnerCache as Search;

/// Keeps a runner, and with it a snapshot, from one case to the next. Its process must have only one thread.
#[derive(Debug, Default)]
pub struct RunnerCache {
    kept: Option<(Execution, Box<dyn Runner>)>,
    coverage: Option<PathBuf>,
}

impl RunnerCache {
    /// See [`Runner::measure_coverage`].
    pub fn with_coverage(directory: Option<PathBuf>) -> Self {
        Self { coverage: directory, ..Self::default() }
    }

    /// See [`Runner::explore`].
    pub fn run(
        &mut self,
        case: &Case,
        store: &Store,
        options: RunOptions,
        explore_options: &ExploreOptions,
    ) -> io::Result<Explored> {
        let coverage = self.coverage.clone();
        let runner = self.runner_of(case, options)?;
        coverage.iter().for_each(|directory| runner.measure_coverage(directory));
        runner.explore(case, store, explore_options)
    }

    /// The CPU time of all programs that this process and its children have simulated, also outside of this cache.
    pub fn cpu_time_of_programs(&mut self) -> Duration {
        match &mut self.kept {
            Some((Execution::Traced, runner)) => runner.cpu_time_of_programs(),
            Some((Execution::InProcess | Execution::Lab, _)) | None => {
                runner(Execution::Traced, RunOptions::SILENT)
                    .map_or(Duration::ZERO, |mut runner| runner.cpu_time_of_programs())
            }
        }
    }

    /// Drops the snapshot, which keeps this process on one CPU.
    pub fn release(&mut self) {
        self.kept = None;
    }

    pub(crate) fn runner_of(&mut self, case: &Case, options: RunOptions) -> io::Result<&mut dyn Runner> {
        let execution = case.test.execution();
        let kept = self.kept.take().filter(|(kept, _)| *kept == execution && execution.has_snapshots());
        let kept = kept.map_or_else(|| runner(execution, options).map(|runner| (execution, runner)), Ok)?;
        Ok(&mut *self.kept.insert(kept).1)
    }
}
