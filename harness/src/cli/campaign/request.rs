//! The campaign that `run`, `search` or `campaign` asks for, and its plan.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use campaign::canary::Canary;
use campaign::file::{CampaignFile, Names};
use campaign::findings::EarlierFindings;
use campaign::plan::{Cell, Goals, Program};
use campaign::{CampaignDirectory, Plan, Policy, regressions};
use engine::config::test::{SystemUnderTest, WorldKind};
use jiff::Timestamp;
use nemesis_policy::Selection;
use record::finding::{Ledger, checkout};
use report::terminal;
use trials::finding::Subject;
use trials::{Registry, RunOptions};

use crate::cli::run::unused_options::{WITHOUT_POWER_LOSSES, has_power_losses};
use crate::cli::shared_args::{SeedArgs, SharedArgs};
use crate::cli::{CliError, project, upgrade, warning};

/// The budget of a campaign that would never end otherwise.
const BUDGET_DEFAULT: Duration = Duration::from_mins(10);

#[derive(Debug)]
pub(in crate::cli) struct Request {
    file: CampaignFile,
    /// With `--flaws`, these are searched for instead of the cells.
    pub(super) canaries: Option<Vec<Canary>>,
    budget: Option<Duration>,
    pub(super) seeds: SeedArgs,
    pub(in crate::cli) real_jobs: Option<usize>,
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

impl Request {
    /// The options override what the `file` says.
    pub(in crate::cli) fn new(
        mut file: CampaignFile,
        shared: SharedArgs,
        seeds: SeedArgs,
        store: &Path,
        registry: &Registry,
    ) -> Result<Self, CliError> {
        if file.cells.is_empty()
            && (shared.upgrade.is_given() || seeds.file_system.is_some() || seeds.without.is_some())
        {
            return Err(CliError::arguments(
                "upgrades, --file-system and --without need a campaign file with cells",
            ));
        }
        file.regressions = shared.regressions.or(file.regressions);
        for cell in &mut file.cells {
            cell.options
                .extend(seeds.file_system.map(|name| ("file-system".to_owned(), name.to_string().into())));
            cell.options.extend(seeds.without.map(|names| ("without".to_owned(), names.to_string().into())));
            if !shared.upgrade.is_given() {
                continue;
            }
            let [system] = &mut cell.system.0[..] else {
                return Err(CliError::arguments("an upgrade needs exactly one system"));
            };
            *system = shared.upgrade.combine(&system.as_str().into(), registry, store)?.to_string();
            if cell.nemesis.0 != [Selection::ALL] {
                cell.nemesis = Names::parse(&upgrade::with_upgrades(&cell.nemesis.0.join(",")));
            }
        }
        if file.cells.iter().any(|cell| cell.search) {
            file.policy = Policy::from_environment().map_err(CliError::arguments)?;
        }
        Ok(Self { file, canaries: None, budget: shared.budget, seeds, real_jobs: None })
    }

    /// What the campaign is to do.
    pub(super) fn goals(&self, registry: &Registry) -> Result<Goals, CliError> {
        let mut goals = if let Some(canaries) = &self.canaries {
            Goals::of_canaries(canaries.clone(), registry)
        } else {
            let file = &self.file;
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
        goals.fail_fast = self.seeds.fail_fast.then_some(1).or(goals.fail_fast);
        goals.real_runs = self.real_jobs.or(goals.real_runs);
        if goals.cells.iter().any(|cell| cell.runs.is_none()) {
            goals.budget.get_or_insert(BUDGET_DEFAULT);
        }
        self.warn_of_unused_options(&goals.cells, registry);
        Ok(goals)
    }

    fn warn_of_unused_options(&self, cells: &[Cell], registry: &Registry) {
        if self.seeds.fail_fast && cells.is_empty() {
            warning::no_effect("fail-fast", "on searches for flaws and on recorded cases");
        }
        if self.real_jobs.is_some() && cells.iter().all(|cell| cell.settings.world == WorldKind::Sim) {
            warning::no_effect("real-jobs", "without cells that run in the real world");
        }
        // Planning reports the errors in the settings.
        let keeps_power =
            |cell: &Cell| cell.settings.template(registry).is_ok_and(|it| !has_power_losses(&it));
        if self.seeds.file_system.is_some() && !cells.is_empty() && cells.iter().all(keeps_power) {
            warning::no_effect("file-system", WITHOUT_POWER_LOSSES);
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
            self.seeds.seed.unwrap_or_else(|| u64::from(Timestamp::now().subsec_nanosecond().unsigned_abs()));
        let file = &self.file;
        let mut cases = if self.canaries.is_some() {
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
            .map_err(CliError::arguments)?
            // A campaign with a file of its own does not depend on the project's file.
            .beside(
                project::regressions().iter().flat_map(|kept| regressions::findings_in(kept).into_values()),
            );
        let (known, regressions): (Vec<String>, Vec<String>) =
            subjects.into_keys().partition(|file| findings.excuses_file(file));
        known.iter().try_for_each(|file| {
            terminal::print(&format!("{file} is known to fail, so it is no regression yet\n"))
        })?;
        if goals.cells.is_empty() && goals.canaries.is_empty() && regressions.is_empty() {
            let reason = if self.canaries.is_some() {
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
        return Ok(BTreeMap::new());
    }
    let subjects = to.copy_regressions(from, systems, registry).map_err(CliError::arguments)?;
    for (name, subject) in &subjects {
        let Err(missing) = subject.check_manifest(name) else { continue };
        // A run from another machine is repeated as it is. In the project itself, no fix would ever reach its copy.
        let was_here =
            subject.case.test.origin.as_ref().is_some_and(|origin| origin.starts_with(checkout::root()));
        if was_here || systems.iter().any(|system| system.manifest().is_some()) {
            return Err(CliError::arguments(missing));
        }
        terminal::print(&format!("{name} tests its own copy of the system, because {missing}\n"))?;
    }
    Ok(subjects)
}

/// The usual directory of recorded cases is made when the first one is kept. If one with another name is missing, that is an error.
fn is_yet_to_be_made(cases: &Path) -> bool {
    cases.ends_with("regressions") && !cases.exists() && !cases.is_symlink()
}
