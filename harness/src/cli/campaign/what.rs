//! What a campaign runs: a file, or a few options.

use std::path::PathBuf;
use std::time::Duration;

use campaign::canary::Canary;
use campaign::file::{self, CampaignFile, CellEntry, Names};
use campaign::plan::{Goals, Program};
use campaign::{CampaignFolder, Plan};
use clap::Args;
use jiff::Timestamp;
use record::quantity::Count;
use report::terminal;
use trials::test::{SystemOnTrial, WorldKind};
use trials::{RunOptions, lab};

use super::super::{Refusal, duration, run};

/// The budget of a campaign that would never end otherwise.
const BUDGET_DEFAULT: Duration = Duration::from_mins(10);

/// The most searches for a known bug.
const STARTS_MAX: u64 = 1_000;

/// The most runs of a cell.
const RUNS_MAX: u64 = 1_000_000_000;

/// What to run.
#[derive(Debug, Args)]
pub(super) struct What {
    /// File that says what to run, such as nightly.toml
    #[arg(conflicts_with_all = ["systems", "workloads", "nemeses", "world", "runs", "flaws"])]
    file: Option<PathBuf>,
    /// Systems on trial: names or manifests, separated by commas [default: all of this program]
    #[arg(long)]
    systems: Option<String>,
    /// Workloads, separated by commas [default: all that a system offers]
    #[arg(long)]
    workloads: Option<String>,
    /// Faults to inject, separated by commas [default: all]
    #[arg(long)]
    nemeses: Option<String>,
    /// Where the trials take place
    #[arg(long, value_enum)]
    world: Option<WorldKind>,
    /// Maximum number of runs of each system with each workload [default: no limit]
    #[arg(long)]
    runs: Option<Count<RUNS_MAX>>,
    /// Inject every known bug of these systems instead, and tell how many of them are found
    #[arg(long, conflicts_with_all = ["workloads", "nemeses", "world", "runs"])]
    flaws: bool,
    /// With --flaws: only the bug of this name
    #[arg(long, requires = "flaws")]
    flaw: Option<String>,
    /// With --flaws: number of searches for each bug, each from another seed
    #[arg(long, requires = "flaws", default_value = "1")]
    starts: Count<STARTS_MAX>,
    /// How long the campaign may take [default: 10m, unless --runs is given]
    #[arg(long, value_parser = duration::parse)]
    budget: Option<Duration>,
    /// The first random seed [default: random, and written to the plan]
    #[arg(long)]
    pub(super) seed: Option<u64>,
}

/// Which machines work on a campaign.
#[derive(Debug, Clone, Copy)]
pub(super) enum Machines {
    This,
    /// Machines that may have nothing but the folder of the campaign.
    Others {
        shards: u64,
    },
}

impl What {
    /// What the campaign is to do.
    pub(super) fn goals(&self) -> Result<Goals, Refusal> {
        let mut goals = if self.flaws {
            Goals { canaries: self.canaries()?, ..Goals::default() }
        } else {
            let file = self.file()?;
            check_flags(&file).and_then(|()| file.goals()).map_err(|sentence| self.refused(&sentence))?
        };
        goals.budget = self.budget.or(goals.budget);
        if goals.cells.iter().any(|cell| cell.runs.is_none()) {
            goals.budget.get_or_insert(BUDGET_DEFAULT);
        }
        Ok(goals)
    }

    /// The file, or one that says the same as the options.
    fn file(&self) -> Result<CampaignFile, Refusal> {
        match &self.file {
            Some(path) => CampaignFile::read(path).map_err(Refusal::arguments),
            None => Ok(CampaignFile::of(self.entry())),
        }
    }

    /// The refusal of a value, with its place if it is from a file.
    fn refused(&self, sentence: &str) -> Refusal {
        match &self.file {
            Some(path) => Refusal::arguments(file::located(path, sentence)),
            None => Refusal::arguments(sentence),
        }
    }

    fn canaries(&self) -> Result<Vec<Canary>, Refusal> {
        let mut canaries = self.entry().canaries(self.starts.get()).map_err(Refusal::arguments)?;
        let Some(flaw) = &self.flaw else { return Ok(canaries) };
        canaries.retain(|canary| canary.flaw == *flaw);
        if canaries.is_empty() {
            return Err(Refusal::arguments(format!("--flaw {flaw}: these systems have no such known bug")));
        }
        Ok(canaries)
    }

    fn entry(&self) -> CellEntry {
        let default = CellEntry::default();
        let names = |given: &Option<String>, default| given.as_deref().map_or(default, Names::parse);
        CellEntry {
            system: names(&self.systems, default.system),
            workload: names(&self.workloads, default.workload),
            nemesis: names(&self.nemeses, default.nemesis),
            world: self.world.unwrap_or(default.world),
            runs: self.runs.map(Count::get),
            ..default
        }
    }

    /// Plans the campaign in `folder`. The plan is written last, when everything was checked.
    pub(super) fn plan(&self, folder: &CampaignFolder, machines: Machines) -> Result<Plan, Refusal> {
        let mut goals = self.goals()?;
        let first_seed =
            self.seed.unwrap_or_else(|| u64::from(Timestamp::now().subsec_nanosecond().unsigned_abs()));
        let mut cases = Vec::new();
        for cell in &goals.cells {
            let made = run::template(&cell.options).and_then(|template| Ok(template.case(first_seed, 0)?));
            cases.push(made.map_err(|refusal| self.refused(&format!("{}: {refusal}", cell.name())))?);
        }
        cases.retain(|case| case.test.world == WorldKind::Real);
        lab::check(&cases, RunOptions::SILENT)?;
        let systems = goals.builds.keys().map(|manifest| manifest.parse().map_err(Refusal::arguments));
        let systems: Vec<SystemOnTrial> = systems.collect::<Result<_, _>>()?;
        let commits = systems.iter().filter_map(|system| Some((system.name().to_owned(), system.commit()?)));
        let commits = commits.collect();
        let regressions = match self.file()?.regressions {
            // The usual folder is made when the first case is kept. Any other name is a mistake.
            Some(cases) if cases.ends_with("regressions") && !cases.exists() => {
                terminal::print(&format!("{} does not exist yet: no recorded cases\n", cases.display()))?;
                Vec::new()
            }
            Some(cases) => folder.copy_regressions(&cases, &systems).map_err(Refusal::arguments)?,
            None => Vec::new(),
        };
        let shards = match machines {
            Machines::This => 1,
            Machines::Others { shards } => {
                folder.copy_systems(&systems, &mut goals.cells).map_err(Refusal::harness)?;
                shards
            }
        };
        let plan = Plan { goals, regressions, first_seed, shards, program: Program::this()?, commits };
        folder.write_plan(&plan)?;
        Ok(plan)
    }
}

/// Checks that the flags of `tribunal run`, and only they, are `true` or `false` in the cells of `file`.
fn check_flags(file: &CampaignFile) -> Result<(), String> {
    let command = run::RunArgs::augment_args(clap::Command::new("run"));
    for (name, is_boolean) in file.options() {
        let option = command.get_arguments().find(|option| option.get_long() == Some(name));
        match (option.map(|option| !option.get_action().takes_values()), is_boolean) {
            (Some(true), false) => return Err(format!("{name:?} must be true or false")),
            (Some(false), true) => return Err(format!("{name:?} needs a value other than true or false")),
            (None, true) => return Err(format!("{name:?} is no option of `tribunal run`")),
            _ => {}
        }
    }
    Ok(())
}
