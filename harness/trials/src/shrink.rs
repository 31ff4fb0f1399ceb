//! Tries the smaller cases that the shrinker of `engine` proposes, several runs of processes at a time.

mod attempts;
mod jobs;
mod patience;

use std::io;

use engine::Case;
use nemesis_policy::Schedule;
use record::store::RunDirectory;

use crate::RunOptions;
use crate::runner::executors::runner;

pub use attempts::{Attempts, Repeated};
pub use jobs::Jobs;
pub(crate) use jobs::run_directory;
pub use patience::Patience;
pub(crate) use patience::SMALL_FAULTS_MAX;

/// The schedule that repeats the run of `case` in `directory` exactly, as far as any does.
pub fn exact_schedule(case: &Case, directory: &RunDirectory) -> io::Result<Schedule> {
    runner(case.test.execution(), RunOptions::SILENT)?.exact_schedule(case, directory)
}
