//! The findings with which a campaign begins, and what it adds to the ledger of its store.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;

use nemesis_policy::FaultFamily;
use nemesis_policy::profile::Selection;
use record::aggregate::shard::Shard;
use record::finding::{Catalog, Entry, Finding, Ledger, Observation, RetestVerdict};
use serde::{Deserialize, Serialize};
use trials::config::consistency::Consistency;
use trials::finding::localize;
use trials::workload::mix;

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
        for name in goals.current_known().filter_map(|known| known.finding.as_ref()) {
            let finding =
                committed.values().find(|it| it.name == *name).or_else(|| Some(&catalog.get(name)?.finding));
            excused.push(finding.cloned().ok_or_else(|| {
                io::Error::other(format!("the known finding {name:?} is neither among the regressions nor in the store; see: tribunal help keep"))
            })?);
        }
        let mut findings = Self { committed, excused, open: Vec::new() };
        for Entry { finding, run, .. } in catalog.entries().filter(|entry| entry.is_open()) {
            let is_regression = findings
                .committed
                .iter()
                .any(|(file, it)| it.name == finding.name && !findings.excuses_file(file));
            if !is_regression && let Some(cell) = cell_for(finding, goals) {
                findings.open.push(OpenFinding { finding: finding.clone(), cell, run: run.clone() });
            }
        }
        Ok(findings)
    }

    /// Whether the regression in this `file` is a known finding, which is not expected to pass yet.
    pub fn excuses_file(&self, file: &str) -> bool {
        self.committed.get(file).is_some_and(|finding| self.excused.contains(finding))
    }

    /// The known finding that `finding` is. Both must need the same classes of faults, if experiments have shown which those are.
    pub(crate) fn excuse_for(&self, finding: &Finding) -> Option<&Finding> {
        self.excused.iter().find(|known| {
            finding.has_same_cause(known) && known.needs.without_moments().are_met_by(&finding.needs)
        })
    }
}

/// Adds the results of `shard` to the `ledger`. Returns the entry of each bucket that was diagnosed.
pub(crate) fn register(
    plan: &Plan,
    shard: &Shard,
    ledger: Option<&Ledger>,
) -> io::Result<Vec<Option<Entry>>> {
    let has_news = !(shard.buckets.is_empty()
        && shard.retested_findings.is_empty()
        && plan.findings.committed.is_empty());
    match ledger {
        Some(ledger) if has_news => ledger.update(|catalog| note(plan, shard, catalog)),
        Some(_) | None => Ok(note(plan, shard, &mut Catalog::default())),
    }
}

fn note(plan: &Plan, shard: &Shard, catalog: &mut Catalog) -> Vec<Option<Entry>> {
    let EarlierFindings { committed, excused, open } = &plan.findings;
    let observation =
        |finding: &Finding| Observation { began: plan.began(), commit: plan.commit_of(finding.system()) };
    for (file, finding) in committed {
        if let Some(retested) = shard.retested_cases.get(file) {
            catalog.note_retest(finding, retested, &observation(finding));
        }
    }
    for OpenFinding { finding, .. } in open {
        if shard.retested_findings.get(&finding.name).is_some_and(|it| it.verdict == RetestVerdict::Fixed) {
            catalog.note_fix(&finding.name, &observation(finding));
        }
    }
    let earlier = Vec::from_iter(
        committed.values().chain(excused).chain(open.iter().map(|open| &open.finding)).cloned(),
    );
    let mut diagnoses = Vec::from_iter(
        shard.buckets.iter().enumerate().filter_map(|(index, it)| Some((index, it.diagnosis.clone()?))),
    );
    // The best descriptions come first, so that the vague ones join them.
    diagnoses.sort_by_key(|(_, diagnosis)| Reverse(diagnosis.finding.quality()));
    let mut entries = vec![None; shard.buckets.len()];
    for (index, mut diagnosis) in diagnoses {
        localize(&mut diagnosis.finding);
        entries[index] =
            Some(catalog.note_failure(&diagnosis, &earlier, &observation(&diagnosis.finding)).clone());
    }
    entries
}

/// A cell for the retest of `finding`. `None` if no search could find it, because the user has narrowed the search.
fn cell_for(finding: &Finding, goals: &Goals) -> Option<usize> {
    let workload = finding.setting("workload-file").or(finding.setting("workload")).map(PathBuf::from)?;
    let workloads = Vec::from_iter(mix::names_in(workload.file_stem()?.to_str()?));
    let consistency =
        finding.test.get("consistency").map_or(Ok(Consistency::default()), Consistency::deserialize).ok()?;
    let is_of_system = |cell: &&Cell| {
        cell.is_of_search
            && cell.obstacle.is_none()
            && cell.system == finding.system()
            && cell.settings.flaw.as_deref() == finding.setting("flaw")
            && Some(cell.settings.world.name()) == finding.setting("world")
    };
    let has_family = |cell: &Cell, family| {
        let nemeses: Selection = cell.settings.nemesis.parse().unwrap_or_default();
        let is_in_all =
            cell.settings.nemesis.split(',').any(|name| name == "all") && FaultFamily::is_in_all(family);
        is_in_all
            || nemeses.nemeses().iter().any(|it| {
                it.family == family || (it.family, family) == (FaultFamily::Power, FaultFamily::Kill)
            })
    };
    let families = Vec::from_iter(finding.needs.iter().filter_map(|need| need.family()));
    let has_faults = families
        .iter()
        .all(|family| goals.cells.iter().filter(is_of_system).any(|cell| has_family(cell, *family)));
    let fits = |cell: &Cell| {
        let has_nodes =
            cell.settings.nodes.is_none_or(|nodes| Some(&nodes.get().into()) == finding.test.get("nodes"));
        has_faults
            && has_nodes
            && is_of_system(&cell)
            && mix::names_in(&cell.workload).any(|name| workloads.contains(&name))
            && cell.settings.consistency == consistency
    };
    let cells = goals.cells.iter().enumerate().filter(|(_, cell)| fits(cell));
    cells
        .min_by_key(|(_, cell)| families.iter().filter(|family| !has_family(cell, **family)).count())
        .map(|(index, _)| index)
}
