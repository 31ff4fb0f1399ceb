//! What a campaign runs: a file, or a few options.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use campaign::canary::Canary;
use campaign::file::{CampaignFile, CellEntry, Names};
use campaign::findings::EarlierFindings;
use campaign::plan::{Goals, Program};
use campaign::{CampaignDirectory, Plan, regressions};
use clap::Args;
use jiff::Timestamp;
use record::finding::Ledger;
use record::text::quantity::Count;
use report::terminal;
use trials::config::test::{SystemUnderTest, WorldKind};
use trials::finding::Subject;
use trials::{Registry, RunOptions, SystemName};

use crate::cli::file_system::FileSystemArg;
use crate::cli::{CliError, duration};

/// The budget of a campaign that would never end otherwise.
const BUDGET_DEFAULT: Duration = Duration::from_mins(10);

/// The most searches for a flaw.
pub(in crate::cli) const STARTS_MAX: u64 = 1_000;

/// The most runs of a cell.
const RUNS_MAX: u64 = 1_000_000_000;

/// What to run.
#[derive(Debug, Args)]
pub(super) struct Selection {
    /// File that says what to run, such as nightly.toml
    #[arg(conflicts_with_all = ["system", "file_system", "workload", "nemesis", "world", "time_limit", "runs", "flaws"])]
    file: Option<PathBuf>,
    /// Systems to test: names or manifests, separated by commas [default: all built-in systems]
    #[arg(long, alias = "systems", value_name = "NAMES", help_heading = "What to test")]
    system: Option<String>,
    /// Workloads, separated by commas [default: all that a system offers]
    #[arg(long, alias = "workloads", value_name = "NAMES", help_heading = "What to test")]
    workload: Option<String>,
    /// Faults to inject, separated by commas [default: all]
    #[arg(long, alias = "nemeses", value_name = "NAMES", help_heading = "What to test")]
    nemesis: Option<String>,
    /// Real processes or a simulation
    #[arg(long, value_enum, help_heading = "What to test")]
    world: Option<WorldKind>,
    /// How long clients send operations in each run [default: as for `run`, but at most 10s for simulated built-in systems]
    #[arg(long, value_parser = duration::parse, help_heading = "Runs")]
    time_limit: Option<Duration>,
    /// Number of runs of each system with each workload [default: as many as fit the budget]
    #[arg(long, value_name = "N", help_heading = "Runs")]
    runs: Option<Count<RUNS_MAX>>,
    /// Inject every flaw of these systems instead, and report how many of them are found
    #[arg(long, conflicts_with_all = ["workload", "nemesis", "world", "time_limit", "runs"], help_heading = "Search for flaws")]
    flaws: bool,
    /// Only the flaw with this name
    #[arg(long, requires = "flaws", help_heading = "Search for flaws")]
    flaw: Option<String>,
    /// Number of searches for each flaw, each from a different seed
    #[arg(
        long,
        requires = "flaws",
        default_value = "1",
        alias = "starts",
        value_name = "N",
        help_heading = "Search for flaws"
    )]
    repetitions: Count<STARTS_MAX>,
    /// How long the campaign may take [default: 10m, unless --runs is given]
    #[arg(long, value_parser = duration::parse, help_heading = "Runs")]
    budget: Option<Duration>,
    /// Number of real runs at a time on each machine [default: as many as keep its timers punctual]
    #[arg(long, value_name = "N", alias = "real-runs", help_heading = "Runs")]
    real_jobs: Option<Count<{ campaign::file::REAL_RUNS_MAX }>>,
    /// The first random seed [default: random, and written to the plan]
    #[arg(long, help_heading = "Runs")]
    pub(super) seed: Option<u64>,
    /// Directory of findings and recorded runs that must not fail again
    #[arg(long, value_name = "DIRECTORY", conflicts_with = "flaws", help_heading = "What to test")]
    pub(super) regressions: Option<PathBuf>,
    #[command(flatten)]
    disks: FileSystemArg,
    /// What `tribunal search` has been asked for.
    #[arg(skip)]
    search: Option<Box<CellEntry>>,
    #[arg(skip)]
    fail_fast: Option<usize>,
}

/// Which machines work on a campaign.
#[derive(Debug, Clone, Copy)]
pub(super) enum Machines {
    This,
    /// Machines that may have nothing but the directory of the campaign.
    Others {
        shards: u64,
    },
}

impl Selection {
    /// Searches for the flaws of `system`, or only for `flaw`.
    pub(super) fn for_flaws(
        system: &SystemName,
        flaw: Option<String>,
        repetitions: Count<STARTS_MAX>,
    ) -> Self {
        Self { system: Some(system.to_string()), flaws: true, flaw, repetitions, ..Self::without_options() }
    }

    pub(super) fn of_search(
        entry: CellEntry,
        budget: Duration,
        seed: Option<u64>,
        fail_fast: Option<usize>,
    ) -> Self {
        Self {
            search: Some(Box::new(entry)),
            budget: Some(budget),
            seed,
            fail_fast,
            ..Self::without_options()
        }
    }

    fn without_options() -> Self {
        Self {
            file: None,
            system: None,
            workload: None,
            nemesis: None,
            world: None,
            time_limit: None,
            runs: None,
            flaws: false,
            flaw: None,
            repetitions: Count::new(1),
            budget: None,
            real_jobs: None,
            seed: None,
            regressions: None,
            disks: FileSystemArg::default(),
            search: None,
            fail_fast: None,
        }
    }

    /// What the campaign is to do.
    pub(super) fn goals(&self, registry: &Registry) -> Result<Goals, CliError> {
        let mut goals = if self.flaws {
            Goals::of_canaries(self.canaries(registry)?, registry)
        } else {
            let file = self.file()?;
            let recorded_cases = match &file.regressions {
                Some(cases) if !is_yet_to_be_made(cases) => {
                    regressions::list(cases).map_err(CliError::arguments)?
                }
                Some(_) | None => BTreeMap::new(),
            };
            let mut goals = Goals { recorded_cases, ..file.goals(registry).map_err(CliError::arguments)? };
            file.fit_to_machine(&mut goals, registry)?;
            goals
        };
        goals.budget = self.budget.or(goals.budget);
        goals.fail_fast = self.fail_fast.or(goals.fail_fast);
        goals.real_runs = self.real_jobs.map(Count::size).or(goals.real_runs);
        if goals.cells.iter().any(|cell| cell.runs.is_none()) {
            goals.budget.get_or_insert(BUDGET_DEFAULT);
        }
        Ok(goals)
    }

    /// The file, or one that says the same as the options.
    fn file(&self) -> Result<CampaignFile, CliError> {
        let mut file = match &self.file {
            Some(path) => CampaignFile::read(path).map_err(CliError::arguments)?,
            None => CampaignFile::of(self.search.as_deref().cloned().unwrap_or_else(|| self.entry())),
        };
        file.regressions = self.regressions.clone().or(file.regressions);
        Ok(file)
    }

    fn canaries(&self, registry: &Registry) -> Result<Vec<Canary>, CliError> {
        let mut canaries =
            self.entry().canaries(self.repetitions.get(), registry).map_err(CliError::arguments)?;
        let Some(flaw) = &self.flaw else { return Ok(canaries) };
        canaries.retain(|expected| expected.flaw == *flaw);
        if canaries.is_empty() {
            return Err(CliError::arguments(format!("--flaw {flaw}: these systems have no such flaw")));
        }
        Ok(canaries)
    }

    fn entry(&self) -> CellEntry {
        let default = CellEntry::default();
        let names = |given: &Option<String>, default| given.as_deref().map_or(default, Names::parse);
        let time_limit =
            self.time_limit.map(|limit| ("time-limit".to_owned(), format!("{}us", limit.as_micros()).into()));
        CellEntry {
            options: time_limit.into_iter().collect(),
            system: names(&self.system, default.system),
            workload: names(&self.workload, default.workload),
            nemesis: names(&self.nemesis, default.nemesis),
            world: self.world,
            file_system: self.disks.file_system,
            runs: self.runs.map(Count::get),
            ..default
        }
    }

    /// Plans the campaign in `directory`. The plan is written last, when everything was checked.
    pub(super) fn plan(
        &self,
        mut goals: Goals,
        directory: &CampaignDirectory,
        machines: Machines,
        ledger: &Ledger,
        registry: &Registry,
    ) -> Result<Plan, CliError> {
        let first_seed =
            self.seed.unwrap_or_else(|| u64::from(Timestamp::now().subsec_nanosecond().unsigned_abs()));
        let file = self.file()?;
        let mut cases = if self.flaws {
            Vec::new()
        } else {
            file.cases(first_seed, registry).map_err(CliError::arguments)?
        };
        cases.retain(|case| case.test.execution().has_processes());
        trials::check(&cases, RunOptions::SILENT)?;
        let systems = goals
            .builds
            .keys()
            .map(|manifest| registry.installed(&manifest.as_str().into()).map_err(CliError::arguments));
        let systems: Vec<SystemUnderTest> = systems.collect::<Result<_, _>>()?;
        let commits = systems.iter().filter_map(|system| Some((system.name().to_owned(), system.commit()?)));
        let commits = commits.collect();
        let subjects = copy_regressions(file.regressions.as_deref(), directory, &systems, registry)?;
        let committed =
            subjects.iter().filter_map(|(file, subject)| Some((file.clone(), subject.finding()?.clone())));
        let findings = ledger
            .read()
            .and_then(|catalog| EarlierFindings::of(&goals, committed.collect(), &catalog))
            .map_err(CliError::arguments)?;
        let (known, regressions): (Vec<String>, Vec<String>) =
            subjects.into_keys().partition(|file| findings.excuses_file(file));
        known.iter().try_for_each(|file| {
            terminal::print(&format!("{file} is known to fail, so it is no regression yet\n"))
        })?;
        if goals.cells.is_empty() && goals.canaries.is_empty() && regressions.is_empty() {
            let reason = if self.flaws {
                "these systems have no flaws"
            } else {
                "it has no cell, canary or recorded case"
            };
            return Err(CliError::arguments(format!("the campaign would test nothing: {reason}")));
        }
        let shards = match machines {
            Machines::This => 1,
            Machines::Others { shards } => {
                directory.copy_systems(&systems, &mut goals.cells).map_err(CliError::harness)?;
                shards
            }
        };
        let id = Some(format!("{}-{}", Timestamp::now(), std::process::id()));
        let plan =
            Plan { id, goals, regressions, findings, first_seed, shards, program: Program::this()?, commits };
        directory.write_plan(&plan)?;
        Ok(plan)
    }
}

fn copy_regressions(
    from: Option<&Path>,
    to: &CampaignDirectory,
    systems: &[SystemUnderTest],
    registry: &Registry,
) -> Result<BTreeMap<String, Subject>, CliError> {
    let Some(from) = from else { return Ok(BTreeMap::new()) };
    if is_yet_to_be_made(from) {
        terminal::print(&format!("{} does not exist yet: no recorded cases\n", from.display()))?;
        return Ok(BTreeMap::new());
    }
    let subjects = to.copy_regressions(from, systems, registry).map_err(CliError::arguments)?;
    for (name, _) in subjects.iter().filter(|(_, subject)| subject.tests_recorded_copy()) {
        terminal::print(&format!(
            "{name} tests its own copy of the system, because this checkout lacks its manifest\n"
        ))?;
    }
    Ok(subjects)
}

/// The usual directory of recorded cases is made when the first one is kept. If one with another name is missing, that is an error.
fn is_yet_to_be_made(cases: &Path) -> bool {
    cases.ends_with("regressions") && !cases.exists() && !cases.is_symlink()
}
