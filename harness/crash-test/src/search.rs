//! Tests power losses on several threads, until none is left or the budget is spent.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use record::counted;
use record::crash_test::{Coverage, FailureKind, FileSystem};

use crate::checker::{Checker, lock};
use crate::error::Abort;
use crate::findings::{Attribution, Example, Findings, Profile};
use crate::point::{CrashPoint, PowerCut};
use crate::queue::{Plan, Queue, Task};
use crate::reduction::{Reduced, reduce};
use crate::sandbox::{Sandbox, View};
use crate::{BUDGET_DEFAULT, Settings};

/// Without a budget from the user, a search that has found failures ends after this long without a new cause.
const QUIET_MAX: Duration = Duration::from_secs(10);

/// A reduction may take this many times the timeout of the check.
const REDUCTION_TIMEOUTS: u32 = 2;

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
    /// Wakes the threads that wait for a task.
    changed: Condvar,
}

/// What a search has done, and has left to do.
#[derive(Debug, Default)]
pub(crate) struct SearchState {
    pub(crate) workload: Queue,
    pub(crate) recovery: Queue,
    pub(crate) findings: Findings,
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
        let mut state = SearchState::default();
        state.workload.add(plan);
        let state = Mutex::new(state);
        Self { settings, checker, interrupted, started: Instant::now(), state, changed: Condvar::new() }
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
                Ok(()) if task.is_in_recovery() => state.recovery.count_tested(&task),
                Ok(()) => state.workload.count_tested(&task),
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
        let done = both.share().max(elapsed.div_duration_f64(self.budget()));
        let bar = "#".repeat((done.min(1.0) * BAR_WIDTH as f64) as usize);
        format!(
            "[{bar:-<BAR_WIDTH$}] {} s: {} of {} power losses, {}, {}",
            elapsed.as_secs(),
            both.power_losses_tested,
            both.power_losses,
            counted(self.checker.cost().states, "state"),
            counted(state.findings.causes() as u64, "failure"),
        )
    }

    pub(crate) fn finish(self) -> SearchState {
        self.state.into_inner().unwrap_or_else(PoisonError::into_inner)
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
        let is_quiet = state.findings.quiet_for().is_some_and(|quiet| QUIET_MAX < quiet);
        let has_found_enough = (self.settings.fail_fast && 0 < state.findings.causes())
            || (self.settings.budget.is_none() && is_quiet);
        state.abort.is_some() || has_found_enough || self.budget() < self.started.elapsed()
    }

    fn budget(&self) -> Duration {
        self.settings.budget.unwrap_or(BUDGET_DEFAULT)
    }

    fn test(&self, sandbox: &mut Sandbox<'_>, cut: &PowerCut) -> Result<(), Abort> {
        if self.settings.file_system == FileSystem::Ext4 && !cut.is_possible_on_ext4() {
            return Ok(());
        }
        match self.checker.judge(sandbox, cut)? {
            Some(kind) => self.investigate(sandbox, cut, kind),
            None if self.settings.crash_recovery && !cut.point.is_in_recovery() => {
                self.plan_recovery(sandbox, cut)
            }
            None => Ok(()),
        }
    }

    /// Counts a failure for its cause. If that is new, confirms and reduces it.
    fn investigate(&self, sandbox: &mut Sandbox<'_>, cut: &PowerCut, kind: FailureKind) -> Result<(), Abort> {
        let killed = cut.with(cut.unsynced.all_kept());
        let needs_no_loss = self.checker.judge(sandbox, &killed)? == Some(kind);
        let cut = if needs_no_loss { &killed } else { cut };
        let profile = Profile::of(cut, kind);
        let attribution = lock(&self.state).findings.attribute(&profile);
        if attribution == Attribution::Counted {
            return Ok(());
        }
        let Some(original) = self.checker.repeat(sandbox, cut)? else {
            lock(&self.state).findings.flaky += 1;
            return Ok(());
        };
        let example = match self.reduce(sandbox, cut, original.kind) {
            Ok(Some(reduced)) => reduced,
            Ok(None) | Err(Abort::Interrupted) => Example { witness: original, is_minimal: false },
            Err(abort) => return Err(abort),
        };
        lock(&self.state).findings.add(example);
        Ok(())
    }

    /// The reduced failure. `None` if it does not repeat.
    fn reduce(
        &self,
        sandbox: &mut Sandbox<'_>,
        cut: &PowerCut,
        kind: FailureKind,
    ) -> Result<Option<Example>, Abort> {
        let deadline = Instant::now() + REDUCTION_TIMEOUTS * self.checker.timeout;
        let fails = |smaller: &PowerCut| Ok(self.checker.judge(sandbox, smaller)? == Some(kind));
        let Reduced { cut, is_minimal } = reduce(cut.clone(), deadline, fails)?;
        Ok(self.checker.repeat(sandbox, &cut)?.map(|witness| Example { witness, is_minimal }))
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
        let mut points = CrashPoint::all(recording, Some(&Arc::new(cut.clone())), |_| acknowledged);
        // Before its first operation, the recovery has changed nothing.
        points.retain(|point| 0 < point.completed);
        let plan = Plan::new(points, self.settings.seed ^ hash);
        lock(&self.state).recovery.add(plan);
        Ok(())
    }
}

impl SearchState {
    fn pop(&mut self) -> Option<Task> {
        self.is_turn_of_recovery = !self.is_turn_of_recovery || RECOVERY_POINTS_MAX < self.recovery.points();
        if self.is_turn_of_recovery {
            self.recovery.pop().or_else(|| self.workload.pop())
        } else {
            self.workload.pop().or_else(|| self.recovery.pop())
        }
    }
}
