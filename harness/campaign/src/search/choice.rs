//! Chooses the cell of a search that runs next: first a start, then a set of faults, and then a load.
//!
//! Each of these gets CPU time by its weight. [`Rank`] lists the criteria in their order.
//!
//! * The weight of a start falls as its runs fail. That of a set does not, because the faults that show one bug
//!   are often needed for another.
//! * The first run restarts no node, because restarts can take the whole budget of a slow system.
//! * Each feature meets every fault before it repeats any. A workload gets less time if an earlier one uses its feature.
//! * The seed changes the order of the sets. Otherwise short searches in CI would all leave out the same ones.
//! * Faults that affect nothing are dropped. If three runs with `stall` find no native code, the sets with it
//!   end, except one that alone combines its other faults. The same holds for `connection`, `disk`, `kill` and
//!   `power` without a target, and for `stalled-sync` if no program syncs during it.
//! * If one long or fast run would take a tenth of the budget, only the default load runs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use record::aggregate::shard::Shard;

use super::cells::USUAL_NODES;
use super::fault_set::FaultSet;
use super::long_runs::LongRun;
use super::policy::Policy;
use super::untried::TriedPairs;
use super::usage::Usage;
use super::{Precondition, Search, Start, Subject, churn, long_runs, weights};
use crate::plan::{Cell, Plan};

/// In the second half of its budget, a search gives each untested subject this many of its longest runs.
const RUNS_PER_UNTESTED_SUBJECT_MAX: u64 = 6;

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

/// The cell with the lowest rank runs next. The fields are compared in their order.
#[derive(PartialEq, PartialOrd)]
struct Rank {
    urgency: Reverse<Urgency>,
    start: Turn,
    is_too_expensive: bool,
    faults: Turn,
    is_load_too_heavy: bool,
    /// The time that the cell has had, for each unit of its weight.
    load_due: f64,
}

/// How much a cell would test of what is overdue.
#[derive(PartialEq, PartialOrd)]
struct Urgency {
    /// The number of the cell's overdue subjects that have never run.
    first_runs: usize,
    /// The length of the cell's runs, if an overdue subject has had runs. Those were probably too short.
    length: Duration,
}

/// When it is the turn of a group of cells.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
struct Turn {
    /// The time that the group has had, for each unit of its weight.
    due: f64,
    /// The index of the group's first cell, which decides between equals.
    index: usize,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Load {
    time_limit: Option<Duration>,
    rate_bits: Option<u64>,
}

/// What the ordinary cells of a search have had so far, grouped as the rules need it.
struct Standings<'a> {
    progress: &'a Progress<'a>,
    policy: &'a Policy,
    total: Usage<'a>,
    by_start: BTreeMap<Start<'a>, Usage<'a>>,
    by_faults: BTreeMap<&'a FaultSet, Usage<'a>>,
    by_start_and_faults: BTreeMap<(Start<'a>, &'a FaultSet), Usage<'a>>,
    by_load: BTreeMap<Load, Usage<'a>>,
    by_precondition: BTreeMap<Precondition<'a>, Usage<'a>>,
    /// The search's first cell, which has the usual number of nodes.
    first_cell: &'a Cell,
    tried: TriedPairs<'a>,
    begun_subjects: BTreeSet<Subject<'a>>,
}

/// The next cell among those that are `eligible`. Long runs wait while a subject is overdue.
pub(crate) fn next_cell(
    search: &Search,
    progress: &Progress<'_>,
    eligible: impl Fn(usize) -> bool,
) -> Option<usize> {
    let (mut long, ordinary): (Vec<usize>, Vec<usize>) = search
        .useful_cells(progress.plan)
        .partition(|cell| progress.plan.goals.cells[*cell].long_run.is_some());
    let usages = Vec::from_iter(ordinary.iter().map(|cell| Usage::of_cell(*cell, progress)));
    let overdue = overdue_subjects(search, &usages, progress);
    long.retain(|cell| eligible(*cell) && (overdue.is_empty() || ordinary.is_empty()));
    let cells = &progress.plan.goals.cells;
    let (churn, long): (Vec<usize>, Vec<usize>) =
        long.into_iter().partition(|cell| cells[*cell].long_run == Some(LongRun::Churn));
    if churn::has_tested_nothing(&churn, progress)
        && let Some(cell) = long_runs::early_outage(&long, &ordinary, progress)
    {
        return Some(cell);
    }
    if let Some(cell) = churn::due(&churn, &usages, progress) {
        return Some(cell);
    }
    if let Some(cell) = long_runs::due(&long, &ordinary, progress) {
        return Some(cell);
    }
    let standings = Standings::new(search, &usages, progress)?;
    let candidates =
        usages.iter().filter(|usage| eligible(usage.index) && !standings.awaits_first_start(usage.cell));
    let ranked = candidates.map(|usage| (standings.rank(usage, &overdue), usage.index));
    let best = ranked.min_by(|left, right| left.0.partial_cmp(&right.0).expect("weights are positive"));
    best.map(|(_, index)| index)
}

/// The subjects that should run now, because half of the budget is over, and the search would be unknown
/// without them. For example, `disk` is overdue if all its runs have tested too little.
fn overdue_subjects<'a>(
    search: &Search,
    usages: &[Usage<'_>],
    progress: &Progress<'a>,
) -> BTreeSet<Subject<'a>> {
    let Progress { plan, shard, spent, .. } = *progress;
    if plan.goals.budget.is_none_or(|budget| spent < budget / 2) {
        return BTreeSet::new();
    }
    search.untested(plan, shard).into_iter().filter(|subject| deserves_run(*subject, usages)).collect()
}

/// Whether no run with an untested `subject` is in progress, and few of its longest runs have been tried.
fn deserves_run(subject: Subject<'_>, usages: &[Usage<'_>]) -> bool {
    let with_subject = Vec::from_iter(usages.iter().copied().filter(|usage| subject.is_in(usage.cell)));
    let by_length = Usage::grouped(&with_subject, |cell| cell.settings.time_limit);
    let longest_runs = by_length.values().next_back().map_or(0, |usage| usage.begun);
    with_subject.iter().all(|usage| usage.begun == usage.finished)
        && longest_runs < RUNS_PER_UNTESTED_SUBJECT_MAX
}

impl<'a> Standings<'a> {
    /// `None` without `usages`.
    fn new(search: &Search, usages: &[Usage<'a>], progress: &'a Progress<'a>) -> Option<Self> {
        let policy = &progress.plan.goals.policy;
        let first_cell = &progress.plan.goals.cells[*search.cells.first()?];
        let tried = TriedPairs::after(usages, progress.shard);
        let begun = usages.iter().filter(|usage| usage.begun > 0);
        Some(Self {
            progress,
            policy,
            total: usages.iter().copied().reduce(Usage::plus)?,
            by_start: Usage::grouped(usages, Start::of),
            by_start_and_faults: Usage::grouped(usages, |cell| (Start::of(cell), &cell.faults)),
            by_load: Usage::grouped(usages, Load::of),
            by_precondition: Usage::grouped(usages, |cell| Precondition::of(cell, first_cell)),
            first_cell,
            by_faults: Usage::grouped(usages, |cell| &cell.faults),
            tried,
            begun_subjects: begun.flat_map(|usage| Subject::all_of(usage.cell)).collect(),
        })
    }

    /// A system may never start with five nodes, for example. Only one worker waits to find that out.
    fn awaits_first_start(&self, cell: &'a Cell) -> bool {
        let precondition = Precondition::of(cell, self.first_cell);
        let usage = self.by_precondition[&precondition];
        matches!(precondition, Precondition::Nodes(_)) && usage.begun > 0 && usage.finished == 0
    }

    fn rank(&self, usage: &Usage<'a>, overdue: &BTreeSet<Subject<'a>>) -> Rank {
        let cell = usage.cell;
        let start = self.by_start[&Start::of(cell)];
        let set_at_start = self.by_start_and_faults[&(Start::of(cell), &cell.faults)];
        let is_untried = self.policy.rules.untried_faults_first && self.tried.lacks_any_of(cell);
        let faults_due =
            if is_untried { self.due_of_untried_set(set_at_start) } else { self.due_of_set(set_at_start) };
        // A set begins with the first load of the plan, which is the cheapest.
        let is_first_run = is_untried || set_at_start.begun == 0;
        let load_due = if is_first_run { 0.0 } else { self.due(*usage, self.by_load[&Load::of(cell)]) };
        let is_cheap_and_new = is_untried && !cell.faults.members().any(weights::restarts_nodes);
        Rank {
            urgency: Reverse(self.urgency(cell, overdue)),
            start: Turn { due: self.due_of_start(start), index: start.index },
            is_too_expensive: self.policy.rules.cheap_runs_first && self.is_slow() && !is_cheap_and_new,
            faults: Turn { due: faults_due, index: set_at_start.index },
            is_load_too_heavy: self.is_load_too_heavy(cell),
            load_due,
        }
    }

    fn urgency(&self, cell: &'a Cell, overdue: &BTreeSet<Subject<'a>>) -> Urgency {
        let subjects = Vec::from_iter(Subject::all_of(cell).filter(|subject| overdue.contains(subject)));
        let first_runs = subjects.iter().filter(|subject| !self.begun_subjects.contains(subject)).count();
        let length = if first_runs < subjects.len() { cell.settings.time_limit } else { None };
        Urgency { first_runs, length: length.unwrap_or_default() }
    }

    /// Starts take turns of several runs, so that most runs begin at a snapshot. With two workers, `append`
    /// gets six runs, and then the start that has had the least time for its weight gets six.
    fn due_of_start(&self, start: Usage<'a>) -> f64 {
        let main_start = self.by_start[&Start::of(self.total.cell)];
        let usual_cost_s = self.total.cost_s().unwrap_or(1.0);
        let cost_s = start.cost_s().unwrap_or(usual_cost_s * nodes(start.cell) / nodes(main_start.cell));
        let runs_per_turn = u64::from(self.policy.runs_per_start.get()) * self.progress.workers;
        // In a slow system, one turn can take longer than the whole share of a start.
        let has_time = start.begun as f64 * cost_s < self.cpu_budget_s() * start.weight / self.total.weight;
        let is_within_turn = !start.begun.is_multiple_of(runs_per_turn);
        if has_time && is_within_turn {
            return 0.0;
        }
        let turns = start.begun.div_ceil(runs_per_turn) as f64 + 0.5;
        turns * cost_s / (start.weight * start.weight_left())
    }

    /// The result is negative, so a set with an untried nemesis precedes all other sets. Sets without failing
    /// subsets come first: once `power` has failed, `action,kill` precedes `action,kill,power`.
    fn due_of_untried_set(&self, set_at_start: Usage<'a>) -> f64 {
        let cell = set_at_start.cell;
        // The main feature begins with the small sets at the top of the plan. Other features get fewer runs,
        // so they begin with the best sets.
        let is_main = cell.feature == self.total.cell.feature;
        let goes_by_weight = self.policy.rules.features_begin_with_best_sets && !is_main;
        let weight = if goes_by_weight { set_at_start.weight } else { 1.0 };
        let failing_subsets =
            self.by_faults.iter().filter(|(set, usage)| usage.invalid > 0 && set.is_subset(&cell.faults));
        -weight / (1 + failing_subsets.count()) as f64
    }

    fn due_of_set(&self, set_at_start: Usage<'a>) -> f64 {
        self.due(set_at_start, self.by_faults[&set_at_start.cell.faults])
    }

    /// [`Usage::due`] of a `group` whose runs cost as much as those of the `similar` cells.
    fn due(&self, group: Usage<'a>, similar: Usage<'a>) -> f64 {
        let cost_s = similar.cost_s().or(self.total.cost_s()).unwrap_or(1.0);
        group.due(cost_s, self.policy.rules.seed_varies_order.then_some(self.progress.plan.first_seed))
    }

    /// Where operations are expensive, a search makes fewer. If a run of 200 operations takes 4 s, then one of
    /// 1,600 would take too much of a budget of two minutes on two CPUs.
    fn is_load_too_heavy(&self, cell: &Cell) -> bool {
        let usual = self.by_load[&Load::of(self.total.cell)];
        let factor = operations(cell) / operations(usual.cell);
        let estimate_s = usual.cost_s().map(|cost_s| factor * cost_s);
        let cost_s = self.by_load[&Load::of(cell)].cost_s().or(estimate_s);
        factor > 1.0
            && cost_s.is_some_and(|cost_s| cost_s > self.policy.shares.heavy_run * self.cpu_budget_s())
    }

    /// Before its first run, every system counts as slow.
    fn is_slow(&self) -> bool {
        match self.total.cost_s() {
            Some(cost_s) => self.cpu_budget_s() < SLOW_RUNS_MAX * cost_s,
            None => self.total.begun == 0,
        }
    }

    fn cpu_budget_s(&self) -> f64 {
        self.progress.plan.goals.budget.unwrap_or(Duration::MAX).as_secs_f64() * self.progress.workers as f64
    }
}

impl Load {
    fn of(cell: &Cell) -> Self {
        Self {
            time_limit: cell.settings.time_limit,
            rate_bits: cell.settings.rate.map(|rate| rate.get().to_bits()),
        }
    }
}

/// The planned operations of a run. A workload with a rate of its own counts as one operation a second.
fn operations(cell: &Cell) -> f64 {
    cell.settings.time_limit.unwrap_or_default().as_secs_f64()
        * cell.settings.rate.map_or(1.0, |rate| rate.get())
}

fn nodes(cell: &Cell) -> f64 {
    cell.settings.nodes.map_or(USUAL_NODES as f64, |nodes| nodes.get() as f64)
}
