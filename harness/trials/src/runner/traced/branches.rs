//! Runs the branches of a run. Each continues a copy of the run in a child process, and becomes an ordinary run in a scratch store.
//!
//! A snapshot is only an optimisation: a branch for which there is none is run from the start afterwards.

use std::cell::RefCell;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::rc::Rc;
use std::sync::atomic::Ordering;

use nemesis::schedule::Branch;
use record::results::{Cause, Results};
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store, layout};
use rustix::process::Pid;
use worlds::traced::{Brancher, Forked, TracedWorld};

use super::children::{self, exit_after, wait_until_at_most};
use super::output::Outputs;
use super::progress::SimulationProgress;
use super::simulator::{Simulated, Simulator};
use super::{Purpose, conclude, interrupted, keep, run_with, stored_case};
use crate::search::EarlyStop;
use crate::{Case, RunOptions, StoredRun};

/// Chooses the branches of a run.
pub(super) trait Plan {
    /// Those that leave `world` now, given what the nemesis offers. `None` ends the run, which is of no further use.
    fn branches(&mut self, world: &mut TracedWorld, offer: Option<Branch>) -> Option<Vec<Branch>>;
}

/// The branches of one run.
pub(super) struct Branches<P> {
    trunk: Case,
    scratch: Store,
    /// How many may run at a time.
    jobs: usize,
    outputs: Outputs,
    early_stop: EarlyStop,
    state: RefCell<State<P>>,
}

struct State<P> {
    plan: P,
    begun: Vec<(Branch, RunDirectory)>,
    children: Vec<Pid>,
    /// In a child: the directory of its branch.
    own: Option<RunDirectory>,
    /// Why a copy was last refused.
    refusal: Option<String>,
}

impl<P: Plan + 'static> Branches<P> {
    pub(super) fn new(
        simulator: &Simulator,
        trunk: &Case,
        scratch: &Store,
        jobs: usize,
        plan: P,
    ) -> Rc<Self> {
        let state = State { plan, begun: Vec::new(), children: Vec::new(), own: None, refusal: None };
        Rc::new(Self {
            trunk: trunk.clone(),
            scratch: scratch.clone(),
            jobs,
            outputs: simulator.outputs.clone(),
            early_stop: simulator.early_stop.clone(),
            state: RefCell::new(state),
        })
    }

    /// Simulates the trunk, and meanwhile begins its branches. Returns only in the process that has called it.
    pub(super) fn simulate(
        self: &Rc<Self>,
        mut simulator: Simulator,
    ) -> (TracedWorld, io::Result<Simulated>) {
        simulator.world.branch_with(Rc::clone(self) as _);
        let simulated = catch_unwind(AssertUnwindSafe(|| simulator.simulate(&self.trunk)));
        if let Some(directory) = self.state.borrow_mut().own.take() {
            exit_after(|| {
                let case = stored_case(&directory)?;
                let simulated =
                    simulated.unwrap_or_else(|_| Err(io::Error::other("the harness has panicked")));
                let analyzed = conclude(
                    &case,
                    &directory,
                    simulator.world,
                    simulated,
                    Purpose::Trial,
                    RunOptions::SILENT,
                );
                keep(&case, &directory, analyzed)
            });
        }
        (simulator.world, simulated.unwrap_or_else(|panic| resume_unwind(panic)))
    }

    /// Waits for all branches, and runs those from the start that have no results, while `goes_on`. The trunk's world must be gone.
    pub(super) fn finish(&self, goes_on: impl Fn() -> bool) -> io::Result<Vec<(Branch, StoredRun)>> {
        let state = &mut *self.state.borrow_mut();
        wait_until_at_most(0, &mut state.children)?;
        let mut finished = Vec::new();
        for (branch, directory) in state.begun.drain(..) {
            if let Ok(results) = Results::read(&directory.results()) {
                finished.push((branch, StoredRun { folder: directory, results }));
                continue;
            }
            layout::list(directory.path())?;
            remove_run(&directory);
            if goes_on() && !interrupted()?.load(Ordering::Relaxed) {
                let directory = self.case_of(&branch).create_in(&self.scratch)?;
                let case = stored_case(&directory)?;
                let mut simulator = Simulator::new(&case, SimulationProgress::silent())?;
                simulator.early_stop = self.early_stop.clone();
                let results = run_with(simulator, &case, &directory, Purpose::Trial)?;
                finished.push((branch, StoredRun { folder: directory, results }));
            }
        }
        Ok(finished)
    }

    /// Why a branch had no snapshot, if one had none.
    pub(super) fn refusal(&self) -> Option<String> {
        self.state.borrow().refusal.clone()
    }

    pub(super) fn with_plan<T>(&self, read: impl FnOnce(&mut P) -> T) -> T {
        read(&mut self.state.borrow_mut().plan)
    }

    fn case_of(&self, branch: &Branch) -> Case {
        Case {
            test: self.trunk.test.clone(),
            schedule: self.trunk.schedule.clone().with_branch(branch.clone()),
        }
    }

    fn fork(&self, world: &mut TracedWorld) -> io::Result<Forked> {
        if self.trunk.test.own.as_ref().is_some_and(|custom| custom.file().program.is_some()) {
            return Ok(Forked::Refused(
                "the generator of the workload runs outside the simulation".to_owned(),
            ));
        }
        children::fork(world)
    }
}

impl<P: Plan + 'static> Brancher for Branches<P> {
    fn branch(&self, world: &mut TracedWorld, offer: Option<Branch>) -> io::Result<Option<Branch>> {
        let state = &mut *self.state.borrow_mut();
        if state.own.is_some() {
            return Ok(None);
        }
        let branches =
            state.plan.branches(world, offer).ok_or_else(|| io::Error::other("no branch is left"))?;
        for branch in branches {
            let directory = create(&self.case_of(&branch), &self.scratch)?;
            state.begun.push((branch.clone(), directory.clone()));
            match self.fork(world)? {
                Forked::Parent(child) => state.children.push(child),
                Forked::Child => {
                    state.own = Some(directory.clone());
                    self.outputs.move_to(&directory)?;
                    return Ok(Some(branch));
                }
                Forked::Refused(reason) => state.refusal = Some(reason),
                other => return Err(io::Error::other(format!("a fork has ended as {other:?}"))),
            }
            // The trunk needs a CPU too.
            wait_until_at_most(self.jobs.saturating_sub(1), &mut state.children)?;
        }
        Ok(None)
    }
}

/// Whether a branch has run to its end. One that has tested too little still did not fail.
pub(super) fn has_verdict(results: &Results) -> bool {
    !matches!(results.cause, Some(Cause::Interrupted | Cause::Harness | Cause::Unsupported))
}

/// The name of a run has its seed and the millisecond, in which another branch may have been created.
fn create(case: &Case, scratch: &Store) -> io::Result<RunDirectory> {
    loop {
        match case.create_in(scratch) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            created => return created,
        }
    }
}
