//! The last phase of a shard: keeps and diagnoses the failures that are left when its runs have ended.

use std::io;
use std::time::Duration;

use trials::finding::Effort;

use super::{Allowance, Novelty, Step, Task};
use crate::job::{Answer, Job};
use crate::pool::Scheduler;
use crate::work::Work;

/// A search that has ended at its failure diagnoses for this share of the remaining budget. The rest is for the report.
const FAIL_FAST_SHARE: f64 = 0.9;

pub(in crate::work) struct LastFailures<'a, 'b> {
    /// The share of the remaining budget that each failure has.
    share: Duration,
    workers: usize,
    work: &'a mut Work<'b>,
}

impl<'a, 'b> LastFailures<'a, 'b> {
    pub(in crate::work) fn new(workers: usize, work: &'a mut Work<'b>) -> Self {
        let rounds = work.new_failures().div_ceil(workers).max(1) as u32;
        work.failures.abandon();
        if work.plan.goals.completes_diagnoses {
            for bucket in &mut work.shard.buckets {
                bucket.diagnosis.take_if(|diagnosis| !diagnosis.finding.is_complete());
                work.failures.tried.remove(&Step::Diagnose { bucket: bucket.id });
            }
        }
        Self { share: work.time_left() / rounds, workers, work }
    }

    fn allowance(&self, cpus: usize) -> Allowance {
        let Work { plan, shard, failures, .. } = &*self.work;
        let complete =
            Allowance { novelty: Novelty::Details, time: Duration::MAX, cpus, effort: Effort::Complete };
        if plan.goals.completes_diagnoses {
            return complete;
        }
        let search_budget = if plan.goals.has_search() { plan.goals.budget } else { None };
        let Some(budget) = search_budget else {
            return Allowance { time: self.share.min(self.work.time_left()), ..complete };
        };
        if shard.is_cut_short {
            let time = self.work.time_left().mul_f64(FAIL_FAST_SHARE);
            return Allowance { novelty: Novelty::Symptom, time, cpus, effort: Effort::Shrinking };
        }
        let time = self.work.time_to_diagnose().unwrap_or_default();
        let share_left = failures.diagnoses().share_left(budget, self.workers) / cpus as u32;
        Allowance { novelty: Novelty::Symptom, time: time.min(share_left), cpus, effort: Effort::Brief }
    }
}

impl<'b> Scheduler<'b> for LastFailures<'_, 'b> {
    type Purpose = Task;

    /// A diagnosis without any time still gives the failure a name.
    fn next(&mut self) -> Option<(Task, Job)> {
        let cpus = if self.work.failures.in_progress.is_empty() { self.workers } else { 1 };
        let allowance = self.allowance(cpus);
        let without_time = Allowance { novelty: Novelty::Unlikely, time: Duration::ZERO, ..allowance };
        let Work { failures, plan, shard, .. } = &mut *self.work;
        failures.next(plan, shard, Some(allowance)).or_else(|| failures.next(plan, shard, Some(without_time)))
    }

    fn done(&mut self, task: Task, answer: Answer) -> io::Result<()> {
        self.work.finish_task(task, answer)
    }

    fn work(&mut self) -> &mut Work<'b> {
        self.work
    }
}
