//! Chooses the cell of a search that runs next: first a start, then a set of faults, and then a load.
//!
//! Each gets CPU time by its weight. That weight falls as its runs fail, because those failures have been found, and may hide others.

use std::collections::BTreeMap;

use record::aggregate::shard::Shard;

use super::{Search, Start};
use crate::plan::Plan;

/// So many runs in a row have the same start, so that most of them begin at a snapshot.
const RUNS_PER_START: u64 = 6;

/// What some cells have got so far.
#[derive(Debug, Clone, Copy, Default)]
struct Usage {
    /// The first of them in the plan, which decides between equals.
    first: usize,
    weight: f64,
    begun: u64,
    finished: u64,
    cpu_s: f64,
    /// The finished runs and their branches, and those of them that were not valid.
    trials: u64,
    failed: u64,
}

/// The next cell among those that are `eligible`. `begun` gives the number of runs of a cell, those in progress included.
pub(crate) fn next_cell(
    search: &Search,
    plan: &Plan,
    shard: &Shard,
    begun: impl Fn(usize) -> u64,
    eligible: impl Fn(usize) -> bool,
) -> Option<usize> {
    let usages = Vec::from_iter(search.open_cells().map(|cell| Usage::of(cell, begun(cell), plan, shard)));
    let start_of = |usage: &Usage| Start::of(&plan.goals.cells[usage.first]);
    let faults_of = |usage: &Usage| plan.goals.cells[usage.first].settings.nemesis.as_str();
    let starts = sums(&usages, start_of);
    let fault_sets = sums(&usages, faults_of);
    let usual_cost_s = usages.iter().copied().reduce(Usage::and)?.cost_s().unwrap_or(1.0);
    let rank = |usage: &Usage| {
        let start = starts[&start_of(usage)];
        let faults = fault_sets[faults_of(usage)];
        // A start of low weight waits for its turn, whereas every set of faults is tried at once.
        let turns = (start.begun / RUNS_PER_START) as f64 + 0.5;
        let is_within_turn = !start.begun.is_multiple_of(RUNS_PER_START);
        [
            if is_within_turn { 0.0 } else { turns * start.cost_s().unwrap_or(usual_cost_s) / start.share() },
            start.first as f64,
            faults.begun as f64 * faults.cost_s().unwrap_or(usual_cost_s) / faults.share(),
            faults.first as f64,
            (usage.begun as f64 + phase(usage.first, &faults)) / usage.weight,
        ]
    };
    let ranked = usages.iter().filter(|usage| eligible(usage.first)).map(|usage| (rank(usage), usage.first));
    ranked
        .min_by(|one, other| one.0.partial_cmp(&other.0).expect("weights are positive"))
        .map(|(_, cell)| cell)
}

/// Which part of a cell's next run counts, from 0 to 1. If all of it did, a short search would never get to a cell of low weight.
fn phase(cell: usize, faults: &Usage) -> f64 {
    const GOLDEN_RATIO: f64 = 1.618_033_988_749_895;
    if faults.begun == 0 { 1.0 } else { (cell as f64 * GOLDEN_RATIO).fract() }
}

fn sums<K: Ord>(usages: &[Usage], key: impl Fn(&Usage) -> K) -> BTreeMap<K, Usage> {
    let mut sums = BTreeMap::new();
    for usage in usages {
        sums.entry(key(usage)).and_modify(|sum: &mut Usage| *sum = sum.and(*usage)).or_insert(*usage);
    }
    sums
}

impl Usage {
    fn of(cell: usize, begun: u64, plan: &Plan, shard: &Shard) -> Self {
        let counts = &shard.cells[cell];
        let trials = counts.runs + counts.branches;
        let failed: u64 = shard.failures.values().filter_map(|group| group.runs.get(&cell)).sum();
        Self {
            first: cell,
            weight: plan.goals.cells[cell].weight,
            begun,
            finished: counts.runs,
            cpu_s: counts.cpu_s,
            trials,
            failed: failed.min(trials),
        }
    }

    fn and(self, other: Self) -> Self {
        Self {
            first: self.first.min(other.first),
            weight: self.weight + other.weight,
            begun: self.begun + other.begun,
            finished: self.finished + other.finished,
            cpu_s: self.cpu_s + other.cpu_s,
            trials: self.trials + other.trials,
            failed: self.failed + other.failed,
        }
    }

    /// The mean cost of a run with its branches, if any has been measured.
    fn cost_s(self) -> Option<f64> {
        (0.0 < self.cpu_s).then(|| self.cpu_s / self.finished as f64)
    }

    /// Its weight, times the square of the share of its trials that were valid.
    fn share(self) -> f64 {
        let valid = (self.trials - self.failed + 1) as f64 / (self.trials + 1) as f64;
        self.weight * valid * valid
    }
}
