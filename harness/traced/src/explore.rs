//! One seed of a series or a campaign: its run from the snapshot of the started cluster, and the branches that its nemesis offers.
//!
//! A failure counts only if its case also fails from the start. So the first run of a seed that shows it is made again, without a snapshot.

use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::Ordering;
use std::time::Duration;

use engine::config::fail_fast::FailFast;
use engine::judge::analyzed_run::rewrite_page;
use engine::{Case, StoredRun};
use nemesis::schedule::Branch;
use processes::host::machine_time;
use processes::interrupt;
use processes::judge::limit_disk_use;
use processes::runner::{EarlyStop, ExploreOptions, Explored, ExploredRun, SearchMemory};
use record::aggregate::identity::IdentitySet;
use record::aggregate::signature::Signature;
use record::aggregate::symptoms::Symptoms;
use record::aggregate::tally::counts_in_branch;
use record::results::{Cause, Results, VerdictKind};
use record::store::tidy::{remove_run, remove_store};
use record::store::{RunDirectory, Store, files, layout};
use report::progress_bar::ProgressMode;
use serde::{Deserialize, Serialize};

use crate::branches::{Began, Branches, Finished, Plan, Trial, discard};
use crate::children;
use crate::run::{Purpose, Simulator, conclude, keep, run_again};
use crate::snapshots::{Resumed, Snapshots};
use crate::stored_cases::StoredCases;
use crate::world::TracedWorld;

/// No branch begins after so much real time, so that a system which is slow to restart still gets further seeds.
const BRANCHING_TIME_MAX: Duration = Duration::from_mins(5);

/// In a search, no branch begins after so many have failed in a new way. The moment after one at which a node crashes may show another bug.
const NEW_FAILURES_MAX: usize = 2;

/// What ends the search of a seed.
#[derive(Clone)]
struct Goal {
    early_stop: EarlyStop,
    search: Option<SearchMemory>,
    /// With `--fail-fast`.
    ends_at_any_failure: bool,
    /// No branch begins after so much real time.
    branching_time: Duration,
}

/// Takes the branches that are offered, until the time is up or one has reached the goal.
struct Offers {
    /// By the machine's clock.
    until: Duration,
    goal: Goal,
    /// The number of branches that have ended without reaching the goal.
    checked: usize,
    time_limit: Duration,
    is_in_branch: bool,
    declined: u64,
}

/// What the process of a trunk returns.
#[derive(Default, Serialize, Deserialize)]
struct Trials {
    /// `None` if a branch has ended it.
    trunk: Option<Trial>,
    branches: Finished,
    is_cut_short: bool,
}

impl Goal {
    /// A crash or a downtime is often an easier symptom of the same windows as a violation, so it does not end the search.
    fn is_reached_by(&self, Trial { results, .. }: &Trial) -> bool {
        let is_new_violation = || match &self.early_stop {
            EarlyStop::Never => false,
            EarlyStop::AtViolationBeyond(reported) => {
                results.cause == Some(Cause::Violation)
                    && Symptoms::of(results)
                        .iter()
                        .any(|symptom| !reported.contains(&symptom.identity.signature))
            }
        };
        results.verdict == VerdictKind::Invalid && (self.ends_at_any_failure || is_new_violation())
    }

    /// Whether further branches are wanted after those that have `ended`.
    fn wants_branches_after(&self, ended: &[Trial]) -> bool {
        let Some(SearchMemory { failures: known, .. }) = &self.search else { return true };
        let invalid = ended.iter().filter(|branch| branch.results.verdict == VerdictKind::Invalid);
        let signatures = invalid.filter_map(|branch| Signature::of(&branch.results));
        signatures.filter(|signature| !known.contains(signature)).count() < NEW_FAILURES_MAX
    }
}

impl Plan for Offers {
    fn wants(&self, kind: &str, taken: &[String]) -> bool {
        match &self.goal.search {
            None => true,
            Some(search) if self.is_in_branch => search.wants_second_branch(kind, taken),
            Some(search) => search.wants_branch(kind, taken, self.time_limit),
        }
    }

    /// A series remembers no moments, so each of its seeds would repeat the same second branches.
    fn within_branch(&self) -> Option<Self> {
        let may_branch = self.goal.search.is_some() && !self.is_in_branch;
        may_branch.then(|| Self { goal: self.goal.clone(), checked: 0, is_in_branch: true, ..*self })
    }

    fn branches(
        &mut self,
        _: &mut TracedWorld,
        offer: Option<Branch>,
        ended: &[Trial],
    ) -> Option<Vec<Branch>> {
        if ended[self.checked..].iter().any(|branch| self.goal.is_reached_by(branch)) {
            return None;
        }
        self.checked = ended.len();
        if offer.is_none() || !self.goal.wants_branches_after(ended) {
            return Some(Vec::new());
        }
        if self.until <= machine_time() {
            self.declined += 1;
            return Some(Vec::new());
        }
        Some(Vec::from_iter(offer))
    }
}

/// Runs `case` and its branches. The trunk is kept in `store`, and so is the first run of each failure.
pub(crate) fn explore(
    cases: &StoredCases,
    snapshots: &mut Snapshots,
    case: &Case,
    store: &Store,
    options: &ExploreOptions,
) -> io::Result<Explored> {
    let ExploreOptions { early_stop, search, branching_time, .. } = options;
    let goal = Goal {
        early_stop: early_stop.clone(),
        search: search.clone(),
        ends_at_any_failure: case.test.fail_fast == FailFast::Any,
        branching_time: branching_time.unwrap_or(Duration::MAX).min(BRANCHING_TIME_MAX),
    };
    case.test.system.check_installed().map_err(io::Error::other)?;
    let directory = case.create_in(store)?;
    let stored = cases.load(&directory)?;
    let scratch = Store::at(directory.path().join(layout::BRANCHES));
    fs_err::create_dir(scratch.root())?;
    let run = |simulator: Box<Simulator>, began| {
        run_all(cases, *simulator, began, &stored, &directory, &scratch, &goal)
    };
    let may_not_start = search.as_ref().is_some_and(|search| search.is_size_untried);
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
    let offers = Offers {
        until,
        goal: goal.clone(),
        checked: 0,
        time_limit: case.test.time_limit,
        is_in_branch: false,
        declined: 0,
    };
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
    let mut finished = branches.finish(|ended| machine_time() < until && are_wanted(ended))?;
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

/// Confirms the new failures of the trunk, and moves the first branch that fails in each other way to `store`.
fn keep_failures(
    cases: &StoredCases,
    Trials { trunk, branches, is_cut_short }: Trials,
    store: &Store,
    ExploreOptions { known, early_stop, search, .. }: &ExploreOptions,
) -> io::Result<Explored> {
    let is_new = |results: &Results| Symptoms::of(results).first_beyond(known).is_some();
    let trunk = trunk.map(|trunk| {
        let run = StoredRun { folder: trunk.directory(), results: trunk.results };
        if is_new(&run.results) { confirm(cases, run, trunk.began, store) } else { Ok(run) }
    });
    let trunk = trunk.transpose()?;
    let mut shown = IdentitySet::default();
    shown.identities.extend(trunk.iter().flat_map(|trunk| Symptoms::of(&trunk.results).identities()));
    let mut causes = BTreeSet::new();
    let mut explored = Explored {
        trunk: trunk.map(ExploredRun::from),
        branches: Vec::new(),
        branch_kinds: branches.trials.iter().filter_map(|branch| branch.kind.clone()).collect(),
        skipped_branches: branches.skipped,
        is_cut_short,
        refusal: branches.refusal,
    };
    for branch in branches.trials {
        let is_first = match branch.results.verdict {
            VerdictKind::Valid => false,
            VerdictKind::Unknown => {
                counts_in_branch(branch.results.cause) && causes.insert(branch.results.cause)
            }
            VerdictKind::Invalid => Symptoms::of(&branch.results).first_beyond(&shown).is_some(),
        };
        if !is_first {
            explored.branches.push(ExploredRun { results: branch.results, directory: None });
            continue;
        }
        let directory = store.take(&branch.directory())?;
        let mut run = StoredRun { folder: directory.clone(), results: branch.results };
        // A series, which stops early, also prints further runs with a failure. A branch lacks the data of its nodes until it is made again.
        if is_new(&run.results) || (early_stop.may_stop_a_run() && search.is_none()) {
            run = confirm(cases, run, branch.began, store)?;
        }
        if run.folder.path() != directory.path() {
            remove_run(&directory);
        }
        shown.identities.extend(Symptoms::of(&run.results).identities());
        explored.branches.push(run.into());
    }
    Ok(explored)
}

/// Runs the case of an invalid `run` from its start, and returns the run that counts. After Ctrl-C, that is the one which has ended.
fn confirm(cases: &StoredCases, run: StoredRun, began: Began, store: &Store) -> io::Result<StoredRun> {
    if run.results.verdict != VerdictKind::Invalid || interrupt::shared_flag()?.load(Ordering::Relaxed) {
        return Ok(run);
    }
    let StoredRun { folder: directory, mut results } = run;
    let again = run_again(cases, &directory, store)?;
    if again.results.verdict == VerdictKind::Invalid {
        return Ok(again);
    }
    remove_run(&again.folder);
    store.make_latest(&directory.name())?;
    if again.results.cause == Some(Cause::Interrupted) {
        return Ok(StoredRun { folder: directory, results });
    }
    results.repetition = again.results.repetition;
    if began == Began::AtSnapshot {
        results = blamed_on_snapshot(results);
    }
    files::write(&directory.results(), files::json(&results)?)?;
    layout::list(directory.path())?;
    rewrite_page(&directory)?;
    Ok(StoredRun { folder: directory, results })
}

fn blamed_on_snapshot(results: Results) -> Results {
    let reason = format!(
        "the run failed after a snapshot, but not from its start, so the snapshot is suspect; TRIBUNAL_SNAPSHOTS=off runs \
         without any. The failure was: {}",
        results.reason.as_deref().unwrap_or_default()
    );
    Results {
        verdict: VerdictKind::Unknown,
        cause: Some(Cause::Unsupported),
        reason: Some(reason),
        ..results.without_anomalies()
    }
}
