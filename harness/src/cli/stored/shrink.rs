//! `tribunal shrink`: finds the smallest case that fails in the same way as a recorded run.
//!
//! Each attempt of a real case takes seconds, so several run at a time, and the time is limited. The command reports how often the smallest
//! case failed.

mod conditions;
pub(super) mod goal;

use std::io::{self, IsTerminal, Write as _};
use std::path::PathBuf;
use std::slice;
use std::time::Duration;

use campaign::pool::processors;
use clap::Args;
use engine::judge::analyzed_run::rewrite_page;
use engine::shrink::{Reproducer, Shrinker, Shrunk};
use engine::{Case, StoredRun, Test};
use processes::host::machine_time;
use processes::interrupt;
use record::aggregate::failure::Failure;
use record::aggregate::symptoms::Symptoms;
use record::counted;
use record::exit_code::{INVALID, UNKNOWN};
use record::results::Results;
use record::shrink::End;
use record::store::files::optional;
use record::store::scratch::Scratch;
use record::store::{RunDirectory, Store};
use record::text::quantity::Count;
use report::shrink::{
    Confidence, Reduction, Search, Size, SmallestCase, nothing_removed, nothing_removed_from_simulation,
};
use report::terminal;
use serde_json::json;
use trials::RunOptions;
use trials::shrink::{Attempts, Jobs, Repeated, exact_schedule};

use super::replay::find;
use crate::cli::output::json::JsonArg;
use crate::cli::output::next_steps;
use crate::cli::{CliError, duration, warning};
use crate::summary;
use conditions::unusual;
use goal::Goal;

/// The most repetitions of a real case.
const REPETITIONS_MAX: u64 = 1_000;
const REPETITIONS_DEFAULT: u64 = 3;

/// How long smaller real cases are tried by default.
const WITHIN_REAL: Duration = Duration::from_mins(10);

/// This share of the time is kept for the repetitions of the smallest real case, up to a limit.
const REPETITIONS_SHARE: u32 = 6;
const REPETITIONS_TIME_MAX: Duration = Duration::from_mins(1);

/// How many cases are tried by default.
const TRIES_SIM: u64 = 4_000;
const TRIES_REAL: u64 = 400;

/// Real runs mostly wait, so by default there are more of them than CPUs.
const JOBS_PER_PROCESSOR: usize = 2;
const JOBS_DEFAULT_MAX: usize = 8;
const JOBS_MAX: u64 = 64;

const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Which run to shrink, and for how long.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal shrink latest")]
pub struct ShrinkArgs {
    /// A run or a finding: its directory, or its name in the store
    #[arg(default_value = "latest")]
    run: String,
    /// Kind of anomaly that smaller cases must show, such as alarm [default: the first one of the report, as clients saw it]
    #[arg(long, value_name = "KIND")]
    anomaly: Option<String>,
    /// Number of runs of processes at a time [default: two real ones or one simulated one for each CPU, at most 8]
    #[arg(short, long)]
    jobs: Option<Count<JOBS_MAX>>,
    /// Maximum number of smaller cases to run [default: 4000 simulated ones, 400 real ones]
    #[arg(long, value_name = "N")]
    runs: Option<u64>,
    /// How often a real case must pass until it counts as one that does not fail [default: 3]
    #[arg(long)]
    repetitions: Option<Count<REPETITIONS_MAX>>,
    /// How long smaller cases are tried [default: 10m for real ones, no limit for simulated ones]
    #[arg(long, value_parser = duration::parse)]
    budget: Option<Duration>,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
    #[command(flatten)]
    json: JsonArg,
}

impl ShrinkArgs {
    /// Shrinks the run, and keeps the smallest case as a new run.
    pub fn execute(self, registry: &trials::Registry) -> Result<u8, CliError> {
        self.json.reserve_stdout();
        // `latest` will soon be another run.
        let directory = RunDirectory::open(fs_err::canonicalize(find(&self.store, &self.run)?.path())?);
        let case = Case::load(&directory, registry).map_err(CliError::arguments)?;
        super::restore_environment(&directory)?;
        case.test.system.check_installed().map_err(CliError::arguments)?;
        let StoredRun { folder: directory, results } = match optional(Results::read(&directory.results()))? {
            Some(results) => StoredRun { folder: directory, results },
            None => self.run_until_failure(&case)?,
        };
        let goal = Goal::of(&results, self.anomaly.as_deref())?;
        if !case.test.execution().has_processes() && self.jobs.is_some() {
            return Err(CliError::arguments(
                "--jobs needs a run of real processes, or of a system with a manifest",
            ));
        }
        if self.repetitions.is_some() && case.test.execution().is_deterministic() {
            warning::no_effect("repetitions", "on a simulated run");
        }
        let skipped = match results.faults.iter().filter(|fault| fault.skipped.is_some()).count() {
            0 => String::new(),
            skipped => format!(", {skipped} of them skipped"),
        };
        terminal::print(&format!("{}{skipped}; {goal}\n", counted(size(&case).faults, "fault")))?;
        let original = Original { directory, case, failure: goal.failure };
        if !original.case.test.execution().has_processes() {
            return Ok(self.simulated(&original)?);
        }
        trials::check(slice::from_ref(&original.case), RunOptions::SILENT)?;
        let scratch = Scratch::create(&self.store, "shrink")?;
        Ok(self.real(&original, results, scratch.store.clone())?)
    }

    fn repetitions(&self) -> u64 {
        self.repetitions.map_or(REPETITIONS_DEFAULT, Count::get)
    }

    /// Runs a `case` that has no results yet. A real one gets several attempts to fail.
    fn run_until_failure(&self, case: &Case) -> Result<StoredRun, CliError> {
        terminal::print("the case has no results, so it is run first\n")?;
        if case.test.execution().has_processes() {
            trials::check(slice::from_ref(case), RunOptions::SILENT)?;
        }
        let attempts = if case.test.execution().is_deterministic() { 1 } else { self.repetitions() };
        let store = Store::at(&self.store);
        let mut run = trials::run(case, &store, RunOptions::SILENT)?;
        for _ in 1..attempts {
            if run.results.cause.is_none() {
                run = trials::run(case, &store, RunOptions::SILENT)?;
            }
        }
        Ok(run)
    }

    fn simulated(&self, original: &Original) -> io::Result<u8> {
        let store = Store::at(&self.store);
        let mut tries = Attempts { interrupted: interrupt::flag()?, ..Attempts::new(store, self.budget) };
        let shrinker = Shrinker::new(&mut tries, original.failure.clone(), self.runs.unwrap_or(TRIES_SIM));
        let mut line = ProgressLine::default();
        let Some(shrunk) = shrinker.shrink(&original.case, |smallest, tried| line.show(smallest, tried))?
        else {
            terminal::print(match tries.stop() {
                Some(End::OutOfTime) => "the time limit was reached before the run had failed again\n",
                Some(_) => "interrupted before the run had failed again\n",
                None => "the run did not fail again: there is nothing to shrink\n",
            })?;
            self.json.print(&json!({"run": null}))?;
            return Ok(UNKNOWN);
        };
        conclude(
            original,
            &shrunk,
            &tries.keep(&shrunk, &Store::at(&self.store))?,
            Confidence::Always,
            self.json,
        )
    }

    fn real(&self, original: &Original, results: Results, scratch: Store) -> io::Result<u8> {
        let within = self.budget.unwrap_or(WITHIN_REAL);
        let is_deterministic = original.case.test.execution().is_deterministic();
        let per_processor = if is_deterministic { 1 } else { JOBS_PER_PROCESSOR };
        let jobs =
            self.jobs.map_or_else(|| (per_processor * processors()).min(JOBS_DEFAULT_MAX), Count::size);
        let at_a_time = counted(jobs as u64, "run");
        let within_s = within.as_secs_f64();
        terminal::print(&format!("{at_a_time} at a time (--jobs), for at most {within_s} s (--budget)\n"))?;
        let for_repetitions = (within / REPETITIONS_SHARE).min(REPETITIONS_TIME_MAX);
        let for_smaller_cases = if is_deterministic { within } else { within - for_repetitions };
        let mut tries = Attempts {
            repetitions: self.repetitions(),
            interrupted: interrupt::flag()?,
            jobs: Jobs::new(jobs),
            ..Attempts::new(scratch, Some(for_smaller_cases))
        }
        .with_symptoms(Symptoms::of(&results));
        let repetition = results.repetition.clone();
        let shrinker = Shrinker::new(&mut tries, original.failure.clone(), self.runs.unwrap_or(TRIES_REAL))
            .with_exact_schedule(exact_schedule(&original.case, &original.directory)?);
        let mut line = ProgressLine::default();
        let shrunk = shrinker
            .shrink_failing(original.case.clone(), results, |smallest, tried| line.show(smallest, tried))?;
        tries.until = tries.until.map(|until| until + for_repetitions);
        if is_deterministic {
            tries.repetitions = 1;
        }
        let Repeated { runs, failed } = if is_deterministic && tries.failed.is_some() {
            // It is replayed when it is kept.
            Repeated { runs: 1, failed: 1 }
        } else {
            tries.repeat(&shrunk.case, &original.failure)?
        };
        if tries.failed.is_none() {
            let search = search(&shrunk);
            terminal::print(&if is_deterministic {
                nothing_removed_from_simulation(search, repetition.as_ref())
            } else {
                nothing_removed(search, runs, failed)
            })?;
            self.json.print(&json!({"run": null}))?;
            return Ok(UNKNOWN);
        }
        let kept = tries.keep(&shrunk, &Store::at(&self.store))?;
        conclude(original, &shrunk, &kept, Confidence::Repeated { runs, failed }, self.json)
    }
}

/// The run that is shrunk.
struct Original {
    directory: RunDirectory,
    case: Case,
    failure: Failure,
}

/// A terminal has one line that changes. A log gets a line for each smaller case, and one every [`LOG_INTERVAL`].
#[derive(Default)]
struct ProgressLine {
    /// The size in the last line, and when that was written, by the machine's clock.
    last: Option<(Size, Duration)>,
}

impl ProgressLine {
    fn show(&mut self, smallest: &Case, tried: u64) {
        let size = size(smallest);
        let now = machine_time();
        let is_terminal = io::stderr().is_terminal();
        if is_terminal || self.last.is_none_or(|(shown, at)| shown != size || at + LOG_INTERVAL <= now) {
            self.last = Some((size, now));
            let (begin, end) = if is_terminal { ("\r", "   ") } else { ("", "\n") };
            // If the terminal is closed, shrinking continues without a progress line.
            drop(write!(io::stderr(), "{begin}{size}, {tried} cases tried{end}"));
        }
    }
}

/// Links the original with the smallest case, and describes it.
fn conclude(
    original: &Original,
    shrunk: &Shrunk,
    kept: &StoredRun,
    confidence: Confidence,
    json: JsonArg,
) -> io::Result<u8> {
    original.directory.link_shrunk(&kept.folder)?;
    rewrite_page(&kept.folder)?;
    // The page of a long run takes seconds.
    if shrunk.end != End::Interrupted {
        rewrite_page(&original.directory)?;
    }
    let Case { test, schedule } = &shrunk.case;
    let smallest = SmallestCase {
        test: summary::facts(test),
        fault_ids: schedule.episodes().iter().map(|episode| episode.id.0).collect(),
        conditions: unusual(test),
        results: &kept.results,
        directory: &kept.folder,
        replay: next_steps::replay(kept.folder.path()),
        reduction: reduction(&original.case, &shrunk.case),
        search: search(shrunk),
        confidence,
    };
    terminal::print(&smallest.to_string())?;
    json.print(
        &json!({"run": kept.folder.path().to_string_lossy(), "tried": shrunk.tried, "results": kept.results}),
    )?;
    Ok(if shrunk.end == End::Interrupted { UNKNOWN } else { INVALID })
}

fn reduction(original: &Case, smallest: &Case) -> Reduction {
    let Test { shrunk, fail_fast, .. } = original.test.clone();
    let unmarked = Case { test: Test { shrunk, fail_fast, ..smallest.test.clone() }, ..smallest.clone() };
    if unmarked == *original {
        Reduction::None
    } else {
        Reduction::Changed { from: size(original), to: size(smallest) }
    }
}

const fn search(shrunk: &Shrunk) -> Search {
    Search { tried: shrunk.tried, end: shrunk.end }
}

fn size(case: &Case) -> Size {
    Size {
        faults: case.schedule.episodes().len() as u64,
        clients: case.test.concurrency.get(),
        seconds: case.test.time_limit.as_millis() as f64 / 1e3,
    }
}
