//! `tribunal run`: tests a system.

mod simulation_hint;
pub(super) mod unused_options;

use std::path::PathBuf;

use campaign::file::{CampaignFile, CellEntry};
use campaign::format::Format;
use campaign::series::Series;
use clap::Args;
use engine::SystemName;
use engine::config::template::CaseTemplate;
use engine::config::test::WorldKind;
use nemesis_policy::Branching;
use record::store::{CAMPAIGNS, Store, files};
use record::text::quantity::Count;
use report::progress_bar::{ProgressDisplay, ProgressMode};
use report::terminal;
use trials::config::settings::{NO_PACKETS, SettingsError};
use trials::{Registry, RunOptions, Settings};

use super::campaign::{LocalCampaign, Request, ResultArgs, WorkOptions};
use super::output::console::{Console, Form};
use super::shared_args::{SeedArgs, SharedArgs};
use super::{CliError, project, upgrade};

/// The most runs of one command.
pub(super) const RUNS_MAX: u64 = 1_000_000_000;

/// The most runs at a time.
pub(super) const JOBS_MAX: u64 = 4_096;

/// Options of `tribunal run`.
#[derive(Debug, Args)]
#[command(
    mut_arg("system", |system| system.required(false).default_value("").hide_default_value(true)),
    after_help = "With --budget, --regressions or --base, failures are diagnosed and stored as in a campaign.\n\n\
                  Example: tribunal run pb --workload append --nemesis partition,pause,kill"
)]
pub struct RunArgs {
    /// A name or a manifest [default: the system of tribunal.toml]
    #[arg(value_name = "SYSTEM", conflicts_with = "system")]
    pub(super) target: Option<SystemName>,
    #[command(flatten)]
    pub(super) settings: Settings,
    #[command(flatten)]
    pub(super) shared: SharedArgs,
    /// Number of runs, each with the next seed. Jepsen's --test-count means the same [default: 1, or as many as fit --budget]
    #[arg(long, alias = "test-count", value_name = "N", help_heading = "Runs")]
    pub(super) runs: Option<Count<RUNS_MAX>>,
    #[command(flatten)]
    pub(super) how: WorkOptions,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store", help_heading = "Output")]
    pub(super) store: PathBuf,
    #[command(flatten)]
    pub(super) results: ResultArgs,
}

impl RunArgs {
    /// Runs all requested tests. Returns the exit code for all of them together.
    ///
    /// # Errors
    /// When the arguments contradict each other, or the machine cannot run real clusters. No run has started then.
    pub fn execute(mut self, registry: &Registry) -> Result<u8, CliError> {
        files::check_store(&self.store).map_err(CliError::arguments)?;
        let given = self.settings.clone();
        let template = self.complete_settings(registry)?;
        unused_options::warn(&given, &template);
        self.run(template, registry)
    }

    /// Takes what the options leave open from the project and the system, and checks the result.
    pub(super) fn complete_settings(&mut self, registry: &Registry) -> Result<CaseTemplate, CliError> {
        if self.settings.system.as_str().is_empty() {
            self.settings.system = project::system(self.target.take())?;
        }
        let upgrade = std::mem::take(&mut self.shared.upgrade);
        if upgrade.is_given() {
            self.settings.system = upgrade.combine(&self.settings.system, registry, &self.store)?;
            self.settings.nemesis = upgrade::with_upgrades(&self.settings.nemesis);
        }
        let system = registry
            .installed(&self.settings.system)
            .map_err(|error| SettingsError::of_system(&self.settings.system, &error))?;
        let lacks = self.settings.fit_to_machine(&system);
        let mut template = self.settings.template_of(system)?;
        template.test.left_out.extend(lacks);
        if self.settings.workload.is_empty() {
            self.settings.workload = template.test.workload_name();
        }
        // An error in the settings is reported once, not by each run.
        let case = template.case(template.test.seed, 0)?;
        let can_branch = case.test.execution().has_snapshots() && case.schedule.reactive_nemeses().is_some();
        if self.settings.branching.is_some_and(|branching| branching != Branching::Never) && !can_branch {
            return Err(CliError::arguments(
                "--branching needs simulated processes, and a nemesis that chooses its faults during the run",
            ));
        }
        Ok(template)
    }

    pub(super) fn run(mut self, mut template: CaseTemplate, registry: &Registry) -> Result<u8, CliError> {
        if self.shared.budget.is_some() || self.shared.regressions.is_some() || self.results.has_base() {
            // A cell has another default.
            self.settings.time_limit = Some(template.test.time_limit);
            return self.into_campaign(registry)?.execute(registry);
        }
        let junit = self.results.junit()?;
        let count = self.runs.map_or(1, Count::get);
        template.test.single = count == 1 && template.test.system.manifest().is_some();
        let options = RunOptions { progress: self.progress(), pcap: self.settings.pcap };
        let form = self.form(count);
        let mut console = Console::new(ProgressDisplay::new(options.progress), form);
        let jobs = self.how.jobs.map(Count::size);
        let series =
            Series { template, settings: self.settings, count, jobs, store: Store::at(self.store), options };
        let summary = series.run(&mut console).map_err(|error| simulation_hint::add_to(error, &series))?;
        drop(console);
        match form {
            Form::Text if 1 < count => terminal::print(&format!("{}\n", Format::Terminal.of(&summary)))?,
            Form::JsonOfSeries => terminal::print_exactly(&summary.json()?)?,
            Form::Text | Form::JsonOfRun => {}
        }
        if let Some(path) = junit {
            files::write(path, Format::JUnit.of(&summary))?;
        }
        Ok(summary.exit_code)
    }

    fn into_campaign(self, registry: &Registry) -> Result<LocalCampaign, CliError> {
        let runs = self.runs.map(Count::get).or(self.shared.budget.is_none().then_some(1));
        let entry = CellEntry::of_run(&self.settings, runs).map_err(CliError::arguments)?;
        let file = CampaignFile::of(entry);
        let seeds =
            SeedArgs { seed: self.settings.seed, fail_fast: self.settings.fail_fast, ..SeedArgs::default() };
        let mut what = Request::new(file, self.shared, seeds, &self.store, registry)?;
        if self.settings.world == WorldKind::Real {
            what.real_jobs = Some(self.how.jobs.map_or(1, Count::size));
        }
        Ok(LocalCampaign { what, how: self.how, store: self.store.join(CAMPAIGNS), results: self.results })
    }

    const fn form(&self, runs: u64) -> Form {
        match (self.results.json.is_given(), runs) {
            (false, _) => Form::Text,
            (true, 1) => Form::JsonOfRun,
            (true, _) => Form::JsonOfSeries,
        }
    }

    /// With --json, a program reads the results and needs no progress.
    const fn progress(&self) -> ProgressMode {
        match self.how.progress {
            ProgressMode::Auto if self.results.json.is_given() => ProgressMode::None,
            mode => mode,
        }
    }
}

/// Refuses `--pcap`, because simulated messages never become packets.
pub(super) fn check_for_simulation(options: RunOptions) -> Result<(), CliError> {
    if options.pcap { Err(CliError::arguments(NO_PACKETS)) } else { Ok(()) }
}
