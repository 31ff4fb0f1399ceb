//! Runs the branches of a run. Each continues a copy of the run in a child process, and becomes an ordinary run in a scratch store.
//!
//! A snapshot is only an optimisation: a branch for which there is none, or whose copy breaks, is run from the start afterwards.
//! A branch that has a snapshot may have branches too, and returns them to its parent.

use std::cell::RefCell;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use engine::Case;
use nemesis_policy::schedule::Branch;
use processes::interrupt;
use processes::pool::Pool;
use processes::runner::{EarlyStop, create_beside_others};
use record::results::{Cause, Results};
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store, layout};
use report::progress_bar::ProgressMode;
use serde::{Deserialize, Serialize};

use crate::children::{self, Parent, Side};
use crate::run::{Outputs, Purpose, Simulated, Simulator, conclude, keep, run_with};
use crate::stored_cases::StoredCases;
use crate::world::{Brancher, TracedWorld};

/// Chooses the branches of a run.
pub(crate) trait Plan: Sized {
    /// Whether the nemesis should offer a branch of this `kind` now, after the run has `taken` those kinds.
    fn wants(&self, _kind: &str, _taken: &[String]) -> bool {
        true
    }

    /// The plan for the branches of a branch, if that may have any.
    fn within_branch(&self) -> Option<Self> {
        None
    }

    /// Those that leave `world` now, given what the nemesis offers and those that have `ended`. `None` ends the run, which is of no
    /// further use.
    fn branches(
        &mut self,
        world: &mut TracedWorld,
        offer: Option<Branch>,
        ended: &[Trial],
    ) -> Option<Vec<Branch>>;
}

/// The branches of one run.
pub(crate) struct Branches<P> {
    cases: StoredCases,
    scratch: Store,
    /// How many may run at a time.
    jobs: usize,
    outputs: Outputs,
    early_stop: EarlyStop,
    coverage: Option<PathBuf>,
    state: RefCell<State<P>>,
}

/// A trunk or a branch that has ended.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Trial {
    pub(crate) path: PathBuf,
    pub(crate) results: Results,
    /// When it has left the trunk.
    pub(crate) branched_at: Duration,
    pub(crate) began: Began,
    /// The kind of a branch that the nemesis has offered.
    pub(crate) kind: Option<String>,
}

/// Where a run began.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Began {
    AtStart,
    AtSnapshot,
}

/// What became of all branches that a [`Plan`] has chosen.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Finished {
    pub(crate) trials: Vec<Trial>,
    /// The number of those that had no snapshot, and were not wanted any more.
    pub(crate) skipped: u64,
    /// Why a branch had no snapshot, if one had none.
    pub(crate) refusal: Option<String>,
}

/// A branch that a [`Plan`] has chosen.
struct Chosen {
    branch: Branch,
    kind: Option<String>,
}

/// What the process of a branch returns.
#[derive(Serialize, Deserialize)]
struct BranchReply {
    results: Results,
    own_branches: Finished,
}

struct State<P> {
    /// What this process runs: the trunk, or a branch.
    case: Case,
    /// `None` in a branch that begins no further ones.
    plan: Option<P>,
    has_plan_ended_trunk: bool,
    /// The kind of the offer that follows.
    offered_kind: Option<String>,
    /// The kinds of all branches of the trunk so far, and of their branches.
    taken_kinds: Vec<String>,
    running: Pool<(Chosen, RunDirectory)>,
    /// The branches that have no snapshot.
    postponed: Vec<Chosen>,
    /// The branches whose copy has failed. They are never skipped.
    broken: Vec<Chosen>,
    finished: Finished,
    /// In a child: the directory of its branch.
    own: Option<(RunDirectory, Parent)>,
}

impl Chosen {
    fn ended(self, directory: &RunDirectory, results: Results, began: Began) -> Trial {
        Trial {
            path: directory.path().to_owned(),
            results,
            branched_at: self.branch.at,
            began,
            kind: self.kind,
        }
    }
}

impl Trial {
    pub(crate) fn directory(&self) -> RunDirectory {
        RunDirectory::open(&self.path)
    }
}

impl<P: Plan + 'static> Branches<P> {
    pub(crate) fn new(
        cases: &StoredCases,
        simulator: &Simulator,
        trunk: &Case,
        scratch: &Store,
        jobs: usize,
        plan: P,
    ) -> Rc<Self> {
        let state = State {
            case: trunk.clone(),
            plan: Some(plan),
            offered_kind: None,
            taken_kinds: Vec::new(),
            has_plan_ended_trunk: false,
            running: Pool::EMPTY,
            postponed: Vec::new(),
            broken: Vec::new(),
            finished: Finished::default(),
            own: None,
        };
        Rc::new(Self {
            cases: cases.clone(),
            scratch: scratch.clone(),
            jobs,
            outputs: simulator.outputs.clone(),
            early_stop: simulator.early_stop.clone(),
            coverage: simulator.coverage().map(PathBuf::from),
            state: RefCell::new(state),
        })
    }

    /// Simulates the trunk, and meanwhile begins its branches. Returns only in the process that has called it.
    pub(crate) fn simulate(
        self: &Rc<Self>,
        mut simulator: Simulator,
    ) -> (TracedWorld, io::Result<Simulated>) {
        simulator.world.branch_with(Rc::clone(self) as _);
        let trunk = self.state.borrow().case.clone();
        let simulated = catch_unwind(AssertUnwindSafe(|| simulator.simulate(&trunk)));
        let own = self.state.borrow_mut().own.take();
        if let Some((directory, parent)) = own {
            parent.exit_after(|| {
                let case = self.cases.load(&directory)?;
                let simulated = simulated.unwrap_or_else(|panic| resume_unwind(panic));
                let world = simulator.world;
                let analyzed =
                    conclude(&case, &directory, world, simulated, Purpose::Trial, ProgressMode::None);
                let results = keep(&case, &directory, analyzed)?;
                Ok(BranchReply { results, own_branches: self.finish(|_| true)? })
            });
        }
        (simulator.world, simulated.unwrap_or_else(|panic| resume_unwind(panic)))
    }

    /// Waits for all branches. Runs those without a snapshot from the start, while they `are_wanted` after those that have ended. The
    /// trunk's world must be gone.
    pub(crate) fn finish(&self, are_wanted: impl Fn(&[Trial]) -> bool) -> io::Result<Finished> {
        let state = &mut *self.state.borrow_mut();
        state.wait_until_at_most(0)?;
        let mut finished = std::mem::take(&mut state.finished);
        let broken = state.broken.drain(..).map(|branch| (branch, true));
        for (chosen, is_needed) in broken.chain(state.postponed.drain(..).map(|branch| (branch, false))) {
            if interrupt::shared_flag()?.load(Ordering::Relaxed)
                || !(is_needed || are_wanted(&finished.trials))
            {
                finished.skipped += 1;
                continue;
            }
            let directory = create_beside_others(&with_branch(&state.case, &chosen.branch), &self.scratch)?;
            let case = self.cases.load(&directory)?;
            let mut simulator = Simulator::in_series(&case, self.coverage.as_deref())?;
            simulator.early_stop = self.early_stop.clone();
            let results = run_with(simulator, &case, &directory, Purpose::Trial)?;
            finished.trials.push(chosen.ended(&directory, results, Began::AtStart));
        }
        Ok(finished)
    }

    pub(crate) fn has_plan_ended_trunk(&self) -> bool {
        self.state.borrow().has_plan_ended_trunk
    }

    pub(crate) fn with_plan<T>(&self, read: impl FnOnce(&mut P) -> T) -> T {
        read(self.state.borrow_mut().plan.as_mut().expect("the trunk keeps its plan"))
    }
}

fn with_branch(case: &Case, branch: &Branch) -> Case {
    Case { test: case.test.clone(), schedule: case.schedule.clone().with_branch(branch.clone()) }
}

fn fork(case: &Case, world: &mut TracedWorld) -> io::Result<Side> {
    if case.test.own.as_ref().is_some_and(|custom| custom.file().program.is_some()) {
        return Ok(Side::Refused("the generator of the workload runs outside the simulation".to_owned()));
    }
    children::fork(world)
}

impl<P: Plan + 'static> Brancher for Branches<P> {
    fn wants(&self, kind: &str) -> bool {
        let state = &mut *self.state.borrow_mut();
        state.offered_kind = Some(kind.to_owned());
        state.plan.as_ref().is_some_and(|plan| plan.wants(kind, &state.taken_kinds))
    }

    fn branch(&self, world: &mut TracedWorld, offer: Option<Branch>) -> io::Result<Option<Branch>> {
        let state = &mut *self.state.borrow_mut();
        let Some(plan) = &mut state.plan else { return Ok(None) };
        let kind = state.offered_kind.take();
        let Some(branches) = plan.branches(world, offer, &state.finished.trials) else {
            if state.own.is_some() {
                state.plan = None;
                return Ok(None);
            }
            state.has_plan_ended_trunk = true;
            return Err(io::Error::other("no branch is left"));
        };
        for branch in branches {
            let case = with_branch(&state.case, &branch);
            let directory = create_beside_others(&case, &self.scratch)?;
            state.taken_kinds.extend(kind.clone());
            let chosen = Chosen { branch, kind: kind.clone() };
            match fork(&case, world)? {
                Side::Parent(child) => state.running.add((chosen, directory), child),
                Side::Child(parent) => {
                    state.become_branch(case, directory.clone(), parent);
                    self.outputs.move_to(&directory)?;
                    return Ok(Some(chosen.branch));
                }
                Side::Refused(reason) => {
                    discard(&directory)?;
                    state.finished.refusal = Some(reason);
                    state.postponed.push(chosen);
                }
            }
            // The trunk needs a CPU too.
            state.wait_until_at_most(self.jobs.saturating_sub(1))?;
        }
        Ok(None)
    }
}

impl<P: Plan> State<P> {
    /// Forgets the other branches, which belong to the `parent`.
    fn become_branch(&mut self, case: Case, directory: RunDirectory, parent: Parent) {
        self.case = case;
        self.plan = self.plan.as_ref().and_then(Plan::within_branch);
        self.own = Some((directory, parent));
        // To drop the pool would end its processes.
        std::mem::forget(std::mem::replace(&mut self.running, Pool::EMPTY));
        self.postponed.clear();
        self.broken.clear();
        self.finished = Finished::default();
    }

    /// Waits until at most `count` branches run.
    fn wait_until_at_most(&mut self, count: usize) -> io::Result<()> {
        while let Some(((chosen, directory), reply)) =
            children::next_ended::<_, BranchReply>(&mut self.running, count)?
        {
            let reason = match reply {
                Ok(BranchReply { results, own_branches }) if results.cause != Some(Cause::Harness) => {
                    self.finished.trials.push(chosen.ended(&directory, results, Began::AtSnapshot));
                    self.add(own_branches);
                    continue;
                }
                Ok(BranchReply { results, .. }) => results.reason.unwrap_or_default(),
                Err(error) => error.to_string(),
            };
            discard(&directory)?;
            self.finished.refusal = Some(reason);
            self.broken.push(chosen);
        }
        Ok(())
    }

    fn add(&mut self, Finished { trials, skipped, refusal }: Finished) {
        self.taken_kinds.extend(trials.iter().filter_map(|trial| trial.kind.clone()));
        self.finished.trials.extend(trials);
        self.finished.skipped += skipped;
        self.finished.refusal = self.finished.refusal.take().or(refusal);
    }
}

/// Removes a run that has not ended, and so has not listed its files.
pub(crate) fn discard(directory: &RunDirectory) -> io::Result<()> {
    layout::list(directory.path())?;
    remove_run(directory);
    Ok(())
}
