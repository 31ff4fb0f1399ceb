//! One seed of a series or a campaign: its run from the snapshot of the started cluster, and the branches that its nemesis offers.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use nemesis::schedule::Branch;
use record::aggregate::signature::Signature;
use record::results::{Cause, Results, VerdictKind};
use record::store::files::optional;
use record::store::tidy::{finished_runs, remove_run, remove_store};
use record::store::{RunDirectory, Store, layout};
use worlds::host::machine_time;
use worlds::traced::TracedWorld;

use super::branches::{Branches, Plan, has_verdict};
use super::children::{exit_after, wait_until_at_most};
use super::simulator::Simulator;
use super::snapshots::{Resumed, Snapshots};
use super::{Purpose, Tracer, conclude, keep, stored_case};
use crate::config::fail_fast::FailFast;
use crate::runner::real;
use crate::search::{EarlyStop, Explored, IsNew};
use crate::{Case, Executor, RunOptions, StoredRun};

/// No branch begins after so much real time, so that a system which is slow to restart still gets further seeds.
const BRANCHING_TIME_MAX: Duration = Duration::from_mins(5);

/// In the scratch store: why a branch had no snapshot. The process of the trunk writes it.
const REFUSAL_FILE: &str = "refusal.txt";

/// The failures that end the search of a seed.
#[derive(Clone)]
struct Goal {
    is_new: IsNew,
    early_stop: EarlyStop,
    /// With `--fail-fast`.
    ends_at_any_failure: bool,
}

/// Takes every branch that is offered, until the time is up or one has reached the goal.
#[derive(Clone)]
struct Offers {
    /// By the machine's clock.
    until: Duration,
    goal: Goal,
    /// Where the branches are.
    scratch: Store,
    /// Whether a branch has run since the last look at them.
    has_news: bool,
}

impl Goal {
    /// A crash or an outage is often an easier symptom of the same windows as a violation, so it does not end the search.
    fn is_reached_by(&self, results: &Results) -> bool {
        let is_violation = results.cause == Some(Cause::Violation);
        results.verdict == VerdictKind::Invalid
            && (self.is_new)(results)
            && (is_violation || self.ends_at_any_failure)
    }
}

impl Offers {
    fn has_reached_goal(&self) -> bool {
        runs_in(&self.scratch)
            .is_ok_and(|branches| branches.iter().any(|run| self.goal.is_reached_by(&run.results)))
    }
}

impl Plan for Offers {
    fn branches(&mut self, _: &mut TracedWorld, offer: Option<Branch>) -> Option<Vec<Branch>> {
        if self.has_news && self.has_reached_goal() {
            return None;
        }
        let branches = if machine_time() < self.until { Vec::from_iter(offer) } else { Vec::new() };
        self.has_news = !branches.is_empty();
        Some(branches)
    }
}

/// Runs `case` and its branches, and keeps in `store` the run that says most.
pub(crate) fn explore(
    snapshots: &mut Snapshots,
    case: &Case,
    store: &Store,
    is_new: IsNew,
    early_stop: EarlyStop,
) -> io::Result<Explored> {
    let goal = Goal { is_new, early_stop, ends_at_any_failure: case.test.fail_fast == FailFast::Any };
    case.test.system.check_installed().map_err(io::Error::other)?;
    let directory = case.create_in(store)?;
    let stored = stored_case(&directory)?;
    let scratch = Store::at(directory.path().join(layout::BRANCHES));
    fs_err::create_dir(scratch.root())?;
    let explored =
        run_all(snapshots.resume(case, &stored), &stored, &directory, &scratch, &goal).and_then(|()| {
            let results = Results::read(&directory.results())
                .map_err(|error| io::Error::other(format!("a run has left no results: {error}")))?;
            choose(StoredRun { folder: directory.clone(), results }, &scratch, store, &goal)
        });
    let path = scratch.root().join(REFUSAL_FILE);
    let refusal = optional(fs_err::read_to_string(&path))?;
    optional(fs_err::remove_file(&path))?;
    remove_store(&scratch)?;
    let explored = explored?;
    if explored.is_branch {
        remove_run(&directory);
    }
    real::limit_disk_use(store, &explored.run.folder);
    Ok(Explored { refusal: snapshots.refusal(case).map(str::to_owned).or(refusal), ..explored })
}

fn run_all(
    resumed: io::Result<Resumed>,
    case: &Case,
    directory: &RunDirectory,
    scratch: &Store,
    goal: &Goal,
) -> io::Result<()> {
    let run = |mut simulator: Box<Simulator>| {
        simulator.early_stop = goal.early_stop.clone();
        simulator.outputs.move_to(directory)?;
        let until = machine_time() + BRANCHING_TIME_MAX;
        let offers = Offers { until, goal: goal.clone(), scratch: scratch.clone(), has_news: false };
        let branches = Branches::new(&simulator, case, scratch, 1, offers.clone());
        let (world, simulated) = branches.simulate(*simulator);
        let purpose = Purpose::Search(&goal.is_new);
        let analyzed = conclude(case, directory, world, simulated, purpose, RunOptions::SILENT);
        let is_done = goal.is_reached_by(&keep(case, directory, analyzed)?);
        branches.finish(|| !is_done && machine_time() < until && !offers.has_reached_goal())?;
        branches.refusal().map_or(Ok(()), |reason| fs_err::write(scratch.root().join(REFUSAL_FILE), reason))
    };
    match resumed {
        Ok(Resumed::Elsewhere(child)) => wait_until_at_most(0, &mut vec![child]),
        Ok(Resumed::InChild(simulator)) => exit_after(|| run(simulator)),
        Ok(Resumed::Here(simulator)) => run(simulator),
        Err(error) => keep(case, directory, Err(error)).map(drop),
    }
}

/// The `trunk`, or the branch that replaces it. A branch that has reached the `goal` comes first. Then a new failure comes before a known one, a wrong response before any other,
/// and a rare one before a frequent one.
fn choose(trunk: StoredRun, scratch: &Store, store: &Store, goal: &Goal) -> io::Result<Explored> {
    let is_new = &goal.is_new;
    let branches = runs_in(scratch)?;
    let invalid: Vec<&StoredRun> =
        [&trunk].into_iter().chain(&branches).filter(|run| is_invalid(run)).collect();
    let mut counts: BTreeMap<_, usize> = BTreeMap::new();
    for run in &invalid {
        *counts.entry(Signature::of(&run.results)).or_default() += 1;
    }
    let rank = |StoredRun { results, .. }: &StoredRun| {
        let has_wrong_response = results.anomalies.iter().any(|anomaly| !anomaly.ops.is_empty());
        (!is_new(results), !has_wrong_response, counts[&Signature::of(results)])
    };
    // Such a branch has cut its trunk short.
    let decisive = branches.iter().find(|branch| goal.is_reached_by(&branch.results));
    let best = decisive.or_else(|| invalid.into_iter().min_by_key(|run| rank(run)));
    // A failure of a branch that a campaign excuses must not hide that the trunk has tested too little.
    let replaces_trunk = |run: &&StoredRun| {
        run.folder.path() != trunk.folder.path()
            && (is_new(&run.results)
                || goal.early_stop != EarlyStop::Never
                || trunk.results.verdict == VerdictKind::Valid)
    };
    let failed_branch = best.filter(replaces_trunk);
    let is_branch = failed_branch.is_some();
    let run = match failed_branch {
        Some(branch) => Tracer { options: RunOptions::SILENT }.adopt(&branch.folder, store)?,
        None => trunk,
    };
    let branches = branches.iter().filter(|branch| has_verdict(&branch.results)).count() as u64;
    Ok(Explored { run, branches, is_branch, refusal: None })
}

fn is_invalid(run: &StoredRun) -> bool {
    run.results.verdict == VerdictKind::Invalid
}

/// The branches that have ended.
fn runs_in(scratch: &Store) -> io::Result<Vec<StoredRun>> {
    let read = |directory: RunDirectory| {
        Some(StoredRun { results: Results::read(&directory.results()).ok()?, folder: directory })
    };
    Ok(finished_runs(scratch.root())?.into_iter().filter_map(read).collect())
}
