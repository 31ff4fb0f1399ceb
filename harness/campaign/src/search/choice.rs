//! Chooses the cell of a search that runs next: first a start, then a set of faults, and then a load.
//!
//! Each gets CPU time by its weight. That weight falls as its runs fail, because those failures have been found, and may hide others.
//! A set of faults is taken to fail as often as any of its subsets does, or as all sets do that have what a shrunk failure needs.
//! Branches at new moments do not count against the share of a set, so a set gets more time for as long as it reaches any.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use record::aggregate::shard::{Group, Shard};

use super::cells::USUAL_NODES;
use super::{Precondition, Search, Start, nemeses};
use crate::plan::Plan;

/// Each worker makes about so many runs in a row with the same start, so that most of them begin at a snapshot.
const RUNS_PER_START: u64 = 3;

/// In the second half of its budget, a search gives a nemesis up to so many runs, until one with a verdict has had its faults.
const RUNS_PER_UNTRIED_NEMESIS: u64 = 6;

/// A search that is in progress.
pub(crate) struct Progress<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) shard: &'a Shard,
    pub(crate) workers: u64,
    pub(crate) spent: Duration,
    /// The number of runs of a cell, those in progress included.
    pub(crate) begun: &'a dyn Fn(usize) -> u64,
    /// The number of branches of a cell that were the first of their kind.
    pub(crate) new_branches: &'a dyn Fn(usize) -> u64,
}

/// What some cells have got so far.
#[derive(Debug, Clone, Copy, Default)]
struct Usage {
    /// The first of them in the plan, which decides between equals.
    first: usize,
    weight: f64,
    begun: u64,
    finished: u64,
    cpu_s: f64,
    /// That time without the branches of a new kind, if all trials are taken to cost the same.
    charged_s: f64,
    /// The finished runs and their branches, and those of them that were not valid.
    trials: u64,
    failed: u64,
    /// Those among them that were invalid.
    invalid: u64,
}

/// The next cell among those that are `eligible`.
pub(crate) fn next_cell(
    search: &Search,
    progress: &Progress<'_>,
    eligible: impl Fn(usize) -> bool,
) -> Option<usize> {
    let usages = Vec::from_iter(search.useful_cells(progress.plan).map(|cell| Usage::of(cell, progress)));
    let cell_of = |usage: &Usage| &progress.plan.goals.cells[usage.first];
    let start_of = |usage: &Usage| Start::of(cell_of(usage));
    let faults_of = |usage: &Usage| cell_of(usage).settings.nemesis.as_str();
    let load_of = |usage: &Usage| {
        let settings = &cell_of(usage).settings;
        (settings.time_limit, settings.rate.map(|rate| rate.get().to_bits()))
    };
    let starts = sums(&usages, start_of);
    let fault_sets = sums(&usages, faults_of);
    let fault_sets_of_starts = sums(&usages, |usage| (start_of(usage), faults_of(usage)));
    let loads = sums(&usages, load_of);
    let begun = usages.iter().filter(|usage| 0 < usage.begun);
    let begun_nemeses = BTreeSet::from_iter(begun.flat_map(|usage| nemeses(cell_of(usage))));
    let overdue_nemeses = overdue_nemeses(search, &usages, progress);
    let all = usages.iter().copied().reduce(Usage::and)?;
    let usual_cost_s = all.cost_s().unwrap_or(1.0);
    let charge_s = |usage: Usage| usage.charge_s().or(all.charge_s()).unwrap_or(1.0);
    let budget = progress.plan.goals.budget.unwrap_or(Duration::MAX);
    let cpu_budget_s = budget.as_secs_f64() * progress.workers as f64;
    let seed = progress.plan.first_seed;
    let runs_per_turn = RUNS_PER_START * progress.workers;
    let nodes = |usage: &Usage| start_of(usage).nodes.map_or(USUAL_NODES as f64, |nodes| nodes as f64);
    let weights_left = weights_left(&fault_sets, progress.shard);
    let start_rank = |start: Usage| {
        let cost_s = start.cost_s().unwrap_or_else(|| usual_cost_s * nodes(&start) / nodes(&usages[0]));
        // In a slow system, one turn can take longer than the whole share of a start.
        let has_time = start.begun as f64 * cost_s < cpu_budget_s * start.weight / all.weight;
        if has_time && !start.begun.is_multiple_of(runs_per_turn) {
            return 0.0;
        }
        let turns = start.begun.div_ceil(runs_per_turn) as f64 + 0.5;
        turns * cost_s / (start.weight * start.weight_left())
    };
    let rank = |usage: &Usage| {
        let start = starts[&start_of(usage)];
        let faults = fault_sets[faults_of(usage)];
        let here = fault_sets_of_starts[&(start_of(usage), faults_of(usage))];
        let weight_left = weights_left[faults_of(usage)];
        // Every nemesis is tried at once, with the first and cheapest load, and if possible without faults that are known to fail.
        let [of_faults, of_load] = if nemeses(cell_of(usage)).any(|name| !begun_nemeses.contains(name)) {
            [-weight_left, 0.0]
        } else {
            let load = loads[&load_of(usage)];
            [here.due(charge_s(faults), seed) / weight_left, usage.due(charge_s(load), seed)]
        };
        // An overdue nemesis gets its first run before all others. After that it gets long ones, because a short one has not tested it.
        let urgency = |name| match (overdue_nemeses.contains(name), begun_nemeses.contains(name)) {
            (true, false) => f64::INFINITY,
            (true, true) => cell_of(usage).settings.time_limit.unwrap_or_default().as_secs_f64(),
            (false, _) => 0.0,
        };
        let of_urgency = -nemeses(cell_of(usage)).map(urgency).fold(0.0, f64::max);
        [of_urgency, start_rank(start), start.first as f64, of_faults, here.first as f64, of_load]
    };
    let precondition_of = |usage: &Usage| search.precondition_of(usage.first, progress.plan);
    let preconditions = sums(&usages, precondition_of);
    // The system may never start with another number of nodes. Only one worker waits to find that out.
    let awaits_first_run = |usage: &Usage| {
        let Usage { begun, finished, .. } = preconditions[&precondition_of(usage)];
        matches!(precondition_of(usage), Precondition::Nodes(_)) && 0 < begun && finished == 0
    };
    let open = usages.iter().filter(|usage| eligible(usage.first) && !awaits_first_run(usage));
    let ranked = open.map(|usage| (rank(usage), usage.first));
    ranked
        .min_by(|one, other| one.0.partial_cmp(&other.0).expect("weights are positive"))
        .map(|(_, cell)| cell)
}

/// The nemeses that should run now, because no run has tested them, and the search would be unknown.
fn overdue_nemeses<'a>(search: &Search, usages: &[Usage], progress: &Progress<'a>) -> BTreeSet<&'a str> {
    let Progress { plan, spent, .. } = *progress;
    if plan.goals.budget.is_none_or(|budget| spent < budget / 2) {
        return BTreeSet::new();
    }
    let needs_run = |name: &&str| {
        let has_it = |usage: &Usage| nemeses(&plan.goals.cells[usage.first]).any(|own| own == *name);
        let usage = usages.iter().copied().filter(has_it).reduce(Usage::and).unwrap_or_default();
        usage.begun == usage.finished && usage.begun < RUNS_PER_UNTRIED_NEMESIS
    };
    search.untried_nemeses(plan).into_iter().filter(needs_run).collect()
}

/// The factor by which the weight of each set of faults has fallen.
fn weights_left<'a>(fault_sets: &BTreeMap<&'a str, Usage>, shard: &Shard) -> BTreeMap<&'a str, f64> {
    let names = |set: &'a str| BTreeSet::from_iter(set.split(','));
    let mut failing = Vec::from_iter(fault_sets.iter().map(|(set, usage)| (names(set), *usage)));
    let shrunk =
        shard.failures.values().flat_map(|group| group.shrunk.iter().chain(group.shrunk_details.values()));
    for needed in shrunk.filter_map(|shrunk| shrunk.nemeses.as_ref()) {
        let needed = BTreeSet::from_iter(needed.iter().map(String::as_str));
        let with_needed = fault_sets.iter().filter(|(set, _)| needed.is_subset(&names(set)));
        failing.extend(with_needed.map(|(_, usage)| *usage).reduce(Usage::and).map(|usage| (needed, usage)));
    }
    let weight_left = |set: &'a str, own: &Usage| {
        let names = names(set);
        let subsets = failing.iter().filter(|(other, _)| other.is_subset(&names));
        // A subset that tests too little says nothing about the whole.
        let of_subsets = subsets.map(|(_, usage)| Usage { failed: usage.invalid, ..*usage }.weight_left());
        of_subsets.fold(own.weight_left(), f64::min)
    };
    fault_sets.iter().map(|(set, own)| (*set, weight_left(set, own))).collect()
}

fn sums<K: Ord>(usages: &[Usage], key: impl Fn(&Usage) -> K) -> BTreeMap<K, Usage> {
    let mut sums = BTreeMap::new();
    for usage in usages {
        sums.entry(key(usage)).and_modify(|sum: &mut Usage| *sum = sum.and(*usage)).or_insert(*usage);
    }
    sums
}

impl Usage {
    fn of(cell: usize, Progress { plan, shard, begun, new_branches, .. }: &Progress<'_>) -> Self {
        let counts = &shard.cells[cell];
        let trials = counts.runs + counts.branches;
        let runs = |group: &Group| group.runs.get(&cell).copied();
        let failed: u64 = shard.failures.values().filter_map(runs).sum();
        let invalid: u64 = shard.failures.values().filter(|group| group.is_invalid()).filter_map(runs).sum();
        Self {
            first: cell,
            weight: plan.goals.cells[cell].weight,
            begun: begun(cell),
            finished: counts.runs,
            cpu_s: counts.cpu_s,
            charged_s: counts.cpu_s * trials.saturating_sub(new_branches(cell)) as f64 / trials.max(1) as f64,
            trials,
            failed: failed.min(trials),
            invalid: invalid.min(trials),
        }
    }

    fn and(self, other: Self) -> Self {
        Self {
            first: self.first.min(other.first),
            weight: self.weight + other.weight,
            begun: self.begun + other.begun,
            finished: self.finished + other.finished,
            cpu_s: self.cpu_s + other.cpu_s,
            charged_s: self.charged_s + other.charged_s,
            trials: self.trials + other.trials,
            failed: self.failed + other.failed,
            invalid: self.invalid + other.invalid,
        }
    }

    /// The mean cost of a run with its branches, if any has been measured.
    fn cost_s(self) -> Option<f64> {
        (0.0 < self.cpu_s).then(|| self.cpu_s / self.finished as f64)
    }

    /// The part of that which counts against its share.
    fn charge_s(self) -> Option<f64> {
        (0.0 < self.charged_s).then(|| self.charged_s / self.finished as f64)
    }

    /// The charged time for each unit of its weight, with a part of its next run. A run that has not ended counts as `charge_s`.
    ///
    /// That part depends on the cell and the `seed` of the search. If all of the run counted, no short search would get to a cell of low
    /// weight.
    fn due(self, charge_s: f64, seed: u64) -> f64 {
        const GOLDEN_RATIO: f64 = 1.618_033_988_749_895;
        let part = ((self.first as f64 + f64::from(seed as u32)) * GOLDEN_RATIO).fract();
        let unfinished = self.begun.saturating_sub(self.finished) as f64;
        (self.charged_s + (unfinished + part) * charge_s) / self.weight
    }

    /// The factor by which its weight has fallen: the square of the share of its trials that were valid.
    fn weight_left(self) -> f64 {
        let valid = (self.trials - self.failed + 1) as f64 / (self.trials + 1) as f64;
        valid * valid
    }
}
