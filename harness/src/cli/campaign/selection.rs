//! What a campaign runs: a file, or a few options.

use std::path::{Path, PathBuf};
use std::time::Duration;

use campaign::canary::Canary;
use campaign::file::{CampaignFile, CellEntry, Names};
use clap::Args;
use engine::config::test::WorldKind;
use record::text::quantity::Count;
use trials::Registry;

use super::Request;
use crate::cli::project::{self, Target};
use crate::cli::shared_args::{SeedArgs, SharedArgs};
use crate::cli::{CliError, duration, warning};

/// The most searches for a flaw.
const STARTS_MAX: u64 = 1_000;

/// The most runs of a cell.
const RUNS_MAX: u64 = 1_000_000_000;

/// What to run.
#[derive(Debug, Default, Args)]
pub(super) struct Selection {
    /// A campaign file, or systems as for --system [default: tribunal.toml, if there is one]
    #[arg(value_name = "FILE OR SYSTEM", conflicts_with = "system")]
    target: Option<PathBuf>,
    /// Systems to test: names or manifests, separated by commas [default: those of tribunal.toml, or else all built-in systems]
    #[arg(short, long, value_name = "NAMES", help_heading = "What to test")]
    system: Option<String>,
    /// Workloads, separated by commas [default: all that a system offers]
    #[arg(short, long, value_name = "NAMES", help_heading = "What to test")]
    workload: Option<String>,
    /// Faults to inject, separated by commas [default: all]
    #[arg(long, value_name = "NAMES", help_heading = "What to test")]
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
    #[arg(long, conflicts_with_all = ["workload", "nemesis", "world", "time_limit", "runs", "regressions", "upgrade_from", "upgrade_to"], help_heading = "Search for flaws")]
    flaws: bool,
    /// Only the flaw with this name
    #[arg(long, help_heading = "Search for flaws")]
    flaw: Option<String>,
    /// Number of searches for each flaw, each from a different seed [default: 1]
    #[arg(long, value_name = "N", help_heading = "Search for flaws")]
    repetitions: Option<Count<STARTS_MAX>>,
    /// Number of real runs at a time on each machine [default: as many as keep its timers punctual]
    #[arg(long, value_name = "N", help_heading = "Runs")]
    real_jobs: Option<Count<{ campaign::file::REAL_RUNS_MAX }>>,
    #[command(flatten)]
    seeds: SeedArgs,
    #[command(flatten)]
    shared: SharedArgs,
}

impl Selection {
    pub(super) fn request(self, store: &Path, registry: &Registry) -> Result<Request, CliError> {
        self.check_search_for_flaws()?;
        let file = match self.target()? {
            Some(Target::Campaign(file)) => {
                if let Some(option) = self.option_of_cells() {
                    return Err(CliError::arguments(format!(
                        "--{option} cannot be used with a campaign file"
                    )));
                }
                *file
            }
            Some(Target::Systems(system)) => CampaignFile::of(CellEntry { system, ..self.entry() }),
            None => CampaignFile::of(self.entry()),
        };
        let canaries = self.flaws.then(|| self.canaries(&file.cells[0], registry)).transpose()?;
        let mut request = Request::new(file, self.shared, self.seeds, store, registry)?;
        request.canaries = canaries;
        request.real_jobs = self.real_jobs.map(Count::size);
        Ok(request)
    }

    /// `None` if the options name the systems, or leave them at the built-in ones. Only those have flaws.
    fn target(&self) -> Result<Option<Target>, CliError> {
        if let Some(argument) = &self.target {
            return Target::of(argument).map(Some);
        }
        if self.system.is_some() || self.flaws || !project::exists() {
            return Ok(None);
        }
        let project = Target::of_project()?;
        if self.option_of_cells().is_none() {
            return Ok(Some(project));
        }
        Ok(Some(Target::Systems(Names(project.systems().into_iter().collect()))))
    }

    /// Clap would waive `requires = "flaws"` as soon as an option that conflicts with `--flaws` is given.
    fn check_search_for_flaws(&self) -> Result<(), CliError> {
        if self.flaws {
            let options = [
                ("budget", self.shared.budget.is_some()),
                ("file-system", self.seeds.file_system.is_some()),
                ("without", self.seeds.without.is_some()),
            ];
            warning::no_effect_of(&options, "with --flaws");
            Ok(())
        } else if self.flaw.is_some() {
            Err(CliError::arguments(
                "--flaw needs --flaws, which chooses workloads and faults itself; to choose them, use `tribunal run --flaw`",
            ))
        } else if self.repetitions.is_some() {
            Err(CliError::arguments("--repetitions needs --flaws; --runs sets the number of other runs"))
        } else {
            Ok(())
        }
    }

    /// The first option that says what the cells of a campaign file say.
    fn option_of_cells(&self) -> Option<&'static str> {
        let options = [
            ("workload", self.workload.is_some()),
            ("nemesis", self.nemesis.is_some()),
            ("world", self.world.is_some()),
            ("time-limit", self.time_limit.is_some()),
            ("runs", self.runs.is_some()),
            ("flaws", self.flaws),
        ];
        options.into_iter().find(|(_, is_given)| *is_given).map(|(option, _)| option)
    }

    fn canaries(&self, entry: &CellEntry, registry: &Registry) -> Result<Vec<Canary>, CliError> {
        let mut canaries =
            entry.canaries(self.repetitions.map_or(1, Count::get), registry).map_err(CliError::arguments)?;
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
            runs: self.runs.map(Count::get),
            ..default
        }
    }
}
