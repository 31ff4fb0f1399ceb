//! `tribunal worker`: does the jobs that come in on standard input, one line each, until there are no more.

mod cells;
mod findings;

use std::io;
use std::time::Duration;

use contract::Recording;
use engine::Case;
use engine::config::template::CaseTemplate;
use engine::runner::progress::NoProgress;
use engine::runner::sim::SimRunOptions;
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use processes::pool::send;
use processes::runner::ExploreOptions;
use processes::stopwatch;
use record::aggregate::identity::IdentitySet;
use record::aggregate::outcome::{Outcome, digest_of};
use record::aggregate::shard::Finding;
use record::results::VerdictKind;
use record::store::Store;
use record::store::tidy::remove_run;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::time::{ClockId, clock_gettime};
use trials::Registry;
use trials::flaw_search::{FlawSearch, templates};
use trials::search::RunnerCache;

use self::cells::Cells;
use crate::canary::Canary;
use crate::excuse;
use crate::job::{Answer, Job, Reply, SeedOptions, Setup};
use crate::seed::{self, REDRAWN_MAX, SeedRun, valid_run};

/// How long clients send operations in the runs of a canary.
const FLAW_TIME_LIMIT: Duration = Duration::from_secs(10);

/// What a worker needs for its jobs.
struct Worker<'a> {
    registry: &'a Registry,
    cells: Cells<'a>,
    known: IdentitySet,
    store: Store,
    runners: RunnerCache,
    reported_cpu_time: Duration,
}

/// Answers all jobs, with the systems of `registry`.
pub fn serve(registry: &Registry) -> io::Result<()> {
    // A campaign that is killed leaves no process behind.
    processes::host::end_with_parent()?;
    if is_input_closed()? {
        return Ok(());
    }
    let Some(setup) = io::stdin().lines().next() else { return Ok(()) };
    let Setup { cells, origins, known, store, coverage } = serde_json::from_slice(setup?.as_bytes())?;
    let cells = Cells::new(cells, origins, registry);
    let mut worker = Worker {
        registry,
        cells,
        known,
        store: Store::at(store),
        runners: RunnerCache::with_coverage(coverage),
        reported_cpu_time: Duration::ZERO,
    };
    io::stdin().lines().try_for_each(|line| {
        let answer = worker.answer(&serde_json::from_slice(line?.as_bytes())?);
        let answer = answer.unwrap_or_else(|error| Answer::Failed(error.to_string()));
        let cpu_time = worker.take_cpu_time()?;
        send(&mut io::stdout(), &Reply::Done { answer, cpu_time })
    })
}

/// Whether the campaign has ended before this process could ask to end with it.
fn is_input_closed() -> io::Result<bool> {
    let input = io::stdin();
    let mut pipes = [PollFd::new(&input, PollFlags::IN)];
    poll(&mut pipes, Some(&Timespec::default()))?;
    Ok(pipes[0].revents().contains(PollFlags::HUP))
}

impl Worker<'_> {
    fn answer(&mut self, job: &Job) -> io::Result<Answer> {
        let keeps_snapshot = match job {
            Job::Run { cell, .. } => self.cells.get(*cell)?.template.test.execution().has_processes(),
            Job::Keep { .. } | Job::Diagnose(_) | Job::Retest { .. } | Job::Find(_) => false,
        };
        if !keeps_snapshot {
            self.runners.release();
        }
        let before = self.cpu_time()?;
        // Only runs report their parts, so an earlier job may have left some.
        stopwatch::take();
        let mut answer = match job {
            Job::Run { cell, seed, options } => self.run(*cell, *seed, options)?,
            Job::Keep { cell, seed, digest } => {
                let cell = self.cells.get(*cell)?;
                self.keep(&cell.template, *seed, *digest)?
            }
            Job::Diagnose(options) => self.diagnose(options)?,
            Job::Retest { target, others, within } => self.retest(target, others, *within)?,
            Job::Find(expected) => Answer::Searched(find(expected, self.registry)?),
        };
        if let Answer::Ran(outcome) | Answer::RanAndKept(outcome, _) = &mut answer {
            outcome.cpu_s = self.cpu_time()?.saturating_sub(before).as_secs_f64();
            outcome.time = stopwatch::take();
            outcome.failures_mut().for_each(|failure| excuse::apply(&self.known, failure));
        }
        Ok(answer)
    }

    fn run(&mut self, cell: usize, seed: u64, options: &SeedOptions) -> io::Result<Answer> {
        let template = &self.cells.get(cell)?.template;
        if template.test.execution().has_processes() {
            return self.run_processes(cell, seed, options);
        }
        let run = template.run(seed, &SimRunOptions::recording(Recording::Nothing), &mut NoProgress)?;
        let analyzed = &run.trial.judgement;
        let outcome = Outcome::of(&analyzed.results, Some(&analyzed.record.history));
        Ok(Answer::Ran(Box::new(Outcome { redrawn: run.redrawn, ..outcome })))
    }

    fn run_processes(&mut self, cell: usize, seed: u64, options: &SeedOptions) -> io::Result<Answer> {
        let cell = self.cells.get(cell)?;
        let mut explore = ExploreOptions { known: self.known.clone(), ..options.explore.clone() };
        explore.known.identities.extend(options.explore.known.identities.iter().cloned());
        let redrawn_max = if options.may_be_vacuous { 0 } else { REDRAWN_MAX };
        let execute = |case: &Case| self.runners.run(case, &self.store, cell.options, &explore);
        let SeedRun { case, explored, mut outcome } = seed::run(&cell.template, seed, redrawn_max, execute)?;
        for failure in outcome.failures_mut() {
            if let Some(faults) = failure.record.as_ref().and_then(|run| findings::faults_of(run, &case.test))
            {
                failure.faults = faults;
            }
        }
        if let Some(run) = valid_run(explored) {
            if options.is_kept && outcome.worst_verdict() == VerdictKind::Valid {
                return Ok(Answer::RanAndKept(outcome.into(), run.path().to_owned()));
            }
            remove_run(&run);
        }
        Ok(Answer::Ran(outcome.into()))
    }

    /// The CPU time since the last call.
    fn take_cpu_time(&mut self) -> io::Result<Duration> {
        let new = self.cpu_time()?.saturating_sub(self.reported_cpu_time);
        self.reported_cpu_time += new;
        Ok(new)
    }

    /// Of this process, of all that it has started, and of the programs that they have simulated.
    fn cpu_time(&mut self) -> io::Result<Duration> {
        let own = Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default();
        let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
        let children = Duration::from_micros(
            (usage.user_time() + usage.system_time()).num_microseconds().unsigned_abs(),
        );
        Ok(own + children + self.runners.cpu_time_of_all_programs())
    }

    fn keep(&self, template: &CaseTemplate, seed: u64, digest: Option<u64>) -> io::Result<Answer> {
        let simulated =
            template.run(seed, &SimRunOptions::recording(Recording::Events), &mut NoProgress)?.trial;
        if digest.is_some_and(|before| before != digest_of(&simulated.judgement.record.history)) {
            return Err(io::Error::other(format!(
                "seed {seed} gave two different runs; this is a bug in the simulation, please report it"
            )));
        }
        Ok(Answer::Kept(simulated.keep(&self.store)?.path().to_owned()))
    }
}

fn find(
    Canary { system, flaw, within, clients_within, start }: &Canary,
    registry: &Registry,
) -> io::Result<Finding> {
    let system = registry.installed(&system.as_str().into()).map_err(io::Error::other)?;
    let templates = templates(&system, flaw, FLAW_TIME_LIMIT);
    Ok(FlawSearch { templates, flaw, seeds_max: *within, client_seeds_max: *clients_within }.from(*start)?)
}
