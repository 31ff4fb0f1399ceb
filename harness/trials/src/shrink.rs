//! Tries the smaller cases that the shrinker of `engine` proposes, several runs of processes at a time.

mod attempts;
mod jobs;

use std::io;

use nemesis::Schedule;
use record::store::RunDirectory;

use crate::Case;

pub use attempts::{Attempts, Repeated};
pub use engine::shrink::{End, Reproducer, Shrinker, Shrunk};
pub use jobs::Jobs;
pub(crate) use jobs::run_directory;

#[doc(hidden)]
pub use crate::compat::in_shrink::*;

/// The schedule that repeats the run of `case` in `directory` exactly, as far as any does.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub fn exact_schedule(case: &Case, directory: &RunDirectory) -> io::Result<Schedule> {
    let mut exact = case.clone();
    if let Some(recorded) = crate::runner::traced::Recorded::read(directory)? {
        recorded.restore_schedule(&mut exact)?;
    }
    Ok(exact.schedule)
}

/// The schedule of `case`, because this platform simulates no processes.
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub fn exact_schedule(case: &Case, _: &RunDirectory) -> io::Result<Schedule> {
    Ok(case.schedule.clone())
}
