//! Runs that take far longer than the others: outages, and loads that write thousands of records.
//!
//! One of them can cost as much as a short search. So each kind gets a share of the CPU time that has been spent, a run begins only when
//! that share pays for it, and a search can be valid without any.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::choice::Progress;

/// Until one has been measured, a second of an outage is taken to cost this part of a second of an ordinary run, and an operation of a bulk
/// load this part of an ordinary one. Most of the cost of an ordinary run is that of its restarts.
const IDLE_COST: f64 = 0.1;
const BULK_COST: f64 = 0.2;

/// A run may begin when its share has paid for this part of it.
const PAID_IN_ADVANCE: f64 = 0.5;

/// There are few different long runs, so the share of a cell falls with each.
const RUNS_UNTIL_HALF_SHARE: f64 = 8.0;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LongRun {
    Outage,
    Bulk,
}

impl LongRun {
    /// The time limits of its cells, each with its part of the share.
    pub(super) const fn lengths(self) -> &'static [(Duration, f64)] {
        match self {
            Self::Outage => {
                const {
                    &[
                        (Duration::from_secs(105), 0.7),
                        (Duration::from_mins(12), 0.2),
                        (Duration::from_mins(62), 0.1),
                    ]
                }
            }
            Self::Bulk => const { &[(Duration::from_secs(12), 0.6), (Duration::from_mins(1), 0.4)] },
        }
    }

    pub(super) const fn rate(self) -> f64 {
        match self {
            Self::Outage => 5.0,
            Self::Bulk => 400.0,
        }
    }

    pub(super) const fn in_words(self) -> &'static str {
        match self {
            Self::Outage => "long outages",
            Self::Bulk => "runs with thousands of records",
        }
    }
}

/// The one of the `long` cells whose turn it is, beside these `ordinary` ones.
pub(super) fn due(long: &[usize], ordinary: &[usize], progress: &Progress<'_>) -> Option<usize> {
    let Progress { plan, shard, begun, spent, .. } = *progress;
    let all = || long.iter().chain(ordinary).copied();
    let total_weight: f64 = all().map(|cell| plan.goals.cells[cell].weight).sum();
    let spent_s: f64 = all().map(|cell| shard.cells[cell].cpu_s).sum();
    let left_s = plan.goals.budget.unwrap_or(Duration::MAX).saturating_sub(spent).as_secs_f64();
    let due_s = |&cell: &usize| {
        let cost_s = cost_s(cell, long, ordinary, progress).filter(|cost_s| *cost_s < left_s)?;
        let share =
            plan.goals.cells[cell].weight / total_weight / (1.0 + begun(cell) as f64 / RUNS_UNTIL_HALF_SHARE);
        Some(((begun(cell) as f64 + PAID_IN_ADVANCE) * cost_s / share, cell))
    };
    let next = long.iter().filter_map(due_s).min_by(|one, other| one.0.total_cmp(&other.0));
    if ordinary.is_empty() {
        return next.map(|(_, cell)| cell).or(long.first().copied());
    }
    next.filter(|(due_s, _)| *due_s <= spent_s).map(|(_, cell)| cell)
}

/// The expected CPU time of a run of `cell`. `None` before any run has ended.
fn cost_s(
    cell: usize,
    long: &[usize],
    ordinary: &[usize],
    Progress { plan, shard, .. }: &Progress<'_>,
) -> Option<f64> {
    let cells = &plan.goals.cells;
    let kind = cells[cell].long_run?;
    let size = |cell: usize| {
        let settings = &cells[cell].settings;
        let length_s = settings.time_limit.unwrap_or_default().as_secs_f64();
        match kind {
            LongRun::Outage => length_s,
            LongRun::Bulk => length_s * settings.rate.map_or(kind.rate(), |rate| rate.get()),
        }
    };
    let scaled_from = |others: &[usize]| {
        let cpu_s: f64 = others.iter().map(|other| shard.cells[*other].cpu_s).sum();
        let done: f64 = others.iter().map(|other| shard.cells[*other].runs as f64 * size(*other)).sum();
        (0.0 < cpu_s).then(|| cpu_s / done * size(cell))
    };
    let of_kind = Vec::from_iter(long.iter().copied().filter(|other| cells[*other].long_run == Some(kind)));
    let discount = if kind == LongRun::Outage { IDLE_COST } else { BULK_COST };
    scaled_from(&[cell]).or_else(|| scaled_from(&of_kind)).or_else(|| Some(discount * scaled_from(ordinary)?))
}
