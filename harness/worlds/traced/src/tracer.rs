//! The runner of simulated processes.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use engine::{Case, Executor, StoredRun, SystemLookup};
use nemesis_policy::Schedule;
use processes::pool::Worker;
use processes::runner::{CausalityError, ExploreOptions, Explored, Fork, Futures, Past, Runner};
use record::results::{Repetition, Results};
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store, layout};
use report::progress_bar::ProgressMode;

use crate::comparison::OutputLog;
use crate::futures::FromSnapshots;
use crate::run::{self, Purpose, Replay, WantedClues, run_again};
use crate::snapshots::Snapshots;
use crate::stored_cases::{StoredCases, with_exact_schedule};
use crate::{explore, world};

/// The runner of simulated processes.
#[derive(Debug)]
pub struct Tracer {
    cases: StoredCases,
    progress: ProgressMode,
    writes_pcap: bool,
    snapshots: Snapshots,
}

impl Tracer {
    pub fn new(systems: impl SystemLookup + 'static, progress: ProgressMode) -> Self {
        Self {
            cases: StoredCases(Rc::new(systems)),
            progress,
            writes_pcap: false,
            snapshots: Snapshots::default(),
        }
    }

    /// The same, but each run writes its packets to a file. A branch has none, so a series then makes no branches.
    pub fn with_pcap(self) -> Self {
        Self { writes_pcap: true, ..self }
    }

    /// Like [`Executor::run`], and compares the run as `replay` says.
    pub fn replay(&self, case: &Case, store: &Store, replay: &Replay<'_>) -> io::Result<StoredRun> {
        run::run(
            &self.cases,
            case,
            store,
            self.progress,
            Purpose::Record(&Replay { writes_pcap: self.writes_pcap, ..replay.clone() }),
        )
    }
}

impl Executor for Tracer {
    fn check(&self, _: &[&Case]) -> io::Result<()> {
        world::check()
    }

    fn run(&self, case: &Case, store: &Store) -> io::Result<StoredRun> {
        self.replay(case, store, &Replay::default())
    }

    fn run_in(&self, case: &Case, directory: &RunDirectory) -> io::Result<Results> {
        run::run_in(
            case,
            directory,
            self.progress,
            Purpose::Record(&Replay { writes_pcap: self.writes_pcap, ..Replay::default() }),
        )
    }

    /// Repeats the run, so that the results of the new one say whether it was the same. If it ends otherwise, such as at Ctrl-C, the earlier
    /// run is kept, because its history did happen.
    fn adopt(&self, earlier: &RunDirectory, store: &Store) -> io::Result<StoredRun> {
        let results = Results::read(&earlier.results())?;
        let again = run_again(&self.cases, earlier, store, WantedClues::All)?;
        if again.results.verdict == results.verdict {
            return Ok(again);
        }
        remove_run(&again.folder);
        let directory = store.take(earlier)?;
        let repetition =
            again.results.repetition.filter(|repetition| !matches!(repetition, Repetition::Exact { .. }));
        let results = Results { repetition, ..results };
        results.write(&directory.results())?;
        layout::list(directory.path())?;
        Ok(StoredRun { folder: directory, results })
    }
}

impl Runner for Tracer {
    fn explore(&mut self, case: &Case, store: &Store, options: &ExploreOptions) -> io::Result<Explored> {
        if self.writes_pcap {
            return self.run(case, store).map(Explored::from);
        }
        explore::explore(&self.cases, &mut self.snapshots, case, store, options)
    }

    fn measure_coverage(&mut self, directory: &Path) {
        self.snapshots.coverage = Some(directory.to_owned());
    }

    fn fork_for(&mut self, case: &Case, directory: &RunDirectory) -> io::Result<Option<Worker>> {
        self.snapshots.fork_for(case, &self.cases.load(directory)?, directory)
    }

    fn futures<'a>(&self, past: Past<'a>) -> Result<Box<dyn Futures + 'a>, CausalityError> {
        Ok(Box::new(FromSnapshots::new(self.cases.clone(), past)?))
    }

    fn find_fork(&self, old: &Case, new: &Case, until: Duration, scratch: &Store) -> io::Result<Fork> {
        let old = OutputLog::record(&self.cases, old, until, scratch)?;
        Ok(old.fork_with(&OutputLog::record(&self.cases, new, until, scratch)?))
    }

    fn find_renamed_files(
        &self,
        old: &Case,
        new: &Case,
        scratch: &Store,
    ) -> io::Result<BTreeMap<String, String>> {
        let until = old.test.time_limit;
        let old = OutputLog::record(&self.cases, old, until, scratch)?;
        Ok(old.files_renamed_in(&OutputLog::record(&self.cases, new, until, scratch)?))
    }

    fn exact_schedule(&self, case: &Case, directory: &RunDirectory) -> io::Result<Schedule> {
        Ok(with_exact_schedule(case.clone(), directory)?.schedule)
    }

    fn cpu_time_of_programs(&mut self) -> Duration {
        self.snapshots.cpu_time_of_programs()
    }
}
