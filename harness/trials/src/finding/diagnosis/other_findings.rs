//! Tries the faults of other findings first, because one bug shows differently in each workload.

use std::io;

use engine::shrink::with_faults;
use engine::{Case, Test};
use record::finding::{Finding, may_have_one_cause};

use super::{Investigation, Step};
use crate::Registry;
use crate::finding::file::case_of;
use crate::finding::sample::first_failing;

/// The attempts with the faults of each finding.
const ATTEMPTS: u64 = 10;

impl Investigation<'_> {
    /// The first of the `others` whose faults cause this wrong answer too.
    pub(super) fn try_faults_of<'r>(
        &mut self,
        others: &'r [Finding],
        registry: &Registry,
    ) -> io::Result<Option<&'r Finding>> {
        for other in others {
            let Some(template) = self.with_faults_of(other, registry) else { continue };
            self.begin(Step::OtherFindings);
            let Some(run) = first_failing(&template, ATTEMPTS, &mut self.experiments)? else {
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
}
