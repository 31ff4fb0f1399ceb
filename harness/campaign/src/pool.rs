//! Gives jobs to worker processes. One is started only when there is a job for it, and then kept for further jobs.
//!
//! A [`Scheduler`] chooses the jobs and receives their results. The time of the workers is added to its shard.

use std::num::NonZero;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{io, thread};

use processes::host::machine_time;
use processes::pool::{Answered, Pool, Worker};
use record::aggregate::outcome::Outcome;
use record::aggregate::time_use::Activity;
use record::results::VerdictKind;
use record::store::RunDirectory;
use record::store::tidy::remove_run;

use crate::job::{Answer, Job, Reply, Setup};
use crate::work::Work;

/// Time between two calls of [`Scheduler::tick`].
const TICK: Duration = Duration::from_millis(100);

/// How much longer than planned a job may take until it is ended.
const DELAY_MAX: Duration = Duration::from_mins(30);

/// How long a job may take to end after an interruption.
const GRACE_PERIOD: Duration = Duration::from_secs(3);

/// Chooses the jobs and receives their results. An error ends the work.
pub(crate) trait Scheduler<'w> {
    /// What a job is done for. It comes back with the answer.
    type Purpose;

    /// Whether it wants the failures that runs have found when they are interrupted. Otherwise their workers are killed at once.
    fn takes_interrupted_runs(&self) -> bool {
        false
    }

    /// The next job. `None` if there is nothing to do until another job is done; if none is in progress, the work is over.
    fn next(&mut self) -> Option<(Self::Purpose, Job)>;

    fn done(&mut self, purpose: Self::Purpose, answer: Answer) -> io::Result<()>;

    /// Whether its time is up. Jobs in progress are then interrupted, and it gets the failures that they have found.
    fn is_over(&self) -> bool {
        false
    }

    fn work(&mut self) -> &mut Work<'w>;

    /// Called several times a second.
    fn tick(&mut self) -> io::Result<()> {
        self.work().tick()
    }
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
    activities: Vec<Activity>,
    /// The number of ticks until it is ended. While the program itself is stopped, no tick counts.
    ticks_left: u128,
}

/// Number of CPUs that this process may use.
pub fn processors() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

/// Does the jobs of `scheduler` with at most this number of worker processes, until none is left or `interrupted` is set.
pub(crate) fn run<'w, S: Scheduler<'w>>(
    workers: usize,
    setup: &Setup,
    interrupted: &AtomicBool,
    scheduler: &mut S,
) -> io::Result<End> {
    let mut idle = Vec::new();
    let mut tasks = Pool::EMPTY;
    let mut ticked = machine_time();
    let mut accounted = ticked;
    let cpus = workers.min(processors());
    loop {
        while tasks.len() < workers
            && let Some((purpose, job)) = scheduler.next()
        {
            let mut worker = idle.pop().map_or_else(|| start_worker(setup), Ok)?;
            worker.give(&job);
            let ticks_left = job.planned(setup).saturating_add(DELAY_MAX).as_millis() / TICK.as_millis();
            tasks.add(Task { purpose, activities: job.activities(), ticks_left }, worker);
        }
        if tasks.is_empty() {
            return Ok(End::Done);
        }
        let mut activities = Vec::from_iter(tasks.jobs().flat_map(|(task, _)| task.activities.clone()));
        activities.resize(activities.len().max(cpus), Activity::Idle);
        let finished = next_answer(&mut tasks, scheduler)?.map(|answered| finish(answered, &mut idle));
        let time = &mut scheduler.work().shard.time;
        let elapsed = machine_time().saturating_sub(accounted);
        accounted += elapsed;
        activities.into_iter().for_each(|activity| time.add(activity, elapsed));
        if let Some((_, Answer::Ran(outcome))) = &finished {
            time.itemize(&outcome.time);
        }
        if let Some((purpose, answer)) = finished {
            scheduler.done(purpose, answer)?;
        }
        if interrupted.load(Ordering::Relaxed) {
            if scheduler.takes_interrupted_runs() {
                collect_failures(tasks, scheduler)?;
            }
            return Ok(End::Interrupted);
        }
        if scheduler.is_over() {
            collect_failures(tasks, scheduler)?;
            return Ok(End::Done);
        }
        let now = machine_time();
        if ticked + TICK <= now {
            ticked = now;
            tasks.jobs().for_each(tick);
            scheduler.tick()?;
        }
    }
}

/// Waits for a tick at most.
fn next_answer<'w, S: Scheduler<'w>>(
    tasks: &mut Pool<Task<S::Purpose>>,
    scheduler: &mut S,
) -> io::Result<Option<Answered<Task<S::Purpose>, Answer>>> {
    let Some(Answered { purpose, answer: reply, worker }) = tasks.wait::<Reply>(TICK)? else {
        return Ok(None);
    };
    let answer = match reply {
        Ok(Reply::News { bucket, news }) => {
            tasks.add(purpose, worker);
            scheduler.work().note_news(bucket, news)?;
            return Ok(None);
        }
        Ok(Reply::Done { answer, cpu_time }) => {
            scheduler.work().cpu_s += cpu_time.as_secs_f64();
            Ok(answer)
        }
        Err(death) => Err(death),
    };
    Ok(Some(Answered { purpose, answer, worker }))
}

/// Interrupts the `tasks`. Their invalid runs go to `scheduler`, and the others are removed.
fn collect_failures<'w, S: Scheduler<'w>>(
    mut tasks: Pool<Task<S::Purpose>>,
    scheduler: &mut S,
) -> io::Result<()> {
    tasks.interrupt();
    let deadline = machine_time() + GRACE_PERIOD;
    while !tasks.is_empty() && machine_time() < deadline {
        let Some(Answered { purpose: task, answer: Ok(Answer::Ran(outcome)), .. }) =
            next_answer(&mut tasks, scheduler)?
        else {
            continue;
        };
        // A run of a built-in system has no directory yet. At the end of a budget, there is still time to keep it.
        let can_be_shown = scheduler.is_over() || outcome.records().next().is_some();
        if outcome.worst_verdict() == VerdictKind::Invalid && can_be_shown {
            scheduler.done(task.purpose, Answer::Ran(outcome))?;
        } else {
            remove_records(&outcome);
        }
    }
    Ok(())
}

/// Removes the directories of runs that will not be counted.
pub(crate) fn remove_records(outcome: &Outcome) {
    outcome.records().for_each(|record| _ = remove_run(&RunDirectory::open(record)));
}

fn start_worker(setup: &Setup) -> io::Result<Worker> {
    let mut worker = Worker::start(&["worker".as_ref()])?;
    worker.give(setup);
    Ok(worker)
}

/// Takes the answer. The worker joins the `idle` ones, unless the job has ended it.
fn finish<P>(
    Answered { purpose: task, answer, worker }: Answered<Task<P>, Answer>,
    idle: &mut Vec<Worker>,
) -> (P, Answer) {
    let answer = match answer {
        Ok(answer) => {
            idle.push(worker);
            answer
        }
        Err(_) if task.ticks_left == 0 => {
            Answer::Failed(format!("it took {} minutes longer than planned", DELAY_MAX.as_secs() / 60))
        }
        Err(death) => Answer::Failed(death.to_string()),
    };
    (task.purpose, answer)
}

/// Ends the worker if its job takes too long.
fn tick<P>((task, worker): &mut (Task<P>, Worker)) {
    task.ticks_left = task.ticks_left.saturating_sub(1);
    if task.ticks_left == 0 {
        worker.kill();
    }
}
