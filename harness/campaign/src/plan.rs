//! The plan of a campaign. It is written once, when the campaign begins, and never changes, so that every machine finds the same runs in
//! it, however often it starts again.

mod migrate;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::time::Duration;

use build_info::COMMIT;
use engine::config::test::WorldKind;
use jiff::Timestamp;
use record::aggregate::identity::IdentitySet;
use record::aggregate::shard::Origin;
use record::store::files;
use record::text::quantity::optional_seconds;
use record::text::quoting::shell;
use serde::{Deserialize, Serialize};
use trials::{Registry, Settings};

use crate::canary::Canary;
use crate::findings::EarlierFindings;
use crate::known::Known;
use crate::search::fault_set::FaultSet;
use crate::search::long_runs::LongRun;
use crate::search::policy::Policy;
use crate::search::seeds;
use crate::search::untried::Feature;

/// What a campaign is to do.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Goals {
    /// How long it may take.
    #[serde(with = "optional_seconds", rename = "budget-s")]
    pub budget: Option<Duration>,
    /// How long a failing run may be shrunk.
    #[serde(with = "optional_seconds", rename = "shrink-s")]
    pub shrink: Option<Duration>,
    /// It ends early after this many new failures.
    pub fail_fast: Option<usize>,
    /// Number of real runs at a time on each machine. Without it, each machine measures how many it can sustain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub real_runs: Option<usize>,
    pub cells: Vec<Cell>,
    pub canaries: Vec<Canary>,
    /// For each canary that is a variant of another one, the name of that one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub variants: BTreeMap<String, String>,
    pub known: Vec<Known>,
    /// Identifies the programs of each external system.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub builds: BTreeMap<String, String>,
    /// The digest of each recorded case that must not fail again, by its name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub recorded_cases: BTreeMap<String, String>,
    /// See [`Goals::stop_at_new_violations`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stops_at_new_violations: bool,
    /// Whether the diagnoses go on after the budget. An excuse must not cover a run whose cause is not known.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub completes_diagnoses: bool,
    /// Whether its only cell is a [series](crate::series). Such a plan is never stored.
    #[serde(skip)]
    pub is_series: bool,
    /// Which families `all` leaves out for each system, and why, in sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<String>,
    /// The policy of its searches.
    #[serde(default, skip_serializing_if = "Policy::is_default")]
    pub policy: Policy,
}

/// Runs that differ in their seed only.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Cell {
    /// The name of the system, also if the settings have the path of its manifest.
    pub system: String,
    /// The same for the workload.
    pub workload: String,
    /// Share of the time, compared with other cells.
    pub weight: f64,
    /// The number of runs that must be made. Without it, the budget decides.
    pub runs: Option<u64>,
    pub settings: Settings,
    /// Whether a search has generated it. Such a cell need not be run.
    #[serde(default, rename = "search", skip_serializing_if = "std::ops::Not::not")]
    pub is_of_search: bool,
    /// The nemeses that its search must test. Empty for any other cell.
    #[serde(default)]
    pub(crate) faults: FaultSet,
    /// The number of the entry of the campaign file that asks for its search.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) entry: Option<usize>,
    /// What the machine lacks to run it. Its search then does without it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) obstacle: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) long_run: Option<LongRun>,
    /// What its workload uses of the system. Only a search tells the features apart.
    pub(crate) feature: Feature,
}

/// A campaign as it was planned.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// Differs between any two plans, even of the same goals. Earlier versions had none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    pub goals: Goals,
    /// Names of the recorded cases that must not fail again.
    pub regressions: Vec<String>,
    #[serde(default)]
    pub findings: EarlierFindings,
    pub first_seed: u64,
    /// Number of parts that can be worked on separately.
    pub shards: u64,
    /// The program that made the plan. Another one could run other cases under the same seeds.
    pub program: Program,
    /// The commit of each external system.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub commits: BTreeMap<String, String>,
}

/// Identifies a build of this program.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Program {
    pub commit: String,
    /// The size and the checksum of the file.
    pub digest: String,
}

impl Goals {
    /// Searches for `canaries`, which are flaws of the systems of `registry`.
    pub fn of_canaries(canaries: Vec<Canary>, registry: &Registry) -> Self {
        let is_searched = |flaw: &str| canaries.iter().any(|expected| expected.flaw == flaw);
        let mut variants = BTreeMap::new();
        for flaw in registry.systems().iter().flat_map(|system| system.flaws()) {
            if let Some(other) = flaw.variant_of
                && is_searched(flaw.name)
                && is_searched(other)
            {
                variants.insert(flaw.name.to_owned(), other.to_owned());
            }
        }
        Self { canaries, variants, ..Self::default() }
    }

    /// The entries of `known` whose last day has not passed.
    pub(crate) fn current_known(&self) -> impl Iterator<Item = &Known> {
        self.known.iter().filter(|known| !known.is_over())
    }

    /// The failures that these cover.
    pub(crate) fn known_failures(&self) -> IdentitySet {
        let mut failures = IdentitySet::default();
        self.current_known().for_each(|known| known.add_to(&mut failures));
        failures
    }

    /// Whether an entry of `known` names a finding. Only a diagnosis tells whether a run shows that finding.
    pub(crate) fn excuses_findings(&self) -> bool {
        self.current_known().any(|known| known.finding.is_some())
    }

    pub fn has_search(&self) -> bool {
        self.cells.iter().any(|cell| cell.is_of_search)
    }

    /// Lets a search stop the first run with each kind of violation. A broken system may take minutes to get through the final checks.
    /// Such a run has no verdict if a base excuses its failure, so there must be none.
    pub fn stop_at_new_violations(&mut self) {
        self.stops_at_new_violations = self.has_search() && self.policy.rules.stop_at_new_violations;
    }

    /// Turns off `fail-fast`, because it is not clear until the end which failures count. Returns whether it was on.
    pub fn never_fail_fast(&mut self) -> bool {
        let was_on = self.fail_fast.is_some() || self.cells.iter().any(|cell| cell.settings.fail_fast);
        self.fail_fast = None;
        for cell in &mut self.cells {
            cell.settings.fail_fast = false;
        }
        was_on
    }
}

impl Plan {
    /// A plan that is not stored, of one shard and without earlier findings.
    pub(crate) fn of_goals(goals: Goals) -> Self {
        Self {
            id: None,
            goals,
            regressions: Vec::new(),
            findings: EarlierFindings::default(),
            first_seed: 0,
            shards: 1,
            program: Program { commit: COMMIT.to_owned(), digest: String::new() },
            commits: BTreeMap::new(),
        }
    }

    /// Reads `plan.json`.
    pub(crate) fn read(path: &Path) -> io::Result<Self> {
        let stored = files::read_json(path)?;
        migrate::to_present(stored)
            .and_then(serde_json::from_value)
            .map_err(|error| files::malformed(path, &error))
    }

    /// For scripts, each cell also gets its world, its nemeses, and its settings as options of `tribunal run`.
    pub(crate) fn write(&self, path: &Path) -> io::Result<()> {
        let mut stored = serde_json::to_value(self)?;
        for (index, cell) in self.goals.cells.iter().enumerate() {
            let stored = &mut stored["goals"]["cells"][index];
            stored["world"] = cell.settings.world.name().into();
            stored["nemesis"] = cell.settings.nemesis.as_str().into();
            stored["options"] = cell.settings.arguments().into();
        }
        files::write(path, files::json(&stored)?)
    }

    /// What the results of the shard with this `number` must say of themselves.
    pub(crate) fn origin(&self, number: u64) -> Option<Origin> {
        self.id.clone().map(|plan| Origin { plan, number })
    }

    /// The commits of the systems under test: `8ab1 of kv`; that of this program if the systems are part of it.
    pub(crate) fn commit_under_test(&self) -> String {
        let commits = self.commits.iter().map(|(system, commit)| format!("{commit} of {system}"));
        let commits: Vec<String> = commits.collect();
        if commits.is_empty() { self.program.commit.clone() } else { commits.join(", ") }
    }

    /// The commit of `system`, if it has one. That of a built-in system is this program's.
    pub(crate) fn commit_of(&self, system: &str) -> Option<String> {
        let is_built_in = Registry::standard().systems().iter().any(|it| it.name() == system);
        self.commits.get(system).cloned().or_else(|| is_built_in.then(|| self.program.commit.clone()))
    }

    /// When it was made. Its id begins with that time.
    pub(crate) fn began(&self) -> Timestamp {
        self.id.as_ref().and_then(|id| id.rsplit_once('-')?.0.parse().ok()).unwrap_or_default()
    }

    /// The seed of the run with this `index` in a cell of a shard. No two runs of a cell have the same seed.
    pub(crate) fn seed(&self, shard: u64, index: u64) -> u64 {
        self.first_seed.wrapping_add(index * self.shards + shard)
    }

    /// The same for this `cell`, which may be that of a search.
    pub(crate) fn seed_in(&self, cell: usize, shard: u64, index: u64) -> u64 {
        if self.goals.cells[cell].is_of_search {
            seeds::seed(self, cell, index * self.shards + shard)
        } else {
            self.seed(shard, index)
        }
    }

    /// The search for `expected`, whose seeds count from the first one of the campaign.
    pub(crate) fn search(&self, expected: &Canary) -> Canary {
        Canary { start: self.first_seed.wrapping_add(expected.start), ..expected.clone() }
    }

    /// Number of runs of `cell` that belong to `shard`; `None` without a limit.
    pub(crate) fn runs(&self, cell: &Cell, shard: u64) -> Option<u64> {
        cell.runs.map(|runs| runs / self.shards + u64::from(shard < runs % self.shards))
    }
}

impl Cell {
    pub(crate) fn new(
        system: String,
        workload: String,
        weight: f64,
        runs: Option<u64>,
        settings: Settings,
    ) -> Self {
        Self {
            feature: Feature::Other(workload.clone()),
            system,
            workload,
            weight,
            runs,
            is_of_search: false,
            faults: FaultSet::default(),
            entry: None,
            obstacle: None,
            long_run: None,
            settings,
        }
    }

    /// `pb append all`, and the world if it is not simulated.
    pub fn name(&self) -> String {
        let world = if self.settings.world == WorldKind::Real { " real" } else { "" };
        format!("{} {} {}{world}", self.system, self.workload, self.settings.nemesis)
    }

    /// What summaries call one of its runs.
    pub(crate) const fn run_noun(&self) -> &'static str {
        match self.settings.world {
            WorldKind::Sim => "simulated run",
            WorldKind::Real => "real run",
        }
    }

    /// The command that runs the case of `seed`.
    pub(crate) fn command(&self, seed: u64) -> String {
        let options: Vec<String> = self.settings.arguments().iter().map(shell).collect();
        format!("tribunal run {} --seed {seed}", options.join(" "))
    }

    /// The world among whose runs its runs take place.
    pub(crate) fn scheduled_world(&self) -> WorldKind {
        if self.long_run == Some(LongRun::RealThreads) { WorldKind::Sim } else { self.settings.world }
    }
}

impl Program {
    pub fn this() -> io::Result<Self> {
        let file = fs_err::read(processes::host::this_program()?)?;
        let digest = format!("{:08x}{:08x}", file.len(), crc32fast::hash(&file));
        Ok(Self { commit: COMMIT.to_owned(), digest })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn plan(shards: u64) -> Plan {
        Plan { first_seed: u64::MAX - 100, shards, ..Plan::of_goals(Goals::default()) }
    }

    #[test]
    fn shards_share_the_runs_of_a_cell_between_them() {
        let whole = plan(1);
        let parts = plan(3);
        let cell = Cell::new("pb".to_owned(), "append".to_owned(), 1.0, Some(100), Settings::default());
        let seeds = |plan: &Plan, shard: u64| -> BTreeSet<u64> {
            let runs = plan.runs(&cell, shard).unwrap();
            (0..runs).map(|index| plan.seed(shard, index)).collect()
        };
        let together: BTreeSet<u64> = (0..3).flat_map(|shard| seeds(&parts, shard)).collect();
        assert_eq!(together, seeds(&whole, 0));
        assert_eq!(together.len(), 100);
    }
}
