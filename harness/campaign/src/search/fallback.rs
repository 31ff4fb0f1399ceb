//! When a search gives up the simulation, and goes on with real processes.

use std::fmt;
use std::time::Duration;

use record::aggregate::shard::{Counts, Group, Shard};
use record::results::Cause;

use super::without_start;
use crate::plan::Plan;

/// The first simulated run may take this share of the budget, and at least as long as this many real runs.
const FIRST_RUN_SHARE: f64 = 0.4;
const FIRST_RUN_LENGTHS: u32 = 3;

/// Branches and exact replay are worth at most this many CPU seconds for each simulated second.
const SLOWDOWN_MAX: f64 = 10.0;

/// Why the simulation cannot search a system.
#[derive(Debug, Clone)]
pub(super) enum Fallback {
    /// The machine lacks something, or a program does something that the simulation does not support.
    Unsupported(String),
    NoStart(String),
    TooSlow,
}

impl Fallback {
    /// `None` as long as the `simulated` cells of a search are worth further runs. There is at least one
    /// cell.
    pub(super) fn of(simulated: &[usize], plan: &Plan, shard: &Shard) -> Option<Self> {
        if let Some(obstacle) = &plan.goals.cells[simulated[0]].obstacle {
            return Some(Self::Unsupported(obstacle.clone()));
        }
        let is_simulated = |group: &&Group| group.runs.keys().any(|cell| simulated.contains(cell));
        let mut failures = shard.groups().filter(is_simulated).map(|group| &group.failure);
        if let Some(failure) = failures.clone().find(|failure| failure.cause == Cause::Unsupported) {
            return Some(Self::Unsupported(failure.reason.clone()));
        }
        let mut sum = Counts::default();
        simulated
            .iter()
            .map(|cell| &shard.cells[*cell])
            .filter(|counts| counts.runs > 0)
            .for_each(|counts| sum.merge(counts));
        if sum.runs == 0 {
            return shard.is_simulation_stuck.then_some(Self::TooSlow);
        }
        if sum.not_started == sum.runs {
            let has_tried_enough = sum.never_starts() || without_start(simulated, plan, shard) == simulated;
            let reason = failures.next().map(|failure| failure.reason.clone()).unwrap_or_default();
            return has_tried_enough.then_some(Self::NoStart(reason));
        }
        let length = plan.goals.cells[simulated[0]].settings.time_limit.unwrap_or_default();
        let length_s = (sum.length_s / sum.runs as f64).max(length.as_secs_f64());
        (sum.cpu_s / (sum.runs + sum.branches) as f64 > SLOWDOWN_MAX * length_s).then_some(Self::TooSlow)
    }
}

/// How long a search with this `budget` waits for its first simulated run, whose load has this `length`.
pub(super) fn first_run_timeout(budget: Duration, length: Duration) -> Duration {
    budget.mul_f64(FIRST_RUN_SHARE).max(FIRST_RUN_LENGTHS * length)
}

impl fmt::Display for Fallback {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unsupported(reason) => f.write_str(reason),
            Self::NoStart(reason) => write!(f, "it did not start in the simulation: {reason}"),
            Self::TooSlow => f.write_str("the simulation was too slow for the budget"),
        }
    }
}
