//! A search: many small cells of one system, which differ in their workload, their faults, their nodes and their load.
//!
//! [`cells`] generates them for the plan. There are more than any budget can try, so [`choice`] decides which one runs next. It needs
//! only the results of the shard, so a search can be continued like any other campaign. It then forgets which branches it has made.

pub(crate) mod cells;
pub(crate) mod choice;
pub(crate) mod seeds;

use std::collections::{BTreeMap, BTreeSet};

use nemesis_policy::Selection;
use record::aggregate::shard::{Counts, Shard};
use record::counted;
use record::results::Cause;
use report::wording::CoverageGap;
use trials::config::test::WorldKind;

use crate::plan::{Cell, Plan};
use crate::table::distinct;

/// A correct system may give these nothing to affect: it may have no native code, no files, or only one copy of data in memory.
const OPTIONAL_NEMESES: [&str; 5] = ["stall", "disk", "stalled-sync", "kill", "power"];

/// One of those is given up if so many runs have had it, and none has had its faults.
const IDLE_RUNS_MAX: u64 = 3;

/// The cells of a search that belong to one system, by their indexes in the plan.
#[derive(Debug, Clone, Default)]
pub(crate) struct Search {
    /// Those of the world in which it runs.
    pub(crate) cells: Vec<usize>,
    /// Those among them whose workload or number of nodes does not start, although another one may.
    given_up: Vec<usize>,
    /// Whether it has left the simulation, which cannot run the system.
    has_fallen_back: bool,
    /// The nemeses whose faults some run with a verdict has had.
    tried: BTreeSet<String>,
    /// Those of [`OPTIONAL_NEMESES`] that it has given up.
    idle: Vec<&'static str>,
}

/// The settings with which a cluster starts. Runs that agree in them can begin at one snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Start<'a> {
    workload: &'a str,
    nodes: Option<u64>,
}

/// What a cell needs in order to start, beyond what the first one does. A start that fails can take as long as many runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Precondition<'a> {
    Workload(&'a str),
    /// A number that only the search has chosen.
    Nodes(u64),
}

impl Search {
    /// The search of each system of `plan`, after the runs of `shard`.
    pub(crate) fn all(plan: &Plan, shard: &Shard) -> Vec<Self> {
        let mut by_system: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (index, cell) in plan.goals.cells.iter().enumerate().filter(|(_, cell)| cell.is_of_search) {
            by_system.entry(&cell.system).or_default().push(index);
        }
        by_system.into_values().map(|cells| Self::of(cells, plan, shard)).collect()
    }

    fn of(cells: Vec<usize>, plan: &Plan, shard: &Shard) -> Self {
        let (simulated, real): (Vec<usize>, Vec<usize>) =
            cells.into_iter().partition(|cell| plan.goals.cells[*cell].settings.world == WorldKind::Sim);
        let has_fallen_back = !real.is_empty() && cannot_be_simulated(&simulated, shard);
        let cells = if simulated.is_empty() || has_fallen_back { real } else { simulated };
        let given_up = without_start(&cells, plan, shard);
        let mut tried = BTreeSet::from([Selection::NONE.to_owned()]);
        let mut injected = BTreeSet::new();
        let mut runs: BTreeMap<&str, u64> = BTreeMap::new();
        let with_counts = cells.iter().map(|cell| (&plan.goals.cells[*cell], &shard.cells[*cell]));
        for (cell, counts) in with_counts.filter(|(_, counts)| 0 < counts.runs) {
            for name in nemeses(cell) {
                let without_fault = runs_without_fault(counts, name);
                if without_fault < counts.runs - counts.unknown {
                    tried.insert(name.to_owned());
                }
                if without_fault < counts.runs {
                    injected.insert(name);
                }
                *runs.entry(name).or_default() += counts.runs;
            }
        }
        let is_idle = |name: &&str| {
            !injected.contains(name) && runs.get(name).is_some_and(|runs| IDLE_RUNS_MAX <= *runs)
        };
        let idle = OPTIONAL_NEMESES.into_iter().filter(is_idle).collect();
        Self { cells, given_up, has_fallen_back, tried, idle }
    }

    /// The cells whose runs count. A system need not start with a number of nodes that only the search has chosen.
    pub(crate) fn counted_cells(&self, plan: &Plan) -> Vec<usize> {
        let counts = |cell: &usize| {
            !self.has_given_up(*cell)
                || matches!(self.precondition_of(*cell, plan), Precondition::Workload(_))
        };
        self.cells.iter().copied().filter(counts).collect()
    }

    /// The cells that are worth further runs.
    pub(crate) fn useful_cells(&self, plan: &Plan) -> impl Iterator<Item = usize> {
        let has_faults =
            |cell: &usize| nemeses(&plan.goals.cells[*cell]).any(|name| !self.idle.contains(&name));
        self.open_cells().filter(has_faults)
    }

    pub(crate) fn precondition_of<'a>(&self, cell: usize, plan: &'a Plan) -> Precondition<'a> {
        Precondition::of(&plan.goals.cells[cell], &plan.goals.cells[self.cells[0]])
    }

    fn open_cells(&self) -> impl Iterator<Item = usize> {
        self.cells.iter().copied().filter(|cell| !self.has_given_up(*cell))
    }

    fn has_given_up(&self, cell: usize) -> bool {
        self.given_up.binary_search(&cell).is_ok()
    }

    /// The names of the nemeses whose faults no run with a verdict has had, although the system may have something for them to affect.
    pub(crate) fn untried_nemeses<'a>(&self, plan: &'a Plan) -> Vec<&'a str> {
        let names = self.open_cells().flat_map(|cell| nemeses(&plan.goals.cells[cell]));
        distinct(names.filter(|name| !self.tried.contains(*name) && !self.idle.contains(name)))
    }

    /// What it has left out, in sentences.
    pub(crate) fn omissions(&self, plan: &Plan, shard: &Shard) -> Vec<String> {
        let cells = &plan.goals.cells;
        let system = &cells[self.cells[0]].system;
        let mut sentences = Vec::new();
        if self.has_fallen_back {
            sentences.push(format!("{system} cannot be simulated, so its runs were real ones"));
        }
        if self.open_cells().all(|cell| shard.cells[cell].runs == 0) {
            return sentences;
        }
        let given_up = distinct(self.given_up.iter().map(|cell| self.precondition_of(*cell, plan)));
        if !given_up.is_empty() {
            let starts = Vec::from_iter(given_up.into_iter().map(Precondition::in_words)).join(", ");
            sentences
                .push(format!("{system} does not start with {starts}; `offers` and --nodes leave those out"));
        }
        if !self.idle.is_empty() {
            sentences
                .push(format!("these faults found nothing to affect in {system}: {}", self.idle.join(", ")));
        }
        let workload = |cell: usize| cells[cell].workload.as_str();
        let tried = self.open_cells().filter(|cell| 0 < shard.cells[*cell].runs).map(workload);
        let workloads = untried(self.open_cells().map(workload), tried);
        if !workloads.is_empty() {
            sentences
                .push(format!("no time was left for these workloads of {system}: {}", workloads.join(", ")));
        }
        sentences
    }
}

impl<'a> Start<'a> {
    pub(crate) fn of(cell: &'a Cell) -> Self {
        Self { workload: &cell.workload, nodes: cell.settings.nodes.map(|nodes| nodes.get()) }
    }
}

impl<'a> Precondition<'a> {
    fn of(cell: &'a Cell, first: &Cell) -> Self {
        match cell.settings.nodes {
            Some(nodes) if cell.settings.nodes != first.settings.nodes => Self::Nodes(nodes.get()),
            Some(_) | None => Self::Workload(&cell.workload),
        }
    }

    fn in_words(self) -> String {
        match self {
            Self::Workload(workload) => format!("`{workload}`"),
            Self::Nodes(nodes) => counted(nodes, "node"),
        }
    }
}

/// Those of a cell of a search. Empty for any other cell.
pub(crate) fn chosen_nemeses(cell: &Cell) -> BTreeSet<String> {
    if cell.is_of_search { nemeses(cell).map(str::to_owned).collect() } else { BTreeSet::new() }
}

fn nemeses(cell: &Cell) -> impl Iterator<Item = &str> {
    cell.settings.nemesis.split(',')
}

/// The number of runs that were asked for the nemesis with this `name`, and had no fault of it.
fn runs_without_fault(counts: &Counts, name: &str) -> u64 {
    let gap = CoverageGap::UnusedNemesis(name).minor();
    counts.not_exercised.get(&gap.situation).copied().unwrap_or(0)
}

/// Whether the first runs of these `cells` have all met something that the simulation does not support.
fn cannot_be_simulated(cells: &[usize], shard: &Shard) -> bool {
    let sum = |count: fn(&Counts) -> u64| cells.iter().map(|cell| count(&shard.cells[*cell])).sum::<u64>();
    let groups = shard.failures.values().filter(|group| group.failure.cause == Cause::Unsupported);
    let unsupported: u64 =
        groups.flat_map(|group| cells.iter().filter_map(|cell| group.runs.get(cell))).sum();
    let runs = sum(|counts| counts.runs);
    Counts::FAILED_STARTS_MAX <= runs && runs <= unsupported && sum(|counts| counts.unknown) == runs
}

/// Those of `cells` whose [`Precondition`] was tried, and has never held.
fn without_start(cells: &[usize], plan: &Plan, shard: &Shard) -> Vec<usize> {
    let precondition_of =
        |cell: &usize| Precondition::of(&plan.goals.cells[*cell], &plan.goals.cells[cells[0]]);
    let mut has_held: BTreeMap<Precondition<'_>, bool> = BTreeMap::new();
    for cell in cells.iter().filter(|cell| 0 < shard.cells[**cell].runs) {
        let Counts { runs, not_started, .. } = shard.cells[*cell];
        *has_held.entry(precondition_of(cell)).or_default() |= not_started < runs;
    }
    cells.iter().copied().filter(|cell| has_held.get(&precondition_of(cell)) == Some(&false)).collect()
}

/// Each of `all` that is not among the `tried` ones, once and in order.
fn untried<T: Ord + Copy>(all: impl Iterator<Item = T>, tried: impl IntoIterator<Item = T>) -> Vec<T> {
    let tried = BTreeSet::from_iter(tried);
    distinct(all.filter(|item| !tried.contains(item)))
}

#[cfg(test)]
mod tests;
