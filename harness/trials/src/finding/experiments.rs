//! Runs cases in search of one failure, side by side and within a time limit.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use engine::config::fail_fast::FailFast;
use engine::runner::sim::Simulator;
use engine::{Case, Executor, StoredRun};
use histories::AnomalyKind;
use processes::host::machine_time;
use record::aggregate::failure::Failure;
use record::aggregate::identity::{Identity, IdentitySet};
use record::aggregate::signature::Signature;
use record::aggregate::symptoms::Symptoms;
use record::features::{Features, Spectrum};
use record::finding::{Description, Finding, Needs, Relation, is_shown_in};
use record::results::{Results, VerdictKind};
use record::store::scratch::Scratch;
use record::store::{RunDirectory, Store};

use crate::shrink::Jobs;
use crate::{RunOptions, executor};

/// Real runs mostly wait, so each CPU can have several.
const REAL_RUNS_PER_CPU: usize = 3;
const REAL_RUNS_MAX: usize = 8;

/// What a diagnosis or a retest may use.
#[derive(Debug, Clone)]
pub struct Resources {
    /// Where a failing run is kept.
    pub store: Store,
    pub cpus: usize,
    pub time: Duration,
    pub interrupted: Arc<AtomicBool>,
}

/// The runs that look for one failure. They are removed with this value, unless they were kept.
#[derive(Debug)]
pub(super) struct Experiments<'a> {
    pub(super) jobs: Jobs,
    pub(super) scratch: Scratch,
    pub(super) resources: &'a Resources,
    /// By the machine's clock.
    pub(super) until: Duration,
    /// `None` stands for any failure.
    pub(super) symptom: Option<Identity>,
    /// Other failures that are of no interest.
    pub(super) excused: IdentitySet,
    /// The other findings of the system. Their failures are of no interest either.
    pub(super) findings: Vec<Finding>,
    /// Of the runs that have recorded their features.
    pub(super) spectrum: Spectrum,
}

#[derive(Debug, Clone)]
pub(super) struct Attempt {
    pub(super) case: Case,
    pub(super) results: Results,
    /// A run within this process has none.
    pub(super) directory: Option<RunDirectory>,
}

impl Attempt {
    /// The faults that have begun before `failure` showed.
    pub(super) fn faults_before(&self, failure: &Failure) -> Needs {
        let roles = self.case.test.roster().layout.roles;
        Needs::of_run(&self.results, self.case.schedule.episodes(), &roles, failure.shown_in(&self.results))
    }
}

impl Resources {
    pub(super) fn jobs_for(&self, case: &Case) -> Jobs {
        let is_real = !case.test.execution().is_deterministic();
        Jobs::new(if is_real { (REAL_RUNS_PER_CPU * self.cpus).min(REAL_RUNS_MAX) } else { self.cpus })
    }
}

impl<'a> Experiments<'a> {
    pub(super) fn new(case: &Case, symptom: Option<Identity>, resources: &'a Resources) -> io::Result<Self> {
        Ok(Self {
            jobs: resources.jobs_for(case),
            scratch: Scratch::create(resources.store.root(), "experiments")?,
            resources,
            until: machine_time().saturating_add(resources.time),
            symptom,
            excused: IdentitySet::default(),
            findings: Vec::new(),
            spectrum: Spectrum::default(),
        })
    }

    pub(super) fn time_left(&self) -> Duration {
        if self.is_interrupted() { Duration::ZERO } else { self.until.saturating_sub(machine_time()) }
    }

    /// Leaves only this `share` of the remaining time. Returns the former deadline.
    pub(super) fn limit_to(&mut self, share: f64) -> Duration {
        let until = self.until;
        self.until -= self.time_left().mul_f64(1.0 - share);
        until
    }

    /// Gives a `step` at most this `share` of the remaining time.
    pub(super) fn within<T>(&mut self, share: f64, step: impl FnOnce(&mut Self) -> T) -> T {
        let until = self.limit_to(share);
        let result = step(self);
        self.until = until;
        result
    }

    /// Resources for a diagnosis that takes this `share` of the remaining time, and whose runs are not kept.
    pub(super) fn part_of_resources(&self, share: f64) -> Resources {
        let time = self.time_left().mul_f64(share);
        Resources { store: self.scratch.store.clone(), time, ..self.resources.clone() }
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.resources.interrupted.load(Ordering::Relaxed)
    }

    pub(super) fn has_failed(&self, Attempt { results, .. }: &Attempt) -> bool {
        results.verdict == VerdictKind::Invalid
            && self.symptom.as_ref().is_none_or(|symptom| is_shown_in(symptom, results))
    }

    /// The first failure of an `attempt` that is not excused, and that no other finding may account for.
    pub(super) fn other_failure(&self, attempt: &Attempt) -> Option<Identity> {
        if attempt.results.verdict != VerdictKind::Invalid {
            return None;
        }
        let symptoms = Symptoms::of(&attempt.results);
        let mut identities = symptoms.iter().map(|symptom| &symptom.identity);
        identities
            .find(|symptom| !self.excused.contains(symptom) && !self.has_finding_for(symptom, attempt))
            .cloned()
    }

    /// Whether one of the other findings may account for this `symptom` of an `attempt`.
    pub(super) fn has_finding_for(&self, symptom: &Identity, attempt: &Attempt) -> bool {
        let Some(first) = self.findings.first() else { return false };
        let faults = Failure::of(&attempt.results).map(|failure| attempt.faults_before(&failure));
        let faults = faults.unwrap_or_default();
        // The manifest of the build under test may have another name.
        let signature = Signature::new(first.system(), symptom.signature.failure());
        let symptom = Identity { signature, detail: symptom.detail.clone() };
        let run = Description::of_run(&symptom, &faults);
        self.findings.iter().any(|finding| Relation::between(finding, run).may_be_same())
    }

    /// Runs `case` as it is. `None` if the time is up before the run has ended.
    pub(super) fn run(&mut self, case: Case) -> io::Result<Option<Attempt>> {
        self.next_ended(&mut [case].into_iter())
    }

    /// The run of `case`, if it has the failure.
    pub(super) fn reproduce(&mut self, case: Case) -> io::Result<Option<Attempt>> {
        Ok(self.run(case)?.filter(|attempt| self.has_failed(attempt)))
    }

    /// Makes a run of the store out of an `attempt`. A simulated run is made again from its start.
    pub(super) fn keep(&mut self, attempt: &Attempt) -> io::Result<StoredRun> {
        self.jobs.cancel_all();
        let executor = executor(attempt.case.test.execution(), RunOptions::SILENT)?;
        match &attempt.directory {
            Some(directory) => executor.adopt(directory, &self.resources.store),
            None => executor.run(&attempt.case, &self.resources.store),
        }
    }

    /// `case`, which no other failure may stop before the symptom has shown.
    pub(super) fn stopping_at_symptom(&self, case: &Case) -> Case {
        let mut case = case.clone();
        case.test.fail_fast = match &self.symptom {
            Some(Identity { signature, detail: None }) if case.test.execution().has_processes() => {
                let kinds = AnomalyKind::ALL.iter().copied();
                FailFast::AnyOf(
                    kinds
                        .filter(|kind| Signature::of_kind(signature.system(), *kind) == *signature)
                        .collect(),
                )
            }
            Some(_) | None => FailFast::Never,
        };
        case
    }

    fn add_to_spectrum(&mut self, attempt: &Attempt) {
        let Some(features) = attempt.directory.as_ref().and_then(Features::of) else { return };
        if self.has_failed(attempt) {
            self.spectrum.add_failing(features);
        } else if attempt.results.verdict == VerdictKind::Valid {
            self.spectrum.add_passing(features);
        }
    }

    /// Starts as many of the `cases` as there is room for, and waits for one. `None` if all have ended, or if
    /// the time is up.
    pub(super) fn next_ended(
        &mut self,
        cases: &mut dyn Iterator<Item = Case>,
    ) -> io::Result<Option<Attempt>> {
        while !self.time_left().is_zero() {
            while self.jobs.has_room()
                && let Some(case) = cases.next()
            {
                if !case.test.execution().has_processes() {
                    let simulator = Simulator { interrupted: Arc::clone(&self.resources.interrupted) };
                    let results = simulator.attempt(&case, &self.scratch.store)?;
                    return Ok(Some(Attempt { case, results, directory: None }));
                }
                self.jobs.start(case, &self.scratch.store)?;
            }
            if self.jobs.is_idle() {
                return Ok(None);
            }
            if let Some((case, StoredRun { folder, results })) = self.jobs.poll()? {
                let attempt = Attempt { case, results, directory: Some(folder) };
                self.add_to_spectrum(&attempt);
                return Ok(Some(attempt));
            }
        }
        self.jobs.cancel_all();
        Ok(None)
    }
}
