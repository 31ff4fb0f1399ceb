//! The jobs that are about findings: diagnoses and retests.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Duration;

use engine::judge::analyzed_run::rewrite_page;
use engine::{Case, StoredRun, Test};
use processes::interrupt;
use record::aggregate::failure::Failure;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::Shrunk;
use record::counted;
use record::finding::{Finding, Needs, RetestVerdict, Retested};
use record::results::{Cause, Results, VerdictKind};
use record::store::RunDirectory;
use record::store::scratch::Scratch;
use trials::explain::Question;
use trials::finding::{self, Moments, Request, Resources, Retest, Subject};

use super::Worker;
use crate::excuse;
use crate::job::{Answer, DiagnoseOptions, Diagnosed, RetestTarget};

impl Worker<'_> {
    pub(super) fn diagnose(&self, options: &DiagnoseOptions) -> io::Result<Answer> {
        let DiagnoseOptions {
            run,
            symptom,
            workload,
            seeks_second_cause,
            cpus,
            nemeses,
            others,
            within_s,
            explain_s,
        } = options;
        let run = &RunDirectory::open(run);
        let request = Request {
            run,
            symptom,
            others,
            workload: workload.as_deref(),
            seeks_second_cause: *seeks_second_cause,
        };
        let finding::Diagnosed { diagnosis, smallest, same_faults_as, second_cause } = finding::diagnose(
            request,
            &Resources { cpus: *cpus, ..self.resources(Duration::from_secs_f64(*within_s))? },
            self.registry,
        )?;
        let mut shrunk = None;
        if let Some(smallest) = smallest {
            rewrite_page(run)?;
            let case = Case::load(&smallest.folder, self.registry)?;
            let families = BTreeSet::from_iter(smallest.results.injected().map(|fault| fault.family.clone()));
            let is_explained =
                0.0 < *explain_s && case.test.execution().is_deterministic() && same_faults_as.is_none();
            shrunk = Some(Shrunk {
                record: diagnosis.run.clone(),
                size: format!(
                    "{}, {}, {}",
                    counted(smallest.results.injected().count() as u64, "fault"),
                    counted(case.test.concurrency.get(), "client"),
                    counted(smallest.results.ops.invoked, "operation")
                ),
                needs: Some(diagnosis.finding.needs_in_words()),
                nemeses: (!nemeses.is_empty()).then_some(families),
                decided: if is_explained {
                    self.explain(&smallest, &case, Duration::from_secs_f64(*explain_s))?
                } else {
                    None
                },
            });
        }
        let second_cause = second_cause.map(|run| self.outcome_of(run.folder.path())).transpose()?;
        Ok(Answer::Diagnosed(Diagnosed { diagnosis, shrunk, second_cause }.into()))
    }

    pub(super) fn retest(
        &mut self,
        target: &RetestTarget,
        others: &[Finding],
        time: Duration,
    ) -> io::Result<Answer> {
        let (subject, run) = match target {
            RetestTarget::Regression(directory) => {
                (Subject::load(&RunDirectory::open(directory), self.registry)?, None)
            }
            RetestTarget::Open(open) => {
                let cell = self.cells.get(open.cell)?;
                (
                    Subject::in_test(&open.finding, &cell.template.test)?,
                    open.run.as_ref().map(RunDirectory::open),
                )
            }
        };
        let resources = &self.resources(time)?;
        let retest = Retest {
            subject: &subject,
            run_of_finding: run.as_ref(),
            excused: &self.known,
            attempts_max: None,
            failures_max: 1,
            moments: Moments::Any,
            resources,
            registry: self.registry,
        };
        let retested = retest.run_beside(others, &mut |_| {})?;
        let outcome = match &retested.run {
            Some(run) => self.outcome_of(run)?,
            None => without_run(&retested, &subject.case.test),
        };
        Ok(Answer::Retested(retested.into(), outcome.into()))
    }

    fn resources(&self, time: Duration) -> io::Result<Resources> {
        Ok(Resources { store: self.store.clone(), cpus: 1, time, interrupted: interrupt::shared_flag()? })
    }

    /// The outcome of a failing `run` that no seed of a cell gives.
    fn outcome_of(&self, run: &Path) -> io::Result<Outcome> {
        let mut outcome = Outcome::of(&Results::read(&RunDirectory::open(run).results())?, None);
        for failure in outcome.failures_mut() {
            failure.record = Some(run.to_owned());
            failure.is_of_branch = true;
            excuse::apply(&self.known, failure);
        }
        Ok(outcome)
    }

    /// When the failure of `run` became inevitable, if that is found within `budget`. Its page then shows that too.
    fn explain(&self, run: &StoredRun, case: &Case, budget: Duration) -> io::Result<Option<String>> {
        let Some(failure) = &Failure::of(&run.results) else { return Ok(None) };
        let scratch = Scratch::create(self.store.root(), "explain")?;
        let question = Question { run, case, failure, scratch: &scratch.store, jobs: 1, budget };
        let causality = match question.answer(|_, _| {}) {
            Ok(causality) => causality,
            Err(error) => return Ok(Some(format!("unknown: {error}"))),
        };
        let Some(jump) = causality.jump else { return Ok(None) };
        trials::explain::keep(&causality, &run.folder)?;
        Ok(Some(jump.when()))
    }
}

/// The faults of a `run` of `test` before its failure, with the file operations at which they struck.
pub(super) fn faults_of(run: &Path, test: &Test) -> Option<Needs> {
    let run = RunDirectory::open(run);
    let results = Results::read(&run.results()).ok()?;
    let schedule =
        test.parse_schedule("schedule.toml", &fs_err::read_to_string(run.schedule()).ok()?).ok()?;
    Some(Needs::of_run(
        &results,
        schedule.episodes(),
        &test.roster().layout.roles,
        Failure::of(&results)?.shown_in(&results),
    ))
}

fn without_run(retested: &Retested, test: &Test) -> Outcome {
    let is_unknown = retested.verdict == RetestVerdict::Unknown;
    let results = Results {
        system: test.system.to_string(),
        seed: test.seed,
        verdict: if is_unknown { VerdictKind::Unknown } else { VerdictKind::Valid },
        cause: is_unknown.then_some(Cause::Vacuous),
        reason: retested.reason.clone(),
        ..Results::default()
    };
    Outcome::of(&results, None)
}
