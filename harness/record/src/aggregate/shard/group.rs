//! The runs of a bucket, and which of them are kept.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::aggregate::identity::Identity;
use crate::aggregate::outcome::FailureInfo;
use crate::aggregate::signature::Signature;
use crate::aggregate::symptoms;
use crate::aggregate::tally::{Tally, counts_in_branch};
use crate::results::VerdictKind;

/// The most runs of a group that are kept, each for a failure with other details.
const RECORDS_MAX: usize = 10;

/// Runs and branches that fail alike. The first one represents them.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Group {
    /// Number of runs by cell.
    pub runs: BTreeMap<usize, u64>,
    /// The first of them. A series lists all.
    pub seeds: Vec<FailingRun>,
    /// The verdict on the very first.
    pub verdict: VerdictKind,
    /// Why the very first is not valid.
    #[serde(rename = "red")]
    pub failure: FailureInfo,
    /// The signatures of the anomalies that all of them show.
    pub always: BTreeSet<Signature>,
    /// Those that any of them shows.
    #[serde(default)]
    pub ever: BTreeSet<Signature>,
    /// The first run with each set of failures, in the order of the runs.
    pub symptoms: Vec<Symptoms>,
    /// By cell, how those runs count that are unknown once their failures are excused.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub otherwise_unknown: BTreeMap<usize, Tally>,
    /// The smallest case that fails in the same way, and its size in words.
    pub shrunk: Option<Shrunk>,
    /// The same for each detail of the failure that was shrunk, by that detail.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub shrunk_details: BTreeMap<String, Shrunk>,
}

/// The failures that some runs show together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Symptoms {
    /// The first of these runs.
    pub run: FailingRun,
    pub failures: symptoms::Symptoms,
    /// Its directory, if it was kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub record: Option<PathBuf>,
    /// Whether it is a branch.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_branch: bool,
    /// See [`FailureInfo::nemeses`].
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub nemeses: BTreeSet<String>,
}

/// A run by its cell and seed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FailingRun {
    pub cell: usize,
    pub seed: u64,
}

/// A failing case that was shrunk.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shrunk {
    pub record: PathBuf,
    /// `2 faults, 3 clients, 17 operations`.
    pub size: String,
    /// The families of its faults, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needs: Option<String>,
    /// The nemeses that are enough for it, among those that a search had chosen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nemeses: Option<BTreeSet<String>>,
    /// When its failure was decided, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decided: Option<String>,
}

impl Symptoms {
    /// That of the failure which is nearest to the cause.
    pub fn own_identity(&self) -> Option<&Identity> {
        self.failures.iter().next().map(|first| &first.identity)
    }

    pub fn identities(&self) -> BTreeSet<Identity> {
        self.failures.identities()
    }
}

impl Group {
    pub fn of(found: FailingRun, verdict: VerdictKind, failure: FailureInfo) -> Self {
        let runs = BTreeMap::from([(found.cell, 1)]);
        let seeds = vec![found];
        let always = failure.shows.clone();
        let symptoms = vec![Symptoms {
            run: found,
            failures: failure.symptoms.clone(),
            record: failure.record.clone(),
            is_of_branch: failure.is_of_branch,
            nemeses: failure.nemeses.clone(),
        }];
        let mut otherwise_unknown = BTreeMap::<usize, Tally>::new();
        if let Some(undecided) = &failure.otherwise_unknown
            && (!failure.is_of_branch || counts_in_branch(Some(undecided.cause)))
        {
            otherwise_unknown.entry(found.cell).or_default().add(VerdictKind::Unknown, Some(undecided.cause));
        }
        Self {
            runs,
            seeds,
            verdict,
            failure,
            ever: always.clone(),
            always,
            symptoms,
            otherwise_unknown,
            shrunk: None,
            shrunk_details: BTreeMap::new(),
        }
    }

    /// Notes that its first run has been kept in the directory `record`.
    pub fn note_record(&mut self, record: &Path) {
        self.failure.record = Some(record.to_owned());
        self.symptoms[0].record = Some(record.to_owned());
    }

    /// The identities of its own signature. Other anomalies of its runs may be effects of these.
    pub fn identities(&self) -> BTreeSet<&Identity> {
        let all = self.symptoms.iter().flat_map(|symptoms| symptoms.failures.iter());
        all.map(|symptom| &symptom.identity)
            .filter(|identity| identity.signature == self.failure.signature)
            .collect()
    }

    /// The directories of the runs that it keeps.
    pub fn records(&self) -> impl Iterator<Item = &PathBuf> {
        self.symptoms.iter().filter_map(|symptoms| symptoms.record.as_ref())
    }

    /// Number of runs of all cells.
    pub fn count(&self) -> u64 {
        self.runs.values().sum()
    }

    /// The run that represents the group.
    ///
    /// # Panics
    /// Never: a group begins with a run.
    pub fn first(&self) -> FailingRun {
        *self.seeds.first().expect("a group begins with a run")
    }

    /// Whether its runs broke a promise, and are not only undecided.
    pub fn is_invalid(&self) -> bool {
        self.verdict == VerdictKind::Invalid
    }

    /// Adds the `later` runs. Its first run goes on representing it.
    pub fn absorb(&mut self, later: &Self) {
        for symptoms in &later.symptoms {
            let identities = symptoms.identities();
            if self.symptoms.iter().all(|own| own.identities() != identities) {
                let record = if self.symptoms.len() < RECORDS_MAX { symptoms.record.clone() } else { None };
                self.symptoms.push(Symptoms { record, ..symptoms.clone() });
            }
        }
        self.always.retain(|signature| later.always.contains(signature));
        self.ever.extend(later.ever.iter().cloned());
        for (cell, runs) in &later.runs {
            *self.runs.entry(*cell).or_default() += runs;
        }
        for (cell, tally) in &later.otherwise_unknown {
            self.otherwise_unknown.entry(*cell).or_default().merge(*tally);
        }
    }
}
