//! What `explain` needs of a runner: other futures of a run, from points along it.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use engine::{Case, StoredRun, future};
use nemesis_policy::schedule::Branch;
use record::causality::{Excerpt, Jump};
use record::fault::FaultRecord;
use record::features::Features;
use record::results::Results;
use record::store::Store;

use crate::host::machine_time;
use crate::interrupt;

/// The run whose futures are wanted.
#[derive(Debug, Clone, Copy)]
pub struct Past<'a> {
    pub run: &'a StoredRun,
    pub case: &'a Case,
    /// Where the futures are run. They are removed again.
    pub scratch: &'a Store,
    /// How many may run at a time.
    pub jobs: usize,
}

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub enum CausalityError {
    #[error(
        "the run does not replay exactly, so its futures would say nothing about it; the first difference is {0}"
    )]
    NotExact(String),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Runs the futures of one run.
pub trait Futures {
    /// Runs one from each of these `times`, as far as the `plan` has time left.
    fn run(&mut self, times: Vec<Duration>, plan: &mut FuturePlan) -> Result<Round, CausalityError>;

    /// What each node printed around `jump`. `None` if the nodes are not programs.
    fn excerpts(&self, jump: Option<Jump>) -> Option<BTreeMap<String, Excerpt>>;
}

/// What all futures of a run have in common.
#[derive(Clone)]
pub struct FuturePlan {
    last_seed: u64,
    faults: Vec<FaultRecord>,
    load_end: Duration,
    /// By the machine's clock.
    deadline: Duration,
    pub interrupted: Arc<AtomicBool>,
}

/// The futures of one round of the search.
#[derive(Default)]
pub struct Round {
    /// The results of each, with the time at which it has left the run.
    pub futures: Vec<(Duration, Results)>,
    /// The features of each in the same order, as far as they were recorded.
    pub features: Vec<Option<Features>>,
    /// Why a future had no snapshot, if one had none.
    pub refusal: Option<String>,
}

impl FuturePlan {
    /// For a run with these `faults`. The load of a future ends at `load_end`, and none begins after the `budget`.
    pub fn new(faults: Vec<FaultRecord>, load_end: Duration, budget: Duration) -> io::Result<Self> {
        Ok(Self {
            last_seed: 1,
            faults,
            load_end,
            deadline: machine_time() + budget,
            interrupted: interrupt::flag()?,
        })
    }

    /// The branch of one more future.
    pub fn next(&mut self, at: Duration) -> Branch {
        self.last_seed += 1;
        future::without_new_faults(&self.faults, at, self.last_seed, self.load_end)
    }

    /// Whether no further future is to begin.
    pub fn is_over(&self) -> bool {
        self.deadline <= machine_time() || self.interrupted.load(Ordering::Relaxed)
    }
}
