//! `tribunal search`: a campaign that chooses its own cells.

use std::path::PathBuf;

use campaign::file::{CampaignFile, CellEntry, Names};
use clap::Args;
use engine::config::test::WorldKind;
use trials::Registry;

use super::{LocalCampaign, Request, ResultArgs, STORE, WorkOptions};
use crate::cli::CliError;
use crate::cli::project::Target;
use crate::cli::shared_args::{SeedArgs, SharedArgs};

/// Which system to search, and for how long.
#[derive(Debug, Args)]
#[command(after_help = "A search that was interrupted continues when the same command is given again.\n\n\
                        Example: tribunal search kv.toml --budget 10m")]
pub(in crate::cli) struct SearchArgs {
    /// A system, or a campaign file [default: tribunal.toml]
    #[arg(value_name = "SYSTEM", conflicts_with = "system")]
    target: Option<PathBuf>,
    /// Systems to search: names or manifests, separated by commas
    #[arg(short, long, value_name = "NAMES", help_heading = "What to test")]
    system: Option<String>,
    #[command(flatten)]
    shared: SharedArgs,
    #[command(flatten)]
    seeds: SeedArgs,
    /// Only these workloads, separated by commas [default: those that the system offers]
    #[arg(short, long, value_name = "NAMES", help_heading = "Narrow the search")]
    workload: Option<String>,
    /// Only these faults, separated by commas [default: all that the system should survive]
    #[arg(long, value_name = "NAMES", help_heading = "Narrow the search")]
    nemesis: Option<String>,
    /// Only this world [default: the simulation, or real processes if it cannot run the system]
    #[arg(long, value_enum, help_heading = "Narrow the search")]
    world: Option<WorldKind>,
    /// Only this number of replicas
    #[arg(short, long, help_heading = "Narrow the search")]
    nodes: Option<String>,
    /// Only this number of operations per second
    #[arg(short, long, help_heading = "Narrow the search")]
    rate: Option<String>,
    /// Only runs of this length
    #[arg(long, help_heading = "Narrow the search")]
    time_limit: Option<String>,
    /// Consistency that the system has to provide [default: as its manifest says, or else linearizable]
    #[arg(long, help_heading = "What to test")]
    consistency: Option<String>,
    /// Flaw to inject into a built-in system, to see it found (see: tribunal list flaws)
    #[arg(long, help_heading = "What to test")]
    flaw: Option<String>,
    #[command(flatten)]
    how: WorkOptions,
    /// Directory in which campaigns and searches are kept
    #[arg(long, default_value = STORE, help_heading = "Output")]
    store: PathBuf,
    #[command(flatten)]
    results: ResultArgs,
}

impl SearchArgs {
    pub(in crate::cli) fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        let target = match (&self.system, &self.target) {
            (Some(systems), _) => Target::Systems(Names::parse(systems)),
            (None, Some(argument)) => Target::of(argument)?,
            (None, None) => Target::of_project()?,
        };
        let mut file = match target {
            Target::Systems(system) => {
                CampaignFile::of(CellEntry { search: true, system, ..CellEntry::default() })
            }
            Target::Campaign(file) => *file,
        };
        if !file.cells.iter().any(|cell| cell.search) {
            return Err(CliError::arguments(
                "the campaign file has no cell with `search = true`; add one, or use `tribunal campaign`",
            ));
        }
        file.cells.iter_mut().filter(|cell| cell.search).for_each(|cell| self.narrow(cell));
        let what = Request::new(file, self.shared, self.seeds, &self.store, registry)?;
        LocalCampaign { what, how: self.how, store: self.store, results: self.results }.execute(registry)
    }

    fn narrow(&self, cell: &mut CellEntry) {
        if let Some(workloads) = &self.workload {
            cell.workload = Names::parse(workloads);
        }
        if let Some(nemeses) = &self.nemesis {
            cell.nemesis = Names::parse(nemeses);
        }
        cell.world = self.world.or(cell.world);
        let options = [
            ("nodes", &self.nodes),
            ("rate", &self.rate),
            ("time-limit", &self.time_limit),
            ("consistency", &self.consistency),
            ("flaw", &self.flaw),
        ];
        cell.options.extend(
            options.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value.clone()?.into()))),
        );
    }
}
