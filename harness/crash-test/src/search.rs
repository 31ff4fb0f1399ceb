//! Tests power losses on several threads, until none is left or the budget is spent.
//!
//! Time that checks spend hanging is added to the budget, within a bound. Once a hang has been confirmed, the verdict is settled, so later
//! checks get a short timeout.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use record::counted;
use record::crash_test::Coverage;

use crate::checker::{Checker, Outcome, Timeout, lock};
use crate::error::Abort;
use crate::findings::Findings;
use crate::investigation::Investigation;
use crate::point::{CrashPoint, PowerCut};
use crate::queue::{Plan, Queue, Task};
use crate::sandbox::{Sandbox, View};
use crate::{BUDGET_DEFAULT, Settings};

/// Without a budget from the user, a search that has found failures ends after this long without a new cause.
const QUIET_MAX: Duration = Duration::from_secs(10);

/// Without a budget from the user, a search may go on for this long to get a sample of the required size.
const THIN_SAMPLE_BUDGET: Duration = Duration::from_mins(5);

/// Hanging checks extend the budget by at most itself and this many timeouts.
const EXTENSION_TIMEOUTS: u32 = 2;

/// The most crash points of recoveries that wait to be tested. Beyond that, they go before those of the workload.
const RECOVERY_POINTS_MAX: usize = 10_000;

/// How often an idle thread looks whether the search is over, in case a busy one has panicked.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// Number of characters of the progress bar.
const BAR_WIDTH: usize = 20;

/// A search in progress. All threads share it.
#[derive(Debug)]
pub(crate) struct Search<'a> {
    settings: &'a Settings,
    checker: &'a Checker<'a>,
    interrupted: &'a AtomicBool,
    started: Instant,
    state: Mutex<SearchState>,
    /// Nobody locks the state while holding this lock.
    findings: Mutex<Findings>,
    /// Wakes the threads that wait for a task.
    changed: Condvar,
}

/// What a search has done, and has left to do.
#[derive(Debug, Default)]
pub(crate) struct SearchState {
    pub(crate) workload: Queue,
    pub(crate) recovery: Queue,
    /// Number of power losses whose check was abandoned.
    pub(crate) abandoned: u64,
    /// The time that all threads together have spent on tasks.
    pub(crate) busy: Duration,
    pub(crate) abort: Option<Abort>,
    /// Number of tasks in progress, which may add others.
    running: usize,
    is_turn_of_recovery: bool,
    /// For the hash of each state whose recovery has been recorded: the most acknowledged lines for which that was done.
    recovered: BTreeMap<u64, usize>,
}

impl<'a> Search<'a> {
    pub(crate) fn new(
        settings: &'a Settings,
        checker: &'a Checker<'a>,
        interrupted: &'a AtomicBool,
        plan: Plan,
    ) -> Self {
        let state = Mutex::new(SearchState { workload: Queue::with_leaders(plan), ..SearchState::default() });
        Self {
            settings,
            checker,
            interrupted,
            started: Instant::now(),
            state,
            findings: Mutex::default(),
            changed: Condvar::new(),
        }
    }

    /// Tests power losses on the calling thread until the search ends.
    pub(crate) fn work(&self) {
        let mut sandbox = match Sandbox::enter(View::Isolated, self.interrupted) {
            Ok(sandbox) => sandbox,
            Err(error) => return lock(&self.state).abort = Some(error.into()),
        };
        while let Some(task) = self.next_task() {
            let started = Instant::now();
            let tested = self.test(&mut sandbox, &task.power_cut());
            let mut state = lock(&self.state);
            state.running -= 1;
            state.busy += started.elapsed();
            match tested {
                Ok(Outcome::Abandoned) => state.abandoned += 1,
                Ok(Outcome::Passed | Outcome::Failed(_)) if task.is_in_recovery() => {
                    state.recovery.count_tested(&task)
                }
                Ok(Outcome::Passed | Outcome::Failed(_)) => state.workload.count_tested(&task),
                Err(abort) => state.abort = Some(abort),
            }
            self.changed.notify_all();
        }
    }

    /// One line with a bar, which is full when the plan or the budget is at its end.
    pub(crate) fn progress(&self) -> String {
        let state = lock(&self.state);
        let [workload, recovery] = [&state.workload, &state.recovery].map(Queue::coverage);
        let both = Coverage {
            power_losses: workload.power_losses + recovery.power_losses,
            power_losses_tested: workload.power_losses_tested + recovery.power_losses_tested,
            ..workload
        };
        let elapsed = self.started.elapsed();
        let done = both.share().max(elapsed.div_duration_f64(self.budget(&state)));
        let bar = "#".repeat((done.min(1.0) * BAR_WIDTH as f64) as usize);
        format!(
            "[{bar:-<BAR_WIDTH$}] {} s: {} of {} power losses, {}, {}",
            elapsed.as_secs(),
            both.power_losses_tested,
            both.power_losses,
            counted(self.checker.cost().states, "state"),
            counted(lock(&self.findings).causes() as u64, "failure"),
        )
    }

    pub(crate) fn finish(self) -> (SearchState, Findings) {
        let state = self.state.into_inner().unwrap_or_else(PoisonError::into_inner);
        (state, self.findings.into_inner().unwrap_or_else(PoisonError::into_inner))
    }

    fn next_task(&self) -> Option<Task> {
        let mut state = lock(&self.state);
        loop {
            if self.interrupted.load(Ordering::Relaxed) {
                state.abort.get_or_insert(Abort::Interrupted);
            }
            if self.is_over(&state) {
                return None;
            }
            let task = state.pop();
            if task.is_some() || state.running == 0 {
                state.running += usize::from(task.is_some());
                return task;
            }
            state = self.changed.wait_timeout(state, WAIT_MAX).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    fn is_over(&self, state: &SearchState) -> bool {
        let causes = lock(&self.findings).causes();
        let is_quiet = lock(&self.findings).quiet_for().is_some_and(|quiet| QUIET_MAX < quiet);
        let has_found_enough =
            (self.settings.fail_fast && 0 < causes) || (self.settings.budget.is_none() && is_quiet);
        state.abort.is_some() || has_found_enough || self.budget(state) < self.started.elapsed()
    }

    fn budget(&self, state: &SearchState) -> Duration {
        let tested = state.workload.coverage().power_losses_tested;
        let is_thin = tested < state.workload.required() && lock(&self.findings).causes() == 0;
        let budget =
            self.settings.budget.unwrap_or(if is_thin { THIN_SAMPLE_BUDGET } else { BUDGET_DEFAULT });
        let extension_max =
            budget.saturating_add(self.checker.baseline.timeout.saturating_mul(EXTENSION_TIMEOUTS));
        budget.saturating_add(self.checker.cost().timeouts.min(extension_max))
    }

    /// Tests `cut`. If the tested file system cannot produce it, the nearest power losses that it can produce take its place.
    fn test(&self, sandbox: &mut Sandbox<'_>, cut: &PowerCut) -> Result<Outcome, Abort> {
        if cut.is_possible_on(self.settings.file_system) {
            return self.test_exactly(sandbox, cut);
        }
        let mut nearest = cut.nearest_on(self.settings.file_system);
        if nearest.is_empty() {
            nearest.push(cut.without_loss());
        }
        let mut outcome = Outcome::Passed;
        for cut in &nearest {
            let its_outcome = self.test_exactly(sandbox, cut)?;
            if outcome == Outcome::Passed {
                outcome = its_outcome;
            }
        }
        Ok(outcome)
    }

    fn test_exactly(&self, sandbox: &mut Sandbox<'_>, cut: &PowerCut) -> Result<Outcome, Abort> {
        let timeout = if lock(&self.findings).has_hang() { Timeout::Short } else { Timeout::Full };
        let outcome = self.checker.judge(sandbox, cut, timeout)?;
        match outcome {
            Outcome::Failed(kind) => {
                Investigation { checker: self.checker, sandbox, findings: &self.findings }.run(cut, kind)?
            }
            Outcome::Passed if self.settings.crash_recovery && !cut.point.is_in_recovery() => {
                self.plan_recovery(sandbox, cut)?
            }
            Outcome::Passed | Outcome::Abandoned => {}
        }
        Ok(outcome)
    }

    /// Adds the crash points of the recovery from `cut`, unless that state has been seen with as many acknowledged lines.
    fn plan_recovery(&self, sandbox: &mut Sandbox<'_>, cut: &PowerCut) -> Result<(), Abort> {
        let hash = cut.state().content_hash();
        let acknowledged = cut.point.acknowledged;
        let mut state = lock(&self.state);
        if state.recovered.get(&hash).is_some_and(|known| acknowledged <= *known) {
            return Ok(());
        }
        state.recovered.insert(hash, acknowledged);
        drop(state);
        let recording = self.checker.record(sandbox, cut)?;
        let crash_points = recording.calls.len() as u64;
        let mut points = CrashPoint::all(recording, Some(&Arc::new(cut.clone())), |_| acknowledged);
        // Before its first operation, the recovery has changed nothing.
        points.retain(|point| 0 < point.completed);
        let plan = Plan::new(&points, crash_points, self.settings.seed ^ hash);
        lock(&self.state).recovery.add(plan);
        Ok(())
    }
}

impl SearchState {
    /// Whether every planned power loss has been tested.
    pub(crate) fn is_complete(&self) -> bool {
        [&self.workload, &self.recovery].map(Queue::coverage).iter().all(Coverage::is_complete)
    }

    fn pop(&mut self) -> Option<Task> {
        self.is_turn_of_recovery = !self.is_turn_of_recovery || RECOVERY_POINTS_MAX < self.recovery.points();
        if self.is_turn_of_recovery {
            self.recovery.pop().or_else(|| self.workload.pop())
        } else {
            self.workload.pop().or_else(|| self.recovery.pop())
        }
    }
}
