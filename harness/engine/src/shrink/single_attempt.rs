//! Tries each smaller case once, with its own seed.

use std::io;

use record::aggregate::failure::Failure;
use record::results::Results;
use record::store::Store;

use super::Reproducer;
use crate::{Case, Executor};

/// A reproducer for worlds in which a case always gives the same run.
#[derive(Debug)]
pub struct SingleAttempt<E> {
    pub executor: E,
    /// Where the executor may write while it runs.
    pub scratch: Store,
}

impl<E: Executor> Reproducer for SingleAttempt<E> {
    fn reproduce(&mut self, case: &Case, failure: &Failure) -> io::Result<Option<(Case, Results)>> {
        let results = self.executor.attempt(case, &self.scratch)?;
        Ok(failure.is_that_of(&results).then(|| (case.clone(), results)))
    }
}
