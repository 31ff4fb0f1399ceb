//! Compares a failure with the base: another build of its system, such as that of the branch into which a change is to be merged.

use std::collections::BTreeSet;
use std::path::Path;

use record::aggregate::identity::{Identity, IdentitySet};
use record::aggregate::shard::{Group, Symptoms};
use record::aggregate::symptoms;
use record::results::Results;

use crate::excuse::unexcused;
use crate::plan::{Cell, Goals};
use crate::summary::Compared;

/// The other builds of the systems of a campaign.
pub trait Base {
    /// How often a run of `cell` is repeated before its failure counts as new. 0 if the cell's system has no base.
    fn repetitions(&self, cell: &Cell) -> u64;

    /// Repeats the run of `cell` with this `seed` on the base of the cell's system. `record` is the run's directory, if it was kept.
    /// `None` if there are no results.
    fn repeat(&self, cell: &Cell, seed: u64, record: Option<&Path>) -> Option<Results>;
}

/// How the runs of a failure ended on the base.
#[derive(Debug, Default)]
pub(crate) struct Comparison {
    pub(crate) repetitions: Compared,
    /// Failures that are neither known nor shown by the base.
    pub(crate) new: BTreeSet<Identity>,
}

impl Comparison {
    /// Repeats a run of `groups` for each set of anomalies that is not yet excused, and stops at the first that remains so.
    pub(crate) fn of(groups: &[Group], goals: &Goals, base: &dyn Base) -> Self {
        let mut comparison = Self::default();
        let mut excuses = goals.known_failures();
        for group in groups {
            for symptoms in group.symptom_sets() {
                let cell = &goals.cells[symptoms.run.cell];
                comparison.repeat(group, &symptoms, cell, base, &mut excuses);
                if !comparison.new.is_empty() {
                    return comparison;
                }
            }
        }
        comparison
    }

    /// Repeats the run that showed `symptoms` until all of them are excused. What the base shows is added to the `excuses`.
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
        for _ in 0..base.repetitions(cell) {
            if self.new.is_empty() {
                return;
            }
            let results =
                base.repeat(cell, symptoms.run.seed, symptoms.record.as_deref()).unwrap_or_default();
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
