//! The first run of each new failure is repeated with the nodes' event logs, kept, and shrunk.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use processes::host::machine_time;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{FailingRun, Group, Shard};
use record::aggregate::signature::Signature;
use record::results::{Cause, Results};
use record::store::RunDirectory;
use trials::config::test::WorldKind;

use super::Work;
use crate::cause::possible_causes;
use crate::job::{Answer, Job, ShrinkOptions};
use crate::plan::Goals;
use crate::pool::Scheduler;

/// How long a simulated case may be shrunk, unless the campaign says otherwise. It is shorter if the budget ends before.
const SHRINK_SIMULATED: Duration = Duration::from_mins(1);

/// The same for a real case. Each attempt takes as long as its load.
const SHRINK_REAL: Duration = Duration::from_mins(10);

/// The same in a search, and the share of that time for which it then explains the smallest case.
const SHRINK_IN_SEARCH: Duration = Duration::from_mins(2);
const EXPLAIN_SHARE: f64 = 0.3;

/// While a search goes on, failures get this share of its time, so that the first ones do not delay the discovery of others.
const SHARE_IN_SEARCH: f64 = 0.2;

/// After this share of its budget, they get all that they need.
const LAST_PART_FROM: f64 = 0.6;

/// What this process has done about failures. Nothing is tried twice.
#[derive(Debug, Default)]
pub(super) struct Failures {
    kept: BTreeSet<Signature>,
    /// Each failure by its signature and its detail.
    shrunk: BTreeSet<(Signature, Option<String>)>,
    in_progress: Vec<Task>,
    /// What the tasks that have ended took together.
    took: Duration,
}

/// A failure that a worker keeps or shrinks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Task {
    signature: Signature,
    /// Those that its run shows.
    details: Vec<String>,
    /// `None` if it is yet to be kept.
    run: Option<PathBuf>,
    /// By the machine's clock.
    began: Duration,
}

/// The last part of the work: the failures that are left.
pub(super) struct LastFailures<'a, 'b> {
    /// The share of the remaining budget that each failure has.
    share: Duration,
    work: &'a mut Work<'b>,
}

impl Failures {
    /// The next thing to do about a failure of `shard`, wrong answers first. Shrinking takes at most `time`, and is left out without any.
    pub(super) fn next(
        &mut self,
        goals: &Goals,
        shard: &Shard,
        time: Option<Duration>,
    ) -> Option<(Task, Job)> {
        let mut groups = Vec::from_iter(shard.failures.values().filter(|group| !group.failure.is_known));
        groups.sort_by_key(|group| group.failure.cause != Cause::Violation);
        let (task, job) = groups
            .into_iter()
            .find_map(|group| self.keep(group).or_else(|| self.shrink(group, goals, shard, time?)))?;
        self.in_progress.push(task.clone());
        Some((task, job))
    }

    pub(super) fn done(&mut self, task: &Task, answer: Answer, shard: &mut Shard) -> io::Result<()> {
        self.in_progress.retain(|other| other != task);
        self.took += machine_time().saturating_sub(task.began);
        let group = shard.failures.get_mut(&task.signature).expect("it was found there");
        match answer {
            Answer::Kept(record) => {
                // The cause is known now that the nodes' event logs were recorded.
                let results = Results::read(&RunDirectory::open(&record).results())?;
                let failure = Outcome::of(&results, None).failure;
                if results.seed != group.first().seed {
                    // Another run has taken its place meanwhile.
                    self.kept.remove(&task.signature);
                    record::store::tidy::remove_run(&RunDirectory::open(&record));
                    return Ok(());
                }
                if let Some(failure) = failure.filter(|failure| failure.signature == task.signature) {
                    group.failure.reason = failure.reason;
                }
                group.failure.record = Some(record);
                self.kept.remove(&task.signature);
            }
            Answer::Shrunk(shrunk) => {
                group
                    .shrunk_details
                    .extend(task.details.iter().map(|detail| (detail.clone(), shrunk.clone())));
                group.shrunk.get_or_insert(shrunk);
            }
            // The verdict stands; there is a command to repeat the run.
            Answer::Failed(reason) => group.failure.reason += &format!(" ({reason})"),
            answer => unreachable!("a worker kept or shrank a run, and answered {answer:?}"),
        }
        Ok(())
    }

    /// Whether a search with so many `workers` may shrink another failure, after it has `spent` that much of its `budget`.
    pub(super) fn may_shrink(&self, workers: usize, spent: Duration, budget: Duration) -> bool {
        let has_share = self.in_progress.len() < workers.div_ceil(2)
            && self.took <= spent.mul_f64(SHARE_IN_SEARCH * workers as f64);
        has_share || budget.mul_f64(LAST_PART_FROM) <= spent
    }

    pub(super) fn is_shrinking(&self, run: &Path) -> bool {
        self.in_progress.iter().any(|task| task.run.as_deref() == Some(run))
    }

    /// Forgets the tasks whose workers were ended.
    pub(super) fn abandon(&mut self) {
        for task in self.in_progress.drain(..) {
            self.kept.remove(&task.signature);
        }
    }

    /// Only the runs of built-in systems have a digest. They were not recorded.
    fn keep(&mut self, group: &Group) -> Option<(Task, Job)> {
        let signature = &group.failure.signature;
        if group.failure.record.is_some() || group.failure.digest.is_none() || self.kept.contains(signature) {
            return None;
        }
        self.kept.insert(signature.clone());
        let FailingRun { cell, seed } = group.first();
        let task =
            Task { signature: signature.clone(), details: Vec::new(), run: None, began: machine_time() };
        Some((task, Job::Keep { cell, seed, digest: group.failure.digest }))
    }

    /// A search shrinks a run of each detail, and any other campaign only the first run.
    fn shrink(&mut self, group: &Group, goals: &Goals, shard: &Shard, time: Duration) -> Option<(Task, Job)> {
        if !group.is_invalid() {
            return None;
        }
        let signature = &group.failure.signature;
        let cell = &goals.cells[group.first().cell];
        let runs = group.symptom_sets().into_iter().take(if cell.is_of_search { usize::MAX } else { 1 });
        for symptoms in runs {
            let Some(run) = symptoms.record.clone() else { continue };
            let own = symptoms.identities().into_iter().filter(|identity| identity.signature == *signature);
            let details = Vec::from_iter(own.filter_map(|identity| identity.detail));
            let is_open = |detail: &String| {
                !group.shrunk_details.contains_key(detail)
                    && !self.shrunk.contains(&(signature.clone(), Some(detail.clone())))
            };
            let is_first = group.shrunk.is_none() && !self.shrunk.contains(&(signature.clone(), None));
            if is_first || (cell.is_of_search && details.iter().any(is_open)) {
                let all = details.iter().cloned().map(Some).chain([None]);
                self.shrunk.extend(all.map(|detail| (signature.clone(), detail)));
                let is_quick = cell.settings.world == WorldKind::Sim && group.failure.digest.is_some();
                let usual = match (is_quick, cell.is_of_search) {
                    (true, _) => SHRINK_SIMULATED,
                    (false, true) => SHRINK_IN_SEARCH,
                    (false, false) => SHRINK_REAL,
                };
                let within_s = goals.shrink.unwrap_or(usual).min(time).as_secs_f64();
                let explain_s = if cell.is_of_search { EXPLAIN_SHARE * within_s } else { 0.0 };
                let others =
                    if is_quick { BTreeMap::new() } else { possible_causes(group, &symptoms, shard) };
                let nemeses = symptoms.nemeses;
                let job =
                    Job::Shrink(ShrinkOptions { run: run.clone(), nemeses, others, within_s, explain_s });
                let task =
                    Task { signature: signature.clone(), details, run: Some(run), began: machine_time() };
                return Some((task, job));
            }
        }
        None
    }
}

impl<'a, 'b> LastFailures<'a, 'b> {
    pub(super) fn new(workers: usize, work: &'a mut Work<'b>) -> Self {
        let rounds = work.new_failures().div_ceil(workers).max(1) as u32;
        let budget = work.plan.goals.budget;
        let share = budget.map_or(Duration::MAX, |budget| budget.saturating_sub(work.spent()) / rounds);
        work.failures.abandon();
        Self { share, work }
    }
}

impl Scheduler for LastFailures<'_, '_> {
    type Purpose = Task;

    fn next(&mut self) -> Option<(Task, Job)> {
        let time =
            if self.work.plan.goals.has_search() { self.work.time_to_shrink() } else { Some(self.share) };
        self.work.failures.next(&self.work.plan.goals, &self.work.shard, time)
    }

    fn done(&mut self, task: Task, answer: Answer) -> io::Result<()> {
        self.work.failures.done(&task, answer, &mut self.work.shard)?;
        self.work.write()
    }

    fn tick(&mut self) -> io::Result<()> {
        self.work.tick()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shrinking_waits_for_its_share_until_the_last_part_of_a_search() {
        let may_shrink = |took, spent| {
            let failures = Failures { took: Duration::from_secs(took), ..Failures::default() };
            failures.may_shrink(2, Duration::from_secs(spent), Duration::from_mins(10))
        };
        assert!(may_shrink(0, 5) && may_shrink(100, 300) && may_shrink(300, 400));
        assert!(!may_shrink(100, 110) && !may_shrink(200, 350));
    }
}
