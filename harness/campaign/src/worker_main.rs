//! `tribunal worker`: does the jobs that come in on standard input, one line each, until there are no more.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::rc::Rc;
use std::time::Duration;

use contract::Recording;
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use record::aggregate::failure::Failure;
use record::aggregate::outcome::{Outcome, digest_of};
use record::aggregate::shard::{Finding, Shrunk};
use record::aggregate::signature::Signature;
use record::aggregate::symptoms::Symptoms;
use record::results::{Cause, Results, VerdictKind};
use record::store::tidy::remove_run;
use record::store::{RunDirectory, Store};
use rustix::time::{ClockId, clock_gettime};
use trials::config::template::CaseTemplate;
use trials::config::test::Execution;
use trials::flaw_search::{FlawSearch, templates};
use trials::judge::analyzed_run::rewrite_page;
use trials::runner::progress::NoProgress;
use trials::runner::sim::SimRunOptions;
use trials::search::{EarlyStop, Explored, Search};
use trials::shrink::{Attempts, Shrinker, exact_schedule};
use trials::{Case, Registry, RunOptions, Settings, StoredRun};
use worlds::host::machine_time;

use crate::canary::Canary;
use crate::excuse::beyond;
use crate::job::{Answer, Job, Setup};

/// The most smaller cases that are tried for a failure.
const SHRINK_TRIES_MAX: u64 = 10_000;

/// How many real runs are replaced by one of another seed because they showed nothing.
const REDRAWN_MAX: u32 = 2;

/// The distance to that seed. The next seeds belong to the next runs.
const REDRAWN_SEED_STEP: u64 = 1_000_000_000;

/// How long clients send operations in the runs of a canary.
const FLAW_TIME_LIMIT: Duration = Duration::from_secs(10);

/// What a worker needs for its jobs.
struct Worker<'a> {
    registry: &'a Registry,
    cells: Vec<Cell>,
    known: BTreeSet<Signature>,
    store: Store,
    search: RefCell<Search>,
}

/// What the cases of a cell are made from, and how they are run.
struct Cell {
    template: CaseTemplate,
    options: RunOptions,
}

/// Answers all jobs, with the systems of `registry`.
///
/// # Errors
/// When a line is malformed or cannot be read or written, or the settings of a cell cannot be used here.
pub fn serve(registry: &Registry) -> io::Result<()> {
    // A campaign that is killed leaves no process behind.
    worlds::host::end_with_parent()?;
    let Some(setup) = io::stdin().lines().next() else { return Ok(()) };
    let Setup { cells, known, store } = serde_json::from_str(&setup?)?;
    let cell = |settings: &Settings| {
        let template = settings.template(registry).map_err(io::Error::other)?;
        Ok(Cell { template, options: RunOptions { pcap: settings.pcap, ..RunOptions::SILENT } })
    };
    let cells = cells.iter().map(cell).collect::<io::Result<_>>()?;
    let worker = Worker { registry, cells, known, store: Store::at(store), search: RefCell::default() };
    io::stdin().lines().try_for_each(|line| {
        let answer = worker.answer(&serde_json::from_str(&line?)?);
        let answer = answer.unwrap_or_else(|error| Answer::Failed(error.to_string()));
        writeln!(io::stdout(), "{}", serde_json::to_string(&answer)?)
    })
}

impl Worker<'_> {
    fn answer(&self, job: &Job) -> io::Result<Answer> {
        if !matches!(job, Job::Run { .. }) {
            // Its snapshot would keep this process on one CPU.
            self.search.take();
        }
        match job {
            Job::Run { cell, seed, early_stop } => {
                self.run(&self.cells[*cell], *seed, early_stop).map(Box::new).map(Answer::Ran)
            }
            Job::Keep { cell, seed, digest } => self.keep(&self.cells[*cell].template, *seed, *digest),
            Job::Shrink { run, within_s } => {
                self.shrink(&RunDirectory::open(run), Duration::from_secs_f64(*within_s)).map(Answer::Shrunk)
            }
            Job::Replay { case } => {
                let case = Case::load(&RunDirectory::open(case), self.registry)?;
                let run = || trials::run(&case, &self.store, RunOptions::SILENT).map(Explored::from);
                self.outcome_of(&case, &self.known, run).map(Box::new).map(Answer::Ran)
            }
            Job::Find(expected) => find(expected, self.registry).map(Answer::Searched),
        }
    }

    fn run(&self, cell: &Cell, seed: u64, early_stop: &EarlyStop) -> io::Result<Outcome> {
        let template = &cell.template;
        if template.test.execution().has_processes() {
            return self.run_processes(cell, seed, early_stop);
        }
        self.search.take();
        let before = cpu_s();
        let run = template.run(seed, &SimRunOptions::recording(Recording::Nothing), &mut NoProgress)?;
        let analyzed = &run.trial.judgement;
        let outcome = Outcome::of(&beyond(&self.known, &analyzed.results), Some(&analyzed.record.history));
        Ok(Outcome { redrawn: run.redrawn, cpu_s: cpu_s() - before, ..outcome })
    }

    /// Runs the case of `seed` with processes. If nothing succeeded under a fault, the run shows nothing, and another seed is tried.
    fn run_processes(&self, cell: &Cell, seed: u64, early_stop: &EarlyStop) -> io::Result<Outcome> {
        let reported = match early_stop {
            EarlyStop::Never => &self.known,
            EarlyStop::AtViolationBeyond(reported) => reported,
        };
        let mut redrawn = 0;
        loop {
            let seed = seed.wrapping_add(u64::from(redrawn) * REDRAWN_SEED_STEP);
            let case = cell.template.case(seed, 0)?;
            let outcome = self.outcome_of(&case, reported, || {
                let known = reported.clone();
                let is_new = move |results: &Results| {
                    Signature::of(&beyond(&known, results)).is_some_and(|it| !known.contains(&it))
                };
                self.search.borrow_mut().run(&case, &self.store, cell.options, Rc::new(is_new), early_stop)
            })?;
            match outcome
                .failure
                .as_ref()
                .filter(|failure| failure.cause == Cause::Vacuous && redrawn < REDRAWN_MAX)
            {
                Some(failure) => {
                    failure.record.iter().for_each(|directory| _ = remove_run(&RunDirectory::open(directory)))
                }
                None => return Ok(Outcome { redrawn, ..outcome }),
            }
            redrawn += 1;
        }
    }

    /// Runs a case with `run`. The directory stays only if the run is not valid. The reason names what has not been `reported`.
    fn outcome_of(
        &self,
        case: &Case,
        reported: &BTreeSet<Signature>,
        run: impl FnOnce() -> io::Result<Explored>,
    ) -> io::Result<Outcome> {
        // A simulation keeps one CPU busy, with this process or one of its programs.
        let spent_s = || match case.test.execution() {
            Execution::Traced => Ok(machine_time().as_secs_f64()),
            Execution::Lab | Execution::InProcess => children_cpu_s(),
        };
        let before = spent_s()?;
        let Explored { run: StoredRun { folder: directory, results }, branches, is_branch, refusal, .. } =
            run()?;
        let mut outcome = Outcome {
            branches,
            snapshot_refusal: refusal,
            ..Outcome::of(&beyond(&self.known, &results), None)
        };
        outcome.cpu_s = spent_s()? - before;
        match &mut outcome.failure {
            Some(failure) => {
                failure.record = Some(directory.path().to_owned());
                failure.is_of_branch = is_branch;
                let news = Outcome::of(&beyond(reported, &results), None);
                if let (VerdictKind::Invalid, Some(news)) = (news.verdict, news.failure) {
                    failure.reason = news.reason;
                }
            }
            None => _ = remove_run(&directory),
        }
        Ok(outcome)
    }

    fn keep(&self, template: &CaseTemplate, seed: u64, digest: Option<u64>) -> io::Result<Answer> {
        if template.test.execution().has_processes() {
            let run = trials::run(&template.case(seed, 0)?, &self.store, RunOptions::SILENT)?;
            return Ok(Answer::Kept(run.folder.path().to_owned()));
        }
        let simulated =
            template.run(seed, &SimRunOptions::recording(Recording::Events), &mut NoProgress)?.trial;
        if digest.is_some_and(|before| before != digest_of(&simulated.judgement.record.history)) {
            return Err(io::Error::other(format!(
                "seed {seed} gave two different runs; this is a bug in the simulation, please report it"
            )));
        }
        Ok(Answer::Kept(simulated.keep(&self.store)?.path().to_owned()))
    }

    /// The smallest case that fails like the run in `directory`, with the same signature.
    fn shrink(&self, directory: &RunDirectory, within: Duration) -> io::Result<Shrunk> {
        let results = Results::read(&directory.results())?;
        let new = beyond(&self.known, &results);
        let failure = Failure::of(&new).ok_or_else(|| io::Error::other("the run is valid"))?;
        // Beside a known anomaly, a smaller case only has to show the new one.
        let signature = Signature::of(&results).filter(|signature| !self.known.contains(signature));
        let symptoms = Symptoms::of(&results);
        let mut tries =
            Attempts { signature, ..Attempts::new(self.store.clone(), Some(within)) }.with_symptoms(symptoms);
        let case = Case::load(directory, self.registry)?;
        let shrinker = Shrinker::new(&mut tries, failure, SHRINK_TRIES_MAX)
            .with_exact_schedule(exact_schedule(&case, directory)?);
        let shrunk = shrinker.shrink_failing(case, results, |_, _| {})?;
        let StoredRun { folder: smaller, results } = tries.keep(&shrunk, &self.store)?;
        directory.link_shrunk(&smaller)?;
        rewrite_page(&smaller)?;
        rewrite_page(directory)?;
        let faults = shrunk.case.schedule.episodes().len();
        let clients = shrunk.case.test.concurrency;
        let size = format!("faults {faults}, clients {clients}, operations {}", results.ops.invoked);
        Ok(Shrunk { record: smaller.path().to_owned(), size })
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

/// CPU time of this process so far.
fn cpu_s() -> f64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

/// CPU time of all processes so far that this one has started, and those have started, and so on.
fn children_cpu_s() -> io::Result<f64> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    Ok((usage.user_time() + usage.system_time()).num_microseconds() as f64 / 1e6)
}
