//! `tribunal shrink`: finds the smallest case that fails in the same way as a recorded run.
//!
//! Each try of a real case takes as long as the run, so the time is limited. The command reports how often the smallest case failed.

mod conditions;

use std::io::{self, IsTerminal, Write as _};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use conditions::unusual;
use jiff::Timestamp;
use record::counted;
use record::exit_code::{INVALID, UNKNOWN};
use record::failure::Failure;
use record::fault::{FINAL_KILL, FaultRecord};
use record::quantity::Count;
use record::quoting::path;
use record::results::{Durations, Results};
use record::store::{RunFolder, Store};
use record::tidy::remove_store;
use report::terminal;
use trials::judgement::rewrite_page;
use trials::shrink::{End, Reproducer, Shrinker, Shrunk, Tries};
use trials::test::WorldKind;
use trials::{Case, Kept, RunOptions, interrupt};

use super::replay::find;
use super::{Refusal, duration, next};

/// The most repetitions of a real case.
const REPETITIONS_MAX: u64 = 1_000;

/// How long smaller real cases are tried by default.
const WITHIN_REAL: Duration = Duration::from_mins(10);

/// Which run to shrink, and for how long.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal shrink latest")]
pub struct ShrinkArgs {
    /// Folder of the run, its name in the store, or latest
    run: String,
    /// Maximum number of cases to try [default: 4000 simulated ones, 60 real ones]
    #[arg(long)]
    tries: Option<u64>,
    /// How often a real case must pass until it counts as one that does not fail
    #[arg(long, default_value = "3")]
    repetitions: Count<REPETITIONS_MAX>,
    /// How long smaller cases are tried [default: 10m for real ones, no limit for simulated ones]
    #[arg(long, value_parser = duration::parse)]
    within: Option<Duration>,
    /// Folder in which runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
}

impl ShrinkArgs {
    /// Shrinks the run, and keeps the smallest case as a new run.
    ///
    /// # Errors
    /// When there is no such run, or it did not fail.
    pub fn execute(self, registry: &trials::Registry) -> Result<u8, Refusal> {
        // `latest` will soon be another run.
        let folder = RunFolder::open(fs_err::canonicalize(find(&self.store, &self.run)?.path())?);
        let case = Case::load(&folder, registry).map_err(Refusal::arguments)?;
        case.test.system.check_installed().map_err(Refusal::arguments)?;
        let results = Results::read(&folder.results())?;
        let failure = Failure::of(&results)
            .ok_or_else(|| Refusal::arguments("the run is valid: there is nothing to shrink"))?;
        terminal::print(&format!("{}; {failure}\n", faults(&case)))?;
        let (mut tries, tries_max) = self.tries(case.test.world, &results)?;
        let scratch = tries.store.clone();
        let code = Self::search(&case, failure.clone(), &mut tries, self.tries.unwrap_or(tries_max))
            .and_then(|shrunk| match shrunk {
                Some(shrunk) => conclude(&folder, &shrunk, &self.keep(&shrunk, tries, &failure)?),
                None => Ok(UNKNOWN),
            });
        if case.test.world == WorldKind::Real {
            remove_store(&scratch)?;
        }
        Ok(code?)
    }

    /// How cases of this world are tried, and how many by default.
    fn tries(&self, world: WorldKind, results: &Results) -> io::Result<(Tries, u64)> {
        let name = format!("shrink-{}-{}", Timestamp::now().as_millisecond(), std::process::id());
        let store = Store::at(self.store.join(name));
        if world == WorldKind::Sim {
            return Ok((Tries { interrupted: interrupt::flag()?, ..Tries::new(store, self.within) }, 4_000));
        }
        fs_err::create_dir_all(&self.store)?;
        // This fails if it exists, so everything in it is from this command.
        fs_err::create_dir(store.root())?;
        let within = self.within.unwrap_or(WITHIN_REAL);
        let (each, all) = (length_s(results), within.as_secs_f64() / 60.0);
        terminal::print(&format!(
            "each try takes about {each:.0} s; this ends after {all:.0} min at the latest (--within)\n"
        ))?;
        Ok((Tries { repetitions: self.repetitions.get(), ..Tries::new(store, Some(within)) }, 60))
    }

    /// The run of the smallest case, and how often that fails.
    fn keep(&self, shrunk: &Shrunk, tries: Tries, failure: &Failure) -> io::Result<(Kept, String)> {
        let confidence = match (shrunk.case.test.world, shrunk.end) {
            (WorldKind::Sim, _) => "it fails every time",
            (WorldKind::Real, End::Interrupted | End::OutOfTime) => "it failed once",
            (WorldKind::Real, End::LocalMinimum | End::OutOfTries) => {
                return self.repeat(shrunk, tries, failure);
            }
        };
        Ok((tries.keep(shrunk, &Store::at(&self.store))?, confidence.to_owned()))
    }

    /// The smallest case that fails; `None` if the run does not fail again, which the user is told.
    fn search(
        case: &Case,
        failure: Failure,
        tries: &mut Tries,
        tries_max: u64,
    ) -> io::Result<Option<Shrunk>> {
        let live = io::stderr().is_terminal();
        let watch = |smaller: &Case, tried: u64| {
            let (begin, end) = if live { ("\r", "   ") } else { ("", "\n") };
            // If the terminal is closed, shrinking continues without a progress line.
            drop(write!(io::stderr(), "{begin}{}, {tried} cases tried{end}", size(smaller)));
        };
        let shrunk = Shrinker::new(&mut *tries, failure, tries_max).shrink(case, watch)?;
        if shrunk.is_none() {
            terminal::print(match tries.stop() {
                Some(End::OutOfTime) => "the time was over before the run had failed again\n",
                Some(_) => "interrupted before the run had failed again\n",
                None => "the run did not fail again: there is nothing to shrink\n",
            })?;
        }
        Ok(shrunk)
    }

    /// Repeats the smallest case to see how often it fails. Keeps the last run that did.
    fn repeat(&self, shrunk: &Shrunk, tries: Tries, failure: &Failure) -> io::Result<(Kept, String)> {
        let (store, times) = (Store::at(&self.store), self.repetitions.get());
        let turns = (0..times).take_while(|_| !interrupt::came_during_a_real_run());
        let runs = turns.map(|_| trials::run(&shrunk.case, &store, RunOptions::SILENT));
        let mut failed: Vec<Kept> = runs.collect::<io::Result<_>>()?;
        let times = failed.len() as u64;
        failed.retain(|run| failure.is_that_of(&run.results));
        let confidence = format!("tried {} more, it failed {} of them", counted(times, "time"), failed.len());
        Ok((failed.pop().map_or_else(|| tries.keep(shrunk, &store), Ok)?, confidence))
    }
}

/// How long the run took, from its start until no process was left.
fn length_s(results: &Results) -> f64 {
    let Durations { setup, load, recover, check, teardown } = results.durations_ms;
    (setup + load + recover + check + teardown) / 1_000.0
}

/// Links the original with the smallest case, and describes it.
fn conclude(original: &RunFolder, shrunk: &Shrunk, (kept, confidence): &(Kept, String)) -> io::Result<u8> {
    original.link_shrunk(&kept.folder)?;
    rewrite_page(&kept.folder)?;
    // The page of a long run takes seconds.
    if shrunk.end != End::Interrupted {
        rewrite_page(original)?;
    }
    terminal::print(&words(shrunk, kept, confidence))?;
    Ok(if shrunk.end == End::Interrupted { UNKNOWN } else { INVALID })
}

/// Describes the smallest case.
fn words(shrunk: &Shrunk, Kept { folder, results }: &Kept, confidence: &str) -> String {
    let Shrunk { case: Case { test, .. }, tried, end, .. } = shrunk;
    let flaw = test.flaw.as_ref().map_or_else(String::new, |flaw| format!(", with the known bug {flaw},"));
    let (system, nodes, operations) = (&test.system, test.nodes, counted(results.ops.invoked, "operation"));
    let (clients, keys) = (counted(test.concurrency.get(), "client"), counted(test.keys.get(), "key"));
    let mut text = format!(
        "\nIt is enough that {system} with {nodes} replicas{flaw} is given {operations} by {clients} on {keys}, and that\n"
    );
    let faults = results.faults.iter().filter(|fault| fault.skipped.is_none());
    text.extend(faults.map(|fault| format!("  {}\n", injected(fault))));
    text.extend(unusual(test).iter().map(|condition| format!("  all the time  {condition}\n")));
    let reason = results.reason.as_deref().unwrap_or("the reason is unknown");
    let end = match end {
        End::LocalMinimum => "no smaller case was found that fails",
        End::OutOfTries => "the maximum number of tries was reached",
        End::OutOfTime => "the time was over",
        End::Interrupted => "interrupted",
    };
    text += &format!("\nThen: {reason}.\n\n{tried} cases tried, {end}; {confidence}.\n");
    text + &format!(
        "  schedule  {}\n  run again {}\n\n",
        path(&folder.schedule()),
        next::replay(folder.path())
    )
}

/// `from 1.2 s to 1.6 s  pause of primaries: n2 was primary of view 3`.
fn injected(fault: &FaultRecord) -> String {
    let (from, until) = (fault.begin_ns as f64 / 1e9, fault.end_ns as f64 / 1e9);
    // What a partition did is in the last part. Some have the names of targets.
    let name = if fault.family == "partition" { &fault.family } else { &fault.fault };
    let usual = if fault.fault == FINAL_KILL { " (as at the end of every run)" } else { "" };
    format!("from {from:.3} s to {until:.3} s  {name} of {}: {}{usual}", fault.target, fault.resolved)
}

fn faults(case: &Case) -> String {
    counted(case.schedule.episodes().len() as u64, "fault")
}

fn size(case: &Case) -> String {
    let clients = counted(case.test.concurrency.get(), "client");
    format!("{}, {clients}, {} s", faults(case), case.test.time_limit.as_secs_f64())
}
