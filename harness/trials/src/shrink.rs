//! Tries the smaller cases that the shrinker of `engine` proposes, several runs of processes at a time.

mod attempts;
mod jobs;

use std::io;

use nemesis::Schedule;
use record::store::RunDirectory;

use crate::runner::executors::runner;
use crate::{Case, RunOptions};

pub use attempts::{Attempts, Repeated};
pub use engine::shrink::{End, Reproducer, Shrinker, Shrunk};
pub use jobs::Jobs;
pub(crate) use jobs::run_directory;

#[doc(hidden)]
pub use crate::compat::in_shrink::*;

/// The schedule that repeats the run of `case` in `directory` exactly, as far as any does.
pub fn exact_schedule(case: &Case, directory: &RunDirectory) -> io::Result<Schedule> {
    runner(case.test.execution(), RunOptions::SILENT)?.exact_schedule(case, directory)
}
