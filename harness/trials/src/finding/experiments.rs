//! Runs the variations of a case, and counts how they end.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use histories::AnomalyKind;
use record::aggregate::identity::{Identity, IdentitySet};
use record::aggregate::signature::Signature;
use record::aggregate::symptoms::Symptoms;
use record::finding::{Rate, is_shown_in};
use record::results::{Cause, Results, VerdictKind};
use record::store::scratch::Scratch;
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store};
use worlds::host::machine_time;

use super::variations::{Moments, Variations};
use crate::config::fail_fast::FailFast;
use crate::runner::sim::Simulator;
use crate::shrink::Jobs;
use crate::{Case, Executor, RunOptions, StoredRun, executor};

/// Real runs mostly wait, so each CPU can have several.
const REAL_RUNS_PER_CPU: usize = 3;
const REAL_RUNS_MAX: usize = 8;

/// After so many attempts in a row that have missed the situation, a sample ends.
const MISSES_IN_A_ROW_MAX: u64 = 40;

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
    jobs: Jobs,
    pub(super) scratch: Scratch,
    resources: &'a Resources,
    /// By the machine's clock.
    pub(super) until: Duration,
    /// `None` stands for any failure.
    symptom: Option<Identity>,
    /// Other failures that are of no interest.
    pub(super) excused: IdentitySet,
    pub(super) moments: Moments,
}

#[derive(Debug, Clone)]
pub(super) struct Attempt {
    pub(super) case: Case,
    pub(super) results: Results,
    /// A run within this process has none.
    pub(super) directory: Option<RunDirectory>,
}

/// How the variations of a case have ended.
#[derive(Debug, Default)]
pub(super) struct Sample {
    pub(super) rate: Rate,
    /// The number of attempts that do not count, and why the last one of them does not.
    pub(super) missed: u64,
    pub(super) last_miss: Option<String>,
    misses_in_a_row: u64,
    /// The first attempt with the failure.
    pub(super) failing: Option<Attempt>,
    /// The first attempt with each other failure.
    pub(super) others: BTreeMap<Identity, Attempt>,
}

impl Sample {
    pub(super) const fn has_given_up(&self) -> bool {
        MISSES_IN_A_ROW_MAX <= self.misses_in_a_row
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
            moments: Moments::Same,
        })
    }

    pub(super) fn time_left(&self) -> Duration {
        if self.is_interrupted() { Duration::ZERO } else { self.until.saturating_sub(machine_time()) }
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.resources.interrupted.load(Ordering::Relaxed)
    }

    pub(super) fn has_failed(&self, Attempt { results, .. }: &Attempt) -> bool {
        results.verdict == VerdictKind::Invalid
            && self.symptom.as_ref().is_none_or(|symptom| is_shown_in(symptom, results))
    }

    /// Runs `case` as it is. `None` if the time is up before the run has ended.
    pub(super) fn run(&mut self, case: Case) -> io::Result<Option<Attempt>> {
        let mut case = Some(case);
        self.next_ended(&mut || case.take())
    }

    /// Runs variations of `template` until the sample `is_enough`, the time is up, or no attempt reaches the situation any more.
    pub(super) fn sample(
        &mut self,
        template: &Case,
        mut is_enough: impl FnMut(&Sample) -> bool,
    ) -> io::Result<Sample> {
        let mut variations = Variations::of(&self.stopping_at_symptom(template), self.moments);
        let mut sample = Sample::default();
        while !is_enough(&sample) && !sample.has_given_up() {
            let Some(attempt) = self.next_ended(&mut || Some(variations.next_case()))? else { break };
            self.count(attempt, &mut variations, &mut sample);
        }
        self.jobs.cancel(|_| true);
        Ok(sample)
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

    /// The first failure of an `attempt` that is not excused.
    pub(super) fn other_failure(&self, Attempt { results, .. }: &Attempt) -> Option<Identity> {
        Symptoms::of(results).first_beyond(&self.excused).map(|symptom| symptom.identity.clone())
    }

    fn count(&self, attempt: Attempt, variations: &mut Variations, sample: &mut Sample) {
        let Attempt { case, results, .. } = &attempt;
        let has_failed = self.has_failed(&attempt);
        // After an exit or an outage, the failure has had no chance to show.
        let has_answered =
            results.cause.is_none_or(|cause| cause == Cause::Violation) && results.exits.is_empty();
        let skipped = variations.what_was_missed(case, results);
        if !variations.is_counted(case) {
            sample.missed += 1;
        } else if has_failed || (has_answered && skipped.is_none()) {
            if has_failed {
                sample.rate.count_failure()
            } else {
                sample.rate.count_pass()
            }
            sample.misses_in_a_row = 0;
        } else {
            sample.missed += 1;
            sample.misses_in_a_row += 1;
            sample.last_miss = if results.ops.invoked == 0 {
                results.reason.clone()
            } else {
                skipped.or_else(|| results.reason.clone())
            };
            variations.note_misses(sample.misses_in_a_row);
        }
        match self.other_failure(&attempt) {
            _ if has_failed && sample.failing.is_none() => sample.failing = Some(attempt),
            Some(other) if !has_failed && !sample.others.contains_key(&other) => {
                drop(sample.others.insert(other, attempt))
            }
            Some(_) | None => attempt.directory.iter().for_each(|run| _ = remove_run(run)),
        }
    }

    /// `case`, which no other failure may stop before the symptom has shown.
    pub(super) fn stopping_at_symptom(&self, case: &Case) -> Case {
        let mut case = case.clone();
        case.test.fail_fast = match &self.symptom {
            Some(Identity { signature, detail: None }) if case.test.execution().has_processes() => {
                let is_own = |kind: &AnomalyKind| Signature::of_kind(signature.system(), *kind) == *signature;
                FailFast::AnyOf(AnomalyKind::ALL.iter().copied().filter(is_own).collect())
            }
            Some(_) | None => FailFast::Never,
        };
        case
    }

    fn next_ended(&mut self, next_case: &mut dyn FnMut() -> Option<Case>) -> io::Result<Option<Attempt>> {
        while !self.time_left().is_zero() {
            while self.jobs.has_room()
                && let Some(case) = next_case()
            {
                if !case.test.execution().has_processes() {
                    let simulator = Simulator { interrupted: Arc::clone(&self.resources.interrupted) };
                    let results = simulator.attempt(&case, &self.scratch.store)?;
                    return Ok(Some(Attempt { case, results, directory: None }));
                }
                self.jobs.start(case, &self.scratch.store)?;
            }
            if let Some((case, StoredRun { folder, results })) = self.jobs.poll()? {
                return Ok(Some(Attempt { case, results, directory: Some(folder) }));
            }
        }
        self.jobs.cancel_all();
        Ok(None)
    }
}
