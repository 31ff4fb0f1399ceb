//! The one rule that says whether a failure is gone. `retest`, regressions, open findings, `--base` and `replay`
//! all use it.
//!
//! 1. The recorded case runs as it is.
//! 2. If the failure is rare, or its rate is not known, a few variations run. `retest` and `replay` then compare the builds [`at_fork`].
//! 3. If no rate is known, it is measured on the [`old_build`].
//! 4. Variations run until one fails, or until as many have passed as the rate calls for.
//! 5. The [probes](super::probes) run, in case the fix has only moved a window or raised a limit.

mod at_fork;
mod old_build;
mod progress;
mod renamed_files;

use std::io;
use std::time::Duration;

use processes::host::machine_time;
use record::aggregate::identity::{Identity, IdentitySet};
use record::aggregate::outcome::Outcome;
use record::aggregate::symptoms::Symptoms;
use record::counted;
use record::finding::{
    AtFork, Description, Diagnosis, FaultClass, Finding, Need, Rate, Relation, RetestVerdict, Retested,
};
use record::results::{Cause, Results, VerdictKind};
use record::store::{RunDirectory, files};

pub use self::at_fork::Reruns;
use self::at_fork::{Compared, RERUNS_SHARE, is_common};
use self::old_build::{Measurement, template_in};
use self::progress::Watch;
pub use self::progress::{Progress, Stage};
use self::renamed_files::RenamedFiles;
use engine::Case;
use engine::judge::analyzed_run::rewrite_page;

use super::diagnosis::necessity::without_need;
use super::diagnosis::{Effort, Request, describe_attempt, diagnose, failure_with};
use super::experiments::{Attempt, Experiments, Resources};
use super::file::{localize, stored_test, template_of_finding};
use super::probes::{Moments, change_of, probes_of};
use super::promise::Promise;
use super::sample::{Sample, Seen};
use super::statistics::{RELIABLE_FAILURES, Tally, find_failure, test_fix};
use super::subject::{Origin, Subject};
use super::variations::template_of;
use crate::Registry;
use crate::shrink::exact_schedule;

/// How long a retest may take, unless a budget says otherwise.
pub const RETEST_TIME: Duration = Duration::from_mins(10);

/// Most bugs that are still there show in the first 6 variations, before time is spent on the recorded build.
const EARLY_ATTEMPTS: u64 = 6;

/// If no rate can be measured, 30 attempts are made. If the time runs out, 10 must have passed.
const ATTEMPTS_WITHOUT_RATE: u64 = 30;
const ATTEMPTS_WITHOUT_RATE_MIN: u64 = 10;

/// The share of the remaining time for the diagnosis of a failing probe.
const PROBE_DIAGNOSIS_SHARE: f64 = 0.25;

const INTERRUPTED: &str = "the retest was interrupted";

#[derive(Debug, Clone, Copy)]
pub struct Retest<'a> {
    pub subject: &'a Subject,
    /// For a finding: a run of the build with the bug.
    pub run_of_finding: Option<&'a RunDirectory>,
    /// Other failures that do not change the verdict.
    pub excused: &'a IdentitySet,
    /// The most variations, even if the rate calls for more.
    pub attempts_max: Option<u64>,
    /// The most failures. More than one give a rate that can be compared.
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
    /// The strongest confirmed need of the finding, unless that only delays something.
    need: Option<Need>,
    /// What the case demanded when it failed.
    promise: Promise,
    /// `None` unless the rate was measured during this retest.
    measurement: Option<Measurement>,
    /// `None` unless reruns of the new build have passed or failed.
    fork: Option<AtFork>,
    renamed: RenamedFiles,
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

/// What the attempts of a retest have shown.
#[derive(Default)]
struct Observed {
    tally: Tally,
    seen: Seen,
    /// How long the variations took.
    took: Duration,
    probes: Probed,
}

#[derive(Default)]
enum Probed {
    #[default]
    NoFailure,
    /// With the change of the probe that has failed.
    Failed(String),
    /// A sentence about a failure that is not the one under test.
    OtherFailure(String),
    OutOfTime,
}

impl Retest<'_> {
    /// [`Self::run_beside`] no other finding. `watch` is told the rate so far, and the attempts that are needed.
    pub fn run(self, mut watch: impl FnMut(Rate, u64)) -> io::Result<Retested> {
        self.run_beside(&[], &mut |progress| {
            if let Stage::Attempts { rate, needed, .. } = progress.stage {
                watch(rate, needed);
            }
        })
    }

    /// A failure that one of the `others` may account for does not change the verdict.
    pub fn run_beside(self, others: &[Finding], watch: &mut dyn FnMut(Progress)) -> io::Result<Retested> {
        self.run_with(Reruns::Skipped, others, watch)
    }

    /// The same for a user who waits, and whom `reruns` can give an early sign.
    pub fn run_with(
        self,
        reruns: Reruns,
        others: &[Finding],
        watch: &mut dyn FnMut(Progress),
    ) -> io::Result<Retested> {
        let mut plan = self.plan()?;
        let experiments = &mut Experiments::new(&plan.exact, plan.symptom.clone(), self.resources)?;
        experiments.excused = self.excused.clone();
        experiments.findings =
            others.iter().filter(|other| self.subject.has_system_of(other)).cloned().collect();
        let watch = &mut Watch::new(watch, experiments.until);
        let observed = self.observe(reruns, &mut plan, experiments, watch)?;
        plan.conclude(&observed, experiments)
    }

    fn plan(self) -> io::Result<Plan> {
        let case = &self.subject.case;
        let run = match &self.subject.origin {
            Origin::Run(run) => run,
            Origin::Finding(finding) => return Plan::of_finding(finding, case),
        };
        let mut plan = Plan {
            exact: Case { test: case.test.clone(), schedule: exact_schedule(case, run)? },
            template: case.clone(),
            symptom: None,
            standard: Standard::NoFailingBuild,
            need: None,
            promise: Promise::of_test(&Case::load(run, self.registry)?.test),
            measurement: None,
            fork: None,
            renamed: RenamedFiles::default(),
        };
        let Some(results) = files::optional(Results::read(&run.results()))? else { return Ok(plan) };
        plan.symptom = first_symptom(&results);
        match &plan.symptom {
            Some(symptom) => plan.template = template_of(case, &results, &failure_with(symptom, &results)?),
            None => plan.standard = Standard::OneRun,
        }
        Ok(plan)
    }

    fn observe(
        self,
        reruns: Reruns,
        plan: &mut Plan,
        experiments: &mut Experiments<'_>,
        watch: &mut Watch<'_>,
    ) -> io::Result<Observed> {
        watch.report(Stage::RecordedCase);
        // However short the time is, the recorded case runs to its end.
        let until = std::mem::replace(&mut experiments.until, Duration::MAX);
        let first = experiments.run(plan.exact.clone())?;
        experiments.until = until;
        let Some(first) = first else { return Ok(Observed::default()) };
        if first.results.cause == Some(Cause::Harness) {
            return Err(io::Error::other(first.results.reason.unwrap_or_default()));
        }
        if (experiments.has_failed(&first) && self.failures_max <= 1)
            || Outcome::of(&first.results, None).has_not_started()
            || plan.standard == Standard::OneRun
        {
            let mut observed = Observed::default();
            observed.tally.add(observed.seen.add(first, None, experiments));
            return Ok(observed);
        }
        self.follow_renamed_files(plan, experiments, watch)?;
        let mut early = Observed::default();
        // The uncertainty of a rate with few failures costs more attempts than another measurement.
        let is_uncertain = plan.before().failed < RELIABLE_FAILURES;
        let may_use_fork = reruns == Reruns::Wanted && !is_common(plan.before());
        if let Some(recorded) = (is_uncertain || may_use_fork).then(|| self.recorded_build()).flatten() {
            early = early_attempts(&plan.template, experiments, watch)?;
            // After another failure, no rate can make the verdict a pass. Only a bisection needs to know more.
            let has_other_failure = !early.seen.others.is_empty() && self.moments == Moments::Any;
            if early.seen.failing.is_some() || has_other_failure {
                return Ok(early);
            }
            if may_use_fork {
                let compared = experiments.within(RERUNS_SHARE, |experiments| {
                    self.compare_at_fork(recorded, plan, experiments, watch)
                });
                match compared? {
                    Compared::Passed(fork) => {
                        watch.report(Stage::Note(format!("the run {fork}")));
                        plan.fork = Some(fork);
                    }
                    Compared::Failed(fork, seen) => {
                        plan.fork = Some(fork);
                        return Ok(Observed { seen: *seen, ..early });
                    }
                    Compared::Inconclusive(reason) => watch.report(Stage::Note(reason)),
                    Compared::Skipped => {}
                }
            }
            if is_uncertain {
                let template = plan.template.clone();
                plan.adopt(self.measure(recorded, experiments, watch)?)?;
                if plan.template != template {
                    early = Observed::default();
                }
            }
        }
        let Observed { mut tally, mut seen, took, .. } =
            self.attempts_after(early, plan, experiments, watch)?;
        let is_only_attempt = plan.standard == Standard::NoFailingBuild && tally.rate.attempts == 0;
        if is_only_attempt && is_complete(&first.results) {
            tally.rate.count_pass();
        } else if first.results.verdict == VerdictKind::Invalid {
            seen.add(first, None, experiments);
        }
        let has_passed =
            seen.failing.is_none() && seen.others.is_empty() && tally.rate.attempts >= plan.attempts_needed();
        let mut probes = Probed::NoFailure;
        if has_passed
            && self.moments == Moments::Any
            && matches!(plan.standard, Standard::Rate(Rate { failed: 1.., .. }))
        {
            probes = self.probe(&plan.template, &mut seen, experiments, watch)?;
        }
        Ok(Observed { tally, seen, took, probes })
    }

    /// Adds as many variations to the `early` ones as the rate calls for.
    fn attempts_after(
        self,
        early: Observed,
        plan: &Plan,
        experiments: &mut Experiments<'_>,
        watch: &mut Watch<'_>,
    ) -> io::Result<Observed> {
        let needed = plan.attempts_needed().min(self.attempts_max.unwrap_or(u64::MAX));
        let began = machine_time().saturating_sub(early.took);
        let mut sample = Sample::continuing(early.tally, early.seen, &plan.template, experiments);
        let tally = test_fix(early.tally, &mut sample, needed, self.failures_max, &mut |rate| {
            watch.report(Stage::Attempts { rate, needed, took: machine_time().saturating_sub(began) });
        })?;
        let took = machine_time().saturating_sub(began);
        Ok(Observed { tally, seen: sample.end(), took, ..Observed::default() })
    }

    /// Runs the probes of `template`. A probe that shows the failure is added to what was `seen`.
    fn probe(
        self,
        template: &Case,
        seen: &mut Seen,
        experiments: &mut Experiments<'_>,
        watch: &mut Watch<'_>,
    ) -> io::Result<Probed> {
        let Some(symptom) = experiments.symptom.clone() else { return Ok(Probed::NoFailure) };
        let probes = probes_of(&experiments.stopping_at_symptom(template));
        let mut cases = probes.iter().map(|probe| probe.case.clone());
        let mut doubtful = Vec::new();
        let mut ended = 0;
        let mut other_failure = None;
        if !probes.is_empty() {
            watch.report(Stage::Probes { ended, count: probes.len() });
        }
        while let Some(attempt) = experiments.next_ended(&mut cases)? {
            ended += 1;
            watch.report(Stage::Probes { ended, count: probes.len() });
            if !experiments.has_failed(&attempt) {
                if let Some(other) = experiments.other_failure(&attempt) {
                    other_failure.get_or_insert((attempt.case.test.seed, other));
                }
                continue;
            }
            if !experiments.has_finding_for(&symptom, &attempt) {
                seen.failing = Some(attempt);
                break;
            }
            doubtful.push(attempt);
        }
        experiments.jobs.cancel_all();
        for attempt in doubtful {
            if seen.failing.is_none() && !self.shows_other_finding(&attempt, &symptom, experiments)? {
                seen.failing = Some(attempt);
            }
        }
        Ok(match (&seen.failing, other_failure) {
            (Some(attempt), _) => Probed::Failed(change_of(&probes, attempt.case.test.seed)),
            _ if ended < probes.len() || experiments.time_left().is_zero() => Probed::OutOfTime,
            (None, Some((seed, other))) => Probed::OtherFailure(format!(
                "a case with {} has shown another failure, {}; search again",
                change_of(&probes, seed),
                other.failure()
            )),
            (None, None) => Probed::NoFailure,
        })
    }

    /// Whether a diagnosis leaves it possible that a failing `probe` has only hit the bug of another finding.
    fn shows_other_finding(
        self,
        probe: &Attempt,
        symptom: &Identity,
        experiments: &Experiments<'_>,
    ) -> io::Result<bool> {
        let Some(run) = &probe.directory else { return Ok(true) };
        let others = &experiments.findings;
        let request = Request { run, symptom, others, workload: None, seeks_second_cause: false };
        let resources = experiments.part_of_resources(PROBE_DIAGNOSIS_SHARE);
        let finding =
            diagnose(request, Effort::Complete, &resources, self.registry, &|_| {})?.diagnosis.finding;
        // The build under test may have another manifest than the findings.
        let diagnosed = Description::from(&finding).of_any_manifest();
        Ok(others.iter().any(|other| Relation::between(other, diagnosed).may_be_same()))
    }
}

impl Plan {
    fn of_finding(finding: &Finding, case: &Case) -> io::Result<Self> {
        let exact = finding.exact_schedule.as_ref().unwrap_or(&finding.schedule);
        let strong_needs =
            finding.needs.iter().filter(|need| need.confirmed && need.class() > FaultClass::Stall);
        Ok(Self {
            exact: Case::parse(case.test.clone(), &finding.name, exact).map_err(io::Error::other)?,
            template: template_of_finding(finding, case),
            symptom: Some(finding.symptom.clone()),
            standard: Standard::Rate(finding.rate),
            need: strong_needs.max_by_key(|need| need.class()).cloned(),
            promise: Promise::of_test(&stored_test(finding)?),
            measurement: None,
            fork: None,
            renamed: RenamedFiles::default(),
        })
    }

    /// Takes the smallest case and the rate of the build with the bug, if that build still fails.
    fn adopt(&mut self, measurement: Measurement) -> io::Result<()> {
        if let Some(finding) = &measurement.finding {
            self.template = self.renamed.apply_to(&template_in(finding, &self.exact.test)?);
            self.standard = Standard::Rate(finding.rate);
        }
        self.measurement = Some(measurement);
        Ok(())
    }

    fn before(&self) -> Rate {
        match self.standard {
            Standard::Rate(rate) => rate,
            Standard::OneRun | Standard::NoFailingBuild => Rate::default(),
        }
    }

    fn attempts_needed(&self) -> u64 {
        self.before().attempts_needed().unwrap_or(ATTEMPTS_WITHOUT_RATE)
    }

    fn conclude(&self, observed: &Observed, experiments: &mut Experiments<'_>) -> io::Result<Retested> {
        let Observed { tally, seen, probes, .. } = observed;
        let mut retested = Retested {
            verdict: RetestVerdict::Unknown,
            before: self.before(),
            now: tally.rate,
            missed: tally.uncounted(),
            reason: Promise::of_test(&self.exact.test).change_since(self.promise),
            run: None,
            measured: self
                .measurement
                .as_ref()
                .and_then(|measurement| measurement.finding.clone())
                .map(Box::new),
            other_failure: None,
            fork: self.fork.clone(),
            has_renamed_file: !self.renamed.is_empty(),
        };
        if let Probed::OtherFailure(sentence) = probes {
            retested.reason = Some(sentence.clone());
        }
        let Some(attempt) = seen.failing.as_ref().or(seen.others.values().next()) else {
            match self.why_unknown(observed, experiments) {
                Some(reason) => retested.reason = Some(reason),
                None if matches!(self.standard, Standard::Rate(_)) => retested.verdict = RetestVerdict::Fixed,
                None => retested.verdict = RetestVerdict::Passed,
            }
            return Ok(retested);
        };
        // The recorded case and the probes count only if they fail.
        if seen.failing.is_some() && retested.now.failed == 0 {
            retested.now.count_failure();
        }
        let is_same_bug = seen.failing.is_some() && !self.fails_without_need(attempt, experiments)?;
        retested.verdict = if is_same_bug { RetestVerdict::StillFails } else { RetestVerdict::OtherFailure };
        let run = experiments.keep(attempt)?;
        rewrite_page(&run.folder)?;
        retested.reason = Outcome::of(&run.results, None).failure.map(|failure| match probes {
            Probed::Failed(change) => format!("with {change}: {}", failure.reason),
            Probed::NoFailure | Probed::OtherFailure(_) | Probed::OutOfTime => failure.reason,
        });
        retested.run = Some(run.folder.path().to_owned());
        if !is_same_bug {
            let stored =
                Attempt { case: attempt.case.clone(), results: run.results, directory: Some(run.folder) };
            retested.other_failure =
                self.describe_other_failure(&stored, experiments.resources)?.map(Box::new);
        }
        Ok(retested)
    }

    fn describe_other_failure(&self, run: &Attempt, resources: &Resources) -> io::Result<Option<Diagnosis>> {
        let is_new = |identity: &Identity| self.symptom.as_ref().is_none_or(|own| !own.matches(identity));
        let new = Symptoms::of(&run.results).iter().map(|symptom| symptom.identity.clone()).find(is_new);
        let Some(symptom) = new.or_else(|| first_symptom(&run.results)) else { return Ok(None) };
        let mut diagnosis = describe_attempt(run, &symptom, None, resources)?;
        localize(&mut diagnosis.finding);
        Ok(Some(diagnosis))
    }

    /// Why attempts without any failure do not show that the bug is gone. `None` if they do.
    fn why_unknown(&self, observed: &Observed, experiments: &Experiments<'_>) -> Option<String> {
        let Observed { tally, seen, took, probes } = observed;
        let made = tally.rate.attempts;
        let needed = self.attempts_needed();
        // A case that is not known to have failed, and cannot be varied, is an ordinary test.
        let is_ordinary_test =
            self.standard == Standard::OneRun || (self.symptom.is_none() && tally.has_given_up());
        let is_out_of_time = experiments.time_left().is_zero();
        let passes_min = if is_ordinary_test { 1 } else { ATTEMPTS_WITHOUT_RATE_MIN };
        Some(match (self.standard, &seen.last_miss) {
            _ if experiments.is_interrupted() => INTERRUPTED.to_owned(),
            _ if matches!(probes, Probed::OutOfTime) => {
                "the attempts have passed, but the time ran out during the longer cases that follow them"
                    .to_owned()
            }
            (Standard::OneRun | Standard::NoFailingBuild, _) if made >= passes_min => return None,
            (Standard::Rate(Rate { failed: 1.., .. }), _) if made >= needed => return None,
            (_, Some(miss)) if tally.has_given_up() || (made == 0 && !is_out_of_time) => {
                let missed = counted(tally.uncounted(), "attempt");
                format!("{missed} did not reach the situation; in the last one, {miss}")
            }
            (Standard::Rate(rate @ Rate { failed: 0, .. }), _) => self.why_without_rate(rate),
            (_, Some(miss)) if made == 0 => {
                format!("the time ran out before any attempt reached the situation; in the last one, {miss}")
            }
            _ if made == 0 => {
                format!("the time ran out: {needed} attempts must pass, and none has ended in time")
            }
            _ => format!(
                "{}{needed} attempts must pass, which would take about {:.0} s",
                if is_out_of_time { "the time ran out: " } else { "" },
                (took.as_secs_f64() * needed as f64 / made as f64).ceil()
            ),
        })
    }

    /// Why passing attempts prove nothing, after this `rate` without any failure.
    fn why_without_rate(&self, rate: Rate) -> String {
        match &self.measurement {
            Some(Measurement { is_out_of_time: true, .. }) => format!(
                "the time ran out after {} on the build with the bug, so its rate is not known; give more with --budget",
                counted(rate.attempts, "attempt")
            ),
            None if rate.attempts == 0 => {
                "the search had no time to measure a rate, and its build is not at hand; search again"
                    .to_owned()
            }
            Some(_) | None => {
                "no variation has failed on the build with the bug, so passing ones prove nothing".to_owned()
            }
        }
    }

    /// Whether a failing `attempt` also fails without what the finding needs.
    fn fails_without_need(&self, attempt: &Attempt, experiments: &mut Experiments<'_>) -> io::Result<bool> {
        let Some(milder) = self.need.as_ref().and_then(|need| without_need(&attempt.case, need)) else {
            return Ok(false);
        };
        Ok(experiments.reproduce(milder)?.is_some())
    }
}

/// The first variations on the build under test.
fn early_attempts(
    template: &Case,
    experiments: &mut Experiments<'_>,
    watch: &mut Watch<'_>,
) -> io::Result<Observed> {
    let began = machine_time();
    let mut sample = Sample::of(template, experiments);
    let tally = find_failure(&mut sample, EARLY_ATTEMPTS, &mut |rate| {
        watch.report(Stage::EarlyAttempts { passed: rate.attempts })
    })?;
    Ok(Observed {
        tally,
        seen: sample.end(),
        took: machine_time().saturating_sub(began),
        ..Observed::default()
    })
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
