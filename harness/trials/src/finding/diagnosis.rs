//! Turns a failing run into a finding.
//!
//! 1. If the faults of a finding with another symptom cause this failure too, the failure belongs to that finding.
//! 2. Otherwise the run is shrunk.
//! 3. [`moment`] finds the file operation at which a crash has to strike, if there is one.
//! 4. The rate of the variations is measured.
//! 5. [`necessity`] tries each class of faults with milder ones, often enough for that rate.
//! 6. [`file_systems`] tries a loss of data on ext4, XFS and btrfs.
//!
//! When the time is up, the finding has what is known by then.

mod file_systems;
mod moment;
pub(super) mod necessity;

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use engine::shrink::with_each_fault;
use record::aggregate::failure::Failure;
use record::aggregate::identity::Identity;
use record::aggregate::signature::Signature;
use record::aggregate::symptoms::Symptoms;
use record::finding::{
    Diagnosis, Evidence, FORMAT, FaultClass, Finding, Need, Needs, Rate, is_shown_in, is_wrong_answer,
};
use record::results::Results;
use record::store::RunDirectory;

use super::experiments::{Attempt, Experiments, Resources, Sample};
use super::file::{case_of, schedule_text, settings};
use super::variations::template_of;
use crate::judge::analyzed_run::rewrite_page;
use crate::shrink::{Attempts, End, Shrinker, exact_schedule};
use crate::workload::custom::CustomWorkload;
use crate::{Case, Registry, StoredRun, Test};

/// The most smaller cases that are tried.
const SHRINK_TRIES_MAX: u64 = 10_000;

/// The shares of the remaining time for the faults of other findings, for shrinking, and for measuring the rate.
const OTHER_FAULTS_SHARE: f64 = 0.25;
const SHRINK_SHARE: f64 = 0.45;
const RATE_SHARE: f64 = 0.6;

/// The faults of another finding get so many attempts.
const OTHER_FAULTS_ATTEMPTS: u64 = 10;

/// The measurement of a rate ends after so many failures or attempts.
const RATE_FAILURES: u64 = 10;
const RATE_ATTEMPTS_MAX: u64 = 1_000;

/// With fewer failures than this, the variations may not show the bug again, and the finding also keeps the exact schedule.
const RELIABLE_FAILURES_MIN: u64 = 3;

/// The run without the faults of its finding gets so many attempts.
const SECOND_CAUSE_ATTEMPTS: u64 = 5;

#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    pub run: &'a RunDirectory,
    /// One of the run's failures.
    pub symptom: &'a Identity,
    /// Other findings of the same system.
    pub others: &'a [Finding],
    /// The value of `--workload`, if it is known.
    pub workload: Option<&'a str>,
    /// Whether the run is also tried without what the finding needs.
    pub seeks_second_cause: bool,
}

#[derive(Debug)]
pub struct Diagnosed {
    pub diagnosis: Diagnosis,
    /// The smallest run. `None` if no other run than the original has failed.
    pub smallest: Option<StoredRun>,
    /// The signature of the other finding whose faults cause this failure too.
    pub same_faults_as: Option<Signature>,
    /// A run with the same symptom that lacks what the finding needs.
    pub second_cause: Option<StoredRun>,
}

/// What the experiments have shown so far.
struct Investigation<'a> {
    experiments: Experiments<'a>,
    failure: Failure,
    /// The best failing run, and the template of its variations.
    run: Attempt,
    template: Case,
    rate: Rate,
    is_reduced: bool,
    /// The file operation at which a crash has to strike.
    moment: Option<String>,
    /// The classes of faults without which the failure disappears.
    confirmed: BTreeSet<FaultClass>,
    other_symptoms: BTreeSet<Identity>,
}

pub fn diagnose(request: Request<'_>, resources: &Resources, registry: &Registry) -> io::Result<Diagnosed> {
    let results = Results::read(&request.run.results())?;
    let original =
        Attempt { case: Case::load(request.run, registry)?, results, directory: Some(request.run.clone()) };
    let mut investigation = Investigation::of(&original, request.symptom, resources)?;
    let relative = investigation.within(OTHER_FAULTS_SHARE, |it| it.try_faults_of(request, registry))?;
    if relative.is_none() {
        investigation.shrink(request.symptom, resources, registry)?;
        investigation.try_milder_faults_once()?;
        investigation.is_reduced |= !investigation.confirmed.is_empty();
        investigation.find_moment(request.others)?;
        investigation.measure()?;
        investigation.confirm_needs()?;
    }
    let is_original =
        investigation.run.directory.as_ref().is_some_and(|run| run.path() == request.run.path());
    let smallest = if is_original { None } else { Some(investigation.experiments.keep(&investigation.run)?) };
    if let Some(StoredRun { folder, results }) = &smallest {
        investigation.run.directory = Some(folder.clone());
        investigation.run.results = results.clone();
        request.run.link_shrunk(folder)?;
        rewrite_page(folder)?;
    }
    let mut diagnosis = investigation.conclude(request)?;
    diagnosis.evidence.file_systems = investigation.find_file_systems()?;
    if let Some(other) = relative {
        diagnosis.finding.needs = other.needs.clone();
        diagnosis.finding.other_symptoms.insert(other.symptom.clone());
    }
    let second_cause = if request.seeks_second_cause {
        investigation.without(&diagnosis.finding.needs, &original)?
    } else {
        None
    };
    Ok(Diagnosed {
        diagnosis,
        smallest,
        same_faults_as: relative.map(|other| other.symptom.signature.clone()),
        second_cause,
    })
}

/// The anomalies by which the shrinker recognises `symptom`. If an oracle has found the cause, those are the ones that clients saw.
pub(super) fn failure_with(symptom: &Identity, results: &Results) -> io::Result<Failure> {
    let whole = Failure::of(results).ok_or_else(|| io::Error::other("the run is valid"))?;
    let symptoms = Symptoms::of(results);
    let kinds = BTreeSet::from_iter(symptoms.iter().filter(|it| it.identity == *symptom).map(|it| it.kind));
    let is_cause = symptom.detail.is_none() && kinds.iter().all(|kind| kind.is_inside());
    Ok(if is_cause { whole } else { Failure { kinds, ..whole } })
}

impl<'a> Investigation<'a> {
    fn of(run: &Attempt, symptom: &Identity, resources: &'a Resources) -> io::Result<Self> {
        let failure = failure_with(symptom, &run.results)?;
        Ok(Self {
            experiments: Experiments::new(&run.case, Some(symptom.clone()), resources)?,
            template: template_of(&run.case, &run.results, &failure),
            run: run.clone(),
            failure,
            rate: Rate::default(),
            is_reduced: false,
            moment: None,
            confirmed: BTreeSet::new(),
            other_symptoms: BTreeSet::new(),
        })
    }

    /// Gives a `step` at most this `share` of the remaining time.
    fn within<T>(&mut self, share: f64, step: impl FnOnce(&mut Self) -> T) -> T {
        let until = self.experiments.until;
        self.experiments.until -= self.experiments.time_left().mul_f64(1.0 - share);
        let result = step(self);
        self.experiments.until = until;
        result
    }

    fn adopt(&mut self, run: Attempt) {
        self.template = template_of(&run.case, &run.results, &self.failure);
        self.run = run;
    }

    /// The first of the other findings whose faults cause this wrong answer too. One bug shows differently in each workload.
    fn try_faults_of<'r>(
        &mut self,
        request: Request<'r>,
        registry: &Registry,
    ) -> io::Result<Option<&'r Finding>> {
        let faults = self.faults();
        let may_be_cause = |other: &&Finding| {
            let are_wrong_answers = is_wrong_answer(request.symptom) && is_wrong_answer(&other.symptom);
            // Needing no fault is no evidence of a common cause.
            let has_faults =
                other.reduced && !other.needs.is_empty() && other.needs.without_moments().are_met_by(&faults);
            are_wrong_answers && has_faults && other.symptom != *request.symptom
        };
        for other in request.others.iter().filter(may_be_cause) {
            let own = self.template.test.clone();
            // This machine may lack the file of the other workload.
            let Ok(Case { test, schedule }) = case_of(other, Some(own.system.clone()), registry) else {
                continue;
            };
            if test.world != own.world {
                continue;
            }
            let Test { nodes, reserve, time_limit, seed, nemesis, .. } = test;
            let template = Case { test: Test { nodes, reserve, time_limit, seed, nemesis, ..own }, schedule };
            let sample = self.experiments.sample(&template, until_failure(OTHER_FAULTS_ATTEMPTS))?;
            if let Some(run) = sample.failing {
                self.adopt(run);
                self.is_reduced = true;
                return Ok(Some(other));
            }
        }
        Ok(None)
    }

    fn shrink(&mut self, symptom: &Identity, resources: &Resources, registry: &Registry) -> io::Result<()> {
        let Attempt { case, results, directory } = self.run.clone();
        let mut symptoms = Symptoms::of(&results);
        if symptom.detail.is_some() {
            symptoms.retain(&[symptom.clone()].into());
        }
        let time = self.experiments.time_left().mul_f64(SHRINK_SHARE);
        let mut attempts = Attempts {
            signature: Signature::of(&results).filter(|signature| *signature == symptom.signature),
            interrupted: Arc::clone(&resources.interrupted),
            jobs: resources.jobs_for(&case),
            ..Attempts::new(self.experiments.scratch.store.clone(), Some(time))
        }
        .with_symptoms(symptoms);
        let shrunk = Shrinker::new(&mut attempts, self.failure.clone(), SHRINK_TRIES_MAX)
            .with_exact_schedule(exact_schedule(&case, &directory.expect("the original run is stored"))?)
            .shrink_failing(case.clone(), results, |_, _| {})?;
        self.is_reduced = shrunk.end == End::LocalMinimum;
        let smaller = match &attempts.failed {
            Some(run) => {
                let Case { test, schedule } = Case::load(run, registry)?;
                // The copies in the directory of the run will be removed.
                let own = if test.own == case.test.own {
                    case.test.own
                } else {
                    test.own.as_ref().and_then(|part| CustomWorkload::shipped(&part.name()))
                };
                Case { test: test.with(case.test.system, own), schedule }
            }
            None if case.test.execution().has_processes() || time.is_zero() => return Ok(()),
            None => shrunk.case,
        };
        if is_shown_in(symptom, &shrunk.results) {
            self.adopt(Attempt { case: smaller, results: shrunk.results, directory: attempts.failed.take() });
        }
        Ok(())
    }

    fn measure(&mut self) -> io::Result<()> {
        let is_enough =
            |Sample { rate, .. }: &Sample| RATE_FAILURES <= rate.failed || RATE_ATTEMPTS_MAX <= rate.attempts;
        let sample = self.within(RATE_SHARE, |it| it.experiments.sample(&it.template, is_enough))?;
        self.rate = sample.rate;
        self.other_symptoms = sample.others.into_keys().filter(is_wrong_answer).collect();
        Ok(())
    }

    /// The faults of the best run before its failure.
    fn faults(&self) -> Needs {
        let Attempt { case, results, .. } = &self.run;
        Needs::of_run(
            results,
            case.schedule.episodes(),
            &case.test.roster().layout.roles,
            self.failure.shown_in(results),
        )
    }

    fn conclude(&self, request: Request<'_>) -> io::Result<Diagnosis> {
        let Attempt { case, results, directory } = &self.run;
        let directory = directory.as_ref().expect("the best run has been stored");
        let judged = |need: &Need| {
            let has_moment = need.class() == FaultClass::Stall || need.at == self.moment || !self.is_reduced;
            let at = if has_moment { need.at.clone() } else { None };
            Need { at, confirmed: self.confirmed.contains(&need.class()), ..need.clone() }
        };
        let faults = self.faults();
        // Every run ends with the final kill, so it may only have come before the read that showed the failure.
        let is_needed = |need: &&Need| need.family().is_some() || faults.iter().count() == 1;
        let is_reliable = RELIABLE_FAILURES_MIN <= self.rate.failed;
        let mut other_symptoms = &self.other_symptoms | &Symptoms::of(results).identities();
        other_symptoms.remove(request.symptom);
        let kind = Symptoms::of(results).iter().find(|it| it.identity == *request.symptom).map(|it| it.kind);
        let finding = Finding {
            format: FORMAT,
            name: String::new(),
            headline: kind
                .map_or_else(|| request.symptom.failure(), |kind| kind.meaning().headline.to_owned()),
            reduced: self.is_reduced,
            schedule: schedule_text(&self.template.schedule),
            exact_schedule: if is_reliable {
                None
            } else {
                Some(schedule_text(&exact_schedule(case, directory)?))
            },
            symptom: request.symptom.clone(),
            other_symptoms,
            needs: faults.iter().filter(is_needed).map(judged).collect(),
            rate: self.rate,
            test: settings(if is_reliable { &self.template.test } else { &case.test }, request.workload)?,
        };
        let stock = case.test.roster().layout.stock;
        let stock_node =
            results.exits.iter().find(|exit| stock.contains(&exit.node)).map(|exit| exit.node.to_string());
        Ok(Diagnosis {
            finding,
            evidence: Evidence { stock_node, ..Evidence::of(request.symptom, directory, results)? },
            run: directory.path().to_owned(),
        })
    }

    /// A failing run with the faults of the `original`, but without the strongest of these `needs`.
    fn without(&mut self, needs: &Needs, original: &Attempt) -> io::Result<Option<StoredRun>> {
        let Some(strongest) = needs.iter().filter(|need| need.confirmed).max_by_key(|need| need.class())
        else {
            return Ok(None);
        };
        let strongest = Needs::from_iter([strongest.clone()]).without_moments();
        let roles = original.case.test.roster().layout.roles;
        let rest = with_each_fault(&original.case, |episode| {
            let record = original.results.injected().find(|fault| fault.id == episode.id.0)?;
            (!strongest.are_met_by(&Needs::from_iter([Need::of(record, None, &roles)]))).then_some(episode)
        });
        let Some(rest) = rest.filter(|rest| rest.schedule.ends() != Duration::ZERO) else { return Ok(None) };
        let failing = self.experiments.sample(&rest, until_failure(SECOND_CAUSE_ATTEMPTS))?.failing;
        failing.map(|run| self.experiments.keep(&run)).transpose()
    }
}

/// Ends a sample at its first failure, or after so many `attempts`, whether they count or not.
pub(super) fn until_failure(attempts: u64) -> impl Fn(&Sample) -> bool {
    move |sample| sample.failing.is_some() || attempts <= sample.rate.attempts + sample.missed
}
