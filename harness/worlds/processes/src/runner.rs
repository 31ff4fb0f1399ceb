//! What series, campaigns, `shrink` and `explain` ask of a world, beyond running one case.

mod explored;
mod fork;
mod futures;
mod search_memory;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use engine::{Case, Executor};
use nemesis_policy::FaultFamily;
use nemesis_policy::Schedule;
use record::aggregate::time_use::TimeUse;
use record::store::{RunDirectory, Store};
use record::text::duration::nanos;
use serde::{Deserialize, Serialize};

use crate::pool::Worker;

pub use explored::{EarlyStop, ExploreOptions, Explored, ExploredRun};
pub use fork::{Difference, Fork, SideEffect};
pub use futures::{CausalityError, FuturePlan, Futures, Past, Round};
pub use search_memory::SearchMemory;

/// The CPU time of the programs that children have simulated, in nanoseconds.
static CHILDRENS_PROGRAMS_NS: AtomicU64 = AtomicU64::new(0);

/// Runs many cases in one kind of world. It may keep a snapshot from one to the next, and fork. So its process must have only one thread.
///
/// The defaults are those of a runner that has no snapshots and is not deterministic.
pub trait Runner: Executor + Debug {
    /// The families of faults that this machine cannot inject, with the reasons. The process must have only one thread.
    fn missing_families(&self) -> Vec<(&'static [FaultFamily], String)> {
        Vec::new()
    }

    /// Runs `case` and any branches of it, and returns every outcome.
    fn explore(&mut self, case: &Case, store: &Store, options: &ExploreOptions) -> io::Result<Explored> {
        let _ = options;
        self.run(case, store).map(Explored::from)
    }

    /// From now on, the servers of the cases that it explores note the functions that they enter in `directory`, if it can see that.
    fn measure_coverage(&mut self, directory: &Path) {
        let _ = directory;
    }

    /// Begins `case`, which is in `directory` already, in a fork that starts from a snapshot. That sends a [`Reply`] with the results.
    /// `None` if there is no snapshot for it.
    fn fork_for(&mut self, case: &Case, directory: &RunDirectory) -> io::Result<Option<Worker>> {
        let _ = (case, directory);
        Ok(None)
    }

    fn futures<'a>(&self, past: Past<'a>) -> Result<Box<dyn Futures + 'a>, CausalityError> {
        let _ = past;
        Err(io::Error::other("a run that is not deterministic has no futures").into())
    }

    /// Runs the `old` and the `new` build of a case in `scratch`, up to the time `until` of the load, and compares them.
    fn find_fork(&self, old: &Case, new: &Case, until: Duration, scratch: &Store) -> io::Result<Fork> {
        let _ = (old, new, until, scratch);
        Err(io::Error::other("only simulated processes can be compared"))
    }

    /// The files that the `new` build of a case writes under another name than the `old` one, by their old names.
    fn find_renamed_files(
        &self,
        old: &Case,
        new: &Case,
        scratch: &Store,
    ) -> io::Result<BTreeMap<String, String>> {
        let _ = (old, new, scratch);
        Ok(BTreeMap::new())
    }

    /// The schedule that repeats the run of `case` in `directory` exactly, as far as any does.
    fn exact_schedule(&self, case: &Case, directory: &RunDirectory) -> io::Result<Schedule> {
        let _ = directory;
        Ok(case.schedule.clone())
    }

    /// The CPU time of all programs that this process has simulated. It is not part of that of its children.
    fn cpu_time_of_programs(&mut self) -> Duration {
        Duration::ZERO
    }
}

/// The answer of a worker that has a single job.
#[derive(Debug, Serialize, Deserialize)]
pub struct Reply<T> {
    pub result: Result<T, String>,
    /// See [`Runner::cpu_time_of_programs`].
    pub cpu_time_of_programs: Duration,
    pub time: TimeUse,
}

impl<T> Reply<T> {
    /// Its result. The CPU time is added to [`cpu_time_of_childrens_programs`].
    pub fn into_result(self) -> io::Result<T> {
        CHILDRENS_PROGRAMS_NS.fetch_add(nanos(self.cpu_time_of_programs), Ordering::Relaxed);
        self.result.map_err(io::Error::other)
    }
}

/// The CPU time of the programs that the children of this process have simulated, as far as they have replied.
pub fn cpu_time_of_childrens_programs() -> Duration {
    Duration::from_nanos(CHILDRENS_PROGRAMS_NS.load(Ordering::Relaxed))
}

/// Writes `case` to a new directory in `store`. The name of a run has its seed and the millisecond, in which another one may have begun.
pub fn create_beside_others(case: &Case, store: &Store) -> io::Result<RunDirectory> {
    loop {
        match case.create_in(store) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            created => return created,
        }
    }
}
