//! A whole campaign on this machine: it is planned or resumed, worked on, and concluded.

use std::path::{Path, PathBuf};

use campaign::plan::{Goals, Program};
use campaign::{CampaignDirectory, Plan, history};
use jiff::Timestamp;
use record::finding::Ledger;
use record::store::{Store, files};
use record::text::quoting::path;
use report::terminal;
use trials::Registry;

use super::request::Machines;
use super::{Request, ResultArgs, STORE, WorkOptions};
use crate::cli::CliError;

pub(in crate::cli) struct LocalCampaign {
    pub(in crate::cli) what: Request,
    pub(in crate::cli) how: WorkOptions,
    pub(in crate::cli) store: PathBuf,
    pub(in crate::cli) results: ResultArgs,
}

impl LocalCampaign {
    pub(in crate::cli) fn execute(self, registry: &Registry) -> Result<u8, CliError> {
        let mut goals = self.what.goals(registry)?;
        files::check_store(&self.store).map_err(CliError::arguments)?;
        // The JUnit file may be meant to go into the store.
        files::create_in_store(&self.store)?;
        let output = self.results.check(&goals, registry)?;
        goals.completes_diagnoses |= output.has_base();
        if !goals.completes_diagnoses {
            goals.stop_at_new_violations();
        } else if goals.never_fail_fast() {
            terminal::print(
                "fail-fast is off, because the base or a known finding may excuse the first failures\n",
            )?;
        }
        let (directory, plan) = self.unfinished(&goals)?.map_or_else(|| self.begin(goals, registry), Ok)?;
        let directory = directory.with_ledger(Ledger::of(&self.store));
        let is_finished = self.how.work(&directory, &plan, 0, registry)?;
        let summary = output.conclude(&directory)?;
        // The other commands look for `latest` in the directory above the default one.
        if let Some(run) = summary.first_run()
            && let Some(runs) = self.store.parent()
            && self.store == Path::new(STORE)
        {
            Store::at(runs).point_latest_to(run)?;
        }
        if is_finished {
            history::add(&self.store, &directory, &summary)?;
        } else {
            terminal::print("The same command continues where this one was interrupted.\n")?;
        }
        Ok(summary.exit_code)
    }

    fn begin(&self, goals: Goals, registry: &Registry) -> Result<(CampaignDirectory, Plan), CliError> {
        let directory = CampaignDirectory::create_in(&self.store, Timestamp::now())?;
        // Errors in the arguments leave no directory behind.
        let plan = self
            .what
            .plan(goals, &directory, Machines::This, &Ledger::of(&self.store), registry)
            .inspect_err(|_| drop(fs_err::remove_dir_all(directory.path())))?;
        directory.make_latest()?;
        Ok((directory, plan))
    }

    /// The last campaign, if it was planned in the same way by the same program, and interrupted.
    fn unfinished(&self, goals: &Goals) -> Result<Option<(CampaignDirectory, Plan)>, CliError> {
        let Some(directory) = CampaignDirectory::latest_in(&self.store) else { return Ok(None) };
        // A directory without a plan was never begun.
        let Some(plan) = directory.plan().ok() else { return Ok(None) };
        let shard = directory.shard(&plan, 0)?.unwrap_or_default();
        let is_same = Goals { builds: goals.builds.clone(), ..plan.goals.clone() } == *goals
            && plan.program == Program::this()?
            && self.what.seeds.seed.is_none_or(|seed| seed == plan.first_seed);
        if !is_same || shard.finished || directory.is_in_use(0) {
            return Ok(None);
        }
        let path = path(directory.path());
        if plan.goals.builds != goals.builds {
            terminal::print(&format!(
                "the system under test has changed since {path} began, so a new campaign begins\n"
            ))?;
            return Ok(None);
        }
        terminal::print(&format!("continues {path} after {} runs\n", shard.runs()))?;
        Ok(Some((directory, plan)))
    }
}
