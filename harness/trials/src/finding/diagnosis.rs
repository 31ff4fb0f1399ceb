//! Turns a failing run into a finding. The steps come in the order of their value:
//!
//! 1. The load is cut at the failure, and [`random_words`] finds the words of an error that differ in each run.
//! 2. Reruns find the [window](super::window) in which the failure was decided. A search prints the finding then.
//! 3. If the faults of [`other_findings`] cause this failure too, the diagnosis goes on at step 6.
//! 4. [`shrinking`] tries the faults of the window alone, and then all other smaller cases.
//! 5. [`measuring`] finds the [`moment`] of a crash, the rate of the variations, and the [`necessity`] of each kind of fault.
//! 6. The [`conclusion`] keeps the smallest run. [`file_systems`] tries a loss of data on ext4, XFS and btrfs.
//! 7. [`second_cause`] reports a wrong answer that a downtime has hidden, or looks for another bug with the same symptom.
//!
//! The [`Effort`] says how far steps 4 and 5 go. When the time is up, the finding has what is known by then.

mod conclusion;
mod effort;
mod file_systems;
mod measuring;
mod moment;
pub(super) mod necessity;
mod news;
mod other_findings;
mod random_words;
mod second_cause;
mod shrinking;

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use engine::{Case, StoredRun};
use processes::host::machine_time;
use record::aggregate::failure::Failure;
use record::aggregate::identity::Identity;
use record::aggregate::symptoms::Symptoms;
use record::causality::Window;
use record::finding::{Diagnosis, Finding, Need, Rate};
use record::results::Results;
use record::store::RunDirectory;

pub use self::effort::Effort;
pub use self::news::{News, Step};
use super::experiments::{Attempt, Experiments, Resources};
use super::reruns::Original;
use super::variations::template_of;
use super::window::find_window;
use crate::Registry;

/// The shares of the remaining time that the steps may take.
const RANDOM_WORDS_SHARE: f64 = 0.3;
const WINDOW_SHARE: f64 = 0.5;
const OTHER_FAULTS_SHARE: f64 = 0.25;
const WINDOW_FAULTS_SHARE: f64 = 0.4;

/// The steps 3 to 5 leave this share for the window of the smallest run, and for the steps after that.
const LAST_WINDOW_SHARE: f64 = 0.25;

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
    /// A run that the finding does not account for: it has a wrong answer, or lacks what the finding needs.
    pub second_cause: Option<StoredRun>,
}

/// What the experiments have shown so far.
struct Investigation<'a> {
    experiments: Experiments<'a>,
    watch: &'a dyn Fn(News),
    /// The end of the whole diagnosis, by the machine's clock.
    until: Duration,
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

pub fn diagnose(
    request: Request<'_>,
    effort: Effort,
    resources: &Resources,
    registry: &Registry,
    watch: &dyn Fn(News),
) -> io::Result<Diagnosed> {
    let original = stored_attempt(request.run, registry)?;
    let mut investigation = Investigation::of(&original, request.symptom, resources, watch)?;
    investigation.within(RANDOM_WORDS_SHARE, Investigation::find_random_words)?;

    let mut window = None;
    if effort.is_reported() {
        window = investigation.within(WINDOW_SHARE, Investigation::find_window)?;
    }
    if let Some(window) = window {
        investigation.keep_window(window, request.run)?;
        watch(News::Decided);
    }
    let share = if window.is_some() { 1.0 - LAST_WINDOW_SHARE } else { 1.0 };
    let relative = investigation
        .within(share, |investigation| investigation.reduce(request, &original, window, effort, registry))?;

    let has_other_run = !investigation.is_best_run(request.run);
    let last_window = if has_other_run && effort.is_reported() { investigation.find_window()? } else { None };
    let smallest = investigation.keep_smallest(request.run)?;
    if let Some((window, smallest)) = last_window.zip(smallest.as_ref()) {
        investigation.keep_window(window, &smallest.folder)?;
    }
    let mut diagnosis = investigation.conclude(request.workload)?;
    if effort.is_reported() {
        diagnosis.evidence.file_systems = investigation.find_file_systems()?;
    }
    if let Some(other) = relative {
        diagnosis.finding.needs =
            other.needs.iter().map(|need| Need { confirmed: false, ..need.clone() }).collect();
        diagnosis.finding.other_symptoms.insert(other.symptom.clone());
    }
    let mut second_cause = investigation.hidden_wrong_answer(&original, smallest.as_ref())?;
    if second_cause.is_none() && request.seeks_second_cause {
        second_cause = investigation.find_second_cause(&diagnosis.finding.needs, &original)?;
    }
    Ok(Diagnosed { diagnosis, smallest, second_cause })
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
    Investigation::of(run, symptom, resources, &|_| {})?.conclude(workload)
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
    fn of(
        run: &Attempt,
        symptom: &Identity,
        resources: &'a Resources,
        watch: &'a dyn Fn(News),
    ) -> io::Result<Self> {
        let failure = failure_with(symptom, &run.results)?;
        let experiments = Experiments::new(&run.case, Some(symptom.clone()), resources)?;
        Ok(Self {
            until: experiments.until,
            experiments,
            watch,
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
        let until = self.experiments.limit_to(share);
        let result = step(self);
        self.experiments.until = until;
        result
    }

    fn adopt(&mut self, run: Attempt) {
        self.template = template_of(&run.case, &run.results, &self.failure);
        self.run = run;
    }

    /// The steps 3 to 5. Returns the other finding whose faults cause this failure too, if there is one.
    fn reduce<'r>(
        &mut self,
        request: Request<'r>,
        original: &Attempt,
        window: Option<Window>,
        effort: Effort,
        registry: &Registry,
    ) -> io::Result<Option<&'r Finding>> {
        let relative =
            self.within(OTHER_FAULTS_SHARE, |this| this.try_faults_of(request.others, registry))?;
        if relative.is_some() {
            return Ok(relative);
        }
        if let Some(window) = window
            && self.is_best_run(request.run)
        {
            self.within(WINDOW_FAULTS_SHARE, |this| this.try_faults_of_window(window))?;
        }
        self.shrink(effort, registry)?;
        if effort.measures_large_cases() || !self.is_large() {
            let deadline = machine_time().saturating_add(effort.time_after_shrinking());
            self.experiments.until = self.experiments.until.min(deadline);
            self.find_needs_and_rate(original, request.others, effort)?;
        }
        Ok(None)
    }

    fn begin(&self, step: Step) {
        (self.watch)(News::Began { step, until: self.until });
    }

    /// That of the best run.
    fn find_window(&mut self) -> io::Result<Option<Window>> {
        let Attempt { case, results, directory } = &self.run;
        let Some(run) = Original::of(case, results, directory.as_ref(), &self.failure, &self.experiments)?
        else {
            return Ok(None);
        };
        self.begin(Step::Window);
        find_window(&run, &mut self.experiments)
    }
}
