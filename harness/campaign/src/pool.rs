//! Worker processes, each with one job at a time. One is started only when there is a job for it.
//!
//! The pool knows nothing about campaigns: a [`Scheduler`] chooses the jobs and receives their results.
//!
//! Workers are processes, not threads. A run that crashes or exhausts memory ends only its worker, and its seed is known. Also, a real run
//! can enter the lab only from a single-threaded process.

use std::num::NonZero;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{io, thread};

use record::aggregate::outcome::Outcome;
use record::results::VerdictKind;
use record::store::RunDirectory;
use record::store::tidy::remove_run;
use worlds::host::machine_time;

use crate::job::{Answer, Job, Setup};
use crate::worker::{self, Worker};

/// Time between two calls of [`Scheduler::tick`].
const TICK: Duration = Duration::from_millis(100);

/// How much longer than planned a job may take until it is ended.
const DELAY_MAX: Duration = Duration::from_mins(30);

/// How long a job may take to end after an interruption.
const GRACE_PERIOD: Duration = Duration::from_secs(3);

/// Chooses the jobs and receives their results. An error ends the work.
pub(crate) trait Scheduler {
    /// What a job is done for. It comes back with the answer.
    type Purpose;

    /// Whether it wants the failures that runs have found when they are interrupted. Otherwise their workers are killed at once.
    const TAKES_INTERRUPTED_RUNS: bool = false;

    /// The next job. `None` if there is nothing to do until another job is done; if none is in progress, the work is over.
    fn next(&mut self) -> Option<(Self::Purpose, Job)>;

    fn done(&mut self, purpose: Self::Purpose, answer: Answer) -> io::Result<()>;

    /// Called several times a second.
    fn tick(&mut self) -> io::Result<()>;
}

/// Why the work ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    Done,
    /// Jobs in progress were given up.
    Interrupted,
}

/// A job that a worker does.
struct Task<P> {
    purpose: P,
    worker: Worker,
    /// The number of ticks until it is ended. While the program itself is stopped, no tick counts.
    ticks_left: u128,
}

/// Number of CPUs that this process may use.
pub fn processors() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

/// Does the jobs of `scheduler` with at most this number of worker processes, until none is left or `interrupted` is set.
pub(crate) fn run<S: Scheduler>(
    workers: usize,
    setup: &Setup,
    interrupted: &AtomicBool,
    scheduler: &mut S,
) -> io::Result<End> {
    let mut idle = Vec::new();
    let mut tasks = Vec::new();
    let mut ticked = machine_time();
    loop {
        while tasks.len() < workers
            && let Some((purpose, job)) = scheduler.next()
        {
            let mut worker = idle.pop().map_or_else(|| Worker::start(setup), Ok)?;
            worker.give(&job);
            let ticks_left = job.planned(setup).saturating_add(DELAY_MAX).as_millis() / TICK.as_millis();
            tasks.push(Task { purpose, worker, ticks_left });
        }
        if tasks.is_empty() {
            return Ok(End::Done);
        }
        for index in worker::ready(tasks.iter().map(|task| &task.worker), TICK)?.into_iter().rev() {
            let (purpose, answer) = tasks.remove(index).finish(&mut idle);
            scheduler.done(purpose, answer)?;
        }
        if interrupted.load(Ordering::Relaxed) {
            if S::TAKES_INTERRUPTED_RUNS {
                collect_failures(tasks, scheduler)?;
            }
            return Ok(End::Interrupted);
        }
        let now = machine_time();
        if ticked + TICK <= now {
            ticked = now;
            tasks.iter_mut().for_each(Task::tick);
            scheduler.tick()?;
        }
    }
}

/// Interrupts the `tasks`. Their invalid runs go to `scheduler`, and the others are removed.
fn collect_failures<S: Scheduler>(mut tasks: Vec<Task<S::Purpose>>, scheduler: &mut S) -> io::Result<()> {
    tasks.iter_mut().for_each(|task| task.worker.interrupt());
    let deadline = machine_time() + GRACE_PERIOD;
    while !tasks.is_empty() && machine_time() < deadline {
        for index in worker::ready(tasks.iter().map(|task| &task.worker), TICK)?.into_iter().rev() {
            let Task { purpose, mut worker, .. } = tasks.remove(index);
            let Ok(Answer::Ran(outcome)) = worker.answer() else { continue };
            if outcome.worst_verdict() == VerdictKind::Invalid && outcome.records().next().is_some() {
                scheduler.done(purpose, Answer::Ran(outcome))?;
            } else {
                remove_records(&outcome);
            }
        }
    }
    Ok(())
}

/// Removes the directories of runs that will not be counted.
pub(crate) fn remove_records(outcome: &Outcome) {
    outcome.records().for_each(|record| _ = remove_run(&RunDirectory::open(record)));
}

impl<P> Task<P> {
    /// Takes the answer. The worker joins the `idle` ones, unless the job has ended it.
    fn finish(mut self, idle: &mut Vec<Worker>) -> (P, Answer) {
        let answer = match self.worker.answer() {
            Ok(answer) => {
                idle.push(self.worker);
                answer
            }
            Err(_) if self.ticks_left == 0 => {
                Answer::Failed(format!("it took {} minutes longer than planned", DELAY_MAX.as_secs() / 60))
            }
            Err(death) => Answer::Failed(death.to_string()),
        };
        (self.purpose, answer)
    }

    /// Ends the worker if its job takes too long.
    fn tick(&mut self) {
        self.ticks_left = self.ticks_left.saturating_sub(1);
        if self.ticks_left == 0 {
            self.worker.kill();
        }
    }
}
