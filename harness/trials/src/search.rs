//! Runs the seeds of a series or a campaign, one after another.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use engine::Case;
use engine::config::test::Execution;
use processes::runner::{ExploreOptions, Explored, Runner};
use record::store::Store;

use crate::RunOptions;
use crate::runner::executors::runner;

/// Keeps a runner, and with it a snapshot, from one case to the next. Its process must have only one thread.
#[derive(Debug, Default)]
pub struct RunnerCache {
    kept: Option<(Execution, Box<dyn Runner>)>,
    cpu_time_of_programs: Duration,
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
        let before = runner.cpu_time_of_programs();
        let explored = runner.explore(case, store, explore_options);
        let spent = runner.cpu_time_of_programs().saturating_sub(before);
        self.cpu_time_of_programs += spent;
        explored
    }

    /// The part of [`Runner::cpu_time_of_programs`] that its own runs have taken. The process may also have shrunk a failure.
    pub const fn cpu_time_of_programs(&self) -> Duration {
        self.cpu_time_of_programs
    }

    /// The CPU time of all programs that this process and its children have simulated, also outside of this cache.
    pub fn cpu_time_of_all_programs(&mut self) -> Duration {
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

#[cfg(test)]
mod tests {
    use engine::{Executor, StoredRun};
    use record::results::Results;
    use record::store::RunDirectory;

    use super::*;
    use crate::{Registry, Settings};

    /// The programs of each run take a second, and then it fails.
    #[derive(Debug)]
    struct Counting {
        cpu_time: Duration,
    }

    impl Executor for Counting {
        fn check(&self, _: &[&Case]) -> io::Result<()> {
            Ok(())
        }

        fn run(&self, _: &Case, _: &Store) -> io::Result<StoredRun> {
            Err(io::ErrorKind::Unsupported.into())
        }

        fn run_in(&self, _: &Case, _: &RunDirectory) -> io::Result<Results> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    impl Runner for Counting {
        fn explore(&mut self, case: &Case, store: &Store, _: &ExploreOptions) -> io::Result<Explored> {
            self.cpu_time += Duration::from_secs(1);
            self.run(case, store).map(Explored::from)
        }

        fn cpu_time_of_programs(&mut self) -> Duration {
            self.cpu_time
        }
    }

    #[test]
    fn a_run_is_not_charged_for_what_the_process_has_simulated_before() {
        let directory = tempfile::tempdir().expect("there is room for temporary files");
        let manifest = directory.path().join("kv.toml");
        fs_err::write(&manifest, "run = 'a'\nclient = 'b'").expect("it is writable");
        let options = ["--system", &manifest.to_string_lossy(), "--workload", "append", "--world", "sim"];
        let settings = Settings::from_arguments(&options.map(str::to_owned)).expect("they are well-formed");
        let template = settings.template(&Registry::standard()).expect("the manifest is complete");
        let case = template.case(0, 0).expect("it has no faults");
        let runner = Box::new(Counting { cpu_time: Duration::from_secs(50) });
        let mut search =
            RunnerCache { kept: Some((case.test.execution(), runner)), ..RunnerCache::default() };
        let store = Store::at(directory.path());
        let explored = search.run(&case, &store, RunOptions::SILENT, &ExploreOptions::default());
        assert!(explored.is_err());
        assert_eq!(search.cpu_time_of_programs(), Duration::from_secs(1));
    }
}
