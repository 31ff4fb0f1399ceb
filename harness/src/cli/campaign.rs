//! `tribunal campaign`: thousands of runs within a budget, and one verdict. Its parts `plan`, `work` and `merge` are for several machines.

mod base;
mod local;
mod request;
mod results;
#[cfg(feature = "schedulers")]
mod scheduler;
mod search;
mod selection;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use campaign::plan::Program;
use campaign::pool::processors;
use campaign::{CampaignDirectory, Plan, work};
use clap::{Args, Subcommand};
use record::exit_code::{UNKNOWN, VALID};
use record::finding::Ledger;
use record::text::quantity::Count;
use record::text::quoting::shell;
use report::progress_bar::{ProgressDisplay, ProgressMode};
use report::terminal;
use trials::Registry;

pub(super) use self::local::LocalCampaign;
use self::request::Machines;
pub(super) use self::request::Request;
pub(super) use self::results::ResultArgs;
#[cfg(feature = "schedulers")]
use self::scheduler::SchedulerArgs;
pub(super) use self::search::SearchArgs;
use self::selection::Selection;
use super::CliError;
use super::output::console::{Console, Form};
use super::run::JOBS_MAX;

/// Where campaigns are kept by default.
const STORE: &str = "store/campaigns";

/// Time between two plain lines of progress.
const LINE_INTERVAL: Duration = Duration::from_secs(10);
/// The most shards.
const SHARDS_MAX: u64 = 100_000;

/// What to run, for how long, and where.
#[derive(Debug, Args)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "Without a file or a system, it runs tribunal.toml. If there is none, it simulates every built-in system with every workload for 10 minutes.\n\
                  A campaign that was interrupted continues when the same command is given again.\n\n\
                  Example: tribunal campaign pb,vr --workload append --budget 10m"
)]
pub struct CampaignArgs {
    #[command(subcommand)]
    step: Option<Step>,
    #[command(flatten)]
    what: Selection,
    #[command(flatten)]
    how: WorkOptions,
    /// Directory in which campaigns are kept
    #[arg(long, default_value = STORE, help_heading = "Output")]
    store: PathBuf,
    #[command(flatten)]
    results: ResultArgs,
}

/// The parts of a campaign on several machines.
#[derive(Debug, Subcommand)]
enum Step {
    /// Plans a campaign in shards that can be worked on separately
    Plan(Box<PlanArgs>),
    /// Works on one shard, and exits with 0 whatever it found
    Work(WorkArgs),
    /// Merges all shards and gives the verdict
    #[command(after_help = "Example: tribunal campaign merge /shared/nightly")]
    Merge {
        /// Directory of the campaign
        directory: PathBuf,
        /// Store whose findings the campaign adds to
        #[arg(long, default_value = "store", help_heading = "Output")]
        store: PathBuf,
        #[command(flatten)]
        results: ResultArgs,
    },
    /// Runs all unfinished shards on a cluster, waits, and gives the verdict
    #[cfg(feature = "schedulers")]
    #[command(after_help = "Example: tribunal campaign submit slurm /shared/nightly --jobs 8")]
    Submit(SchedulerArgs),
    /// Prints the job for a cluster without submitting it
    #[cfg(feature = "schedulers")]
    #[command(after_help = "Example: tribunal campaign emit slurm /shared/nightly --jobs 8")]
    Emit(SchedulerArgs),
}

#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal campaign plan nightly.toml --shards 8 --directory /shared/nightly")]
struct PlanArgs {
    #[command(flatten)]
    what: Selection,
    /// Store whose findings the campaign begins with
    #[arg(long, default_value = "store", help_heading = "Output")]
    store: PathBuf,
    /// Number of parts
    #[arg(long, help_heading = "Shards")]
    shards: Count<SHARDS_MAX>,
    /// New directory for the campaign, which all machines can reach
    #[arg(long = "directory", value_name = "DIRECTORY", help_heading = "Shards")]
    directory: PathBuf,
}

#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal campaign work /shared/nightly --shard 3")]
struct WorkArgs {
    /// Directory of the campaign
    directory: PathBuf,
    /// Number of the shard, from 0
    #[arg(long)]
    shard: u64,
    #[command(flatten)]
    how: WorkOptions,
}

/// How a machine works on a campaign.
#[derive(Debug, Args)]
pub(super) struct WorkOptions {
    /// Number of runs at a time [default: one simulated run for each CPU]
    #[arg(long, short, value_name = "N", help_heading = "Runs")]
    pub(super) jobs: Option<Count<JOBS_MAX>>,
    /// How progress is shown
    #[arg(long, value_enum, default_value = "auto", help_heading = "Output")]
    pub(super) progress: ProgressMode,
}

impl CampaignArgs {
    /// Runs the campaign, or a part of it.
    pub fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        match self.step {
            None => {
                let what = self.what.request(&self.store, registry)?;
                LocalCampaign { what, how: self.how, store: self.store, results: self.results }
                    .execute(registry)
            }
            Some(Step::Plan(args)) => args.execute(registry),
            Some(Step::Work(args)) => args.execute(registry),
            Some(Step::Merge { directory, store, results }) => {
                let directory = CampaignDirectory::at(directory).with_ledger(Ledger::of(&store));
                Ok(results.check_planned(&directory, registry)?.conclude(&directory)?.exit_code)
            }
            #[cfg(feature = "schedulers")]
            Some(Step::Submit(args)) => args.submit(registry),
            #[cfg(feature = "schedulers")]
            Some(Step::Emit(args)) => args.emit(),
        }
    }
}

impl PlanArgs {
    fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        if self.directory.join("plan.json").exists() {
            return Err(CliError::arguments(format!("{} has a campaign already", self.directory.display())));
        }
        fs_err::create_dir_all(&self.directory)?;
        let directory = CampaignDirectory::at(&self.directory);
        let request = self.what.request(&self.store, registry)?;
        let goals = request.goals(registry)?;
        let plan = request.plan(
            goals,
            &directory,
            Machines::Others { shards: self.shards.get() },
            &Ledger::of(&self.store),
            registry,
        )?;
        let path = shell(&self.directory);
        let store = Ledger::of(&self.store).store_option();
        terminal::print(&format!(
            "cells     {}, in {} shards\n  next      tribunal campaign work {path} --shard 0\n  at last   tribunal campaign merge {path}{store}\n",
            plan.goals.cells.len(),
            plan.shards
        ))?;
        Ok(VALID)
    }
}

impl WorkArgs {
    fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        let directory = CampaignDirectory::at(&self.directory);
        let plan = directory.plan().map_err(CliError::arguments)?;
        if plan.shards <= self.shard {
            return Err(CliError::arguments(format!(
                "there is no shard {}: the campaign has {}, from 0 on",
                self.shard, plan.shards
            )));
        }
        let program = Program::this()?;
        if plan.program != program {
            return Err(CliError::arguments(format!(
                "the campaign was planned by another build, of commit {}; this one is of commit {}",
                plan.program.commit, program.commit
            )));
        }
        // Otherwise every run would fail, and the shard would be finished.
        let mut searched = BTreeSet::new();
        for cell in plan.goals.cells.iter().filter(|cell| !cell.is_of_search || searched.insert(&cell.system))
        {
            let missing =
                |error| CliError::arguments(format!("this machine cannot run {}: {error}", cell.name()));
            cell.settings.template(registry).map_err(missing)?;
        }
        let is_finished = self.how.work(&directory, &plan, self.shard, registry)?;
        Ok(if is_finished { VALID } else { UNKNOWN })
    }
}

impl WorkOptions {
    /// Works on a shard. Returns whether it is finished.
    fn work(
        &self,
        directory: &CampaignDirectory,
        plan: &Plan,
        shard: u64,
        registry: &Registry,
    ) -> Result<bool, CliError> {
        let workers = self.jobs.map_or_else(processors, Count::size);
        let display = ProgressDisplay::with_lines(self.progress, Duration::ZERO, LINE_INTERVAL);
        Ok(work::execute(directory, plan, shard, workers, registry, &mut Console::new(display, Form::Text))?)
    }
}
