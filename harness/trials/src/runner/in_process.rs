//! The runner of systems whose nodes are values in this process.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use engine::runner::sim::Simulator;
use engine::{Case, Executor, StoredRun};
use processes::runner::{CausalityError, FuturePlan, Futures, Past, Round, Runner};
use record::causality::{Excerpt, Jump};
use record::results::Results;
use record::store::{RunDirectory, Store};

#[derive(Debug, Default)]
pub(super) struct InProcess(Simulator);

/// A run within this process takes milliseconds, so each future is run from the start.
struct FromTheStart<'a>(Past<'a>);

impl Executor for InProcess {
    fn check(&self, cases: &[&Case]) -> io::Result<()> {
        self.0.check(cases)
    }

    fn run(&self, case: &Case, store: &Store) -> io::Result<StoredRun> {
        self.0.run(case, store)
    }

    fn run_in(&self, case: &Case, directory: &RunDirectory) -> io::Result<Results> {
        self.0.run_in(case, directory)
    }

    fn attempt(&self, case: &Case, scratch: &Store) -> io::Result<Results> {
        self.0.attempt(case, scratch)
    }
}

impl Runner for InProcess {
    fn futures<'a>(&self, past: Past<'a>) -> Result<Box<dyn Futures + 'a>, CausalityError> {
        if self.attempt(past.case, past.scratch)?.anomalies != past.run.results.anomalies {
            return Err(CausalityError::NotExact("in its anomalies".to_owned()));
        }
        Ok(Box::new(FromTheStart(past)))
    }
}

impl Futures for FromTheStart<'_> {
    fn run(&mut self, times: Vec<Duration>, plan: &mut FuturePlan) -> Result<Round, CausalityError> {
        let Past { case, scratch, .. } = self.0;
        let simulator = Simulator { interrupted: Arc::clone(&plan.interrupted) };
        let mut round = Round::default();
        for at in times {
            if plan.is_over() {
                break;
            }
            let future =
                Case { test: case.test.clone(), schedule: case.schedule.clone().with_branch(plan.next(at)) };
            round.futures.push((at, simulator.attempt(&future, scratch)?));
        }
        Ok(round)
    }

    fn excerpts(&self, _: Option<Jump>) -> Option<BTreeMap<String, Excerpt>> {
        None
    }
}
