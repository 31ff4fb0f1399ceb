//! Chooses the cell of a search that runs next: first a start, then a set of faults, and then a load.
//!
//! Each gets CPU time by its weight. That weight falls as its runs fail, because those failures have been found, and may hide others.
//! A set of faults is taken to fail as often as any of its subsets does, or as all sets do that have what a shrunk failure needs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nemesis_policy::FaultFamily::{Action, Kill, Power};
use record::aggregate::shard::{Group, Shard};
use record::finding::{Finding, Need};

use super::cells::USUAL_NODES;
use super::fault_set::FaultSet;
use super::untried::{Feature, Runs, TriedPairs};
use super::{Precondition, Search, Start, Subject};
use super::{long_runs, weights};
use crate::plan::{Cell, Plan};

/// Each worker makes about so many runs in a row with the same start, so that most of them begin at a snapshot.
const RUNS_PER_START: u64 = 3;

/// In the second half of its budget, a search gives each untested subject up to so many of its longest runs.
const RUNS_PER_UNTESTED_SUBJECT: u64 = 6;

/// The weight of a set falls by this factor if it has all that a finding of an earlier search needs.
const OPEN_FINDING_FACTOR: f64 = 0.25;

/// Until a feature has met every nemesis, its first workload has at least this part of the weight of the search's first workload.
const UNTRIED_FEATURE_WEIGHT: f64 = 0.5;

/// A system is slow if the budget has room for fewer runs than this.
const SLOW_RUNS_MAX: f64 = 20.0;

/// A search that is in progress.
pub(crate) struct Progress<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) shard: &'a Shard,
    pub(crate) workers: u64,
    pub(crate) spent: Duration,
    /// The number of runs of a cell, those in progress included.
    pub(crate) begun: &'a dyn Fn(usize) -> u64,
}

/// What some cells have got so far.
#[derive(Debug, Clone, Copy, Default)]
struct Usage {
    /// The first of the cells in the plan, which decides between equals.
    first: usize,
    weight: f64,
    begun: u64,
    finished: u64,
    cpu_s: f64,
    /// The finished runs and their branches, and those of them that were not valid.
    trials: u64,
    failed: u64,
    /// The failed trials that were invalid.
    invalid: u64,
}

/// The cell with the lowest rank runs next. The fields are compared in their order.
#[derive(PartialEq, PartialOrd)]
struct Rank {
    urgency: Reverse<Urgency>,
    start: Turn,
    /// In a slow system, the untried nemeses that restart no node come first.
    is_too_expensive: bool,
    faults: Turn,
    /// The time that the cell's load has had, for each unit of its weight.
    load_due: f64,
}

/// How much a cell would test of what is overdue.
#[derive(PartialEq, PartialOrd)]
struct Urgency {
    /// The number of the cell's overdue subjects that have never run.
    first_runs: usize,
    /// The length of a run, if earlier runs have not tested one of the cell's subjects. They were probably too short.
    length: Duration,
}

/// When it is the turn of a group of cells.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
struct Turn {
    /// The time that the group has had, for each unit of its weight.
    due: f64,
    /// The group's first cell in the plan, which decides between equals.
    first: usize,
}

/// The next cell among those that are `eligible`.
pub(crate) fn next_cell(
    search: &Search,
    progress: &Progress<'_>,
    eligible: impl Fn(usize) -> bool,
) -> Option<usize> {
    let (mut long, ordinary): (Vec<usize>, Vec<usize>) = search
        .useful_cells(progress.plan)
        .partition(|cell| progress.plan.goals.cells[*cell].long_run.is_some());
    let usages = Vec::from_iter(ordinary.iter().map(|cell| Usage::of(*cell, progress)));
    let overdue = overdue_subjects(search, &usages, progress);
    long.retain(|cell| eligible(*cell) && (overdue.is_empty() || ordinary.is_empty()));
    long_runs::due(&long, &ordinary, progress)
        .or_else(|| next_ordinary_cell(search, &usages, &overdue, progress, eligible))
}

fn next_ordinary_cell(
    search: &Search,
    usages: &[Usage],
    overdue: &BTreeSet<Subject<'_>>,
    progress: &Progress<'_>,
    eligible: impl Fn(usize) -> bool,
) -> Option<usize> {
    let cell_of = |usage: &Usage| &progress.plan.goals.cells[usage.first];
    let start_of = |usage: &Usage| Start::of(cell_of(usage));
    let faults_of = |usage: &Usage| &cell_of(usage).faults;
    let load_of = |usage: &Usage| {
        let settings = &cell_of(usage).settings;
        (settings.time_limit, settings.rate.map(|rate| rate.get().to_bits()))
    };
    let mut tried = TriedPairs::default();
    for usage in usages.iter().filter(|usage| 0 < usage.begun) {
        let unknown = progress.shard.cells[usage.first].unknown;
        tried.add(cell_of(usage), Runs { begun: usage.begun, invalid: usage.invalid, unknown });
    }
    let fault_sets = sums(usages, faults_of);
    let failing_sets =
        Vec::from_iter(fault_sets.iter().filter(|(_, usage)| 0 < usage.invalid).map(|(set, _)| *set));
    let fault_sets_of_starts = sums(usages, |usage| (start_of(usage), faults_of(usage)));
    let loads = sums(usages, load_of);
    let begun = usages.iter().filter(|usage| 0 < usage.begun);
    let begun = BTreeSet::from_iter(begun.flat_map(|usage| Subject::all_of(cell_of(usage))));
    let all = usages.iter().copied().reduce(Usage::and)?;
    let cost_s = |usage: Usage| usage.cost_s().or(all.cost_s()).unwrap_or(1.0);
    let seed = progress.plan.first_seed;
    let weights_left = weights_left(&fault_sets, progress.shard);
    // The first run shows how slow the system is.
    let is_slow =
        all.cost_s().map_or(all.begun == 0, |cost_s| progress.cpu_budget_s() < SLOW_RUNS_MAX * cost_s);
    let turns_of_starts = turns_of_starts(usages, all, &tried, progress);
    let rank = |usage: &Usage| {
        let faults = fault_sets[faults_of(usage)];
        let here = fault_sets_of_starts[&(start_of(usage), faults_of(usage))];
        let weight_left = weights_left[faults_of(usage)];
        // Every nemesis is tried at once, with the first and cheapest load, and if possible without faults that are known to fail.
        let has_new_nemesis = tried.lacks_any_of(cell_of(usage));
        let [faults_due, load_due] = if has_new_nemesis {
            // The main feature begins with the small sets at the top of the plan. Others get fewer runs, so they begin with the best sets.
            let is_main = Feature::of(cell_of(usage)) == Feature::of(cell_of(&usages[0]));
            let weight = if is_main { 1.0 } else { here.weight };
            let failing_subsets = failing_sets.iter().filter(|set| set.is_subset(faults_of(usage))).count();
            [-weight_left * weight / (1 + failing_subsets) as f64, 0.0]
        } else {
            let load = loads[&load_of(usage)];
            [here.due(cost_s(faults), seed) / weight_left, usage.due(cost_s(load), seed)]
        };
        Rank {
            urgency: Reverse(Urgency::of(cell_of(usage), overdue, &begun)),
            start: turns_of_starts[&start_of(usage)],
            is_too_expensive: is_slow
                && (!has_new_nemesis || faults_of(usage).members().any(weights::restarts_nodes)),
            faults: Turn { due: faults_due, first: here.first },
            load_due,
        }
    };
    let precondition_of = |usage: &Usage| search.precondition_of(usage.first, progress.plan);
    let preconditions = sums(usages, precondition_of);
    // The system may never start with another number of nodes. Only one worker waits to find that out.
    let awaits_first_run = |usage: &Usage| {
        let Usage { begun, finished, .. } = preconditions[&precondition_of(usage)];
        matches!(precondition_of(usage), Precondition::Nodes(_)) && 0 < begun && finished == 0
    };
    let actions_need_crashes = actions_need_crashes(&fault_sets);
    let lacks_crash = |usage: &Usage| actions_need_crashes && faults_of(usage).is_only(Action);
    let open = usages
        .iter()
        .filter(|usage| eligible(usage.first) && !awaits_first_run(usage) && !lacks_crash(usage));
    let ranked = open.map(|usage| (rank(usage), usage.first));
    ranked
        .min_by(|one, other| one.0.partial_cmp(&other.0).expect("weights are positive"))
        .map(|(_, cell)| cell)
}

/// `all` is the sum of the `usages`.
fn turns_of_starts<'a>(
    usages: &[Usage],
    all: Usage,
    tried: &TriedPairs<'_>,
    progress: &Progress<'a>,
) -> BTreeMap<Start<'a>, Turn> {
    let start_of = |usage: &Usage| Start::of(&progress.plan.goals.cells[usage.first]);
    let nodes = |usage: &Usage| start_of(usage).nodes.map_or(USUAL_NODES as f64, |nodes| nodes as f64);
    let starts = sums(usages, start_of);
    let main_start = starts[&start_of(&usages[0])];
    let starts_with_untried = first_starts_with_untried(usages, tried, progress.plan);
    let usual_cost_s = all.cost_s().unwrap_or(1.0);
    let runs_per_turn = RUNS_PER_START * progress.workers;
    let due = |start: &Usage| {
        let has_untried = starts_with_untried.contains(&start_of(start));
        // The first workload shows the most, and a slow system would spend its first minutes on the starts of others.
        if has_untried && start.first == main_start.first {
            return 0.0;
        }
        let weight = if has_untried {
            start.weight.max(UNTRIED_FEATURE_WEIGHT * main_start.weight)
        } else {
            start.weight
        };
        let cost_s = start.cost_s().unwrap_or_else(|| usual_cost_s * nodes(start) / nodes(&main_start));
        // In a slow system, one turn can take longer than the whole share of a start.
        let has_time = start.begun as f64 * cost_s < progress.cpu_budget_s() * weight / all.weight;
        if has_time && !start.begun.is_multiple_of(runs_per_turn) {
            return 0.0;
        }
        let turns = start.begun.div_ceil(runs_per_turn) as f64 + 0.5;
        turns * cost_s / (weight * start.weight_left())
    };
    starts.iter().map(|(start, usage)| (*start, Turn { due: due(usage), first: usage.first })).collect()
}

/// For each feature, its first start that can try something new.
fn first_starts_with_untried<'a>(usages: &[Usage], tried: &TriedPairs<'_>, plan: &'a Plan) -> Vec<Start<'a>> {
    let mut starts = BTreeMap::new();
    let cells = usages.iter().map(|usage| &plan.goals.cells[usage.first]);
    for cell in cells.filter(|cell| tried.lacks_any_of(cell)) {
        starts.entry(Feature::of(cell)).or_insert_with(|| Start::of(cell));
    }
    starts.into_values().collect()
}

/// Often only a restart reads what an action has written. So actions run without crashes only after a run with both has failed, because
/// a bug of recovery may then hide a bug of the action.
fn actions_need_crashes(fault_sets: &BTreeMap<&FaultSet, Usage>) -> bool {
    let has_both = |set: &FaultSet| set.contains(Action) && (set.contains(Kill) || set.contains(Power));
    let with_both = fault_sets.iter().filter(|(set, _)| has_both(set)).map(|(_, usage)| *usage);
    with_both.reduce(Usage::and).is_some_and(|usage| usage.invalid == 0)
}

impl Progress<'_> {
    fn cpu_budget_s(&self) -> f64 {
        self.plan.goals.budget.unwrap_or(Duration::MAX).as_secs_f64() * self.workers as f64
    }
}

impl Urgency {
    fn of(cell: &Cell, overdue: &BTreeSet<Subject<'_>>, begun: &BTreeSet<Subject<'_>>) -> Self {
        let own = Vec::from_iter(Subject::all_of(cell).filter(|subject| overdue.contains(subject)));
        let first_runs = own.iter().filter(|subject| !begun.contains(subject)).count();
        let length = if first_runs < own.len() { cell.settings.time_limit } else { None };
        Self { first_runs, length: length.unwrap_or_default() }
    }
}

/// The subjects that should run now, because no run has tested them, and the search would be unknown.
fn overdue_subjects<'a>(search: &Search, usages: &[Usage], progress: &Progress<'a>) -> BTreeSet<Subject<'a>> {
    let Progress { plan, shard, spent, .. } = *progress;
    if plan.goals.budget.is_none_or(|budget| spent < budget / 2) {
        return BTreeSet::new();
    }
    let needs_run = |subject: &Subject<'_>| {
        let has_it =
            |usage: &Usage| Subject::all_of(&plan.goals.cells[usage.first]).any(|own| own == *subject);
        let own = Vec::from_iter(usages.iter().copied().filter(has_it));
        let by_length = sums(&own, |usage| plan.goals.cells[usage.first].settings.time_limit);
        let longest = by_length.into_values().next_back().unwrap_or_default();
        own.iter().all(|usage| usage.begun == usage.finished) && longest.begun < RUNS_PER_UNTESTED_SUBJECT
    };
    search.untested(plan, shard).into_iter().filter(needs_run).collect()
}

/// The factor by which the weight of each set of faults has fallen.
fn weights_left<'a>(
    fault_sets: &BTreeMap<&'a FaultSet, Usage>,
    shard: &Shard,
) -> BTreeMap<&'a FaultSet, f64> {
    let mut failing = Vec::from_iter(fault_sets.iter().map(|(set, usage)| ((*set).clone(), *usage)));
    let shrunk =
        shard.failures.values().flat_map(|group| group.shrunk.iter().chain(group.shrunk_details.values()));
    for needed in shrunk.filter_map(|shrunk| shrunk.nemeses.as_ref()) {
        let needed = FaultSet::stored(&Vec::from_iter(needed.iter().map(String::as_str)).join(","));
        let with_needed = fault_sets.iter().filter(|(set, _)| needed.is_subset(set));
        failing.extend(with_needed.map(|(_, usage)| *usage).reduce(Usage::and).map(|usage| (needed, usage)));
    }
    let weight_left = |set: &FaultSet, own: &Usage| {
        let subsets = failing.iter().filter(|(other, _)| other.is_subset(set));
        // A subset that tests too little says nothing about the whole.
        let of_subsets = subsets.map(|(_, usage)| Usage { failed: usage.invalid, ..*usage }.weight_left());
        let has_needs = |finding: &&Finding| {
            let mut families = finding.needs.iter().filter_map(Need::family);
            shard.retested_findings.contains_key(&finding.name) && families.all(|family| set.contains(family))
        };
        let mut findings =
            shard.buckets.iter().filter_map(|bucket| Some(&bucket.diagnosis.as_ref()?.finding));
        let of_open_finding = findings.find(has_needs).map(|_| OPEN_FINDING_FACTOR);
        of_subsets.chain(of_open_finding).fold(own.weight_left(), f64::min)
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
    fn of(cell: usize, Progress { plan, shard, begun, .. }: &Progress<'_>) -> Self {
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
            trials: self.trials + other.trials,
            failed: self.failed + other.failed,
            invalid: self.invalid + other.invalid,
        }
    }

    /// The mean cost of a run with its branches, if any has been measured.
    fn cost_s(self) -> Option<f64> {
        (0.0 < self.cpu_s).then(|| self.cpu_s / self.finished as f64)
    }

    /// The CPU time for each unit of its weight, with a part of its next run. A run that has not ended counts as `cost_s`.
    ///
    /// That part depends on the cell and the `seed` of the search. If all of the run counted, no short search would get to a cell of low
    /// weight.
    fn due(self, cost_s: f64, seed: u64) -> f64 {
        const GOLDEN_RATIO: f64 = 1.618_033_988_749_895;
        let part = ((self.first as f64 + f64::from(seed as u32)) * GOLDEN_RATIO).fract();
        let unfinished = self.begun.saturating_sub(self.finished) as f64;
        (self.cpu_s + (unfinished + part) * cost_s) / self.weight
    }

    /// The factor by which its weight has fallen: the square of the share of its trials that were valid.
    fn weight_left(self) -> f64 {
        let valid = (self.trials - self.failed + 1) as f64 / (self.trials + 1) as f64;
        valid * valid
    }
}
