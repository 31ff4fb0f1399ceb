//! A finding: one bug, described so that it can be recognised in another run and tested in another build.
//!
//! A failure goes from its run to its name in these steps:
//!
//! 1. A run shows [`Symptoms`], and has had some faults: its [`Needs`], none of which is confirmed yet.
//! 2. `campaign::buckets` adds the run to a bucket whose finding is the [`Relation::Same`] bug. Any other run
//!    opens a bucket.
//! 3. `trials::finding::diagnose` turns the first run of a bucket into a [`Finding`]: a small case, the
//!    [`Rate`] at which its variations fail, and the needs that milder faults cannot replace.
//! 4. The [`Catalog`] gives the finding the name of a related one, or a new name. The [`Ledger`] stores the
//!    catalog.
//! 5. `campaign::findings` excuses the finding if it is the same as a known one.
//! 6. `trials::finding::Retest` runs the variations on a later build, and may mark the finding as fixed.
//!
//! Every step that compares two failures asks [`Relation`].

mod catalog;
pub mod checkout;
mod class;
mod evidence;
mod ledger;
mod needs;
mod relation;
mod retest;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use self::catalog::{Catalog, Entry, Observation, State};
pub use self::class::{FaultClass, milder_fault};
pub use self::evidence::Evidence;
pub use self::ledger::Ledger;
pub use self::needs::{Need, Needs};
pub use self::relation::{Description, Difference, Doubt, Relation, is_wrong_answer, may_have_one_cause};
pub use self::retest::{AtFork, Rate, RetestVerdict, Retested};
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
    /// The time limit of the variations, if it is not that of `test`, which belongs to the exact schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub variations_time_limit_ms: Option<u64>,
    pub symptom: Identity,
    /// The other failures that the same faults have caused.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub other_symptoms: BTreeSet<Identity>,
    pub needs: Needs,
    /// How often variations of the case failed on the build with the bug.
    pub rate: Rate,
    /// The keys of `test.toml`, with paths relative to the checkout. `promised` has what the manifest promised.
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

    /// Whether `identity` is one of its symptoms.
    pub fn shows(&self, identity: &Identity) -> bool {
        Description::from(self).shows(identity)
    }

    /// Orders the descriptions of one bug. The greatest has the most evidence, and is the quickest to retest.
    pub fn quality(&self) -> impl Ord + use<> {
        (self.reduced, self.is_confirmed(), self.rate.attempts_needed().map(std::cmp::Reverse))
    }

    /// The same, but among equally certain descriptions, one whose `evidence` has operations that prove the bug is greater.
    pub fn quality_with(&self, evidence: &Evidence) -> impl Ord + use<> {
        (self.reduced, self.is_confirmed(), !evidence.proof.is_empty(), self.quality())
    }

    /// Whether its diagnosis had enough time, and its variations fail reliably.
    pub const fn is_complete(&self) -> bool {
        self.reduced && self.exact_schedule.is_none()
    }

    /// Whether it is complete, and experiments have confirmed all of its needs.
    pub fn is_confirmed(&self) -> bool {
        self.is_complete() && self.needs.iter().all(Need::is_certain)
    }

    /// `kill`, `at most kill` if that need is not confirmed, or `kill and perhaps partition`.
    pub fn needs_in_words(&self) -> String {
        if !self.reduced && !self.needs.is_empty() {
            return format!("at most {}", self.needs.without_moments());
        }
        let (certain, doubtful): (Vec<Need>, Vec<Need>) =
            self.needs.iter().cloned().partition(Need::is_certain);
        match [certain, doubtful].map(Needs::from_iter) {
            [certain, doubtful] if doubtful.is_empty() => certain.to_string(),
            [certain, doubtful] if certain.is_empty() => format!("at most {doubtful}"),
            [certain, doubtful] => format!("{certain} and perhaps {doubtful}"),
        }
    }
}

impl Diagnosis {
    /// [`Finding::quality_with`] its evidence.
    pub fn quality(&self) -> impl Ord + use<> {
        self.finding.quality_with(&self.evidence)
    }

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

#[cfg(test)]
mod tests;
