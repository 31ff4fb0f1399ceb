//! Removes faults: first all that came well before the decisive window, and then whatever the shrinker proposes.

use std::io;
use std::sync::Arc;

use engine::Case;
use engine::shrink::{Shrinker, with_faults_since};
use engine::workload::custom::CustomWorkload;
use processes::host::machine_time;
use record::aggregate::signature::Signature;
use record::aggregate::symptoms::Symptoms;
use record::causality::Window;
use record::finding::is_shown_in;
use record::shrink::End;

use super::{Effort, Investigation, Step};
use crate::Registry;
use crate::finding::experiments::Attempt;
use crate::finding::sample::Seen;
use crate::shrink::{Attempts, Patience, SMALL_FAULTS_MAX, exact_schedule};

/// The most smaller cases that are tried.
const TRIES_MAX: u64 = 10_000;

/// The faults of the window are tried with 12 seeds.
const WINDOW_SEEDS: u64 = 12;

impl Investigation<'_> {
    /// Whether the case is one of processes with many faults, whose attempts are slow and rarely fail.
    pub(super) fn is_large(&self) -> bool {
        self.template.test.execution().has_processes()
            && SMALL_FAULTS_MAX < self.template.schedule.episodes().len()
    }

    pub(super) fn try_faults_of_window(&mut self, window: Window) -> io::Result<()> {
        // Reruns that all fail do not say which of the faults matter.
        if !self.is_large() || matches!(window, Window::AtStart { .. }) {
            return Ok(());
        }
        self.begin(Step::FaultsOfWindow);
        let template = self.experiments.stopping_at_symptom(&self.template);
        let mut cases = with_faults_since(&template, &self.run.results, window.begin(), WINDOW_SEEDS);
        let mut seen = Seen::default();
        while seen.failing.is_none()
            && let Some(attempt) = self.experiments.next_ended(&mut cases)?
        {
            seen.add(attempt, None, &self.experiments);
        }
        self.experiments.jobs.cancel_all();
        if let Some(run) = seen.failing {
            self.adopt(run);
        }
        Ok(())
    }

    pub(super) fn shrink(&mut self, effort: Effort, registry: &Registry) -> io::Result<()> {
        let resources = self.experiments.resources;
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
        let time = self.experiments.time_left().mul_f64(effort.shrink_share());
        let timeout = if case.test.execution().has_processes() { effort.patience(time) } else { None };
        let mut attempts = Attempts {
            signature: Signature::of(&results).filter(|signature| *signature == symptom.signature),
            interrupted: Arc::clone(&resources.interrupted),
            patience: timeout.map(|timeout| Patience::new(timeout, &self.template, machine_time())),
            jobs: resources.jobs_for(&case),
            ..Attempts::new(self.experiments.scratch.store.clone(), Some(time))
        }
        .with_symptoms(symptoms);
        let shrunk = Shrinker::new(&mut attempts, self.failure.clone(), TRIES_MAX)
            .with_exact_schedule(exact)
            .shrink_failing(case.clone(), results, |smallest, tried| {
                self.begin(Step::Shrinking { faults: smallest.schedule.episodes().len(), tried });
            })?;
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
}
