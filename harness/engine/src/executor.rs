//! What runs a case. A series of simulated runs, which needs their histories in memory, uses `SimRun` directly.

use std::io;

use record::results::Results;
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store};

use crate::Case;

/// Runs cases in one kind of world, and judges them.
///
/// Its methods fail if the run cannot be written, or the world cannot be set up. Any other failure of the harness is in the results.
pub trait Executor {
    /// Checks whether this machine can run `cases`. The error says what is missing, and how to enable it.
    fn check(&self, cases: &[&Case]) -> io::Result<()>;

    /// Runs `case`, and writes the run to a new directory in `store`.
    fn run(&self, case: &Case, store: &Store) -> io::Result<StoredRun>;

    /// Runs `case`, which has been written to `directory` already.
    fn run_in(&self, case: &Case, directory: &RunDirectory) -> io::Result<Results>;

    /// Runs `case` only for its results. Whatever it writes to `scratch` is removed again.
    fn attempt(&self, case: &Case, scratch: &Store) -> io::Result<Results> {
        let StoredRun { folder: directory, results } = self.run(case, scratch)?;
        remove_run(&directory);
        Ok(results)
    }

    /// Makes a run in `store` of an `earlier` one that was only a trial.
    fn adopt(&self, earlier: &RunDirectory, store: &Store) -> io::Result<StoredRun> {
        let directory = store.take(earlier)?;
        Ok(StoredRun { results: Results::read(&directory.results())?, folder: directory })
    }
}

/// A run in a store.
#[derive(Debug)]
pub struct StoredRun {
    pub folder: RunDirectory,
    pub results: Results,
}
