//! A finding: one bug, described so that it can be recognised in another run and tested in another build.
//!
//! A [`Finding`] has the symptom, the [`Needs`] that experiments have left, a small case, and the [`Rate`] at which variations of that
//! case fail. The [`Catalog`] gives each finding a name and a state, and the [`Ledger`] keeps the catalog in a store.

mod catalog;
mod evidence;
mod ledger;
mod needs;
mod retest;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use histories::AnomalyKind;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use self::catalog::{Catalog, Entry, Observation, State};
pub use self::evidence::Evidence;
pub use self::ledger::Ledger;
pub use self::needs::{FaultClass, Need, Needs};
pub use self::retest::{Rate, RetestVerdict, Retested};
use crate::aggregate::identity::Identity;
use crate::aggregate::signature::Signature;
use crate::aggregate::symptoms::Symptoms;
use crate::results::Results;
use crate::store::RunDirectory;

/// Version of the format.
pub const FORMAT: u32 = 1;

/// The contents of a finding's file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub struct Finding {
    /// [`FORMAT`].
    pub format: u32,
    /// Empty until a [`Catalog`] has named the finding.
    pub name: String,
    pub headline: String,
    /// Whether experiments have removed what the failure does not need. Otherwise `needs` has all faults of a run.
    pub reduced: bool,
    /// The text of a schedule, whose stalls name functions.
    pub schedule: String,
    /// The schedule that repeats the failing run exactly. It is kept only if variations rarely fail.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exact_schedule: Option<String>,
    pub symptom: Identity,
    /// The other failures that the same faults have caused.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub other_symptoms: BTreeSet<Identity>,
    pub needs: Needs,
    /// How often variations of the case failed on the build with the bug.
    pub rate: Rate,
    /// The keys of `test.toml`. Its paths are relative to the checkout.
    pub test: Map<String, Value>,
}

/// A finding with the run that shows it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Diagnosis {
    pub finding: Finding,
    pub evidence: Evidence,
    pub run: PathBuf,
}

impl Finding {
    pub fn system(&self) -> &str {
        self.symptom.signature.system()
    }

    /// The value of a key of its test that is a string.
    pub fn setting(&self, key: &str) -> Option<&str> {
        self.test.get(key)?.as_str()
    }

    /// Whether `identity` is one of its symptoms. An alarm says nothing about the wrong answers beside it.
    pub fn shows(&self, identity: &Identity) -> bool {
        let is_alarm = |it: &Identity| it.signature.failure() == AnomalyKind::Alarm.name();
        let is_unrelated = |one, other| is_alarm(one) && is_wrong_answer(other);
        self.symptom == *identity
            || (self.other_symptoms.contains(identity)
                && !is_unrelated(&self.symptom, identity)
                && !is_unrelated(identity, &self.symptom))
    }

    /// Whether both have a symptom in common, and no experiment has told their needs apart.
    pub fn has_same_cause(&self, other: &Self) -> bool {
        // Each workload has its own names for wrong answers. If there was no time to try the faults of one with the other, the faults decide.
        let is_untried_workload = |one: &Self, other: &Self| {
            !one.reduced
                && [one, other].iter().all(|it| is_wrong_answer(&it.symptom))
                && one.setting("workload") != other.setting("workload")
                && other.needs.are_met_by(&one.needs)
        };
        let has_symptom =
            self.shows(&other.symptom) || other.shows(&self.symptom) || is_untried_workload(self, other);
        let is_same_system = self.system() == other.system() && self.setting("flaw") == other.setting("flaw");
        is_same_system && has_symptom && !self.needs.differ_from(&other.needs)
    }

    /// Orders the descriptions of one bug. The greatest has the most evidence, and is the quickest to retest.
    pub fn quality(&self) -> impl Ord + use<> {
        (self.reduced, self.rate.attempts_needed().map(std::cmp::Reverse))
    }

    /// Whether its diagnosis had enough time, and its variations fail reliably.
    pub const fn is_complete(&self) -> bool {
        self.reduced && self.exact_schedule.is_none()
    }

    /// Its needs in words.
    pub fn needs_in_words(&self) -> String {
        if self.reduced || self.needs.is_empty() {
            self.needs.to_string()
        } else {
            format!("at most {}", self.needs.without_moments())
        }
    }
}

impl Diagnosis {
    /// The known `finding` with a new `run` that shows it.
    pub fn of_run(finding: &Finding, run: &Path) -> io::Result<Self> {
        let directory = RunDirectory::open(run);
        let evidence = Evidence::of(&finding.symptom, &directory, &Results::read(&directory.results())?)?;
        Ok(Self { finding: finding.clone(), evidence, run: run.to_owned() })
    }
}

/// Whether a run with these `results` shows the failure `identity`. Its system may have another name.
pub fn is_shown_in(identity: &Identity, results: &Results) -> bool {
    let signature = Signature::new(&results.system, identity.signature.failure());
    let symptoms = Symptoms::of(results);
    symptoms.has(&Identity { signature: signature.clone(), detail: identity.detail.clone() })
        || (results.anomalies.is_empty() && Signature::of(results) == Some(signature))
}

/// Alarms, assertions and rules have details, which tell more about their cause than their faults do.
pub fn is_wrong_answer(identity: &Identity) -> bool {
    identity.detail.is_none() && identity.signature.failure() != AnomalyKind::Unavailable.name()
}

#[cfg(test)]
mod tests;
