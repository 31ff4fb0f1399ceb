//! Runs with a share of their own. Outages, and loads that write thousands of records, take far longer than others.
//!
//! One such run can cost as much as a short search. So each kind gets a share of the CPU time that has been
//! spent, a run begins only when that share pays for it, and a search can be valid without any.
//!
//! Outages last up to a minute, ten minutes and an hour, and get a larger share in a system of several
//! services. Bulk loads have 4,800 and 24,000 operations, so that flushes, compactions and rotations happen
//! without lowered thresholds. They branch with a power loss at the first rename or sync of each kind of file.
//! Both kinds are only simulated, and only with the first workload.
//!
//! The simulation switches the threads of an interpreter only at system calls. So a system in which `stall`
//! finds no thread also gets real runs, unless a simulated run has failed by then.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::choice::Progress;
use crate::plan::Cell;

/// Until a long run has been measured, a second of an outage and an operation of a bulk load are taken to
/// cost these parts of an ordinary second and operation. Most of the cost of an ordinary run is in its
/// restarts.
const IDLE_COST: f64 = 0.1;
const BULK_COST: f64 = 0.2;

/// A run may begin when its share has paid for this part of it.
const PAID_IN_ADVANCE: f64 = 0.5;

/// There are few different long runs, so the share of a cell falls with each.
const RUNS_UNTIL_HALF_SHARE: f64 = 8.0;

/// So many outages may come before their turn, because the last of them cuts one node off. Each may take this part of the budget.
const EARLY_OUTAGES: u64 = 3;
const EARLY_OUTAGE_SHARE_MAX: f64 = 0.15;

pub(super) const OUTAGES: LongCells = LongCells {
    kind: LongRun::Outage,
    lengths: &[
        (Duration::from_secs(105), 0.7),
        (Duration::from_mins(12), 0.2),
        (Duration::from_mins(62), 0.1),
    ],
    rate: 5.0,
};

pub(super) const BULK_LOADS: LongCells = LongCells {
    kind: LongRun::Bulk,
    lengths: &[(Duration::from_secs(12), 0.6), (Duration::from_mins(1), 0.4)],
    rate: 400.0,
};

/// The cells of one kind of long run.
#[derive(Debug, Clone, Copy)]
pub(super) struct LongCells {
    pub(super) kind: LongRun,
    /// Their time limits, each with its part of the share.
    pub(super) lengths: &'static [(Duration, f64)],
    pub(super) rate: f64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LongRun {
    Outage,
    Bulk,
    /// [`super::churn`] decides when these run.
    Churn,
    /// A real run without faults, among simulated ones.
    RealThreads,
}

impl LongRun {
    /// What the cost of a run of `cell` grows with: seconds for an outage, and operations for a bulk load.
    fn size_of(self, cell: &Cell) -> f64 {
        let length_s = cell.settings.time_limit.unwrap_or_default().as_secs_f64();
        match self {
            Self::Outage | Self::Churn | Self::RealThreads => length_s,
            Self::Bulk => length_s * cell.settings.rate.map_or(BULK_LOADS.rate, |rate| rate.get()),
        }
    }

    pub(super) const fn in_words(self) -> &'static str {
        match self {
            Self::Outage => "long outages",
            Self::Bulk => "runs with thousands of records",
            Self::Churn => "runs with `churn`",
            Self::RealThreads => "real runs",
        }
    }
}

/// The cell among the `long` ones whose turn it is, beside these `ordinary` ones.
///
/// For example, a cell with a share of 10 % whose run costs 20 s first runs after 100 s of CPU time.
pub(super) fn due(long: &[usize], ordinary: &[usize], progress: &Progress<'_>) -> Option<usize> {
    let Progress { plan, shard, begun, spent, .. } = *progress;
    let total_weight: f64 = long.iter().chain(ordinary).map(|cell| plan.goals.cells[*cell].weight).sum();
    let spent_s: f64 = long.iter().chain(ordinary).map(|cell| shard.cells[*cell].cpu_s).sum();
    let left_s = plan.goals.budget.unwrap_or(Duration::MAX).saturating_sub(spent).as_secs_f64();
    let mut turns = Vec::new();
    for &cell in long {
        if let Some(cost_s) = cost_s(cell, long, ordinary, progress)
            && cost_s < left_s
        {
            let runs = begun(cell) as f64;
            let share = plan.goals.cells[cell].weight / total_weight / (1.0 + runs / RUNS_UNTIL_HALF_SHARE);
            // The first real run takes the place of the stalls that were due.
            let is_real = plan.goals.cells[cell].long_run == Some(LongRun::RealThreads);
            let paid_in_advance = if is_real { 0.0 } else { PAID_IN_ADVANCE };
            turns.push(((runs + paid_in_advance) * cost_s / share, cell));
        }
    }
    let next = turns.into_iter().min_by(|left, right| left.0.total_cmp(&right.0));
    if ordinary.is_empty() {
        return next.map(|(_, cell)| cell).or(long.first().copied());
    }
    next.filter(|(due_s, _)| *due_s <= spent_s).map(|(_, cell)| cell)
}

/// The shortest cell of outages, if its first runs are still to come and each fits the budget well.
///
/// Only a fault that outlasts `recovers-within` proves that a system does not survive the loss of a minority.
pub(super) fn early_outage(long: &[usize], ordinary: &[usize], progress: &Progress<'_>) -> Option<usize> {
    let goals = &progress.plan.goals;
    let outages = long.iter().copied().filter(|cell| goals.cells[*cell].long_run == Some(LongRun::Outage));
    let begun: u64 = outages.clone().map(progress.begun).sum();
    let shortest = outages.min_by_key(|cell| goals.cells[*cell].settings.time_limit)?;
    let cost_max_s = EARLY_OUTAGE_SHARE_MAX * goals.budget.unwrap_or(Duration::MAX).as_secs_f64();
    (begun < EARLY_OUTAGES && cost_s(shortest, long, ordinary, progress)? <= cost_max_s).then_some(shortest)
}

/// The expected CPU time of a run of `cell`, from the most similar runs. `None` before any run has ended.
fn cost_s(cell: usize, long: &[usize], ordinary: &[usize], progress: &Progress<'_>) -> Option<f64> {
    let cells = &progress.plan.goals.cells;
    let kind = cells[cell].long_run?;
    let size = kind.size_of(&cells[cell]);
    if kind == LongRun::RealThreads {
        // It occupies a worker for all its time.
        return Some(size);
    }
    let of_kind = Vec::from_iter(long.iter().copied().filter(|index| cells[*index].long_run == Some(kind)));
    let measured = unit_cost_s(kind, &[cell], progress).or_else(|| unit_cost_s(kind, &of_kind, progress));
    if let Some(unit_cost_s) = measured {
        return Some(unit_cost_s * size);
    }
    let discount = if kind == LongRun::Outage { IDLE_COST } else { BULK_COST };
    Some(discount * (unit_cost_s(kind, ordinary, progress)? * size))
}

/// The CPU time that the runs of `cells` have taken for each unit of [`LongRun::size_of`].
fn unit_cost_s(kind: LongRun, cells: &[usize], Progress { plan, shard, .. }: &Progress<'_>) -> Option<f64> {
    let cpu_s: f64 = cells.iter().map(|cell| shard.cells[*cell].cpu_s).sum();
    let sizes =
        cells.iter().map(|cell| shard.cells[*cell].runs as f64 * kind.size_of(&plan.goals.cells[*cell]));
    (cpu_s > 0.0).then(|| cpu_s / sizes.sum::<f64>())
}
