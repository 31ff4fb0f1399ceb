//! The runs of a shard that fail with one signature, and which of them are kept.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::aggregate::identity::Identity;
use crate::aggregate::outcome::FailureInfo;
use crate::aggregate::signature::Signature;
use crate::aggregate::symptoms;
use crate::aggregate::tally::{Tally, counts_in_branch};
use crate::results::VerdictKind;

/// The most seeds of a signature that are listed.
const SEEDS_MAX: usize = 20;

/// The most runs of a signature that are kept, each for a failure with other details.
const RECORDS_MAX: usize = 10;

/// The runs and branches with one signature.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Group {
    /// Number of runs by cell.
    pub runs: BTreeMap<usize, u64>,
    /// The first of them, at most 20.
    pub seeds: BTreeSet<FailingRun>,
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
    /// The first run of each set of them, and of each identity in such a set. See [`Group::symptom_sets`].
    #[serde(default)]
    pub symptoms: Vec<Symptoms>,
    /// By cell, how those runs count that are unknown once their failures are excused.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub otherwise_unknown: BTreeMap<usize, Tally>,
    /// The smallest case that fails in the same way, and its size in words.
    pub shrunk: Option<Shrunk>,
    /// The same for each detail of the failure that was shrunk, by that detail. Further cases without a detail are here by their
    /// directories.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub shrunk_details: BTreeMap<String, Shrunk>,
}

/// The signatures of the anomalies that some runs show together.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Symptoms {
    /// The first of these runs.
    pub run: FailingRun,
    pub shows: BTreeSet<Signature>,
    /// The failures of that run.
    #[serde(default)]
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
    /// When its failure became inevitable, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decided: Option<String>,
    /// The failure whose smallest faults cause this one, too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub same_faults_as: Option<Signature>,
}

impl Symptoms {
    /// That of the failure which is nearest to the cause.
    pub fn own_identity(&self) -> Option<&Identity> {
        self.failures.iter().next().map(|first| &first.identity)
    }

    /// The identities of the failures. The files of earlier versions have only their signatures.
    pub fn identities(&self) -> BTreeSet<Identity> {
        let identities = self.failures.identities();
        if identities.is_empty() {
            self.shows.iter().cloned().map(Identity::from).collect()
        } else {
            identities
        }
    }
}

impl Group {
    pub fn of(found: FailingRun, verdict: VerdictKind, failure: FailureInfo) -> Self {
        let runs = BTreeMap::from([(found.cell, 1)]);
        let seeds = BTreeSet::from([found]);
        let always = failure.shows.clone();
        let symptoms = vec![Symptoms {
            run: found,
            shows: always.clone(),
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

    /// Each different set of anomalies, in the order of the runs. If they were not recorded, the first run stands for all anomalies.
    pub fn symptom_sets(&self) -> Vec<Symptoms> {
        let mut sets = self.symptoms.clone();
        if sets.is_empty() {
            let failures = symptoms::Symptoms::default();
            sets.push(Symptoms {
                run: self.first(),
                shows: self.ever.clone(),
                failures,
                record: None,
                is_of_branch: false,
                nemeses: BTreeSet::new(),
            });
        }
        // The first run of a built-in system is kept only at the end.
        sets[0].record.clone_from(&self.failure.record);
        sets
    }

    /// The identities of its own signature. Other anomalies of its runs may be effects of these.
    pub fn identities(&self) -> BTreeSet<Identity> {
        let all = self.symptom_sets().into_iter().flat_map(|symptoms| symptoms.identities());
        all.filter(|identity| identity.signature == self.failure.signature).collect()
    }

    /// The smallest case of the failure that represents it. Another detail may have been found and shrunk earlier.
    pub fn first_shrunk(&self) -> Option<&Shrunk> {
        let own = self.failure.symptoms.iter().find(|it| it.identity.signature == self.failure.signature);
        match own.and_then(|symptom| symptom.identity.detail.as_ref()) {
            Some(detail) if !self.shrunk_details.is_empty() => self.shrunk_details.get(detail),
            Some(_) | None => self.shrunk.as_ref(),
        }
    }

    /// Lists the smallest case of some of its runs, which are a finding of their own.
    pub fn add_shrunk_of(&mut self, finding: &Self) {
        self.shrunk_details.extend(finding.shrunk_details.clone());
        match (&self.shrunk, &finding.shrunk) {
            (None, _) => self.shrunk.clone_from(&finding.shrunk),
            (Some(_), Some(further)) if finding.shrunk_details.is_empty() => {
                self.shrunk_details.insert(further.record.display().to_string(), further.clone());
            }
            (Some(_), _) => {}
        }
    }

    pub fn records(&self) -> BTreeSet<PathBuf> {
        self.symptom_sets().into_iter().filter_map(|symptoms| symptoms.record).collect()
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

    /// Both groups together. It does not matter in which order groups are put together. Undecided runs and known failures are counted, but
    /// do not represent a group with worse ones.
    pub(super) fn and(self, other: Self) -> Self {
        let severity = |group: &Self| (group.verdict, !group.failure.is_known);
        let rank = |group: &Self| (Reverse(severity(group)), group.first());
        let (mut first, rest) = if rank(&other) < rank(&self) { (other, self) } else { (self, other) };
        first.add_counts(&rest);
        if severity(&first) == severity(&rest) {
            first.symptoms = first_of_each([first.symptom_sets(), rest.symptom_sets()].concat());
            first.seeds = first.seeds.union(&rest.seeds).copied().take(SEEDS_MAX).collect();
            first.always.retain(|signature| rest.always.contains(signature));
            first.shrunk = first.shrunk.or(rest.shrunk);
            for (detail, shrunk) in rest.shrunk_details {
                first.shrunk_details.entry(detail).or_insert(shrunk);
            }
        }
        first
    }

    /// Adds the `later` runs. Its first run goes on representing it.
    pub fn absorb(&mut self, later: &Self) {
        for symptoms in later.symptom_sets() {
            let is_listed = self.symptoms.iter().any(|own| own.identities() == symptoms.identities());
            if !is_listed {
                let record = if self.symptoms.len() < RECORDS_MAX { symptoms.record } else { None };
                self.symptoms.push(Symptoms { record, ..symptoms });
            }
        }
        self.always.retain(|signature| later.always.contains(signature));
        self.add_counts(later);
    }

    fn add_counts(&mut self, other: &Self) {
        for (cell, runs) in &other.runs {
            *self.runs.entry(*cell).or_default() += runs;
        }
        for (cell, tally) in &other.otherwise_unknown {
            self.otherwise_unknown.entry(*cell).or_default().merge(*tally);
        }
        self.ever.extend(other.ever.iter().cloned());
    }
}

/// Keeps the first run of each set of anomalies, and of each identity in such a set. Only the first runs with other details keep their
/// directories.
fn first_of_each(mut all: Vec<Symptoms>) -> Vec<Symptoms> {
    all.sort_by_key(|symptoms| symptoms.run);

    let mut seen: BTreeMap<BTreeSet<Signature>, BTreeSet<Identity>> = BTreeMap::new();
    let mut recorded = BTreeSet::new();
    let mut records = 0;
    let mut firsts = Vec::new();
    for mut symptoms in all {
        let identities = symptoms.identities();

        if seen.get(&symptoms.shows).is_some_and(|seen| identities.is_subset(seen)) {
            continue;
        }
        let has_new_detail = identities.difference(&recorded).any(|identity| identity.detail.is_some());
        if firsts.is_empty() || has_new_detail && symptoms.record.is_some() && records < RECORDS_MAX {
            records += 1;
            recorded.extend(identities.clone());
        } else {
            symptoms.record = None;
        }
        seen.entry(symptoms.shows.clone()).or_default().extend(identities);
        firsts.push(symptoms);
    }
    firsts
}
