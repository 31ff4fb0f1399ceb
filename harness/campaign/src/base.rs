//! Compares a failure with the base: another build of its system, such as that of the branch into which a change is to be merged.

use std::collections::BTreeSet;
use std::path::Path;

use record::aggregate::identity::{Identity, IdentitySet};
use record::aggregate::shard::{Group, Symptoms};
use record::aggregate::symptoms;
use record::finding::{Finding, Rate, RetestVerdict, Retested};
use record::results::{Results, VerdictKind};

use crate::excuse::unexcused;
use crate::plan::{Cell, Goals};
use crate::summary::Compared;

/// A base that fails less often than this, compared with a finding, has only another bug with that symptom.
const SHARE_OF_RATE_MIN: f64 = 0.5;

const ATTEMPTS_MIN: u64 = 10;

const NO_RESULTS: &str = "it did not start";

/// A base has the bug of a finding if so many of so many attempts fail there.
#[derive(Debug, Clone, Copy)]
pub struct Threshold {
    pub failures: u64,
    pub attempts: u64,
}

/// The other builds of the systems of a campaign.
pub trait Base {
    /// How often a run of `cell` is repeated before its failure counts as new. 0 if the cell's system has no base.
    fn repetitions(&self, cell: &Cell) -> u64;

    /// Repeats the run of `cell` with this `seed` on the base of the cell's system.  `None` if there are no results.
    fn repeat(&self, cell: &Cell, seed: u64) -> Option<Results>;

    /// Retests `finding` on the base of the system of `cell`. `None` if that base cannot be retested.
    fn retest(&self, cell: &Cell, finding: &Finding) -> Option<Retested> {
        let _ = (cell, finding);
        None
    }

    /// The same for one `symptom` of the run in the directory `record`.
    fn retest_run(&self, cell: &Cell, record: &Path, symptom: &Identity) -> Option<Retested> {
        let _ = (cell, record, symptom);
        None
    }
}

/// How the runs of a failure ended on the base.
#[derive(Debug, Default)]
pub(crate) struct Comparison {
    pub(crate) repetitions: Compared,
    /// Failures that are neither known nor shown by the base.
    pub(crate) new: BTreeSet<Identity>,
    /// Why the last run on the base has had no verdict.
    pub(crate) obstacle: Option<String>,
}

impl Comparison {
    /// Compares the runs of one bucket. Its `finding` is retested, and a run is repeated for each further set of anomalies. What the base
    /// shows excuses nothing in another bucket, which may have another cause.
    pub(crate) fn of(group: &Group, finding: Option<&Finding>, goals: &Goals, base: &dyn Base) -> Self {
        let mut comparison = Self::default();
        let mut excuses = goals.known_failures();
        if let Some(finding) = finding
            && let Some(retested) = base.retest(&goals.cells[group.first().cell], finding)
        {
            comparison.count(&retested);
            if retested.verdict != RetestVerdict::StillFails
                || retested.now.failed < Threshold::of(finding.rate).failures
            {
                comparison.new.insert(finding.symptom.clone());
                return comparison;
            }
            excuses.identities.insert(finding.symptom.clone());
        }
        for symptoms in &group.symptoms {
            comparison.repeat(group, symptoms, &goals.cells[symptoms.run.cell], base, &mut excuses);
            if !comparison.new.is_empty() {
                break;
            }
        }
        comparison
    }

    fn count(&mut self, Retested { now, reason, .. }: &Retested) {
        self.repetitions.runs += now.attempts;
        self.repetitions.failed += now.failed;
        if now.attempts == 0 {
            self.obstacle = Some(reason.clone().unwrap_or_else(|| NO_RESULTS.to_owned()));
        }
    }

    /// Retests the run that showed `symptoms` until all of them are excused, or repeats its seed if it was not kept. What the base shows
    /// is added to the `excuses`.
    fn repeat(
        &mut self,
        group: &Group,
        symptoms: &Symptoms,
        cell: &Cell,
        base: &dyn Base,
        excuses: &mut IdentitySet,
    ) {
        let signature = &group.failure.signature;
        let mut shows = symptoms.identities();
        // A failure without an anomaly shows only its signature.
        if shows.is_empty() {
            shows.insert(signature.clone().into());
        }
        self.new = unexcused(signature, &shows, excuses);
        while let Some((symptom, record)) = self.new.first().cloned().zip(symptoms.record.as_ref())
            && let Some(retested) = base.retest_run(cell, record, &symptom)
        {
            self.count(&retested);
            if retested.verdict != RetestVerdict::StillFails {
                self.new = [symptom].into();
                return;
            }
            excuses.identities.insert(symptom);
            self.new = unexcused(signature, &shows, excuses);
        }
        for _ in 0..base.repetitions(cell) {
            if self.new.is_empty() {
                return;
            }
            let results = match base.repeat(cell, symptoms.run.seed) {
                Some(results) if results.verdict != VerdictKind::Unknown => results,
                undecided => {
                    self.obstacle =
                        undecided.and_then(|results| results.reason).or(Some(NO_RESULTS.to_owned()));
                    continue;
                }
            };
            // The manifest of the base may have another name.
            let shown =
                symptoms::Symptoms::of(&Results { system: cell.system.clone(), ..results }).identities();
            self.repetitions.runs += 1;
            self.repetitions.failed += u64::from(!shown.is_disjoint(&shows));
            excuses.identities.extend(shown);
            self.new = unexcused(signature, &shows, excuses);
        }
    }
}

impl Threshold {
    /// For a finding that fails at this `rate`. The base gets the same variations, and may fail somewhat less often.
    pub fn of(rate: Rate) -> Self {
        let attempts = if rate.failed == 0 { ATTEMPTS_MIN } else { ATTEMPTS_MIN.max(rate.attempts) };
        let expected = rate.share() * attempts as f64;
        Self { attempts, failures: ((expected * SHARE_OF_RATE_MIN) as u64).max(1) }
    }
}
