//! The last part of the work: the first run of each new signature is repeated with the nodes' event logs, kept, and shrunk.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{FailingRun, Group};
use record::aggregate::signature::Signature;
use record::results::Results;
use record::store::RunDirectory;
use trials::config::test::WorldKind;

use super::Work;
use crate::job::{Answer, Job};
use crate::pool::Scheduler;

/// How long a simulated case may be shrunk, unless the campaign says otherwise. It is shorter if the budget ends before.
const SHRINK_SIMULATED: Duration = Duration::from_mins(1);

/// The same for a real case. Each attempt takes as long as its load.
const SHRINK_REAL: Duration = Duration::from_mins(10);

/// The failures that are still to be kept or shrunk.
pub(super) struct Failures<'a, 'b> {
    to_do: VecDeque<Signature>,
    /// The share of the remaining budget that each failure has.
    share: Duration,
    work: &'a mut Work<'b>,
}

impl<'a, 'b> Failures<'a, 'b> {
    pub(super) fn new(workers: usize, work: &'a mut Work<'b>) -> Self {
        let goals = &work.plan.goals;
        let rounds = work.new_failures().div_ceil(workers).max(1) as u32;
        let share = goals.budget.map_or(Duration::MAX, |budget| budget.saturating_sub(work.spent()) / rounds);
        let to_do = work.shard.failures.iter().filter(|(_, group)| !group.failure.is_known);
        Self { to_do: to_do.map(|(signature, _)| signature.clone()).collect(), share, work }
    }

    /// What is to be done next about a `group`. `None` if nothing was recorded, or everything is done.
    fn job(&self, group: &Group) -> Option<Job> {
        let goals = &self.work.plan.goals;
        let FailingRun { cell, seed } = group.first();
        let settings = &goals.cells[cell].settings;
        // Only the runs of built-in systems have a digest.
        let is_quick = settings.world == WorldKind::Sim && group.failure.digest.is_some();
        let within = goals.shrink.unwrap_or(if is_quick { SHRINK_SIMULATED } else { SHRINK_REAL });
        match (&group.failure.record, group.failure.digest) {
            (None, digest @ Some(_)) => Some(Job::Keep { cell, seed, digest }),
            (Some(run), _) if group.is_invalid() && group.shrunk.is_none() => {
                Some(Job::Shrink { run: run.clone(), within_s: within.min(self.share).as_secs_f64() })
            }
            _ => None,
        }
    }
}

impl Scheduler for Failures<'_, '_> {
    type Purpose = Signature;

    fn next(&mut self) -> Option<(Signature, Job)> {
        let signature = self.to_do.pop_front()?;
        let job = self.job(&self.work.shard.failures[&signature]);
        job.map(|job| (signature, job)).or_else(|| self.next())
    }

    fn done(&mut self, signature: Signature, answer: Answer) -> io::Result<()> {
        let group = self.work.shard.failures.get_mut(&signature).expect("it was found there");
        match answer {
            Answer::Kept(record) => {
                // The cause is known now that the nodes' event logs were recorded.
                let results = Results::read(&RunDirectory::open(&record).results())?;
                if let Some(failure) =
                    Outcome::of(&results, None).failure.filter(|failure| failure.signature == signature)
                {
                    group.failure.reason = failure.reason;
                }
                group.failure.record = Some(record);
                self.to_do.push_back(signature);
            }
            Answer::Shrunk(shrunk) => group.shrunk = Some(shrunk),
            // The verdict stands; there is a command to repeat the run.
            Answer::Failed(reason) => group.failure.reason += &format!(" ({reason})"),
            answer => unreachable!("a worker kept or shrank a run, and answered {answer:?}"),
        }
        self.work.write()
    }

    fn tick(&mut self) -> io::Result<()> {
        self.work.tick()
    }
}
