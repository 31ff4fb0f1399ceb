//! A search: many small cells of one system, which differ in their workload, faults, nodes and load.
//!
//! The [`policy`] has the weights, and can switch off each rule. The steps are:
//!
//! 1. [`weights`] lists the workloads and the sets of faults, and [`cells`] combines them into the cells of
//!    the plan. A set with `upgrade` begins with the old version of a system, and all others with the new one.
//! 2. [`machine`] marks the cells that this machine cannot run.
//! 3. There are more cells than any budget can try, so [`choice`] decides from their [`usage`] which one runs
//!    next, and [`seeds`] gives it a seed. What is [`untried`] comes first. [`churn`] and the other
//!    [`long_runs`] have their own shares.
//! 4. Within a run, `nemesis_policy::reactive` chooses the faults and offers moments for branches.
//!    `traced::explore` branches at the moments that are rarest in the `SearchMemory`.
//! 5. If the simulation cannot run the system, [`fallback`] replaces the simulated cells by real ones.
//! 6. The search can be valid only if each of its [`Subject`]s has had a run with a verdict, in the world in
//!    which the search has ended.
//!
//! All of this follows from the plan and the results of the shard, so a search can be continued like any
//! other campaign. It then forgets only the `SearchMemory`.

pub(crate) mod cells;
pub(crate) mod choice;
mod churn;
mod fallback;
pub(crate) mod fault_set;
pub(crate) mod long_runs;
pub(crate) mod machine;
pub(crate) mod policy;
pub(crate) mod seeds;
pub(crate) mod untried;
mod usage;
mod weights;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use engine::config::test::WorldKind;
use nemesis_policy::FaultFamily;
use record::aggregate::shard::{Counts, Injections, Shard};
use record::counted;

use self::fallback::Fallback;
use self::fault_set::{FaultSet, Member};
use self::long_runs::LongRun;
use crate::plan::{Cell, Plan};
use crate::table::distinct;

/// A nemesis that may find no target is given up after this many runs without its faults.
const IDLE_RUNS_MAX: u64 = 3;

/// The search of one system. Cells are named by their indexes in the plan.
#[derive(Debug, Clone)]
pub(crate) struct Search {
    /// The cells that the machine can run, of the world in which the search runs now.
    pub(crate) cells: Vec<usize>,
    /// The cells of the other world. Only their violations count.
    pub(crate) other_world: Vec<usize>,
    /// The cells of the current world that the machine cannot run.
    impossible: Vec<usize>,
    /// The `cells` whose workload or number of nodes does not start, although another one may.
    given_up: Vec<usize>,
    fallback: Option<Fallback>,
    /// The nemeses that have found nothing to affect.
    idle: Vec<Member>,
}

/// Something that a search has to test.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject<'a> {
    Nemesis(Member),
    Workload(&'a str),
    /// What an action does to the disk shows only after a restart.
    CrashAfterAction,
}

/// The settings with which a cluster starts. Runs that agree in them can begin at one snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Start<'a> {
    workload: &'a str,
    nodes: Option<u64>,
}

/// What a cell needs to start, beyond what the first cell needs. A failing start can cost as much as many
/// runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Precondition<'a> {
    Workload(&'a str),
    /// A number that only the search has chosen.
    Nodes(u64),
}

impl Search {
    /// The searches of `plan`, after the runs of `shard`.
    pub(crate) fn all(plan: &Plan, shard: &Shard) -> Vec<Self> {
        let mut searches: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (index, cell) in plan.goals.cells.iter().enumerate().filter(|(_, cell)| cell.is_of_search) {
            searches.entry((&cell.system, cell.entry)).or_default().push(index);
        }
        searches.into_values().map(|cells| Self::of(cells, plan, shard)).collect()
    }

    fn of(cells: Vec<usize>, plan: &Plan, shard: &Shard) -> Self {
        let is_possible = |cell: &usize| plan.goals.cells[*cell].obstacle.is_none();
        let (mut simulated, real): (Vec<usize>, Vec<usize>) =
            cells.into_iter().partition(|cell| plan.goals.cells[*cell].scheduled_world() == WorldKind::Sim);
        if !needs_real_threads(&simulated, plan, shard) {
            let is_unneeded = |cell: usize| {
                plan.goals.cells[cell].long_run == Some(LongRun::RealThreads) && shard.cells[cell].runs == 0
            };
            simulated.retain(|cell| !is_unneeded(*cell));
        }
        let can_fall_back = !simulated.is_empty() && real.iter().any(is_possible);
        let fallback = if can_fall_back { Fallback::of(&simulated, plan, shard) } else { None };
        let is_real = simulated.is_empty() || fallback.is_some();
        let (current_world, mut other_world) = if is_real { (real, simulated) } else { (simulated, real) };
        other_world.retain(is_possible);
        let (cells, impossible): (Vec<usize>, Vec<usize>) = current_world.into_iter().partition(is_possible);
        let given_up = without_start(&cells, plan, shard);
        let idle = idle_nemeses(&cells, plan, shard);
        Self { cells, other_world, impossible, given_up, fallback, idle }
    }

    /// The cells whose runs count. A system need not start with a size that only the search has chosen.
    pub(crate) fn counted_cells(&self, plan: &Plan) -> Vec<usize> {
        let counts = |cell: &usize| {
            !self.has_given_up(*cell)
                || matches!(self.precondition_of(*cell, plan), Precondition::Workload(_))
        };
        self.cells.iter().copied().filter(counts).collect()
    }

    /// The cells that are worth further runs. If `stall` is idle, `stall,kill` is dropped, because another
    /// set has `kill`. But `stall,clock,pause` stays if no other set combines `clock` and `pause`.
    pub(crate) fn useful_cells(&self, plan: &Plan) -> impl Iterator<Item = usize> {
        let has_idle = |faults: &FaultSet| faults.members().any(|nemesis| self.idle.contains(&nemesis));
        let ordinary =
            self.open_cells().map(|cell| &plan.goals.cells[cell]).filter(|cell| cell.long_run.is_none());
        let without_idle =
            BTreeSet::from_iter(ordinary.map(|cell| &cell.faults).filter(|faults| !has_idle(faults)));
        self.open_cells().filter(move |cell| {
            let faults = &plan.goals.cells[*cell].faults;
            if !has_idle(faults) {
                return true;
            }
            let others = FaultSet::from_iter(faults.members().filter(|nemesis| !self.idle.contains(nemesis)));
            others.members().len() > 0 && !without_idle.iter().any(|set| others.is_subset(set))
        })
    }

    pub(crate) fn precondition_of<'a>(&self, cell: usize, plan: &'a Plan) -> Precondition<'a> {
        Precondition::of(&plan.goals.cells[cell], &plan.goals.cells[self.cells[0]])
    }

    /// `5 nodes`, if all `cells` are of this search, and have sizes that only the search has chosen.
    pub(crate) fn chosen_sizes(&self, cells: &[usize], plan: &Plan) -> Option<String> {
        let sizes = distinct(cells.iter().map(|cell| self.precondition_of(*cell, plan)));
        let are_chosen = cells.iter().all(|cell| self.cells.contains(cell))
            && sizes.iter().all(|size| matches!(size, Precondition::Nodes(_)));
        are_chosen.then(|| Vec::from_iter(sizes.into_iter().map(Precondition::in_words)).join(" and "))
    }

    fn open_cells(&self) -> impl Iterator<Item = usize> {
        self.cells.iter().copied().filter(|cell| !self.has_given_up(*cell))
    }

    fn has_given_up(&self, cell: usize) -> bool {
        self.given_up.binary_search(&cell).is_ok()
    }

    /// How long the search waits for its first simulated run. `None` if no real runs could follow.
    pub(crate) fn first_run_timeout(&self, plan: &Plan) -> Option<Duration> {
        if self.other_world.is_empty() {
            return None;
        }
        Some(fallback::first_run_timeout(
            plan.goals.budget?,
            plan.goals.cells[self.cells[0]].settings.time_limit?,
        ))
    }

    /// All that the search has to test, in the order of the plan.
    pub(crate) fn subjects<'a>(&self, plan: &'a Plan) -> Vec<Subject<'a>> {
        let all = self.open_cells().flat_map(|cell| Subject::all_of(&plan.goals.cells[cell]));
        distinct(all.filter(|subject| !self.idle.iter().any(|idle| subject.needs(*idle))))
    }

    /// How many nemeses no run has begun with. `begun` counts the runs of a cell that can run now.
    pub(crate) fn untried_nemeses(&self, plan: &Plan, begun: impl Fn(usize) -> Option<u64>) -> usize {
        let mut runs: BTreeMap<Member, u64> = BTreeMap::new();
        for cell in self.useful_cells(plan).filter(|cell| plan.goals.cells[*cell].long_run.is_none()) {
            let Some(begun) = begun(cell) else { continue };
            for nemesis in plan.goals.cells[cell].faults.members() {
                *runs.entry(nemesis).or_default() += begun;
            }
        }
        runs.values().filter(|runs| **runs == 0).count()
    }

    /// The subjects that no run with a verdict has tested.
    pub(crate) fn untested<'a>(&self, plan: &'a Plan, shard: &Shard) -> Vec<Subject<'a>> {
        let mut tested = BTreeSet::new();
        for &cell in self.cells.iter().filter(|cell| shard.cells[**cell].runs > 0) {
            let counts = &shard.cells[cell];
            tested.extend(Subject::all_of(&plan.goals.cells[cell]).filter(|subject| match subject {
                Subject::Nemesis(nemesis) => injections(counts, *nemesis).with_verdict > 0,
                Subject::Workload(_) | Subject::CrashAfterAction => counts.unknown < counts.runs,
            }));
        }
        self.subjects(plan).into_iter().filter(|subject| !tested.contains(subject)).collect()
    }

    /// The number of runs with `subject` that have ended without a verdict.
    pub(crate) fn undecided_runs(&self, subject: Subject<'_>, plan: &Plan, shard: &Shard) -> u64 {
        self.cells
            .iter()
            .filter(|cell| subject.is_in(&plan.goals.cells[**cell]))
            .map(|cell| shard.cells[*cell].unknown)
            .sum()
    }

    /// The nemeses whose runs with a verdict have all failed, and that a smaller set could still test. For
    /// example, a failure of `action,power` may hide what `action` would show.
    pub(crate) fn hidden_nemeses(&self, plan: &Plan, shard: &Shard) -> Vec<Member> {
        let ordinary = self.useful_cells(plan).map(|cell| (&plan.goals.cells[cell], &shard.cells[cell]));
        let ordinary = Vec::from_iter(ordinary.filter(|(cell, _)| cell.long_run.is_none()));
        let mut nemeses = distinct(ordinary.iter().flat_map(|(cell, _)| cell.faults.members()));
        nemeses.retain(|nemesis| !self.idle.contains(nemesis) && is_hidden(*nemesis, &ordinary));
        nemeses
    }

    /// What the search has left out, in sentences.
    pub(crate) fn omissions(&self, plan: &Plan, shard: &Shard) -> Vec<String> {
        let cells = &plan.goals.cells;
        let system = &cells[self.cells[0]].system;
        let mut sentences = Vec::new();
        if let Some(fallback) = &self.fallback {
            sentences.push(format!("{system} was searched with real runs: {fallback}"));
        }
        let mut missing: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for Cell { faults, obstacle, .. } in self.impossible.iter().map(|cell| &cells[*cell]) {
            let is_missing =
                |member: &Member| !self.cells.iter().any(|cell| cells[*cell].faults.contains(*member));
            missing
                .entry(obstacle.as_deref().unwrap_or_default())
                .or_default()
                .extend(faults.members().filter(is_missing).map(|nemesis| nemesis.name));
        }
        for (obstacle, names) in missing {
            sentences.push(format!(
                "this machine cannot inject {} ({obstacle})",
                Vec::from_iter(names).join(", ")
            ));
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
        let kinds = |cell: usize| cells[cell].long_run;
        let tried = BTreeSet::from_iter(
            self.open_cells().filter(|cell| shard.cells[*cell].runs > 0).filter_map(kinds),
        );
        let untried = Vec::from_iter(
            distinct(self.open_cells().filter_map(kinds))
                .into_iter()
                .filter(|kind| !tried.contains(kind))
                .map(LongRun::in_words),
        );
        if !untried.is_empty() && shard.finished && !shard.is_cut_short {
            sentences.push(format!("the budget left no time for {} of {system}", untried.join(" and ")));
        }
        if !self.idle.is_empty() {
            let names = Vec::from_iter(self.idle.iter().map(|nemesis| nemesis.name)).join(", ");
            sentences.push(format!("these faults found nothing to affect in {system}: {names}"));
        }
        sentences
    }
}

impl<'a> Subject<'a> {
    fn is_in(self, cell: &Cell) -> bool {
        Subject::all_of(cell).any(|subject| subject == self)
    }

    fn needs(self, nemesis: Member) -> bool {
        match self {
            Self::Nemesis(own) => own == nemesis,
            Self::Workload(_) => false,
            Self::CrashAfterAction => nemesis.family == FaultFamily::Action || is_crash(nemesis),
        }
    }

    fn all_of(cell: &'a Cell) -> impl Iterator<Item = Self> {
        let needed = if cell.long_run.is_some() { None } else { Some(cell.faults.members()) };
        let nemeses = needed.into_iter().flatten();
        let has_action = nemeses.clone().any(|nemesis| nemesis.family == FaultFamily::Action);
        let pair = (has_action && nemeses.clone().any(is_crash)).then_some(Self::CrashAfterAction);
        nemeses.map(Self::Nemesis).chain(pair).chain([Self::Workload(&cell.workload)])
    }
}

const fn is_crash(nemesis: Member) -> bool {
    matches!(nemesis.family, FaultFamily::Kill | FaultFamily::Power)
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

/// See [`Search::hidden_nemeses`].
fn is_hidden(nemesis: Member, cells: &[(&Cell, &Counts)]) -> bool {
    let with_nemesis = cells.iter().filter(|(cell, _)| cell.faults.contains(nemesis));
    let size_min = with_nemesis.clone().map(|(cell, _)| cell.faults.members().len()).min();
    let mut with_verdict = with_nemesis.filter(|(_, counts)| counts.unknown < counts.runs).peekable();
    with_verdict.peek().is_some()
        && with_verdict
            .all(|(cell, counts)| counts.valid == 0 && Some(cell.faults.members().len()) > size_min)
}

/// The runs among `counts` in which `nemesis` has touched the system.
fn injections(counts: &Counts, nemesis: Member) -> Injections {
    counts.injections.as_ref().and_then(|all| all.get(nemesis.name).copied()).unwrap_or_default()
}

/// The nemeses that have found no target in several runs of these `cells`, and may never find one.
fn idle_nemeses(cells: &[usize], plan: &Plan, shard: &Shard) -> Vec<Member> {
    let mut runs: BTreeMap<Member, u64> = BTreeMap::new();
    let mut injected = BTreeSet::new();
    for &cell in cells.iter().filter(|cell| shard.cells[**cell].runs > 0) {
        let counts = &shard.cells[cell];
        for nemesis in plan.goals.cells[cell].faults.members() {
            // An invalid run may have stopped before its first fault.
            *runs.entry(nemesis).or_default() +=
                counts.runs.saturating_sub(counts.not_started + counts.invalid);
            if injections(counts, nemesis).runs > 0 {
                injected.insert(nemesis);
            }
        }
    }
    runs.retain(|nemesis, runs| {
        weights::may_find_no_target(nemesis.family) && *runs >= IDLE_RUNS_MAX && !injected.contains(nemesis)
    });
    runs.into_keys().collect()
}

/// Whether `stall` has found no thread in the `simulated` cells, this machine can make real runs, and no run has failed.
fn needs_real_threads(simulated: &[usize], plan: &Plan, shard: &Shard) -> bool {
    let stall = Member::from(FaultFamily::Stall);
    let mut sum = Counts::default();
    for &cell in simulated.iter().filter(|cell| plan.goals.cells[**cell].faults.contains(stall)) {
        sum.merge(&shard.cells[cell]);
    }
    let is_possible = |cell: &Cell| cell.long_run == Some(LongRun::RealThreads) && cell.obstacle.is_none();
    sum.not_started < sum.runs
        && injections(&sum, stall).runs == 0
        && simulated.iter().all(|cell| shard.cells[*cell].invalid == 0)
        && simulated.iter().any(|cell| is_possible(&plan.goals.cells[*cell]))
}

/// The `cells` whose [`Precondition`] was tried, and has never held.
fn without_start(cells: &[usize], plan: &Plan, shard: &Shard) -> Vec<usize> {
    let precondition_of =
        |cell: &usize| Precondition::of(&plan.goals.cells[*cell], &plan.goals.cells[cells[0]]);
    let mut has_held: BTreeMap<Precondition<'_>, bool> = BTreeMap::new();
    for cell in cells.iter().filter(|cell| shard.cells[**cell].runs > 0) {
        let Counts { runs, not_started, .. } = shard.cells[*cell];
        *has_held.entry(precondition_of(cell)).or_default() |= not_started < runs;
    }
    cells.iter().copied().filter(|cell| has_held.get(&precondition_of(cell)) == Some(&false)).collect()
}

#[cfg(test)]
mod tests;
