//! One seed of a series or a campaign: its run from the snapshot of the started cluster, and the branches that its nemesis offers.

mod failures;
mod offers;

use std::io;
use std::time::Duration;

use engine::Case;
use processes::host::machine_time;
use processes::judge::limit_disk_use;
use processes::runner::{ExploreOptions, Explored};
use record::results::Results;
use record::store::tidy::remove_store;
use record::store::{RunDirectory, Store, layout};
use report::progress_bar::ProgressMode;
use serde::{Deserialize, Serialize};

use self::failures::keep_failures;
use self::offers::{Goal, Offers};
use crate::branches::{Began, Branches, Finished, Trial, discard};
use crate::children;
use crate::run::{Purpose, Simulator, conclude, keep};
use crate::snapshots::{Resumed, Snapshots};
use crate::stored_cases::StoredCases;

/// What the process of a trunk returns.
#[derive(Default, Serialize, Deserialize)]
struct Trials {
    /// `None` if a branch has ended it.
    trunk: Option<Trial>,
    branches: Finished,
    is_cut_short: bool,
}

/// Runs `case` and its branches. The trunk is kept in `store`, and so is the first run of each failure.
pub(crate) fn explore(
    cases: &StoredCases,
    snapshots: &mut Snapshots,
    case: &Case,
    store: &Store,
    options: &ExploreOptions,
) -> io::Result<Explored> {
    let goal = Goal::of(case, options);
    case.test.system.check_installed().map_err(io::Error::other)?;
    let directory = case.create_in(store)?;
    let stored = cases.load(&directory)?;
    let scratch = Store::at(directory.path().join(layout::BRANCHES));
    fs_err::create_dir(scratch.root())?;
    let run = |simulator: Box<Simulator>, began| {
        run_all(cases, *simulator, began, &stored, &directory, &scratch, &goal)
    };
    let may_not_start = options.search.as_ref().is_some_and(|search| search.is_size_untried);
    let start_timeout = if may_not_start { snapshots.timeout_of_other_size(case) } else { None };
    let trials = match snapshots.resume(case, &stored, start_timeout) {
        Ok(Resumed::Elsewhere(child)) => children::wait(child),
        Ok(Resumed::InChild(simulator, parent)) => parent.exit_after(|| run(simulator, Began::AtSnapshot)),
        Ok(Resumed::Here(simulator)) => run(simulator, Began::AtStart),
        Err(error) => keep(&stored, &directory, Err(error)).map(|results| Trials {
            trunk: Some(trunk(&directory, results, Began::AtStart)),
            ..Trials::default()
        }),
    };
    let explored = trials.and_then(|trials| keep_failures(cases, trials, store, options));
    remove_store(&scratch)?;
    let explored = explored?;
    match explored.trunk.as_ref().and_then(|trunk| trunk.directory.as_ref()) {
        Some(kept) if kept.path() == directory.path() => limit_disk_use(store, kept),
        Some(_) | None => discard(&directory)?,
    }
    Ok(Explored { refusal: snapshots.refusal(case).map(str::to_owned).or(explored.refusal), ..explored })
}

fn run_all(
    cases: &StoredCases,
    mut simulator: Simulator,
    began: Began,
    case: &Case,
    directory: &RunDirectory,
    scratch: &Store,
    goal: &Goal,
) -> io::Result<Trials> {
    simulator.early_stop = goal.early_stop.clone();
    simulator.outputs.move_to(directory)?;
    let until = machine_time() + goal.branching_time;
    let offers = Offers::new(goal.clone(), until, case.test.time_limit);
    let branches = Branches::new(cases, &simulator, case, scratch, 1, offers);
    let (world, simulated) = branches.simulate(simulator);
    let trunk = if branches.has_plan_ended_trunk() {
        drop(world);
        None
    } else {
        let analyzed = conclude(case, directory, world, simulated, Purpose::Search, ProgressMode::None);
        Some(trunk(directory, keep(case, directory, analyzed)?, began))
    };
    let has_reached_goal =
        |branches: &[Trial]| trunk.iter().chain(branches).any(|run| goal.is_reached_by(run));
    let are_wanted = |ended: &[Trial]| goal.wants_branches_after(ended) && !has_reached_goal(ended);
    let mut finished = branches.finish(|ended| goal.has_time_after(ended, until) && are_wanted(ended))?;
    let has_stopped = trunk.iter().chain(&finished.trials).any(|run| run.results.stopped_early_ns.is_some());
    let is_cut_short =
        has_stopped || trunk.is_none() || 0 < finished.skipped && has_reached_goal(&finished.trials);
    if is_cut_short || !goal.wants_branches_after(&finished.trials) {
        finished.skipped = 0;
    }
    finished.skipped += branches.with_plan(|offers| offers.declined);
    Ok(Trials { trunk, branches: finished, is_cut_short })
}

fn trunk(directory: &RunDirectory, results: Results, began: Began) -> Trial {
    Trial { path: directory.path().to_owned(), results, branched_at: Duration::ZERO, began, kind: None }
}
