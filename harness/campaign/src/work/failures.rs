//! The first run of each bucket is repeated with the nodes' event logs, kept, and diagnosed.

mod last;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use processes::host::machine_time;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::{Bucket, FailingRun, Group, Shard};
use record::finding::{FaultClass, Finding, Needs, may_have_one_cause};
use record::results::{Cause, Results};
use record::store::RunDirectory;
use trials::finding::{self, Effort, News};

pub(super) use self::last::LastFailures;
use super::Work;
use super::diagnosis_time::Diagnoses;
use crate::directory::is_copy_of_workload;
use crate::event::{DiagnosisProgress, Event};
use crate::job::{Answer, DiagnoseOptions, Diagnosed, Job};
use crate::plan::{Cell, Plan};
use crate::{buckets, findings};

/// How long a simulated case may be diagnosed, unless the campaign says otherwise. It is shorter if the budget ends before.
const TIME_SIMULATED: Duration = Duration::from_mins(1);

/// The same for a real case. Each attempt takes as long as its load.
const TIME_REAL: Duration = Duration::from_mins(10);

/// The same in a search that goes on after its failures.
const TIME_IN_SEARCH: Duration = Duration::from_mins(2);

/// After so many diagnoses of a symptom, another one is unlikely to find a further bug.
const DIAGNOSES_PER_SYMPTOM: usize = 4;

/// What this process has done about failures. Nothing is tried twice.
#[derive(Debug, Default)]
pub(super) struct Failures {
    tried: BTreeSet<Step>,
    in_progress: Vec<Task>,
    /// The time of workers that the diagnoses which have ended took together.
    took: Duration,
    /// For each bucket that is being diagnosed, the step, and when the diagnosis ends at the latest.
    steps: BTreeMap<u64, (finding::Step, Duration)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Keep(FailingRun),
    Diagnose { bucket: u64 },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Task {
    step: Step,
    /// By the machine's clock.
    began: Duration,
    /// What a diagnosis may use. Both are zero for any other task.
    time: Duration,
    cpus: u32,
}

/// What the diagnosis of a bucket may add to the earlier ones, the most first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Novelty {
    Symptom,
    /// No run with its symptom and its strongest class of faults has been diagnosed.
    Faults,
    /// Only its moments or its milder faults differ.
    Details,
    /// Many buckets of its symptom have been diagnosed.
    Unlikely,
}

/// What a diagnosis may use now.
#[derive(Debug, Clone, Copy)]
pub(super) struct Allowance {
    /// A bucket with less novelty has to wait.
    pub(super) novelty: Novelty,
    pub(super) time: Duration,
    pub(super) cpus: usize,
    pub(super) effort: Effort,
}

impl Step {
    const fn is_diagnosis(self) -> bool {
        matches!(self, Self::Diagnose { .. })
    }
}

impl Task {
    /// The time of workers that it has taken from the share of diagnoses.
    fn cost(self) -> Duration {
        self.cpus * machine_time().saturating_sub(self.began)
    }
}

impl Failures {
    /// The next thing to do about a failure of `shard`, wrong answers first. Without an `allowance`, runs are only kept.
    pub(super) fn next(
        &mut self,
        plan: &Plan,
        shard: &Shard,
        allowance: Option<Allowance>,
    ) -> Option<(Task, Job)> {
        let (step, job) =
            self.next_run_to_keep(shard).or_else(|| self.next_diagnosis(plan, shard, allowance?))?;
        let (time, cpus) = match &job {
            Job::Diagnose(options) => (Duration::from_secs_f64(options.within_s), options.cpus as u32),
            _ => (Duration::ZERO, 0),
        };
        let task = Task { step, began: machine_time(), time, cpus };
        self.tried.insert(step);
        self.in_progress.push(task);
        Some((task, job))
    }

    pub(super) fn diagnoses(&self) -> Diagnoses {
        let in_progress = self.in_progress.iter().filter(|task| task.step.is_diagnosis());
        Diagnoses {
            begun: self.tried.iter().filter(|step| step.is_diagnosis()).count(),
            in_progress: in_progress.clone().count(),
            cost: self.took + in_progress.map(|task| task.cpus * task.time).sum(),
        }
    }

    pub(super) fn progress(&self) -> Vec<DiagnosisProgress> {
        let now = machine_time();
        let steps = self.steps.iter();
        steps
            .map(|(&bucket, &(step, until))| DiagnosisProgress {
                bucket,
                step,
                time_left: until.saturating_sub(now),
            })
            .collect()
    }

    /// Forgets the tasks whose workers were ended.
    pub(super) fn abandon(&mut self) {
        for task in self.in_progress.drain(..) {
            self.tried.remove(&task.step);
            self.took += task.cost();
        }
        self.steps.clear();
    }

    fn is_diagnosing(&self, bucket: &Bucket) -> bool {
        self.in_progress.iter().any(|task| task.step == Step::Diagnose { bucket: bucket.id })
    }

    /// Only the runs of built-in systems have a digest. They were not recorded.
    fn next_run_to_keep(&self, shard: &Shard) -> Option<(Step, Job)> {
        let is_open = |group: &&Group| {
            group.failure.record.is_none()
                && group.failure.digest.is_some()
                && !self.tried.contains(&Step::Keep(group.first()))
        };
        let group = shard.groups().find(is_open)?;
        let run @ FailingRun { cell, seed } = group.first();
        Some((Step::Keep(run), Job::Keep { cell, seed, digest: group.failure.digest }))
    }

    fn next_diagnosis(&self, plan: &Plan, shard: &Shard, allowance: Allowance) -> Option<(Step, Job)> {
        if plan.goals.is_series {
            return None;
        }
        let novelty = |bucket: &Bucket| Novelty::of(bucket, shard);
        let is_open = |bucket: &&Bucket| {
            let awaits_relative = shard.buckets.iter().any(|other| {
                self.is_diagnosing(other) && may_have_one_cause(&bucket.identity, &other.identity)
            });
            bucket.group.is_invalid()
                && bucket.diagnosis.is_none()
                && !self.tried.contains(&Step::Diagnose { bucket: bucket.id })
                && !awaits_relative
                && novelty(bucket) <= allowance.novelty
        };
        let mut open = Vec::from_iter(shard.buckets.iter().filter(is_open));
        open.sort_by_key(|bucket| {
            let failure = &bucket.group.failure;
            (
                failure.is_known,
                novelty(bucket),
                failure.cause != Cause::Violation,
                failure.symptoms.are_only_in_logs(),
                failure.faults.classes().len(),
            )
        });
        open.into_iter().find_map(|bucket| {
            let options = diagnose_options(bucket, plan, shard, allowance)?;
            Some((Step::Diagnose { bucket: bucket.id }, Job::Diagnose(options)))
        })
    }
}

impl Novelty {
    fn of(bucket: &Bucket, shard: &Shard) -> Self {
        let diagnosed = shard.buckets.iter().filter(|other| other.diagnosis.is_some());
        let earlier = Vec::from_iter(diagnosed.filter(|other| other.identity == bucket.identity));
        match earlier.len() {
            0 => Self::Symptom,
            _ if earlier.iter().all(|other| strongest_class(other) != strongest_class(bucket)) => {
                Self::Faults
            }
            1..DIAGNOSES_PER_SYMPTOM => Self::Details,
            _ => Self::Unlikely,
        }
    }
}

impl Work<'_> {
    pub(crate) fn note_news(&mut self, id: u64, news: News) -> io::Result<()> {
        match news {
            News::Began { step, until } => _ = self.failures.steps.insert(id, (step, until)),
            News::Decided => {
                // The failure is announced first.
                self.tick()?;
                let shard = &self.shard;
                let is_new = |bucket: &&Bucket| {
                    !bucket.group.failure.is_known && Novelty::of(bucket, shard) == Novelty::Symptom
                };
                if let Some(bucket) = shard.buckets.iter().find(|bucket| bucket.id == id).filter(is_new)
                    && self.plan.goals.has_search()
                {
                    self.reporter.report(Event::Decided { shard, bucket })?;
                }
            }
        }
        Ok(())
    }

    pub(super) fn finish_task(&mut self, task: Task, answer: Answer) -> io::Result<()> {
        self.failures.in_progress.retain(|other| *other != task);
        self.failures.took += task.cost();
        if let Step::Diagnose { bucket } = task.step {
            self.failures.steps.remove(&bucket);
        }
        match (task.step, answer) {
            (Step::Keep(run), Answer::Kept(record)) => self.note_kept(run, record),
            (Step::Diagnose { bucket }, Answer::Diagnosed(diagnosed)) => {
                self.note_diagnosis(bucket, *diagnosed)
            }
            (Step::Keep(run), Answer::Failed(reason)) if self.series.is_some() => {
                self.lose_run(run.seed, &reason)
            }
            // The verdict stands; there is a command to repeat the run.
            (step, Answer::Failed(reason)) => {
                let run = match step {
                    Step::Keep(run) => run,
                    Step::Diagnose { bucket } => self.bucket(bucket).group.first(),
                };
                self.groups_of(run).for_each(|group| group.failure.reason += &format!(" ({reason})"));
                Ok(())
            }
            (step, answer) => unreachable!("a worker answered {step:?} with {answer:?}"),
        }
    }

    fn note_kept(&mut self, run: FailingRun, record: PathBuf) -> io::Result<()> {
        // The cause is known now that the nodes' event logs were recorded.
        let failure = Outcome::of(&Results::read(&RunDirectory::open(&record).results())?, None).failure;
        for group in self.groups_of(run) {
            if let Some(failure) = failure.as_ref().filter(|it| it.signature == group.failure.signature) {
                group.failure.reason.clone_from(&failure.reason);
            }
            group.note_record(&record);
        }
        if let Some(series) = &mut self.series {
            series.keep(run.seed, &record);
            for Group { verdict, failure, .. } in self.shard.groups().filter(|group| group.first() == run) {
                self.reporter.report(Event::Failed { seed: run.seed, verdict: *verdict, failure })?;
            }
        }
        // Another run may have taken its place meanwhile.
        self.unneeded.push(record);
        Ok(())
    }

    fn note_diagnosis(
        &mut self,
        id: u64,
        Diagnosed { diagnosis, shrunk, second_cause }: Diagnosed,
    ) -> io::Result<()> {
        let bucket = self.bucket(id);
        bucket.diagnosis = Some(diagnosis);
        bucket.provisional = None;
        bucket.group.shrunk.clone_from(&shrunk);
        bucket.group.shrunk_details.extend(bucket.identity.detail.clone().zip(shrunk));
        let cell = bucket.group.first().cell;
        self.unneeded.extend(buckets::take_explained(&mut self.shard.buckets, id, self.plan, |bucket| {
            self.failures.is_diagnosing(bucket)
        }));
        if let Some(run) = second_cause.and_then(|outcome| extra_run(cell, outcome)) {
            buckets::add(&mut self.shard.buckets, run, self.plan);
        }
        self.write()?;
        // The summary tries this again, and reports any error.
        let ledger = self.stored.as_ref().and_then(|(directory, _)| directory.ledger.as_ref());
        drop(findings::register(self.plan, &self.shard, ledger));
        Ok(())
    }

    fn bucket(&mut self, id: u64) -> &mut Bucket {
        self.shard
            .buckets
            .iter_mut()
            .find(|bucket| bucket.id == id)
            .expect("a bucket stays during its diagnosis")
    }

    /// The groups that `run` represents.
    fn groups_of(&mut self, run: FailingRun) -> impl Iterator<Item = &mut Group> {
        let all = self.shard.buckets.iter_mut().map(|bucket| &mut bucket.group);
        all.filter(move |group| group.first() == run)
    }
}

/// A failing run that belongs to `cell`, although no seed of that cell gives it.
pub(super) fn extra_run(cell: usize, outcome: Outcome) -> Option<Group> {
    Some(Group::of(FailingRun { cell, seed: outcome.seed }, outcome.verdict, outcome.failure?))
}

fn strongest_class(bucket: &Bucket) -> Option<FaultClass> {
    bucket.group.failure.faults.classes().pop_last()
}

/// The findings of the system of `cell` under which a new failure may be listed. A known finding is not among
/// them, because a plain kill causes every bug of recovery, and the excuse would cover them all.
fn open_findings(cell: &Cell, plan: &Plan, shard: &Shard) -> Vec<Finding> {
    let mut open = Vec::new();
    for Bucket { group, diagnosis, .. } in &shard.buckets {
        let other_cell = &plan.goals.cells[group.first().cell];
        if other_cell.settings.system == cell.settings.system {
            open.extend(diagnosis.as_ref().map(|diagnosis| &diagnosis.finding));
        }
    }
    let earlier = plan
        .findings
        .open
        .iter()
        .filter(|open| plan.goals.cells[open.cell].settings.system == cell.settings.system);
    open.extend(earlier.map(|open| &open.finding).filter(|finding| !findings::is_fixed(finding, shard)));
    open.retain(|finding| {
        finding.setting("flaw") == cell.settings.flaw.as_deref()
            && plan.findings.excuse_for(finding).is_none()
    });
    open.into_iter().cloned().collect()
}

/// Whether two of the `faults` are of one family, and may still show different bugs, as `reset` and `silence` do.
/// A search has runs without each family, but hardly any without such a fault.
fn has_rival_faults(faults: &Needs) -> bool {
    let faults = Vec::from_iter(faults.iter().filter(|fault| fault.role.is_none()));
    faults
        .iter()
        .any(|fault| faults.iter().any(|other| fault.family() == other.family() && !fault.is_like(other)))
}

/// The value of `--workload` that gives that of `cell` in the user's checkout, if there is one.
pub(super) fn workload_of(cell: &Cell) -> Option<String> {
    Some(cell.settings.workload.clone()).filter(|workload| !is_copy_of_workload(workload))
}

/// `None` if the run of `bucket` has not been kept yet.
fn diagnose_options(
    bucket: &Bucket,
    plan: &Plan,
    shard: &Shard,
    Allowance { time, cpus, effort, .. }: Allowance,
) -> Option<DiagnoseOptions> {
    let failure = &bucket.group.failure;
    let cell = &plan.goals.cells[bucket.group.first().cell];
    let usual = match (failure.digest, cell.is_of_search) {
        (Some(_), _) => TIME_SIMULATED,
        (None, true) if effort == Effort::Shrinking => time,
        (None, true) => TIME_IN_SEARCH,
        (None, false) => TIME_REAL,
    };
    let within_s = plan.goals.shrink.unwrap_or(usual).min(time).as_secs_f64();
    Some(DiagnoseOptions {
        bucket: bucket.id,
        run: failure.record.clone()?,
        symptom: bucket.identity.clone(),
        workload: workload_of(cell),
        seeks_second_cause: !cell.is_of_search || has_rival_faults(&failure.faults),
        cpus,
        nemeses: failure.nemeses.clone(),
        others: open_findings(cell, plan, shard),
        within_s,
        // Whoever sets the time of a diagnosis wants all of its steps.
        effort: if cell.is_of_search && plan.goals.shrink.is_none() { effort } else { Effort::Complete },
    })
}
