//! The one rule that says whether a failure is gone. `retest`, regressions, open findings, `--base` and `replay` all use it.
//!
//! 1. The recorded case runs as it is.
//! 2. If no rate is known, a few variations run, and then the rate is measured on the recorded build.
//! 3. Variations run until one fails, or until as many have passed as the rate calls for.

use std::io;
use std::time::Duration;

use record::aggregate::identity::{Identity, IdentitySet};
use record::aggregate::outcome::Outcome;
use record::aggregate::symptoms::Symptoms;
use record::counted;
use record::finding::{FaultClass, Finding, Need, Rate, RetestVerdict, Retested};
use record::results::{Cause, Results, VerdictKind};
use record::store::RunDirectory;
use worlds::host::machine_time;

use super::diagnosis::{Request, diagnose, failure_with, until_failure};
use super::experiments::{Attempt, Experiments, Resources, Sample};

use super::diagnosis::necessity::with_milder_faults;
use super::subject::{Origin, Subject};
use super::variations::{Moments, template_of};
use crate::judge::analyzed_run::rewrite_page;
use crate::shrink::exact_schedule;
use crate::{Case, Registry, Test};

/// How long a retest may take, unless a budget says otherwise.
pub const RETEST_TIME: Duration = Duration::from_mins(10);

/// So many variations run before time is spent on the recorded build. Most bugs that are still there show among them.
const EARLY_ATTEMPTS: u64 = 6;

/// The number of attempts if no rate can be measured.
const ATTEMPTS_WITHOUT_RATE: u64 = 30;

/// If the time runs out, so many of them must still have passed.
const ATTEMPTS_WITHOUT_RATE_MIN: u64 = 10;

/// The share of the time that a measurement on the recorded build may take.
const MEASUREMENT_SHARE: f64 = 0.5;

/// A rate with fewer failures than this is measured again, because its uncertainty costs more attempts than a measurement.
const MEASURED_FAILURES_MIN: u64 = 3;

const INTERRUPTED: &str = "the retest was interrupted";

#[derive(Debug, Clone, Copy)]
pub struct Retest<'a> {
    pub subject: &'a Subject,
    /// For a finding: a run of the build with the bug.
    pub run_of_finding: Option<&'a RunDirectory>,
    /// Other failures that do not change the verdict.
    pub excused: &'a IdentitySet,
    /// The retest ends after so many variations, even if it needs more.
    pub attempts_max: Option<u64>,
    /// It ends after so many failures. More than one give a rate that can be compared.
    pub failures_max: u64,
    pub moments: Moments,
    pub resources: &'a Resources,
    pub registry: &'a Registry,
}

/// What is run, and what it has shown before.
struct Plan {
    exact: Case,
    template: Case,
    /// `None` for a case without results.
    symptom: Option<Identity>,
    standard: Standard,
    /// The strongest class of faults that the finding is known to need, unless that only delays something.
    need: Option<FaultClass>,
}

/// What passing attempts are worth.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Standard {
    /// The recorded run did not fail, so it is an ordinary test.
    OneRun,
    /// A recorded case, of whose bug no build is left.
    NoFailingBuild,
    Rate(Rate),
}

impl Retest<'_> {
    /// `watch` is told the rate so far, and the number of attempts that are needed.
    pub fn run(self, mut watch: impl FnMut(Rate, u64)) -> io::Result<Retested> {
        let mut plan = self.plan()?;
        let mut experiments = Experiments::new(&plan.exact, plan.symptom.clone(), self.resources)?;
        experiments.excused = self.excused.clone();
        experiments.moments = self.moments;
        // However short the time is, the recorded case runs to its end.
        let until = std::mem::replace(&mut experiments.until, Duration::MAX);
        let first = experiments.run(plan.exact.clone())?;
        experiments.until = until;
        let Some(first) = first else {
            return Ok(plan.result(RetestVerdict::Unknown, &Sample::default(), Some(INTERRUPTED.to_owned())));
        };
        let has_not_started = Outcome::of(&first.results, None).has_not_started();
        if first.results.cause == Some(Cause::Harness) {
            return Err(io::Error::other(first.results.reason.unwrap_or_default()));
        }
        if (experiments.has_failed(&first) && self.failures_max <= 1)
            || has_not_started
            || plan.standard == Standard::OneRun
        {
            return plan.conclude(&only(first, &experiments), Duration::ZERO, &mut experiments);
        }
        if plan.before().failed < MEASURED_FAILURES_MIN
            && let Some(recorded) = self.recorded_build()
        {
            let sample = experiments.sample(&plan.template, until_failure(EARLY_ATTEMPTS))?;
            if sample.failing.is_some() {
                return plan.conclude(&sample, Duration::ZERO, &mut experiments);
            }
            self.measure(recorded, &mut plan, &mut experiments)?;
        }
        let needed = plan.attempts_needed().min(self.attempts_max.unwrap_or(u64::MAX));
        let began = machine_time();
        let mut sample = experiments.sample(&plan.template, |sample| {
            watch(sample.rate, needed);
            let has_other_failure =
                !sample.others.is_empty() && needed <= sample.rate.attempts + sample.missed;
            let has_failed = sample.failing.is_some() && self.failures_max <= sample.rate.failed.max(1);
            has_failed || needed <= sample.rate.attempts || has_other_failure
        })?;
        if experiments.has_failed(&first) {
            sample.failing.get_or_insert(first);
        } else if let Some(other) = experiments.other_failure(&first) {
            sample.others.entry(other).or_insert(first);
        } else if plan.standard == Standard::NoFailingBuild
            && sample.rate.attempts == 0
            && is_complete(&first.results)
        {
            sample.rate.count_pass();
        }
        plan.conclude(&sample, machine_time().saturating_sub(began), &mut experiments)
    }

    fn plan(self) -> io::Result<Plan> {
        let case = &self.subject.case;
        let with = |schedule| Case { test: case.test.clone(), schedule };
        let run = match &self.subject.origin {
            Origin::Run(run) => run,
            Origin::Finding(finding) => {
                let exact = finding.exact_schedule.as_ref().unwrap_or(&finding.schedule);
                return Ok(Plan {
                    exact: with(case.test.parse_schedule(&finding.name, exact).map_err(io::Error::other)?),
                    template: Case { test: Test { shrunk: true, ..case.test.clone() }, ..case.clone() },
                    symptom: Some(finding.symptom.clone()),
                    standard: Standard::Rate(finding.rate),
                    need: finding
                        .needs
                        .iter()
                        .filter(|need| need.confirmed)
                        .map(Need::class)
                        .filter(|class| FaultClass::Stall < *class)
                        .max(),
                });
            }
        };
        let mut plan = Plan {
            exact: with(exact_schedule(case, run)?),
            template: case.clone(),
            symptom: None,
            standard: Standard::NoFailingBuild,
            need: None,
        };
        // The results of very old runs cannot be read.
        let Ok(results) = Results::read(&run.results()) else { return Ok(plan) };
        plan.symptom = first_symptom(&results);
        match &plan.symptom {
            Some(symptom) => plan.template = template_of(case, &results, &failure_with(symptom, &results)?),
            None => plan.standard = Standard::OneRun,
        }
        Ok(plan)
    }

    /// A run whose copy of the system, or whose flaw, is not the one under test.
    fn recorded_build(&self) -> Option<&RunDirectory> {
        let run = match &self.subject.origin {
            Origin::Run(run) => run,
            Origin::Finding(_) => self.run_of_finding?,
        };
        let recorded = Case::load(run, self.registry).ok()?.test;
        let current = &self.subject.case.test;
        (recorded.system.build() != current.system.build() || recorded.flaw != current.flaw).then_some(run)
    }

    /// Gives the `plan` the smallest case and the rate of the `recorded` build, if that still fails.
    fn measure(
        self,
        recorded: &RunDirectory,
        plan: &mut Plan,
        experiments: &mut Experiments<'_>,
    ) -> io::Result<()> {
        let case = Case::load(recorded, self.registry)?;
        let exact = Case { schedule: exact_schedule(&case, recorded)?, ..case.clone() };
        let mut failing = experiments.run(exact)?.filter(|run| experiments.has_failed(run));
        if failing.is_none() {
            failing = experiments.sample(&case, until_failure(EARLY_ATTEMPTS))?.failing;
        }
        let Some(failing) = failing else { return Ok(()) };
        let Some(symptom) = plan.symptom.clone().or_else(|| first_symptom(&failing.results)) else {
            return Ok(());
        };
        let time = experiments.time_left().mul_f64(MEASUREMENT_SHARE);
        let resources =
            Resources { store: experiments.scratch.store.clone(), time, ..self.resources.clone() };
        let run = failing.directory.as_ref().unwrap_or(recorded);
        let request =
            Request { run, symptom: &symptom, others: &[], workload: None, seeks_second_cause: false };
        let finding: Finding = diagnose(request, &resources, self.registry)?.diagnosis.finding;
        let current = &self.subject.case.test;
        let Case { test, schedule } = Subject::in_test(&finding, current)?.case;
        plan.template = Case { test: Test { flaw: current.flaw.clone(), shrunk: true, ..test }, schedule };
        plan.standard = Standard::Rate(finding.rate);
        Ok(())
    }
}

impl Plan {
    fn before(&self) -> Rate {
        match self.standard {
            Standard::Rate(rate) => rate,
            Standard::OneRun | Standard::NoFailingBuild => Rate::default(),
        }
    }

    fn attempts_needed(&self) -> u64 {
        self.before().attempts_needed().unwrap_or(ATTEMPTS_WITHOUT_RATE)
    }

    /// The verdict after a `sample` that `took` so long.
    fn conclude(
        &self,
        sample: &Sample,
        took: Duration,
        experiments: &mut Experiments<'_>,
    ) -> io::Result<Retested> {
        let failing = sample.failing.iter().map(|run| (RetestVerdict::StillFails, run));
        if let Some((verdict, attempt)) =
            failing.chain(sample.others.values().map(|run| (RetestVerdict::OtherFailure, run))).next()
        {
            let verdict = if self.has_other_cause(attempt, experiments)? {
                RetestVerdict::OtherFailure
            } else {
                verdict
            };
            let run = experiments.keep(attempt)?;
            rewrite_page(&run.folder)?;
            let reason = Outcome::of(&run.results, None).failure.map(|failure| failure.reason);
            return Ok(Retested {
                run: Some(run.folder.path().to_owned()),
                ..self.result(verdict, sample, reason)
            });
        }
        let made = sample.rate.attempts;
        let needed = self.attempts_needed();

        // A case that is not known to have failed, and cannot be varied, is an ordinary test.
        let is_ordinary_test =
            self.standard == Standard::OneRun || (self.symptom.is_none() && sample.has_given_up());
        let passes_min = if is_ordinary_test { 1 } else { ATTEMPTS_WITHOUT_RATE_MIN };
        let reason = match (self.standard, &sample.last_miss) {
            _ if experiments.is_interrupted() => INTERRUPTED.to_owned(),
            (Standard::OneRun | Standard::NoFailingBuild, _) if passes_min <= made => {
                return Ok(self.result(RetestVerdict::Passed, sample, None));
            }
            (Standard::Rate(Rate { failed: 1.., .. }), _) if needed <= made => {
                return Ok(self.result(RetestVerdict::Fixed, sample, None));
            }
            (_, Some(miss)) if made == 0 || sample.has_given_up() => {
                format!(
                    "{} did not reach the situation; in the last one, {miss}",
                    counted(sample.missed, "attempt")
                )
            }
            (Standard::Rate(Rate { failed: 0, .. }), _) => {
                "no variation has failed on the build with the bug, so passing ones prove nothing".to_owned()
            }
            _ if made == 0 => format!("{needed} attempts must pass, and none has ended in time"),
            _ => format!(
                "{needed} attempts must pass, which would take about {:.0} s",
                (took.as_secs_f64() * needed as f64 / made as f64).ceil()
            ),
        };
        Ok(self.result(RetestVerdict::Unknown, sample, Some(reason)))
    }

    /// Whether a failing `attempt` also fails without what the finding needs.
    fn has_other_cause(&self, attempt: &Attempt, experiments: &mut Experiments<'_>) -> io::Result<bool> {
        let Some(milder) = self.need.and_then(|class| with_milder_faults(&attempt.case, class)) else {
            return Ok(false);
        };
        Ok(experiments.run(milder)?.is_some_and(|run| experiments.has_failed(&run)))
    }

    fn result(&self, verdict: RetestVerdict, sample: &Sample, reason: Option<String>) -> Retested {
        let mut now = sample.rate;
        // The failing attempt may have been one that counts only if it fails.
        if sample.failing.is_some() && now.failed == 0 {
            now.count_failure();
        }
        Retested { verdict, before: self.before(), now, missed: sample.missed, reason, run: None }
    }
}

/// The failure of a run that is nearest to its cause.
pub fn first_symptom(results: &Results) -> Option<Identity> {
    if results.verdict != VerdictKind::Invalid {
        return None;
    }
    let first = Symptoms::of(results).iter().next().map(|symptom| symptom.identity.clone());
    first.or_else(|| Some(Outcome::of(results, None).failure?.signature.into()))
}

/// Whether a run is valid, and has had all stalls of its case.
fn is_complete(results: &Results) -> bool {
    results.verdict == VerdictKind::Valid
        && !results.faults.iter().any(|fault| fault.is_stall() && fault.skipped.is_some())
}

/// The sample of a single `attempt`.
fn only(attempt: Attempt, experiments: &Experiments<'_>) -> Sample {
    let mut sample = Sample::default();
    if experiments.has_failed(&attempt) {
        sample.failing = Some(attempt);
    } else if attempt.results.verdict == VerdictKind::Valid {
        sample.rate.count_pass();
    } else {
        sample.missed = 1;
        sample.last_miss = attempt.results.reason;
    }
    sample
}
