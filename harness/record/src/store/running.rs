//! Tells a run that was killed from one that is in progress. Neither has results, but only the second holds the lock of its mark.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;

use super::RunDirectory;

const MARK: &str = "running.lock";

/// Marks a run as in progress until it is dropped.
#[derive(Debug)]
pub struct Running {
    mark: PathBuf,
    _lock: File,
}

impl Running {
    pub fn mark(run: &RunDirectory) -> io::Result<Self> {
        let mark = run.path().join(MARK);
        // It is locked before it has its name, so nobody takes the run for killed.
        let unnamed = mark.with_extension("new");
        let lock = File::create_new(&unnamed)?;
        // Without locks, nobody else can get this one either.
        drop(lock.lock());
        fs_err::rename(unnamed, &mark)?;
        Ok(Self { mark, _lock: lock })
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // The result of the run counts, also if the mark stays.
        drop(fs::remove_file(&self.mark));
    }
}

pub(super) fn was_killed(run: &RunDirectory) -> bool {
    let mark = run.path().join(MARK);
    !run.results().exists()
        && mark.is_file()
        && File::options().write(true).open(mark).is_ok_and(|mark| mark.try_lock().is_ok())
}
