//! `tribunal search`: a campaign that chooses its own cells.

use std::path::PathBuf;
use std::time::Duration;

use campaign::file::{CellEntry, Names};
use clap::Args;
use trials::Registry;
use trials::config::test::WorldKind;

use super::results::ResultArgs;
use super::selection::Selection;
use super::{CampaignArgs, STORE, WorkOptions};
use crate::cli::file_system::FileSystemArg;
use crate::cli::{CliError, duration};

/// Which system to search, and for how long.
#[derive(Debug, Args)]
#[command(after_help = "A search that was interrupted continues when the same command is given again.\n\n\
                        Example: tribunal search --system kv.toml --budget 10m")]
pub(in crate::cli) struct SearchArgs {
    /// Systems to search: names or manifests, separated by commas
    #[arg(short, long, value_name = "NAMES", help_heading = "What to test")]
    system: String,
    /// How long the search may take
    #[arg(long, value_parser = duration::parse, default_value = "10m", help_heading = "Runs")]
    budget: Duration,
    /// End at the first new failure, once it has been shrunk
    #[arg(long, help_heading = "Runs")]
    fail_fast: bool,
    /// The first random seed [default: random, and written to the plan]
    #[arg(long, help_heading = "Runs")]
    seed: Option<u64>,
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
    /// Directory of findings and recorded runs that must not fail again
    #[arg(long, value_name = "DIRECTORY", help_heading = "What to test")]
    regressions: Option<PathBuf>,
    #[command(flatten)]
    how: WorkOptions,
    #[command(flatten)]
    disks: FileSystemArg,
    /// Directory in which campaigns and searches are kept
    #[arg(long, default_value = STORE, help_heading = "Output")]
    store: PathBuf,
    #[command(flatten)]
    results: ResultArgs,
}

impl SearchArgs {
    pub(in crate::cli) fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        let options = [
            ("nodes", self.nodes),
            ("rate", self.rate),
            ("time-limit", self.time_limit),
            ("consistency", self.consistency),
            ("flaw", self.flaw),
        ];
        let given = options.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?.into())));
        let default = CellEntry::default();
        let entry = CellEntry {
            search: true,
            system: Names::parse(&self.system),
            workload: self.workload.as_deref().map_or(default.workload, Names::parse),
            nemesis: self.nemesis.as_deref().map_or(default.nemesis, Names::parse),
            world: self.world,
            file_system: self.disks.file_system,
            options: given.collect(),
            ..default
        };
        let mut what = Selection::of_search(entry, self.budget, self.seed, self.fail_fast.then_some(1));
        what.regressions = self.regressions;
        CampaignArgs { step: None, what, how: self.how, store: self.store, results: self.results }
            .execute(registry)
    }
}
