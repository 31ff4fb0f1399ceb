//! Runs the branches of a run. Each continues a copy of the run in a child process, and becomes an ordinary run in a scratch store.
//!
//! A snapshot is only an optimisation: a branch for which there is none, or whose copy breaks, is run from the start afterwards.

use std::cell::RefCell;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use engine::Case;
use nemesis::schedule::Branch;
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
pub(crate) trait Plan {
    /// Whether the nemesis should offer one of this `kind` now.
    fn wants(&mut self, _kind: &str) -> bool {
        true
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
    trunk: Case,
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

struct State<P> {
    plan: P,
    has_plan_ended_trunk: bool,
    running: Pool<(Branch, RunDirectory)>,
    /// Those that have no snapshot.
    postponed: Vec<Branch>,
    /// Those whose copy has failed. They are never skipped.
    broken: Vec<Branch>,
    finished: Finished,
    /// In a child: the directory of its branch.
    own: Option<(RunDirectory, Parent)>,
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
            plan,
            has_plan_ended_trunk: false,
            running: Pool::EMPTY,
            postponed: Vec::new(),
            broken: Vec::new(),
            finished: Finished::default(),
            own: None,
        };
        Rc::new(Self {
            cases: cases.clone(),
            trunk: trunk.clone(),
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
        let simulated = catch_unwind(AssertUnwindSafe(|| simulator.simulate(&self.trunk)));
        if let Some((directory, parent)) = self.state.borrow_mut().own.take() {
            parent.exit_after(|| {
                let case = self.cases.load(&directory)?;
                let simulated = simulated.unwrap_or_else(|panic| resume_unwind(panic));
                let world = simulator.world;
                let analyzed =
                    conclude(&case, &directory, world, simulated, Purpose::Trial, ProgressMode::None);
                keep(&case, &directory, analyzed)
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
        for (branch, is_needed) in broken.chain(state.postponed.drain(..).map(|branch| (branch, false))) {
            if interrupt::shared_flag()?.load(Ordering::Relaxed)
                || !(is_needed || are_wanted(&finished.trials))
            {
                finished.skipped += 1;
                continue;
            }
            let directory = self.create(&branch)?;
            let case = self.cases.load(&directory)?;
            let mut simulator = Simulator::in_series(&case, self.coverage.as_deref())?;
            simulator.early_stop = self.early_stop.clone();
            let results = run_with(simulator, &case, &directory, Purpose::Trial)?;
            let path = directory.path().to_owned();
            finished.trials.push(Trial { path, results, branched_at: branch.at, began: Began::AtStart });
        }
        Ok(finished)
    }

    pub(crate) fn has_plan_ended_trunk(&self) -> bool {
        self.state.borrow().has_plan_ended_trunk
    }

    pub(crate) fn with_plan<T>(&self, read: impl FnOnce(&mut P) -> T) -> T {
        read(&mut self.state.borrow_mut().plan)
    }

    fn create(&self, branch: &Branch) -> io::Result<RunDirectory> {
        let schedule = self.trunk.schedule.clone().with_branch(branch.clone());
        create_beside_others(&Case { test: self.trunk.test.clone(), schedule }, &self.scratch)
    }

    fn fork(&self, world: &mut TracedWorld) -> io::Result<Side> {
        if self.trunk.test.own.as_ref().is_some_and(|custom| custom.file().program.is_some()) {
            return Ok(Side::Refused("the generator of the workload runs outside the simulation".to_owned()));
        }
        children::fork(world)
    }
}

impl<P: Plan + 'static> Brancher for Branches<P> {
    fn wants(&self, kind: &str) -> bool {
        self.state.borrow_mut().plan.wants(kind)
    }

    fn branch(&self, world: &mut TracedWorld, offer: Option<Branch>) -> io::Result<Option<Branch>> {
        let state = &mut *self.state.borrow_mut();
        if state.own.is_some() {
            return Ok(None);
        }
        let Some(branches) = state.plan.branches(world, offer, &state.finished.trials) else {
            state.has_plan_ended_trunk = true;
            return Err(io::Error::other("no branch is left"));
        };
        for branch in branches {
            let directory = self.create(&branch)?;
            match self.fork(world)? {
                Side::Parent(child) => state.running.add((branch, directory), child),
                Side::Child(parent) => {
                    state.own = Some((directory.clone(), parent));
                    self.outputs.move_to(&directory)?;
                    return Ok(Some(branch));
                }
                Side::Refused(reason) => {
                    discard(&directory)?;
                    state.finished.refusal = Some(reason);
                    state.postponed.push(branch);
                }
            }
            // The trunk needs a CPU too.
            state.wait_until_at_most(self.jobs.saturating_sub(1))?;
        }
        Ok(None)
    }
}

impl<P> State<P> {
    /// Waits until at most `count` branches run.
    fn wait_until_at_most(&mut self, count: usize) -> io::Result<()> {
        while let Some(((branch, directory), results)) =
            children::next_ended::<_, Results>(&mut self.running, count)?
        {
            let reason = match results {
                Ok(results) if results.cause != Some(Cause::Harness) => {
                    let path = directory.path().to_owned();
                    self.finished.trials.push(Trial {
                        path,
                        results,
                        branched_at: branch.at,
                        began: Began::AtSnapshot,
                    });
                    continue;
                }
                Ok(results) => results.reason.unwrap_or_default(),
                Err(error) => error.to_string(),
            };
            discard(&directory)?;
            self.finished.refusal = Some(reason);
            self.broken.push(branch);
        }
        Ok(())
    }
}

/// Removes a run that has not ended, and so has not listed its files.
pub(crate) fn discard(directory: &RunDirectory) -> io::Result<()> {
    layout::list(directory.path())?;
    remove_run(directory);
    Ok(())
}
