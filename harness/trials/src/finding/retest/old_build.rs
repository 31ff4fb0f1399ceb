//! Measures a finding on the build with its bug, if the search had too little time for that.
//!
//! A finding that fails often enough only gets further attempts, which are added to its rate. If its case is not
//! shrunk, shrinking would cost more attempts than it saves. Any other finding is diagnosed.

use std::cell::RefCell;
use std::io;

use engine::{Case, Test};
use record::finding::{Finding, Rate};
use record::store::RunDirectory;

use super::progress::{Stage, Watch};
use super::{EARLY_ATTEMPTS, Retest, first_symptom};
use crate::finding::diagnosis::{Effort, News, Request, Step, diagnose};
use crate::finding::experiments::Experiments;
use crate::finding::file::template_of_finding;
use crate::finding::sample::{Sample, first_failing};
use crate::finding::statistics::{RELIABLE_FAILURES, extend_rate, find_failure};
use crate::finding::subject::{Origin, Subject};
use crate::shrink::exact_schedule;

/// The share of the remaining time that the measurement may take.
const TIME_SHARE: f64 = 0.5;

/// A diagnosis leaves this share of the time for further attempts.
const ATTEMPTS_SHARE: f64 = 0.2;

/// Below this rate, a diagnosis is likely to find a case that needs fewer attempts.
const USEFUL_RATE_MIN: f64 = 0.05;

/// The same for a case that is not shrunk, whose attempts are longer.
const USEFUL_RATE_UNSHRUNK_MIN: f64 = 0.2;

/// What the build with the bug has shown.
pub(super) struct Measurement {
    /// `None` if that build has not failed.
    pub(super) finding: Option<Finding>,
    pub(super) is_out_of_time: bool,
}

impl Retest<'_> {
    /// A run whose copy of the system, or whose flaw, is not the one under test.
    pub(super) fn recorded_build(&self) -> Option<&RunDirectory> {
        let run = match &self.subject.origin {
            Origin::Run(run) => run,
            Origin::Finding(_) => self.run_of_finding?,
        };
        let recorded = Case::load(run, self.registry).ok()?.test;
        let current = &self.subject.case.test;
        (recorded.system.build() != current.system.build() || recorded.flaw != current.flaw).then_some(run)
    }

    pub(super) fn measure(
        self,
        recorded: &RunDirectory,
        experiments: &mut Experiments<'_>,
        watch: &mut Watch<'_>,
    ) -> io::Result<Measurement> {
        experiments.within(TIME_SHARE, |experiments| {
            let finding = self.finding_of(recorded, experiments, watch)?;
            Ok(Measurement { finding, is_out_of_time: experiments.time_left().is_zero() })
        })
    }

    fn finding_of(
        self,
        recorded: &RunDirectory,
        experiments: &mut Experiments<'_>,
        watch: &mut Watch<'_>,
    ) -> io::Result<Option<Finding>> {
        let case = Case::load(recorded, self.registry)?;
        let mut known = self.subject.finding().cloned();
        if let Some(finding) = known.as_mut().filter(|finding| finding.rate.attempts < EARLY_ATTEMPTS) {
            let earlier = finding.rate;
            let mut sample = Sample::after(finding.rate, &template_in(finding, &case.test)?, experiments);
            finding.rate = earlier
                + find_failure(&mut sample, EARLY_ATTEMPTS, &mut |rate| {
                    watch.report_old_build(earlier + rate)
                })?
                .rate;
        }
        let finding = match known.filter(fails_often) {
            Some(finding) => Some(finding),
            None => self.diagnose(&case, recorded, experiments, watch)?,
        };
        let Some(mut finding) = finding else { return Ok(None) };
        if experiments.symptom.is_some() {
            // The diagnosis may have found random words.
            experiments.symptom = Some(finding.symptom.clone());
        }
        if finding.rate.failed < RELIABLE_FAILURES {
            let template = template_in(&finding, &case.test)?;
            let mut sample = Sample::after(finding.rate, &template, experiments);
            finding.rate = extend_rate(finding.rate, &mut sample, &mut |rate| watch.report_old_build(rate))?;
        }
        Ok(Some(finding))
    }

    fn diagnose(
        self,
        case: &Case,
        recorded: &RunDirectory,
        experiments: &mut Experiments<'_>,
        watch: &mut Watch<'_>,
    ) -> io::Result<Option<Finding>> {
        watch.report_old_build(Rate::default());
        let mut failing =
            experiments.reproduce(Case { schedule: exact_schedule(case, recorded)?, ..case.clone() })?;
        if failing.is_none() {
            failing = first_failing(case, EARLY_ATTEMPTS, experiments)?;
        }
        let Some(failing) = failing else { return Ok(None) };
        let Some(symptom) = experiments.symptom.clone().or_else(|| first_symptom(&failing.results)) else {
            return Ok(None);
        };
        let run = failing.directory.as_ref().unwrap_or(recorded);
        let request =
            Request { run, symptom: &symptom, others: &[], workload: None, seeks_second_cause: false };
        let resources = experiments.part_of_resources(1.0 - ATTEMPTS_SHARE);
        let watch = RefCell::new(watch);
        let diagnosed =
            diagnose(request, Effort::Measuring, &resources, self.registry, &|news| match news {
                News::Began { step: Step::Rate(rate), .. } => watch.borrow_mut().report_old_build(rate),
                News::Began { step, .. } => watch.borrow_mut().report(Stage::Diagnosis(step)),
                News::Decided => {}
            })?;
        Ok(Some(diagnosed.diagnosis.finding))
    }
}

/// The template for the variations of `finding`, with the build and the flaw of `test`.
pub(super) fn template_in(finding: &Finding, test: &Test) -> io::Result<Case> {
    let mut template = template_of_finding(finding, &Subject::in_test(finding, test)?.case);
    template.test.flaw.clone_from(&test.flaw);
    Ok(template)
}

fn fails_often(finding: &Finding) -> bool {
    finding.rate.share() >= if finding.reduced { USEFUL_RATE_MIN } else { USEFUL_RATE_UNSHRUNK_MIN }
}
