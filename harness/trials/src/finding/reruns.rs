//! Reruns of a simulated failure. A *rerun* keeps the failing run up to some moment, and its later faults, and draws new timing from there.

use std::io;
use std::time::Duration;

use engine::{Case, Test};
use nemesis_policy::schedule::Branch;
use record::aggregate::failure::Failure;
use record::results::{Repetition, Results};
use record::store::RunDirectory;

use super::experiments::Experiments;
use crate::explain::AFTER_SHOWN;
use crate::shrink::exact_schedule;

/// A failing run that can be repeated exactly.
pub(super) struct Original {
    /// With the schedule that repeats it exactly.
    pub(super) case: Case,
    pub(super) results: Results,
    /// When the failure showed, or else when the load ended.
    pub(super) shown: Duration,
}

impl Original {
    /// `None` if the run in `directory` is real, or if its replay has differed.
    pub(super) fn of(
        case: &Case,
        results: &Results,
        directory: Option<&RunDirectory>,
        failure: &Failure,
        experiments: &Experiments<'_>,
    ) -> io::Result<Option<Self>> {
        if !case.test.execution().is_deterministic()
            || matches!(results.repetition, Some(Repetition::Differs { .. }))
        {
            return Ok(None);
        }
        let schedule = match directory {
            Some(directory) => exact_schedule(case, directory)?,
            None => case.schedule.clone(),
        };
        // The load of a rerun is cut, so it need not cover anything.
        let test = Test { shrunk: true, ..case.test.clone() };
        let load = Duration::from_secs_f64(results.durations_ms.load / 1e3).min(test.time_limit);
        Ok(Some(Self {
            case: experiments.stopping_at_symptom(&Case { test, schedule }),
            results: results.clone(),
            shown: failure.shown_in(results).map_or(load, |shown| shown.min(load)),
        }))
    }

    pub(super) fn load_end(&self) -> Duration {
        self.case.test.time_limit.min(self.shown + AFTER_SHOWN)
    }

    /// A rerun of `case`, which is this run with any build.
    pub(super) fn rerun(&self, case: &Case, at: Duration, seed: u64) -> Case {
        let branch = Branch::with_new_timing(at, seed, self.load_end());
        Case { test: case.test.clone(), schedule: case.schedule.clone().with_branch(branch) }
    }
}
