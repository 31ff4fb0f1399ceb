//! The runs of all cells of one world. Each [`Part`] gets time by its weight.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use engine::config::test::WorldKind;
use nemesis_policy::Branching;
use processes::host::machine_time;
use processes::runner::{EarlyStop, ExploreOptions, SearchMemory};
use record::aggregate::outcome::Outcome;
use record::aggregate::run_queue::RunQueue;
use record::aggregate::shard::{Counts, FailingRun, Shard};
use record::results::{Cause, VerdictKind};
use record::store::RunDirectory;
use record::store::tidy::remove_run;
use trials::finding::Effort;

use super::Work;
use super::capacity::Capacity;
use super::diagnosis_time::Pace;
use super::failures::{Allowance, Novelty, Task};
use crate::job::{Answer, Job, SeedOptions};
use crate::part::Part;
use crate::plan::{Cell, Goals};
use crate::pool::{End, Scheduler};
use crate::search::Search;
use crate::search::choice::{self, Progress};

/// The assumed cost of a run before the first one has ended.
const COST_S: f64 = 0.01;

/// The least that a run counts for. The CPU time of a short run may be measured as zero.
const COST_S_MIN: f64 = 0.001;

/// However early a run of a search begins, it may branch for the longer of this time and the mean cost of this many runs or branches.
const BRANCHING_TIME_MIN: Duration = Duration::from_secs(2);
const BRANCHING_TRIALS_MIN: u32 = 2;

/// The runs of all cells of one world.
pub(super) struct Cells<'a, 'b> {
    world: WorldKind,
    /// By the index of the cell in the plan.
    queues: BTreeMap<usize, Queue>,
    /// Share of the budget after which these cells end.
    share: f64,
    /// Number of runs that take place now, and the most that may.
    under_way: usize,
    runs_max: usize,
    /// How many the machine can sustain, if their timing depends on it.
    capacity: Option<Capacity>,
    /// Whether no simulated run has ended in time, so that real runs follow.
    is_stuck: bool,
    /// How much of the budget was spent before these runs.
    began: Duration,
    work: &'a mut Work<'b>,
}

/// The runs of a cell.
struct Queue {
    runs: RunQueue<Outcome>,
    /// Their number, with those of earlier processes.
    begun: u64,
    /// How long the runs took that failed without a measurement.
    lost: Duration,
    /// The number of their branches of each kind, in this process.
    branches: BTreeMap<String, u64>,
}

pub(super) enum Purpose {
    Run(Run),
    Failure(Task),
}

/// A run by its cell, and its index among the runs of that cell in this shard.
pub(super) struct Run {
    cell: usize,
    index: u64,
    began: Duration,
}

impl<'a, 'b> Cells<'a, 'b> {
    /// The runs of one `world`, of which at most `runs_max` take place at a time.
    pub(super) fn new(world: WorldKind, runs_max: usize, work: &'a mut Work<'b>) -> Self {
        let plan = work.plan;
        let queue = |(index, cell): (usize, &Cell)| {
            let begun = work.shard.cells[index].runs;
            let planned = plan.runs(cell, work.number).unwrap_or(u64::MAX);
            let runs = RunQueue::new(begun..planned);
            (index, Queue { runs, begun, lost: Duration::ZERO, branches: BTreeMap::new() })
        };
        let cells = plan.goals.cells.iter().enumerate();
        let queues = cells.filter(|(_, cell)| cell.scheduled_world() == world).map(queue).collect();
        let share = share_of(world, work);
        let is_measured = world == WorldKind::Real && plan.goals.real_runs.is_none();
        let capacity = (is_measured && 0.0 < weight_of(world, work)).then(|| Capacity::measured(runs_max));
        work.failures.abandon();
        Self {
            world,
            queues,
            share,
            under_way: 0,
            runs_max,
            capacity,
            is_stuck: false,
            began: work.spent(),
            work,
        }
    }

    /// How long the simulation gets for its first run. `None` if a run has ended, or if some part has no real runs to go on with.
    fn first_run_timeout(&self) -> Option<Duration> {
        let Work { plan, shard, .. } = &*self.work;
        if 0 < shard.runs() {
            return None;
        }
        let mut longest = None;
        for part in Part::all(plan, shard)
            .iter()
            .filter(|part| part.first_cell(plan).settings.world == WorldKind::Sim)
        {
            let Part::Search(search) = part else { return None };
            longest = longest.max(Some(search.first_run_timeout(plan)?));
        }
        longest
    }

    /// A search diagnoses its failures while it goes on, and a series keeps their runs.
    fn next_failure(&mut self) -> Option<(Task, Job)> {
        let goals = &self.work.plan.goals;
        if goals.is_series {
            return self.work.failures.next(self.work.plan, &self.work.shard, None);
        }
        if !goals.has_search() || self.work.shard.buckets.is_empty() {
            return None;
        }
        // After its last run, the search has all CPUs for the diagnoses.
        if goals.fail_fast.is_some_and(|enough| enough <= self.work.new_failures()) {
            return None;
        }
        let begun = |cell: usize| self.queues.get(&cell).map(|queue| queue.begun);
        let searches = Search::all(self.work.plan, &self.work.shard);
        let untried = searches.iter().map(|search| search.untried_nemeses(self.work.plan, begun)).sum();
        let waits = goals.policy.rules.diagnoses_wait;
        let share = self.work.failures.diagnoses().time_for_next(&Pace {
            workers: self.runs_max,
            untried_nemeses: if waits { untried } else { 0 },
            trial_time: self.trial_time(),
            spent: self.work.spent(),
            budget: goals.budget?,
        });
        let time = share.zip(self.work.time_to_diagnose()).map(|(share, left)| share.min(left));
        let allowance = time.filter(|time| self.work.is_worth_diagnosing(*time)).map(|time| Allowance {
            novelty: Novelty::Unlikely,
            time,
            cpus: 1,
            effort: Effort::Brief,
        });
        self.work.failures.next(self.work.plan, &self.work.shard, allowance)
    }

    /// How long a run or a branch takes on average. Real runs mostly wait.
    fn trial_time(&self) -> Duration {
        let Counts { runs, length_s, .. } = self.work.shard.sum();
        match self.world {
            WorldKind::Sim => self.work.trial_cost(),
            WorldKind::Real => Duration::from_secs_f64(length_s / runs.max(1) as f64),
        }
    }

    fn next_run(&mut self) -> Option<(Run, Job)> {
        if let Some(index) = self.work.series.as_mut().and_then(|series| series.to_repeat.pop_front()) {
            return Some(self.begin(0, index));
        }
        let Work { plan, shard, .. } = &*self.work;
        let parts = Part::all(plan, shard).into_iter();
        let own = parts.filter(|part| part.first_cell(plan).settings.world == self.world);
        let open = own.filter_map(|part| self.offer_of(&part));
        let (_, cell) = open.min_by(|one, other| one.0.total_cmp(&other.0))?;
        if plan.goals.fail_fast.is_some_and(|enough| enough <= self.work.new_failures()) {
            self.work.shard.is_cut_short = true;
            return None;
        }
        let queue = self.queues.get_mut(&cell)?;
        let index = queue.runs.begin()?;
        queue.begun += 1;
        Some(self.begin(cell, index))
    }

    fn begin(&mut self, cell: usize, index: u64) -> (Run, Job) {
        self.under_way += 1;
        let seed = self.work.plan.seed_in(cell, self.work.number, index);
        let job = Job::Run { cell, seed, options: self.options_of(FailingRun { cell, seed }, index) };
        (Run { cell, index, began: machine_time() }, job)
    }

    fn options_of(&self, run: FailingRun, index: u64) -> SeedOptions {
        let Work { plan, shard, series, .. } = &*self.work;
        let cell = &plan.goals.cells[run.cell];
        if let Some(series) = series {
            let explore = series.explore_options(index);
            return SeedOptions { explore, is_kept: cell.runs == Some(index + 1), may_be_vacuous: false };
        }
        let explore = ExploreOptions {
            // A search reports the run that failed first, and another campaign the one that comes first in its plan.
            known: if cell.is_of_search { shard.failures_shown() } else { shard.failures_before(run) },
            search: cell.is_of_search.then(|| self.memory_for(run.cell)),
            early_stop: early_stop(&plan.goals, shard, cell),
            branching_time: branching_time(&plan.goals, cell, self.work.spent(), self.work.trial_cost()),
        };
        SeedOptions { explore, may_be_vacuous: cell.is_of_search, ..SeedOptions::default() }
    }

    /// Branches are counted separately for each number of nodes, and together for all workloads.
    fn memory_for(&self, index: usize) -> SearchMemory {
        let Work { plan, shard, .. } = &*self.work;
        let cell = &plan.goals.cells[index];
        let is_alike =
            |other: &Cell| other.system == cell.system && other.settings.nodes == cell.settings.nodes;
        let queues = self.queues.iter().filter(|(other, _)| is_alike(&plan.goals.cells[**other]));
        let runs = queues.clone().map(|(_, queue)| queue.begun).sum();
        let is_size_untried = queues.clone().all(|(other, _)| shard.cells[*other].runs == 0)
            && Search::all(plan, shard).iter().any(|search| search.chosen_sizes(&[index], plan).is_some());
        let mut branches = BTreeMap::new();
        for (kind, count) in queues.flat_map(|(_, queue)| &queue.branches) {
            *branches.entry(kind.clone()).or_default() += count;
        }
        if !plan.goals.policy.rules.new_moments_first {
            branches.clear();
        }
        let always_branches = cell.settings.branching.is_some_and(|branching| branching != Branching::Never);
        SearchMemory {
            failures: shard.invalid_groups().map(|group| group.failure.signature.clone()).collect(),
            branches,
            runs,
            is_size_untried,
            is_for_branches: always_branches && cell.long_run.is_none(),
        }
    }

    /// The time spent on `part` divided by its weight, and the cell that it would run next.
    fn offer_of(&self, part: &Part) -> Option<(f64, usize)> {
        let Work { plan, shard, .. } = &*self.work;
        let mut counts = Counts::default();
        let mut begun = 0;
        let mut lost = Duration::ZERO;
        for cell in part.cells(plan) {
            counts.runs += shard.cells[cell].runs;
            counts.not_started += shard.cells[cell].not_started;
            counts.cpu_s += shard.cells[cell].cpu_s;
            begun += self.queues[&cell].begun;
            lost += self.queues[&cell].lost;
        }
        if counts.never_starts() {
            return None;
        }
        let is_eligible = |cell: usize| self.queues[&cell].runs.peek().is_some() && self.is_in_time(cell);
        let cell = match part {
            Part::Cell(cell) => is_eligible(*cell).then_some(*cell)?,
            Part::Search(search) => {
                let progress = Progress {
                    plan,
                    shard,
                    workers: self.runs_max as u64,
                    spent: self.work.spent(),
                    begun: &|cell| self.queues[&cell].begun,
                };
                choice::next_cell(search, &progress, is_eligible)?
            }
        };
        Some((begun as f64 * cost_s(&counts, lost) / part.weight(plan), cell))
    }

    /// Whether another run of `cell` is likely to end in time. Real runs take as long as their clients send operations, or longer.
    fn is_in_time(&self, cell: usize) -> bool {
        let Counts { runs, length_s, .. } = self.work.shard.cells[cell];
        self.world == WorldKind::Sim
            || runs == 0
            || self.work.spent().as_secs_f64() + length_s / runs as f64
                <= self.work.limit(self.share).as_secs_f64()
    }

    fn receive(&mut self, Run { cell, index, began }: Run, answer: Answer) -> io::Result<()> {
        self.under_way -= 1;
        let is_over = self.is_over();
        let Work { plan, number, series, unneeded, reporter, .. } = &mut *self.work;
        let system = &plan.goals.cells[cell].system;
        let seed = plan.seed_in(cell, *number, index);
        let Queue { runs, lost, branches, .. } =
            self.queues.get_mut(&cell).expect("the run is of these cells");
        match (&answer, &mut *series) {
            (Answer::Failed(_), _) => *lost += machine_time().saturating_sub(began),
            (Answer::RanAndKept(outcome, run), Some(series)) => series.keep(outcome.seed, run),
            _ => {}
        }
        let mut outcome = answer.outcome().unwrap_or_else(|reason| Outcome::failed(system, seed, reason));
        for kind in outcome.branch_kinds.drain(..) {
            *branches.entry(kind).or_default() += 1;
        }
        outcome.failures_mut().for_each(|failure| failure.nemeses = plan.goals.cells[cell].faults.names());
        // With `fail-fast`, only the first invalid seed counts, so no run is reported before its turn.
        if let Some(series) = series
            && plan.goals.fail_fast.is_none()
        {
            let Some(whole) = series.receive(index, outcome, unneeded, *reporter)? else { return Ok(()) };
            outcome = whole;
        }
        runs.end(index, if is_over { without_interruptions(outcome) } else { outcome });
        while !self.work.has_series_ended()
            && let Some(outcome) = runs.take()
        {
            self.work.count_and_report(cell, &outcome)?;
        }
        // A search that has left the simulation takes its share of the time along.
        if self.work.plan.goals.has_search() {
            self.share = share_of(self.world, self.work);
        }
        Ok(())
    }

    /// Deals with the runs that wait for an earlier one of their cell, which will never end.
    ///
    /// They count at the end of a budget. An interrupted campaign makes them again when it is continued. An interrupted series counts
    /// those that it has reported or can show, and one that has ended by itself counts none.
    pub(super) fn count_waiting(mut self, end: End) -> io::Result<()> {
        for (cell, queue) in &mut self.queues {
            let mut waiting = queue.runs.take_waiting();
            if let Some(series) = &mut self.work.series {
                waiting.append(&mut series.cut_short);
            }
            for (index, outcome) in waiting {
                let is_invalid = outcome.worst_verdict() == VerdictKind::Invalid;
                match (&mut self.work.series, end) {
                    (None, End::Done) => self.work.count(*cell, &outcome),
                    (Some(series), End::Interrupted)
                        if outcome.records().any(|run| is_invalid || series.keeps(run)) =>
                    {
                        series.seeds = index;
                        self.work.count_and_report(*cell, &outcome)?;
                    }
                    _ => self.work.unneeded.extend(outcome.records().cloned()),
                }
            }
        }
        Ok(())
    }
}

impl<'b> Scheduler<'b> for Cells<'_, 'b> {
    type Purpose = Purpose;

    fn next(&mut self) -> Option<(Purpose, Job)> {
        let has_room = self.capacity.as_ref().is_none_or(|capacity| capacity.has_room(self.under_way));
        if self.work.limit(self.share) <= self.work.spent() || !has_room {
            return None;
        }
        if let Some((task, job)) = self.next_failure() {
            return Some((Purpose::Failure(task), job));
        }
        self.next_run().map(|(run, job)| (Purpose::Run(run), job))
    }

    fn done(&mut self, purpose: Purpose, answer: Answer) -> io::Result<()> {
        match purpose {
            Purpose::Run(run) => self.receive(run, answer),
            Purpose::Failure(task) => self.work.finish_task(task, answer),
        }
    }

    fn takes_interrupted_runs(&self) -> bool {
        self.work.series.is_some()
    }

    /// A search keeps its budget. Other campaigns let their last runs end, because each cell needs one.
    fn is_over(&self) -> bool {
        self.is_stuck || (self.work.plan.goals.has_search() && self.work.limit(1.0) <= self.work.spent())
    }

    fn work(&mut self) -> &mut Work<'b> {
        self.work
    }

    fn tick(&mut self) -> io::Result<()> {
        if let Some(capacity) = &mut self.capacity {
            capacity.decide(self.under_way);
        }
        if self.world == WorldKind::Sim
            && self.first_run_timeout().is_some_and(|timeout| timeout < self.work.spent() - self.began)
        {
            self.is_stuck = true;
            self.work.shard.is_simulation_stuck = true;
        }
        self.work.tick()
    }
}

/// The share of the budget after which the runs of `world` end. Simulated runs come first, and real runs have the rest.
fn share_of(world: WorldKind, work: &Work<'_>) -> f64 {
    match world {
        WorldKind::Real => 1.0,
        WorldKind::Sim => {
            let simulated = weight_of(world, work);
            simulated / (simulated + weight_of(WorldKind::Real, work)).max(f64::MIN_POSITIVE)
        }
    }
}

/// The weight of the parts that now run in `world`.
fn weight_of(world: WorldKind, Work { plan, shard, .. }: &Work<'_>) -> f64 {
    let parts = Part::all(plan, shard).into_iter();
    parts
        .filter(|part| part.first_cell(plan).settings.world == world)
        .fold(0.0, |sum, part| sum + part.weight(plan))
}

/// A run of a search may stop at a violation that is neither known nor in `shard`. Later runs with it go to their end.
fn early_stop(goals: &Goals, shard: &Shard, cell: &Cell) -> EarlyStop {
    if !goals.stops_at_new_violations || !cell.is_of_search {
        return EarlyStop::Never;
    }
    let shown = shard.invalid_groups().flat_map(|group| &group.ever);
    let known = goals.current_known().flat_map(|known| &known.signature);
    EarlyStop::AtViolationBeyond(shown.chain(known).cloned().collect())
}

/// How long a run of `cell` may begin branches, in a search that has `spent` this time.
///
/// The branches of one run can take minutes, while most faults have not been tried at all. So the limit grows with the search, and later
/// runs branch at the moments that are left.
fn branching_time(goals: &Goals, cell: &Cell, spent: Duration, trial_cost: Duration) -> Option<Duration> {
    if !cell.is_of_search {
        return None;
    }
    let budget = goals.budget?;
    let share = goals.policy.shares.branches_of_run;
    let least = BRANCHING_TIME_MIN.max(BRANCHING_TRIALS_MIN * trial_cost);
    Some(spent.mul_f64(share).max(least).min(budget.mul_f64(share)))
}

/// `outcome` without the runs that the end of the budget has interrupted. If its trunk is one, a failing branch takes its place.
fn without_interruptions(mut outcome: Outcome) -> Outcome {
    let is_interrupted = |run: &Outcome| run.cause() == Some(Cause::Interrupted);
    let mut branches = std::mem::take(&mut outcome.branch_outcomes);
    let mut dropped = Vec::from_iter(branches.extract_if(.., |branch| is_interrupted(branch)));
    let failing = branches.iter().position(|branch| branch.verdict == VerdictKind::Invalid);
    if let Some(failing) = failing
        && is_interrupted(&outcome)
    {
        let branch = Outcome { branches: outcome.branches, cpu_s: outcome.cpu_s, ..branches.remove(failing) };
        dropped.push(std::mem::replace(&mut outcome, branch));
    }
    dropped.iter().flat_map(Outcome::records).for_each(|run| _ = remove_run(&RunDirectory::open(run)));
    Outcome { branch_outcomes: branches, ..outcome }
}

/// What a run of a cell costs on average, in seconds.
fn cost_s(counts: &Counts, lost: Duration) -> f64 {
    if counts.runs == 0 {
        return COST_S;
    }
    COST_S_MIN.max((counts.cpu_s + lost.as_secs_f64()) / counts.runs as f64)
}

#[cfg(test)]
mod tests {
    use record::results::Results;

    use super::*;
    use crate::event::{Event, Reporter};
    use crate::series::SeriesRuns;
    use crate::{Plan, Summary};

    fn goals_of(campaign: &str) -> Goals {
        let directory = tempfile::tempdir().expect("there is room for temporary files");
        let file = directory.path().join("campaign.toml");
        std::fs::write(&file, campaign).expect("it is writable");
        let file = crate::file::CampaignFile::read(&file).expect("it is well-formed");
        file.goals(&trials::Registry::standard()).expect("its systems are built in")
    }

    #[test]
    fn a_run_of_a_search_may_branch_for_longer_as_the_search_goes_on() {
        let seconds = |cell: &str, spent_s, trial_cost_s| {
            let goals = goals_of(&format!("budget = '2m'\n[[cells]]\nsystem = 'pb'\n{cell}"));
            let [spent, trial_cost] = [spent_s, trial_cost_s].map(Duration::from_secs);
            branching_time(&goals, &goals.cells[0], spent, trial_cost).map(|time| time.as_secs())
        };
        assert_eq!(seconds("search = true", 0, 0), Some(2));
        assert_eq!(seconds("search = true", 4, 3), Some(6));
        assert_eq!(seconds("search = true", 80, 1), Some(20));
        assert_eq!(seconds("search = true", 80, 20), Some(30));
        assert_eq!(seconds("workload = 'append'", 4, 1), None);
    }

    #[test]
    fn a_search_stops_no_run_at_a_known_violation() {
        let known = "[[known]]\nsignature = 'pb/stale-read'\nuntil = '2999-01-01'";
        let mut goals = goals_of(&format!("[[cells]]\nsearch = true\nsystem = 'pb'\n{known}"));
        let of = |goals: &Goals| early_stop(goals, &Shard::default(), &goals.cells[0]);
        assert_eq!(of(&goals), EarlyStop::Never);
        goals.stop_at_new_violations();
        assert_eq!(
            of(&goals),
            EarlyStop::AtViolationBeyond([goals.known[0].signature.clone().unwrap()].into())
        );
    }

    struct Silent;

    impl Reporter for Silent {
        fn report(&mut self, _: Event<'_>) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn an_interrupted_series_counts_a_failure_that_came_before_its_turn() {
        let goals = goals_of("[[cells]]\nsystem = 'pb'\nworkload = 'append'\nruns = 100");
        let plan = Plan::of_goals(Goals { is_series: true, ..goals });
        let results = Results {
            seed: 2,
            verdict: VerdictKind::Invalid,
            cause: Some(Cause::Violation),
            ..Results::default()
        };
        let mut outcome = Outcome::of(&results, None);
        outcome.failure.as_mut().unwrap().record = Some("run".into());
        let mut reporter = Silent;
        let mut work =
            Work { series: Some(SeriesRuns::default()), ..Work::new(&plan, 0, Shard::new(1), &mut reporter) };
        let mut cells = Cells::new(WorldKind::Sim, 3, &mut work);
        let (third, _) = cells.begin(0, 2);
        cells.receive(third, Answer::Ran(Box::new(outcome))).unwrap();
        cells.count_waiting(End::Interrupted).unwrap();
        let summary = Summary::of_series(plan.clone(), work.shard, work.series.unwrap());
        assert_eq!(summary.verdict, VerdictKind::Invalid);
        assert_eq!(summary.verdicts_of_runs(), "1 with seeds 0 to 2: 0 valid, 0 unknown, 1 invalid");
    }

    #[test]
    fn runs_that_fail_in_the_worker_are_not_free() {
        let mut counts = Counts::default();
        (0..4).for_each(|seed| counts.add(&Outcome::failed("kv", seed, "it cannot start".to_owned())));
        assert!(0.0 < cost_s(&counts, Duration::ZERO));
        assert!((cost_s(&counts, Duration::from_secs(8)) - 2.0).abs() < 1e-9);
    }
}
