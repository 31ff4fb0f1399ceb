//! Finds the mildest faults and the moment that the failure needs, and measures how often variations fail.

use std::io;

use engine::Case;
use nemesis_policy::Schedule;
use record::finding::{Finding, is_wrong_answer};

use super::second_cause::has_wrong_answer;
use super::{Effort, Investigation, News, Step};
use crate::finding::experiments::Attempt;
use crate::finding::sample::{Sample, Seen};
use crate::finding::statistics::measure_rate;

/// The share of the remaining time that the measurement of a rate may take.
const RATE_SHARE: f64 = 0.6;

/// About five turns of `churn`.
const RECORDED_TURN_FAULTS_MAX: usize = 12;

impl Investigation<'_> {
    /// The runs of these steps are also compared by their features.
    pub(super) fn find_needs_and_rate(
        &mut self,
        original: &Attempt,
        others: &[Finding],
        effort: Effort,
    ) -> io::Result<()> {
        self.begin(Step::MilderFaults);
        self.experiments.jobs.are_compared = true;
        self.try_milder_faults_once()?;
        self.find_moment(others)?;
        if let Some(churn) = self.churn_in_place_of_faults(original)? {
            self.template = churn;
            self.is_reduced = false;
            self.measure()?;
        } else {
            self.measure()?;
            if effort.is_reported() {
                self.begin(Step::MilderFaults);
                self.confirm_needs()?;
            }
        }
        self.experiments.jobs.are_compared = false;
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

    pub(super) fn measure(&mut self) -> io::Result<()> {
        let Self { watch, until, .. } = *self;
        self.within(RATE_SHARE, |investigation| {
            let mut sample = Sample::of(&investigation.template, &mut investigation.experiments);
            investigation.rate =
                measure_rate(&mut sample, &mut |rate| watch(News::Began { step: Step::Rate(rate), until }))?;
            let Seen { failing, others, symptoms, .. } = sample.end();
            investigation.other_symptoms = symptoms.into_iter().filter(is_wrong_answer).collect();
            investigation.wrong_answer = failing
                .into_iter()
                .chain(others.into_values())
                .find(|attempt| has_wrong_answer(&attempt.results));
            Ok(())
        })
    }
}
