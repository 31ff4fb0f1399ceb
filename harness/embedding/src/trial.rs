//! A test of a key-value store, with the options of the command line.

use std::time::Duration;

use crate::plan::{Faults, TestPlan};
use crate::protocol::Protocol;
use crate::workload::Workload;

/// A [`TestPlan`] for a key-value store whose workload and faults are named as on the command line. New tests should use
/// [`TestPlan`], which has all options.
#[derive(Debug, Clone)]
pub struct Trial {
    /// What clients do: `register`, `append`, `set`, `queue`, `counter`, `lock`, `kv` or `txn`.
    pub workload: &'static str,
    /// Faults, as `tribunal run --nemesis` takes them.
    pub nemesis: &'static str,
    /// Number of nodes. By default each run draws it.
    pub nodes: Option<u64>,
    pub runs: u64,
    /// The seed of the first run; each of the others has the next one.
    pub first_seed: u64,
    /// How long clients send operations, in simulated time.
    pub time_limit: Duration,
}

impl Default for Trial {
    fn default() -> Self {
        Self::DEFAULT
    }
}

impl Trial {
    /// 200 runs of the workload `register` with all faults.
    pub const DEFAULT: Self = Self {
        workload: "register",
        nemesis: "all",
        nodes: None,
        runs: 200,
        first_seed: 1,
        time_limit: Duration::from_secs(10),
    };

    /// Runs clusters of `P`.
    ///
    /// # Panics
    /// As [`TestPlan::check`] does, and when there is no such workload or fault.
    #[track_caller]
    pub fn check<P: Protocol>(&self) {
        let Self { nodes, runs, first_seed, time_limit, .. } = *self;
        let workload =
            Workload::builtin(self.workload.parse().unwrap_or_else(|error| panic!("workload: {error}")));
        let faults = Faults::Named(self.nemesis.to_owned());
        TestPlan { faults, nodes, runs, first_seed, time_limit, ..TestPlan::new(workload) }.check::<P>();
    }
}
