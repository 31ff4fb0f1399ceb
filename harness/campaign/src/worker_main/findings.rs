//! The jobs that are about findings: diagnoses and retests.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Duration;

use engine::judge::analyzed_run::rewrite_page;
use engine::{Case, Test};
use processes::interrupt;
use processes::pool::send;
use record::aggregate::failure::Failure;
use record::aggregate::outcome::Outcome;
use record::aggregate::shard::Shrunk;
use record::causality::Causality;
use record::counted;
use record::finding::{Finding, Needs, RetestVerdict, Retested};
use record::results::{Cause, Results, VerdictKind};
use record::store::RunDirectory;
use trials::finding::{self, Moments, Request, Resources, Retest, Subject};

use super::Worker;
use crate::excuse;
use crate::job::{Answer, DiagnoseOptions, Diagnosed, Reply, RetestTarget};

impl Worker<'_> {
    pub(super) fn diagnose(&self, options: &DiagnoseOptions) -> io::Result<Answer> {
        let DiagnoseOptions {
            bucket,
            run,
            symptom,
            workload,
            seeks_second_cause,
            cpus,
            nemeses,
            others,
            within_s,
            effort,
        } = options;
        let run = &RunDirectory::open(run);
        let request = Request {
            run,
            symptom,
            others,
            workload: workload.as_deref(),
            seeks_second_cause: *seeks_second_cause,
        };
        let finding::Diagnosed { diagnosis, smallest, second_cause } = finding::diagnose(
            request,
            *effort,
            &Resources { cpus: *cpus, ..self.resources(Duration::from_secs_f64(*within_s))? },
            self.registry,
            // If the campaign has ended, so will this process.
            &|news| drop(send(&mut io::stdout(), &Reply::News { bucket: *bucket, news })),
        )?;
        let mut shrunk = None;
        if let Some(smallest) = smallest {
            rewrite_page(run)?;
            let case = Case::load(&smallest.folder, self.registry)?;
            let families = BTreeSet::from_iter(smallest.results.injected().map(|fault| fault.family.clone()));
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
                decided: Causality::decided_in(&smallest.folder),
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
