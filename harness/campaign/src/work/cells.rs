//! The runs of all cells of one world. Each cell gets time by its weight.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use processes::host::machine_time;
use record::aggregate::outcome::Outcome;
use record::aggregate::run_queue::RunQueue;
use record::aggregate::shard::Counts;
use trials::config::test::WorldKind;

use super::Work;
use super::capacity::Capacity;
use crate::job::{Answer, Job, SeedOptions};
use crate::plan::Cell;
use crate::pool::Scheduler;

/// The assumed cost of a run before the first one has ended.
const COST_S: f64 = 0.01;

/// The least that a run counts for. The CPU time of a short run may be measured as zero.
const COST_S_MIN: f64 = 0.001;

/// The runs of all cells of one world.
pub(super) struct Cells<'a, 'b> {
    /// By the index of the cell in the plan.
    queues: BTreeMap<usize, Queue>,
    /// Share of the budget after which these cells end.
    share: f64,
    /// Number of runs that take place now.
    under_way: usize,
    /// How many the machine can sustain, if their timing depends on it.
    capacity: Option<Capacity>,
    work: &'a mut Work<'b>,
}

/// The runs of a cell.
struct Queue {
    runs: RunQueue<Outcome>,
    /// How long the runs took that failed without a measurement.
    lost: Duration,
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
        let queue = |(index, cell): (usize, &Cell)| {
            let begun = work.shard.cells[index].runs;
            let planned = work.plan.runs(cell, work.number).unwrap_or(u64::MAX);
            (index, Queue { runs: RunQueue::new(begun..planned), lost: Duration::ZERO })
        };
        let cells = &work.plan.goals.cells;
        let queues: BTreeMap<_, _> =
            cells.iter().enumerate().filter(|(_, cell)| cell.settings.world == world).map(queue).collect();
        let is_measured = world == WorldKind::Real && work.plan.goals.real_runs.is_none();
        let capacity = (is_measured && !queues.is_empty()).then(|| Capacity::measured(runs_max));
        // Simulated runs come first, with their share of the time; real ones have the rest.
        let own: f64 = queues.keys().map(|index| cells[*index].weight).sum();
        let all: f64 = cells.iter().map(|cell| cell.weight).sum();
        let share = if world == WorldKind::Sim { own / all.max(f64::MIN_POSITIVE) } else { 1.0 };
        Self { queues, share, under_way: 0, capacity, work }
    }

    fn has_enough_failures(&self) -> bool {
        self.work.plan.goals.fail_fast.is_some_and(|enough| enough <= self.work.new_failures())
    }

    /// Whether another run of `cell` is likely to end in time. Real runs take as long as their clients send operations, or longer.
    fn is_in_time(&self, cell: usize) -> bool {
        let Counts { runs, length_s, .. } = self.work.shard.cells[cell];
        self.work.plan.goals.cells[cell].settings.world == WorldKind::Sim
            || runs == 0
            || self.work.spent().as_secs_f64() + length_s / runs as f64
                <= self.work.limit(self.share).as_secs_f64()
    }

    /// The time spent on the cell before this run, divided by its weight.
    fn served(&self, run: &Run) -> f64 {
        let cost_s = cost_s(&self.work.shard.cells[run.cell], self.queues[&run.cell].lost);
        run.index as f64 * cost_s / self.work.plan.goals.cells[run.cell].weight
    }
}

impl Scheduler for Cells<'_, '_> {
    type Purpose = Run;

    fn next(&mut self) -> Option<(Run, Job)> {
        let has_room = self.capacity.as_ref().is_none_or(|capacity| capacity.has_room(self.under_way));
        if self.work.limit(self.share) <= self.work.spent() || !has_room {
            return None;
        }
        let open = self
            .queues
            .iter()
            .filter(|(cell, _)| self.is_in_time(**cell) && !self.work.shard.cells[**cell].never_starts());
        let began = machine_time();
        let open = open.filter_map(|(&cell, queue)| Some(Run { cell, index: queue.runs.peek()?, began }));
        let run = open.min_by(|one, other| self.served(one).total_cmp(&self.served(other)))?;
        if self.has_enough_failures() {
            self.work.shard.is_cut_short = true;
            return None;
        }
        self.queues.get_mut(&run.cell)?.runs.begin();
        self.under_way += 1;
        let seed = self.work.plan.seed(self.work.number, run.index);
        let job = Job::Run { cell: run.cell, seed, options: SeedOptions::default() };
        Some((run, job))
    }

    fn done(&mut self, Run { cell, index, began }: Run, answer: Answer) -> io::Result<()> {
        let Work { plan, number, shard, unneeded, .. } = &mut *self.work;
        let system = &plan.goals.cells[cell].system;
        let seed = plan.seed(*number, index);
        let Queue { runs, lost } = self.queues.get_mut(&cell).expect("the run is of these cells");
        if matches!(answer, Answer::Failed(_)) {
            *lost += machine_time().saturating_sub(began);
        }
        runs.end(index, answer.outcome().unwrap_or_else(|reason| Outcome::failed(system, seed, reason)));
        while let Some(outcome) = runs.take() {
            unneeded.extend(shard.add(cell, outcome));
        }
        self.under_way -= 1;
        Ok(())
    }

    fn tick(&mut self) -> io::Result<()> {
        if let Some(capacity) = &mut self.capacity {
            capacity.decide(self.under_way);
        }
        self.work.tick()
    }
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
    use super::*;

    #[test]
    fn runs_that_fail_in_the_worker_are_not_free() {
        let mut counts = Counts::default();
        (0..4).for_each(|seed| counts.add(&Outcome::failed("kv", seed, "it cannot start".to_owned())));
        assert!(0.0 < cost_s(&counts, Duration::ZERO));
        assert!((cost_s(&counts, Duration::from_secs(8)) - 2.0).abs() < 1e-9);
    }
}
