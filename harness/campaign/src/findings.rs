//! The findings with which a campaign begins, and what it adds to the ledger of its store.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;

use engine::workload::mix;
use histories::promise::Consistency;
use nemesis_policy::FaultFamily;
use nemesis_policy::profile::Selection;
use record::aggregate::identity::Identity;
use record::aggregate::shard::Shard;
use record::aggregate::signature::Signature;
use record::finding::{Catalog, Entry, Finding, Ledger, Observation, Relation, RetestVerdict};
use serde::{Deserialize, Serialize};
use trials::finding::localize;

use crate::excuse::unexcused;
use crate::plan::{Cell, Goals, Plan};

/// The findings that were known when a campaign was planned.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct EarlierFindings {
    /// The findings among the regressions, by the names of their files.
    pub(crate) committed: BTreeMap<String, Finding>,
    /// The findings that entries of `known` name.
    pub(crate) excused: Vec<Finding>,
    /// The findings that a search retests first.
    pub(crate) open: Vec<OpenFinding>,
    /// The project's findings that are not among the regressions of this campaign. They only keep their names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    kept: Vec<Finding>,
    /// The files of the `committed` findings that are retested on another manifest than their own.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    of_other_manifests: BTreeSet<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct OpenFinding {
    pub(crate) finding: Finding,
    /// A cell with its system and its workload.
    pub(crate) cell: usize,
    pub(crate) run: Option<PathBuf>,
}

impl EarlierFindings {
    /// # Errors
    /// When an entry of `known` names a finding that is neither `committed` nor in the `catalog`.
    pub fn of(goals: &Goals, committed: BTreeMap<String, Finding>, catalog: &Catalog) -> io::Result<Self> {
        let mut excused = Vec::new();
        for known in goals.current_known() {
            let Some(name) = &known.finding else { continue };
            let in_file = committed.values().find(|finding| known.finding_name() == Some(&finding.name));
            let finding = in_file.or_else(|| Some(&catalog.get(name)?.finding));
            excused.push(finding.cloned().ok_or_else(|| {
                io::Error::other(format!("the known finding {name:?} is neither among the regressions nor in the store; see: tribunal help keep"))
            })?);
        }
        let mut findings = Self { committed, excused, ..Self::default() };
        for (file, finding) in &findings.committed {
            let namesakes = Vec::from_iter(goals.cells.iter().filter(|cell| cell.system == finding.system()));
            if !namesakes.is_empty() && !namesakes.iter().any(|cell| has_manifest_of(cell, finding)) {
                findings.of_other_manifests.insert(file.clone());
            }
        }
        for Entry { finding, run, .. } in catalog.entries().filter(|entry| entry.is_open()) {
            if !findings.is_regression(finding)
                && let Some(cell) = cell_for(finding, goals)
            {
                findings.open.push(OpenFinding { finding: finding.clone(), cell, run: run.clone() });
            }
        }
        Ok(findings)
    }

    /// Reserves the names of the findings that the project has `kept`, so that no other bug gets one of them.
    pub fn beside(mut self, kept: impl IntoIterator<Item = Finding>) -> Self {
        self.kept = kept
            .into_iter()
            .filter(|finding| !self.committed.values().any(|other| other == finding))
            .collect();
        self
    }

    /// Whether the regression in this `file` is a known finding, which is not expected to pass yet.
    pub fn excuses_file(&self, file: &str) -> bool {
        self.committed.get(file).is_some_and(|finding| self.excused.contains(finding))
    }

    /// The known finding that `finding` is.
    pub(crate) fn excuse_for(&self, finding: &Finding) -> Option<&Finding> {
        self.excused.iter().find(|known| Relation::between(*known, finding).is_same())
    }

    /// A known finding that has this `symptom`.
    pub(crate) fn known_with(&self, symptom: &Identity) -> Option<&Finding> {
        self.excused.iter().find(|known| known.shows(symptom))
    }

    fn is_regression(&self, finding: &Finding) -> bool {
        self.committed.iter().any(|(file, committed)| {
            committed.name == finding.name
                && !self.excuses_file(file)
                && Relation::between(committed, finding).may_be_same()
        })
    }
}

impl Plan {
    /// The failures that a run `shows` apart from the symptoms of a `known` finding, and the known signatures.
    /// `nearest` is the signature of the run.
    pub(crate) fn failures_beyond(
        &self,
        known: &Finding,
        nearest: &Signature,
        shows: &BTreeSet<Identity>,
    ) -> BTreeSet<Identity> {
        let mut excuses = self.goals.known_failures();
        excuses.identities.insert(known.symptom.clone());
        excuses.identities.extend(known.other_symptoms.iter().cloned());
        unexcused(nearest, shows, &excuses)
    }
}

/// Adds the results of `shard` to the `ledger`. Returns the entry of each bucket that was diagnosed.
pub(crate) fn register(
    plan: &Plan,
    shard: &Shard,
    ledger: Option<&Ledger>,
) -> io::Result<Vec<Option<Entry>>> {
    let has_news = shard.invalid_groups().next().is_some()
        || !shard.retested_findings.is_empty()
        || !plan.findings.committed.is_empty();
    match ledger {
        Some(ledger) if has_news => ledger.update(|catalog| note(plan, shard, catalog)),
        Some(_) | None => Ok(note(plan, shard, &mut Catalog::default())),
    }
}

fn note(plan: &Plan, shard: &Shard, catalog: &mut Catalog) -> Vec<Option<Entry>> {
    let EarlierFindings { committed, excused, open, kept, of_other_manifests } = &plan.findings;
    catalog.forget_provisional(plan.began());
    for (file, finding) in committed.iter().filter(|(file, _)| !of_other_manifests.contains(*file)) {
        if let Some(retested) = shard.retested_cases.get(file) {
            catalog.note_retest(finding, retested, &observation(plan, finding));
        }
    }
    let open = Vec::from_iter(open.iter().map(|open| &open.finding));
    for finding in open.iter().filter(|finding| is_fixed(finding, shard)) {
        catalog.note_fix(&finding.name, &observation(plan, finding));
    }
    let earlier = Vec::from_iter(committed.values().chain(open).chain(kept).cloned());
    let mut diagnoses = Vec::new();
    for (index, bucket) in shard.buckets.iter().enumerate() {
        diagnoses.extend(bucket.diagnosis.clone().map(|diagnosis| (index, diagnosis)));
    }
    // The best descriptions come first, so that the vague ones join them.
    diagnoses.sort_by_key(|(_, diagnosis)| Reverse(diagnosis.quality()));
    let mut entries = vec![None; shard.buckets.len()];
    for (index, mut diagnosis) in diagnoses {
        localize(&mut diagnosis.finding);
        let observation = observation(plan, &diagnosis.finding);
        entries[index] = Some(catalog.note_failure(&diagnosis, &earlier, excused, &observation).clone());
    }
    let undiagnosed = shard.buckets.iter().filter(|bucket| bucket.diagnosis.is_none());
    for mut provisional in undiagnosed.filter_map(|bucket| bucket.provisional.clone()) {
        localize(&mut provisional.finding);
        catalog.note_provisionally(&provisional, &earlier, &observation(plan, &provisional.finding));
    }
    entries
}

/// Whether `shard` has retested this open finding, and found it fixed.
pub(crate) fn is_fixed(finding: &Finding, shard: &Shard) -> bool {
    shard
        .retested_findings
        .get(&finding.name)
        .is_some_and(|retested| retested.verdict == RetestVerdict::Fixed)
}

fn observation(plan: &Plan, finding: &Finding) -> Observation {
    Observation { began: plan.began(), commit: plan.commit_of(finding.system()) }
}

/// A cell for the retest of `finding`. `None` if no search could find it, because the search is of another manifest,
/// or because the user has narrowed the search.
fn cell_for(finding: &Finding, goals: &Goals) -> Option<usize> {
    let cells =
        Vec::from_iter(goals.cells.iter().enumerate().filter(|(_, cell)| searches_system_of(cell, finding)));
    let families = Vec::from_iter(finding.needs.iter().filter_map(|need| need.family()));
    if !families.iter().all(|family| cells.iter().any(|(_, cell)| has_family(cell, *family))) {
        return None;
    }
    let fitting = cells.into_iter().filter(|(_, cell)| has_workload_of(cell, finding));
    let best =
        fitting.min_by_key(|(_, cell)| families.iter().filter(|family| !has_family(cell, **family)).count());
    best.map(|(index, _)| index)
}

fn has_manifest_of(cell: &Cell, finding: &Finding) -> bool {
    finding.is_of(&cell.system, cell.settings.system.as_str(), finding.setting("flaw"))
}

fn searches_system_of(cell: &Cell, finding: &Finding) -> bool {
    cell.is_of_search
        && cell.obstacle.is_none()
        && Some(cell.settings.world.name()) == finding.setting("world")
        && finding.is_of(&cell.system, cell.settings.system.as_str(), cell.settings.flaw.as_deref())
}

/// Whether `cell` has the workload, the number of nodes and the consistency of `finding`.
fn has_workload_of(cell: &Cell, finding: &Finding) -> bool {
    let file =
        PathBuf::from(finding.setting("workload-file").or(finding.setting("workload")).unwrap_or_default());
    let workloads =
        Vec::from_iter(mix::names_in(file.file_stem().and_then(|stem| stem.to_str()).unwrap_or_default()));
    let consistency =
        finding.test.get("consistency").map_or(Ok(Consistency::default()), Consistency::deserialize);
    mix::names_in(&cell.workload).any(|name| workloads.contains(&name))
        && cell.settings.nodes.is_none_or(|nodes| Some(&nodes.get().into()) == finding.test.get("nodes"))
        && consistency.is_ok_and(|consistency| consistency == cell.settings.consistency.unwrap_or_default())
}

/// A power loss also counts as a kill.
fn has_family(cell: &Cell, family: FaultFamily) -> bool {
    let is_in_all = cell.settings.has_all() && !cell.settings.excludes(family);
    let selection = Selection::read(&cell.settings.nemesis, FaultFamily::ALL, &[]).unwrap_or_default();
    let mut families = selection.nemeses().iter().map(|nemesis| nemesis.family);
    is_in_all || families.any(|own| own == family || (own, family) == (FaultFamily::Power, FaultFamily::Kill))
}
