//! `tribunal run`: tests a system.

mod consistency;
mod simulation_hint;
mod upgrade;

use crate::cli::file_system::FileSystemArg;
use std::path::PathBuf;

use campaign::series::Series;
use clap::Args;
use record::store::Store;
use record::text::quantity::Count;
use report::progress_bar::{ProgressDisplay, ProgressMode};
use trials::config::settings::{NO_PACKETS, SettingsError};
use trials::{Registry, RunOptions, Settings};

pub(super) use self::consistency::ConsistencySource;
pub(super) use self::upgrade::UpgradeArgs;
use super::CliError;
use super::output::console::{Console, Form};

/// The most runs of one command.
pub(super) const RUNS_MAX: u64 = 1_000_000_000;

/// The most runs at a time.
pub(super) const JOBS_MAX: u64 = 4_096;

/// Options of `tribunal run`.
#[derive(Debug, Args)]
#[command(
    after_help = "Example: tribunal run --system pb --workload append --nemesis partition,pause,kill --time-limit 30s"
)]
pub struct RunArgs {
    // It comes first, because the settings take their values out of the matches.
    #[command(flatten)]
    pub(super) consistency_source: ConsistencySource,
    #[command(flatten)]
    pub(super) settings: Settings,
    #[command(flatten)]
    pub(super) upgrade: UpgradeArgs,
    #[command(flatten)]
    pub(super) disks: FileSystemArg,
    /// Number of runs, each with the next seed
    #[arg(long, default_value = "1", alias = "test-count", value_name = "N", help_heading = "Runs")]
    pub(super) runs: Count<RUNS_MAX>,
    /// Number of runs at a time [default: one real run, or one simulated run for each CPU]
    #[arg(long, short, value_name = "N", help_heading = "Runs")]
    pub(super) jobs: Option<Count<JOBS_MAX>>,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store", help_heading = "Output")]
    pub(super) store: PathBuf,
    /// How progress is shown
    #[arg(long, value_enum, default_value = "auto", help_heading = "Output")]
    pub(super) progress: ProgressMode,
    /// Print one JSON document: the results of a single run, or the summary of several with the results of those that were kept
    #[arg(long, help_heading = "Output")]
    pub(super) json: bool,
}

impl RunArgs {
    /// Runs all requested tests. Returns the exit code for all of them together.
    ///
    /// # Errors
    /// When the arguments contradict each other, or the machine cannot run real clusters. No run has started then.
    pub fn execute(mut self, registry: &Registry) -> Result<u8, CliError> {
        self.upgrade.apply(&mut self.settings, registry, &self.store)?;
        let system = registry
            .installed(&self.settings.system)
            .map_err(|error| SettingsError::of_system(&self.settings.system, &error))?;
        if self.consistency_source == ConsistencySource::System {
            self.settings.adopt_consistency(&system);
        }
        self.settings.adopt_file_system(self.disks.file_system);
        let template = self.settings.template_of(system)?;
        if self.settings.workload.is_empty() {
            self.settings.workload = template.test.workload_name();
        }
        // An error in the settings is reported once, not by each run.
        template.case(template.test.seed, 0)?;
        let count = self.runs.get();
        let options = RunOptions { progress: self.progress(), pcap: self.settings.pcap };
        let mut console = Console::new(ProgressDisplay::new(options.progress), self.form());
        let jobs = self.jobs.map(Count::size);
        let series =
            Series { template, settings: self.settings, count, jobs, store: Store::at(self.store), options };
        let totals = series.run(&mut console).map_err(|error| simulation_hint::add_to(error, &series))?;
        if 1 < count {
            console.conclude(&totals)?;
        }
        Ok(totals.exit_code())
    }

    const fn form(&self) -> Form {
        match (self.json, self.runs.get()) {
            (false, _) => Form::Text,
            (true, 1) => Form::JsonOfRun,
            (true, _) => Form::JsonOfSeries,
        }
    }

    /// With --json, a program reads the results and needs no progress.
    const fn progress(&self) -> ProgressMode {
        match self.progress {
            ProgressMode::Auto if self.json => ProgressMode::None,
            mode => mode,
        }
    }
}

/// Refuses `--pcap`, because simulated messages never become packets.
pub(super) fn check_for_simulation(options: RunOptions) -> Result<(), CliError> {
    if options.pcap { Err(CliError::arguments(NO_PACKETS)) } else { Ok(()) }
}
