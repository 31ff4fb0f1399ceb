//! Turns a failing run into a finding.
//!
//! 1. [`random_words`] finds the words of an error that differ in each run.
//! 2. If the faults of a finding with another wrong answer cause this one too, the diagnosis ends: one bug shows
//!    differently in each workload.
//! 3. Otherwise the run is shrunk.
//! 4. [`moment`] finds the file operation at which a crash has to strike, if there is one.
//! 5. The rate of the variations is measured. If `churn` has left many faults, the variations draw new ones.
//! 6. [`necessity`] compares that rate with the rate under milder faults. The runs of the steps 4 to 6 are also compared by their features.
//! 7. [`file_systems`] tries a loss of data on ext4, XFS and btrfs.
//! 8. [`second_cause`] reports a wrong answer that a downtime has hidden, or looks for another bug with the same symptom.
//!
//! When the time is up, the finding has what is known by then.

mod file_systems;
mod moment;
pub(super) mod necessity;
mod random_words;
mod second_cause;

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use engine::judge::analyzed_run::{add_comparison, rewrite_page};
use engine::shrink::{Shrinker, with_faults};
use engine::workload::custom::CustomWorkload;
use engine::{Case, StoredRun, Test};
use nemesis_policy::Schedule;
use record::aggregate::failure::Failure;
use record::aggregate::identity::Identity;
use record::aggregate::signature::Signature;
use record::aggregate::symptoms::Symptoms;
use record::fault::promise::advice_on_crashes;
use record::finding::{
    Diagnosis, Evidence, FORMAT, FaultClass, Finding, Need, Needs, Rate, is_shown_in, is_wrong_answer,
    may_have_one_cause,
};
use record::results::Results;
use record::shrink::End;
use record::store::RunDirectory;

use self::second_cause::has_wrong_answer;
use super::experiments::{Attempt, Experiments, Resources};
use super::file::{case_of, schedule_text, settings};
use super::sample::{Sample, Seen, first_failing};
use super::statistics::{RELIABLE_FAILURES, measure_rate};
use super::variations::template_of;
use crate::Registry;
use crate::shrink::{Attempts, exact_schedule};

/// The most smaller cases that are tried.
const SHRINK_TRIES_MAX: u64 = 10_000;

/// The shares of the remaining time that the steps may take.
const RANDOM_WORDS_SHARE: f64 = 0.3;
const OTHER_FAULTS_SHARE: f64 = 0.25;
const SHRINK_SHARE: f64 = 0.45;
const RATE_SHARE: f64 = 0.6;

/// The attempts with the faults of another finding.
const OTHER_FAULTS_ATTEMPTS: u64 = 10;

/// About five turns of `churn`.
const RECORDED_TURN_FAULTS_MAX: usize = 12;

#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    pub run: &'a RunDirectory,
    /// One of the run's failures.
    pub symptom: &'a Identity,
    /// Other findings of the same system, under which the failure may be listed.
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
    /// A run that the finding does not account for: it has a wrong answer, or lacks what the finding needs.
    pub second_cause: Option<StoredRun>,
}

/// What the experiments have shown so far.
struct Investigation<'a> {
    experiments: Experiments<'a>,
    symptom: Identity,
    failure: Failure,
    /// The best failing run, and the template of its variations.
    run: Attempt,
    template: Case,
    rate: Rate,
    is_reduced: bool,
    /// The file operation at which a crash has to strike.
    moment: Option<String>,
    /// The faults without which the failure disappears.
    confirmed: Vec<Need>,
    other_symptoms: BTreeSet<Identity>,
    /// A variation in which a client got a wrong answer.
    wrong_answer: Option<Attempt>,
}

pub fn diagnose(request: Request<'_>, resources: &Resources, registry: &Registry) -> io::Result<Diagnosed> {
    let original = stored_attempt(request.run, registry)?;
    let mut investigation = Investigation::of(&original, request.symptom, resources)?;
    investigation.within(RANDOM_WORDS_SHARE, Investigation::find_random_words)?;
    let relative = investigation
        .within(OTHER_FAULTS_SHARE, |investigation| investigation.try_faults_of(request.others, registry))?;
    if relative.is_none() {
        investigation.shrink(resources, registry)?;
        investigation.experiments.jobs.are_compared = true;
        investigation.try_milder_faults_once()?;
        investigation.find_moment(request.others)?;
        if let Some(churn) = investigation.churn_in_place_of_faults(&original)? {
            investigation.template = churn;
            investigation.is_reduced = false;
            investigation.measure()?;
        } else {
            investigation.measure()?;
            investigation.confirm_needs()?;
        }
        investigation.experiments.jobs.are_compared = false;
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
    if let Some((run, comparison)) =
        investigation.run.directory.as_ref().zip(investigation.experiments.spectrum.comparison())
    {
        add_comparison(run, comparison)?;
    }
    let mut diagnosis = investigation.conclude(request.workload)?;
    diagnosis.evidence.file_systems = investigation.find_file_systems()?;
    if let Some(other) = relative {
        diagnosis.finding.needs =
            other.needs.iter().map(|need| Need { confirmed: false, ..need.clone() }).collect();
        diagnosis.finding.other_symptoms.insert(other.symptom.clone());
    }
    let mut second_cause = investigation.hidden_wrong_answer(&original, smallest.as_ref())?;
    if second_cause.is_none() && request.seeks_second_cause {
        second_cause = investigation.find_second_cause(&diagnosis.finding.needs, &original)?;
    }
    Ok(Diagnosed {
        diagnosis,
        smallest,
        same_faults_as: relative.map(|other| other.symptom.signature.clone()),
        second_cause,
    })
}

/// What the run shows by itself, without any experiment.
pub fn describe(request: Request<'_>, resources: &Resources, registry: &Registry) -> io::Result<Diagnosis> {
    describe_attempt(&stored_attempt(request.run, registry)?, request.symptom, request.workload, resources)
}

pub(super) fn describe_attempt(
    run: &Attempt,
    symptom: &Identity,
    workload: Option<&str>,
    resources: &Resources,
) -> io::Result<Diagnosis> {
    Investigation::of(run, symptom, resources)?.conclude(workload)
}

fn stored_attempt(run: &RunDirectory, registry: &Registry) -> io::Result<Attempt> {
    let results = Results::read(&run.results())?;
    Ok(Attempt { case: Case::load(run, registry)?, results, directory: Some(run.clone()) })
}

/// The anomalies by which the shrinker recognises `symptom`. If an oracle has found the cause, those are the ones that clients saw.
pub(super) fn failure_with(symptom: &Identity, results: &Results) -> io::Result<Failure> {
    let whole = Failure::of(results).ok_or_else(|| io::Error::other("the run is valid"))?;
    let symptoms = Symptoms::of(results);
    let matching = symptoms.iter().filter(|shown| shown.identity.matches(symptom));
    let kinds = BTreeSet::from_iter(matching.map(|shown| shown.kind));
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
            symptom: symptom.clone(),
            failure,
            rate: Rate::default(),
            is_reduced: false,
            moment: None,
            confirmed: Vec::new(),
            other_symptoms: BTreeSet::new(),
            wrong_answer: None,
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

    /// The first of the `others` whose faults cause this wrong answer too.
    fn try_faults_of<'r>(
        &mut self,
        others: &'r [Finding],
        registry: &Registry,
    ) -> io::Result<Option<&'r Finding>> {
        for other in others {
            let Some(template) = self.with_faults_of(other, registry) else { continue };
            let Some(run) = first_failing(&template, OTHER_FAULTS_ATTEMPTS, &mut self.experiments)? else {
                continue;
            };
            // A failure that needs no fault shows with the faults of any finding.
            if let Some(faultless) = with_faults(&run.case, Vec::new())
                && let Some(run) = self.experiments.reproduce(faultless)?
            {
                self.adopt(run);
                return Ok(None);
            }
            self.adopt(run);
            self.is_reduced = true;
            return Ok(Some(other));
        }
        Ok(None)
    }

    /// This workload with the faults of `other`. `None` if the failure is unlikely to be the bug of `other`.
    fn with_faults_of(&self, other: &Finding, registry: &Registry) -> Option<Case> {
        let is_other_answer =
            may_have_one_cause(&other.symptom, &self.symptom) && !other.symptom.matches(&self.symptom);
        let has_faults = other.needs.without_moments().are_met_by(&self.run.faults_before(&self.failure));
        if !is_other_answer || !other.reduced || other.needs.is_empty() || !has_faults {
            return None;
        }
        let this_test = self.template.test.clone();
        // This machine may lack the file of the other workload.
        let Case { test, schedule } = case_of(other, Some(this_test.system.clone()), registry).ok()?;
        let Test { world, nodes, reserve, time_limit, seed, nemesis, .. } = test;
        let test = Test { nodes, reserve, time_limit, seed, nemesis, ..this_test };
        (test.world == world).then_some(Case { test, schedule })
    }

    fn shrink(&mut self, resources: &Resources, registry: &Registry) -> io::Result<()> {
        let symptom = &self.symptom.clone();
        let Attempt { case, results, directory } = self.run.clone();
        let mut symptoms = Symptoms::of(&results);
        if symptom.detail.is_some() {
            symptoms.narrow_to(symptom);
        }
        let exact = match &directory {
            Some(directory) => exact_schedule(&case, directory)?,
            None => case.schedule.clone(),
        };
        let time = self.experiments.time_left().mul_f64(SHRINK_SHARE);
        let mut attempts = Attempts {
            signature: Signature::of(&results).filter(|signature| *signature == symptom.signature),
            interrupted: Arc::clone(&resources.interrupted),
            jobs: resources.jobs_for(&case),
            ..Attempts::new(self.experiments.scratch.store.clone(), Some(time))
        }
        .with_symptoms(symptoms);
        let shrunk = Shrinker::new(&mut attempts, self.failure.clone(), SHRINK_TRIES_MAX)
            .with_exact_schedule(exact)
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

    /// The `original` case with its nemesis, if that is `churn` and many faults are left. Elections take a different time in every
    /// variation, so a long chain of recorded turns falls out of step, and fails more rarely than new turns do.
    fn churn_in_place_of_faults(&self, original: &Attempt) -> io::Result<Option<Case>> {
        let is_long = self.template.schedule.episodes().len() > RECORDED_TURN_FAULTS_MAX;
        if !is_long || !original.case.test.has_churn() {
            return Ok(None);
        }
        let test = original.case.test.clone();
        let schedule = Schedule::reactive(&test.nemesis, &test.roster()).map_err(io::Error::other)?;
        Ok(schedule.map(|schedule| Case { test, schedule }))
    }

    fn measure(&mut self) -> io::Result<()> {
        self.within(RATE_SHARE, |investigation| {
            let mut sample = Sample::of(&investigation.template, &mut investigation.experiments);
            investigation.rate = measure_rate(&mut sample)?;
            let Seen { failing, others, symptoms, .. } = sample.end();
            investigation.other_symptoms = symptoms.into_iter().filter(is_wrong_answer).collect();
            investigation.wrong_answer = failing
                .into_iter()
                .chain(others.into_values())
                .find(|attempt| has_wrong_answer(&attempt.results));
            Ok(())
        })
    }

    /// `workload` is the value of `--workload`, if it is known.
    fn conclude(&self, workload: Option<&str>) -> io::Result<Diagnosis> {
        let Attempt { case, results, directory } = &self.run;
        let directory = directory.as_ref().expect("the best run has been stored");
        let is_reliable = self.rate.failed >= RELIABLE_FAILURES;
        let symptoms = Symptoms::of(results);
        let mut other_symptoms = &self.other_symptoms | &symptoms.identities();
        other_symptoms.retain(|other| !other.matches(&self.symptom));
        let headline = match symptoms.iter().find(|shown| shown.identity.matches(&self.symptom)) {
            Some(shown) => shown.kind.meaning().headline.to_owned(),
            None => self.symptom.failure(),
        };
        let finding = Finding {
            format: FORMAT,
            name: String::new(),
            headline,
            reduced: self.is_reduced,
            schedule: schedule_text(&self.template.schedule),
            exact_schedule: if is_reliable {
                None
            } else {
                Some(schedule_text(&exact_schedule(case, directory)?))
            },
            symptom: self.symptom.clone(),
            other_symptoms,
            needs: self.needs(),
            rate: self.rate,
            test: settings(if is_reliable { &self.template.test } else { &case.test }, workload)?,
        };
        let roster = case.test.roster();
        let stock = &roster.layout.stock;
        let promise = case.test.system.manifest().and_then(|_| advice_on_crashes(&results.faults, &roster));
        let stock_node =
            results.exits.iter().find(|exit| stock.contains(&exit.node)).map(|exit| exit.node.to_string());
        Ok(Diagnosis {
            finding,
            evidence: Evidence { stock_node, promise, ..Evidence::of(&self.symptom, directory, results)? },
            run: directory.path().to_owned(),
        })
    }

    /// The faults of the best run, with what the experiments have shown about each.
    fn needs(&self) -> Needs {
        let faults = self.run.faults_before(&self.failure);
        let mut needs = Vec::new();
        for fault in faults.iter() {
            // Every run ends with the final kill, so it may only have come before the read that showed the failure.
            if fault.family().is_none() && faults.iter().count() > 1 {
                continue;
            }
            let has_moment =
                fault.class() == FaultClass::Stall || fault.at == self.moment || !self.is_reduced;
            needs.push(Need {
                at: if has_moment { fault.at.clone() } else { None },
                confirmed: self.confirmed.iter().any(|need| need.is_like(fault)),
                ..fault.clone()
            });
        }
        needs.into_iter().collect()
    }
}
