//! What a cell, or a group of cells, has had of a search: its runs, their CPU time and their failures.

use std::collections::BTreeMap;

use super::choice::Progress;
use crate::plan::Cell;

/// Its multiples are spread evenly between whole numbers.
const GOLDEN_RATIO: f64 = 1.618_033_988_749_895;

/// The sums over a group of cells.
#[derive(Debug, Clone, Copy)]
pub(super) struct Usage<'a> {
    /// The group's first cell in the plan, and the index of that cell.
    pub(super) cell: &'a Cell,
    pub(super) index: usize,
    pub(super) weight: f64,
    pub(super) begun: u64,
    pub(super) finished: u64,
    cpu_s: f64,
    /// The finished runs and their branches.
    trials: u64,
    /// The trials that were invalid or unknown.
    failed: u64,
    pub(super) invalid: u64,
}

impl<'a> Usage<'a> {
    pub(super) fn of_cell(index: usize, progress: &Progress<'a>) -> Self {
        let cell = &progress.plan.goals.cells[index];
        let counts = &progress.shard.cells[index];
        let trials = counts.runs + counts.branches;
        let mut failed = 0;
        let mut invalid = 0;
        for group in progress.shard.groups() {
            let runs = group.runs.get(&index).copied().unwrap_or(0);
            failed += runs;
            invalid += if group.is_invalid() { runs } else { 0 };
        }
        Self {
            cell,
            index,
            weight: cell.weight,
            begun: (progress.begun)(index),
            finished: counts.runs,
            cpu_s: counts.cpu_s,
            trials,
            failed: failed.min(trials),
            invalid: invalid.min(trials),
        }
    }

    /// Adds up the `usages` whose cells have the same `key`.
    pub(super) fn grouped<K: Ord>(usages: &[Self], key: impl Fn(&'a Cell) -> K) -> BTreeMap<K, Self> {
        let mut groups = BTreeMap::new();
        for &usage in usages {
            groups
                .entry(key(usage.cell))
                .and_modify(|sum: &mut Self| *sum = sum.plus(usage))
                .or_insert(usage);
        }
        groups
    }

    pub(super) fn plus(self, addend: Self) -> Self {
        let first = if self.index <= addend.index { self } else { addend };
        Self {
            cell: first.cell,
            index: first.index,
            weight: self.weight + addend.weight,
            begun: self.begun + addend.begun,
            finished: self.finished + addend.finished,
            cpu_s: self.cpu_s + addend.cpu_s,
            trials: self.trials + addend.trials,
            failed: self.failed + addend.failed,
            invalid: self.invalid + addend.invalid,
        }
    }

    /// The mean cost of a run with its branches, if any run has been measured.
    pub(super) fn cost_s(self) -> Option<f64> {
        (self.cpu_s > 0.0).then(|| self.cpu_s / self.finished as f64)
    }

    /// The CPU time for each unit of weight, with a part of the next run. An unfinished run counts as
    /// `cost_s`.
    ///
    /// If all of the next run counted, a set of weight 0.5 would always wait for 16 runs of a set of weight
    /// 8, and no short search would get to it. So the part is drawn from the `seed`, if there is one.
    pub(super) fn due(self, cost_s: f64, seed: Option<u64>) -> f64 {
        let part =
            seed.map_or(1.0, |seed| ((self.index as f64 + f64::from(seed as u32)) * GOLDEN_RATIO).fract());
        (self.expected_s(cost_s) + part * cost_s) / self.weight
    }

    /// The CPU time of the runs that have begun, if each unfinished one takes `cost_s`.
    pub(super) fn expected_s(self, cost_s: f64) -> f64 {
        self.cpu_s + self.begun.saturating_sub(self.finished) as f64 * cost_s
    }

    /// The factor by which failures have lowered the weight: the square of the share of valid runs, with
    /// one valid run added. One failure in one run leaves a quarter.
    ///
    /// The branches of a run often fail together, so all its trials count as one run, of which a part has failed.
    pub(super) fn weight_left(self) -> f64 {
        let runs = self.finished as f64;
        let failed_runs = runs * self.failed as f64 / self.trials.max(1) as f64;
        let valid_share = (runs - failed_runs + 1.0) / (runs + 1.0);
        valid_share * valid_share
    }

    /// Whether there were trials, and none of them had a verdict.
    pub(super) const fn is_all_unknown(self) -> bool {
        0 < self.trials && self.failed == self.trials && self.invalid == 0
    }
}

#[cfg(test)]
mod tests {
    use trials::Settings;

    use super::*;

    #[test]
    fn a_run_counts_once_however_many_of_its_branches_fail() {
        let cell = Cell::new(String::new(), String::new(), 1.0, None, Settings::default());
        let weight_left = |finished, trials, failed| {
            let begun = finished;
            Usage {
                cell: &cell,
                index: 0,
                weight: 1.0,
                begun,
                finished,
                cpu_s: 1.0,
                trials,
                failed,
                invalid: failed,
            }
            .weight_left()
        };
        assert_eq!(weight_left(0, 0, 0), 1.0);
        assert_eq!(weight_left(1, 1, 1), 0.25);
        assert_eq!(weight_left(1, 10, 10), 0.25);
        assert_eq!(weight_left(1, 10, 5), 0.5625);
        assert_eq!(weight_left(3, 3, 3), 0.0625);
    }
}
