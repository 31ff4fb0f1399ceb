//! A run of simulated processes. It leaves the same files as a real run, and what a replay needs in order to be compared with it.

mod confirmation;
mod costs;
mod output;
mod periodic_check;
mod platform;
mod progress;
mod recording;
mod simulator;

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::time::Duration;

use contract::World;
use contract::observations::Observations;
use engine::config::test_file::TestFile;
use engine::{AnalyzedRun, Case, StoredRun, Test};
use processes::clues::{self, Focus, Observed, Observer};
use processes::host::machine_time;
use processes::judge::{self, Ended};
use processes::{interrupt, stopwatch};
use procsim::{CallLog, FullSpeed, MONOTONIC_AT_START, UNIX_TIME_AT_START};
use record::aggregate::time_use::Activity;
use record::results::{Repetition, Results, VerdictKind};
use record::store::{RunDirectory, Store, files, layout};
use record::text::duration::nanos;
use report::Run;
use report::progress_bar::ProgressMode;

use self::confirmation::CaseFiles;
use self::costs::Costs;
use crate::stored_cases::StoredCases;
use crate::world::{Observing, TracedWorld};

pub(crate) use self::output::Outputs;
pub(crate) use self::progress::SimulationProgress;
pub use self::recording::Recorded;
pub(crate) use self::simulator::{Simulated, Simulator, StartSettings};

/// What a run is compared with.
#[derive(Debug, Clone, Default)]
pub struct Replay<'a> {
    /// The earlier run. Without one, a run that is invalid is made a second time, and compared with that.
    pub of: Option<&'a RunDirectory>,
    pub log_calls: Option<LoggedCalls>,
    pub writes_pcap: bool,
}

/// The system calls that are listed in `calls.log`.
#[derive(Debug, Clone)]
pub struct LoggedCalls {
    /// What the clock of the event logs shows when the load begins.
    pub began: Duration,
    /// Since then. A period from zero includes the start of the cluster.
    pub period: Range<Duration>,
}

/// What a run is made for.
#[derive(Clone, Copy)]
pub(crate) enum Purpose<'a> {
    /// It is kept, with the data of its nodes unless it is valid.
    Record(&'a Replay<'a>),
    /// The same for the repetition of this earlier run. Clues that need a further simulation are left out.
    Confirmation(&'a RunDirectory),
    /// It is kept too, but the caller decides whether it is made a second time.
    Search,
    /// Only its results and its logs matter. If it is wanted after all, it is made again.
    Trial,
}

/// The clues that the repetition of a failing run collects.
#[derive(Clone, Copy)]
pub(crate) enum WantedClues {
    All,
    /// Some handlers of messages are missing. Which arrivals matter is known only afterwards, so those take a further simulation.
    OfOneSimulation,
}

impl<'a> Purpose<'a> {
    /// The run that is repeated.
    const fn earlier(self) -> Option<&'a RunDirectory> {
        match self {
            Self::Record(replay) => replay.of,
            Self::Confirmation(earlier) => Some(earlier),
            Self::Search | Self::Trial => None,
        }
    }
}

/// Runs `case`, judges it, and writes the run to a new directory in `store`.
///
/// # Errors
/// When the run cannot be written. Any other failure of the harness is in the results.
pub(crate) fn run(
    cases: &StoredCases,
    case: &Case,
    store: &Store,
    progress: ProgressMode,
    purpose: Purpose<'_>,
) -> io::Result<StoredRun> {
    case.test.system.check_installed().map_err(io::Error::other)?;
    let directory = case.create_in(store)?;
    let results = run_in(&cases.load(&directory)?, &directory, progress, purpose)?;
    judge::limit_disk_use(store, &directory);
    Ok(StoredRun { folder: directory, results })
}

/// Runs the case of an `earlier` run from its start, and compares the two.
pub(crate) fn run_again(
    cases: &StoredCases,
    earlier: &RunDirectory,
    store: &Store,
    clues: WantedClues,
) -> io::Result<StoredRun> {
    let _span = stopwatch::enter(Activity::Repetitions);
    let purpose = match clues {
        WantedClues::All => Purpose::Record(&Replay { of: Some(earlier), ..Replay::default() }),
        WantedClues::OfOneSimulation => Purpose::Confirmation(earlier),
    };
    run(cases, &cases.load_exact(earlier)?, store, ProgressMode::None, purpose)
}

/// Runs `case`, which is in `directory` already.
pub(crate) fn run_in(
    case: &Case,
    directory: &RunDirectory,
    progress: ProgressMode,
    purpose: Purpose<'_>,
) -> io::Result<Results> {
    keep(case, directory, attempt(case, directory, progress, purpose, None))
}

/// Writes the results of a run, which may be that the harness has failed.
pub(crate) fn keep(
    case: &Case,
    directory: &RunDirectory,
    analyzed: io::Result<AnalyzedRun>,
) -> io::Result<Results> {
    let _span = stopwatch::enter(Activity::Checking);
    let mut analyzed =
        analyzed.unwrap_or_else(|error| judge::failed(case, directory, &error, &Observations::default()));
    judge::write(&mut analyzed, directory)?;
    // The verdict counts, also if the list cannot be written.
    drop(layout::list(directory.path()));
    Ok(analyzed.results)
}

/// With `confirming`, the run replaces one whose failure a shortcut may have caused.
fn attempt(
    case: &Case,
    directory: &RunDirectory,
    progress: ProgressMode,
    purpose: Purpose<'_>,
    confirming: Option<FullSpeed>,
) -> io::Result<AnalyzedRun> {
    let label = if confirming.is_some() { "without shortcuts, simulated" } else { "simulated" };
    let line = SimulationProgress::new(progress, label, case.test.time_limit);
    let mut simulator = Simulator::new(case, line)?;
    simulator.outputs.move_to(directory)?;
    simulator.world.simulation().capture_packets();
    if let Some(earlier) = purpose.earlier() {
        simulator.compare_with(earlier)?;
        simulator.world.observing = focus_of(earlier).map_or(Observing::Nothing, Observing::Focus);
    } else if directory.features().exists() {
        simulator.world.observing = Observing::Features;
    }
    if let Some(full_speed) = confirming {
        simulator.confirm_at(full_speed);
    }
    if let Purpose::Record(Replay { log_calls: Some(LoggedCalls { began, period }), .. }) = purpose {
        let origin = began.saturating_sub(MONOTONIC_AT_START);
        let start = if period.start.is_zero() { Duration::ZERO } else { origin + period.start };
        let out = Box::new(BufWriter::new(File::create(directory.call_log())?));
        simulator.world.simulation().log_calls(CallLog { period: start..origin + period.end, origin, out });
    }
    let began = machine_time();
    let simulated = simulator.simulate(case);
    if progress != ProgressMode::None {
        show_costs(&case.test, &mut simulator.world, machine_time().saturating_sub(began))?;
    }
    conclude(case, directory, simulator.world, simulated, purpose, progress)
}

/// `None` unless the run in `directory` is invalid.
fn focus_of(directory: &RunDirectory) -> Option<Focus> {
    let run = Run::read(directory.path()).ok()?;
    (run.results.verdict == VerdictKind::Invalid).then(|| Focus::of(&run))
}

/// Runs `case` in a `simulator` that may have started its cluster already, and writes the run to `directory`.
pub(crate) fn run_with(
    mut simulator: Simulator,
    case: &Case,
    directory: &RunDirectory,
    purpose: Purpose<'_>,
) -> io::Result<Results> {
    simulator.outputs.move_to(directory)?;
    if directory.features().exists() {
        simulator.world.observing = Observing::Features;
    }
    let simulated = simulator.simulate(case);
    keep(case, directory, conclude(case, directory, simulator.world, simulated, purpose, ProgressMode::None))
}

/// Copies the files of a simulation that has ended to `directory`, and judges it. Makes the run again if it needs a [`confirmation`].
pub(crate) fn conclude(
    case: &Case,
    directory: &RunDirectory,
    world: TracedWorld,
    simulated: io::Result<Simulated>,
    purpose: Purpose<'_>,
    progress: ProgressMode,
) -> io::Result<AnalyzedRun> {
    let _span = stopwatch::enter(Activity::Checking);
    let case_files = CaseFiles::of(directory)?;
    world.export_logs(directory.path())?;
    let simulated = simulated?;
    let case = &as_stopped(case, &simulated, directory)?;
    if !simulated.was_interrupted() {
        Recorded::new(case, &simulated.observations, &simulated.trace)?.write(directory)?;
    }
    let analyzed = judge_ended(case, directory, &world, &simulated, purpose)?;
    if let Some(full_speed) =
        confirmation::next(&case.test, &analyzed, simulated.trace.last_shortcut, simulated.confirming)
        && !simulated.was_interrupted()
        && !is_exact_replay(purpose, &simulated)?
    {
        drop(world);
        case_files.remove_others(directory)?;
        let _span = stopwatch::enter(Activity::Repetitions);
        return attempt(case, directory, progress, purpose, Some(full_speed));
    }
    add_evidence(case, directory, world, &simulated, analyzed, purpose, progress)
}

/// Whether a run was the same as an earlier one, which has been confirmed already.
fn is_exact_replay(purpose: Purpose<'_>, simulated: &Simulated) -> io::Result<bool> {
    let Some(earlier) = purpose.earlier() else { return Ok(false) };
    Ok(matches!(recording::compare(earlier, &simulated.trace, &simulated.journal)?, Repetition::Exact { .. }))
}

/// Adds what the `purpose` of a judged run asks for: its packets, the data of its nodes, a repetition and clues.
fn add_evidence(
    case: &Case,
    directory: &RunDirectory,
    world: TracedWorld,
    simulated: &Simulated,
    mut analyzed: AnalyzedRun,
    purpose: Purpose<'_>,
    progress: ProgressMode,
) -> io::Result<AnalyzedRun> {
    if matches!(world.observing, Observing::Features) {
        clues::features::write(&analyzed, directory, &world.entered_functions())?;
    }
    if let Purpose::Record(Replay { writes_pcap: true, .. }) = purpose
        && let Some(capture) = world.capture()
    {
        let began = UNIX_TIME_AT_START + world.began().saturating_sub(MONOTONIC_AT_START);
        files::write_with(&directory.packets(), |out| capture.write_pcap(began, out))?;
    }
    let may_simulate_again = match purpose {
        Purpose::Record(_) => true,
        Purpose::Confirmation(_) | Purpose::Search => false,
        Purpose::Trial => return Ok(analyzed),
    };
    if analyzed.results.verdict != VerdictKind::Valid
        && let Err(error) = world.export_data(directory.path(), &*interrupt::shared_flag()?)
    {
        analyzed
            .results
            .notes
            .push(format!("the data directories of the nodes were not kept completely: {error}"));
    }
    let capture = if clues::needs_packets(&analyzed) { world.capture() } else { None };
    let mut observed = world.observed();
    drop(world);
    // A case that is being shrunk is repeated at the end.
    let is_worth_repeating = may_simulate_again && !case.test.shrunk;
    let repetition = match purpose.earlier() {
        _ if simulated.was_interrupted() => None,
        Some(earlier) => Some(recording::compare(earlier, &simulated.trace, &simulated.journal)?),
        None if analyzed.results.verdict == VerdictKind::Invalid && is_worth_repeating => {
            let focus = analyzed.report().map(Focus::of).unwrap_or_default();
            repeat(case, directory, focus, progress).map(|second| {
                observed = second.observed;
                second.repetition
            })
        }
        None => None,
    };
    if let Some(capture) = capture {
        let observe_again = |focus| {
            if may_simulate_again { repeat(case, directory, focus, progress)?.observed } else { None }
        };
        clues::add(
            &mut analyzed,
            &capture,
            observed.as_ref().map(|observed| Observer { observed, observe_again: &observe_again }),
        );
    }
    analyzed.set_repetition(repetition);
    Ok(analyzed)
}

/// Judges a simulation as far as it got.
fn judge_ended(
    case: &Case,
    directory: &RunDirectory,
    world: &TracedWorld,
    simulated: &Simulated,
    purpose: Purpose<'_>,
) -> io::Result<AnalyzedRun> {
    let is_first_run = matches!(purpose, Purpose::Search | Purpose::Record(Replay { of: None, .. }));
    match &simulated.error {
        // As in a real run, what has happened before Ctrl-C counts. A trial or a replay is of use only if it is complete.
        Some(_) if is_first_run && simulated.was_interrupted() && simulated.observations.interrupted => {
            judge(case, directory, world, &simulated.observations)
        }
        Some(error) if simulated.was_interrupted() || simulated.journal.is_empty() => {
            Ok(judge::failed(case, directory, error, &simulated.observations))
        }
        Some(error) => {
            let observations = &simulated.observations.clone().abandoned_after(error);
            let judged = judge(case, directory, world, observations);
            Ok(judge::abandoned(case, directory, error, observations, judged))
        }
        None => judge(case, directory, world, &simulated.observations),
    }
}

/// If a series has stopped the run, changes `case` and its copy in `directory` so that they stop there by themselves.
fn as_stopped(case: &Case, simulated: &Simulated, directory: &RunDirectory) -> io::Result<Case> {
    let mut case = case.clone();
    if let Some(fail_fast) = &simulated.stopped_like {
        case.test.fail_fast = fail_fast.clone();
        let mut file = TestFile::read(directory)?;
        file.test.fail_fast = fail_fast.clone();
        file.rewrite()?;
    }
    Ok(case)
}

/// Says where the `real` time of a simulation went, if it was slow or the user did not wait for it.
fn show_costs(test: &Test, world: &mut TracedWorld, real: Duration) -> io::Result<()> {
    let costs = Costs {
        real,
        simulated: world.simulation().now(),
        programs: &world.simulation().profile().programs,
        commands: &test.system.processes()?.commands(),
        clients: test.concurrency.get(),
    };
    if costs.is_slow() || interrupt::shared_flag()?.load(Ordering::Relaxed) {
        // If standard error is closed, the run is still judged.
        drop(write!(io::stderr(), "{}", costs.text()));
    }
    Ok(())
}

/// Judges a run whose logs are in `directory`.
fn judge(
    case: &Case,
    directory: &RunDirectory,
    world: &TracedWorld,
    observations: &Observations,
) -> io::Result<AnalyzedRun> {
    let system = case.test.system.processes()?;
    let roster = case.test.roster();
    system.flush_logs(&roster, directory.path())?;
    let ended = Ended {
        began_ns: nanos(world.began()),
        shortages: world.shortages(),
        disk_states: world.disk_states(),
        totals: system.message_totals(&roster, directory.path()),
        layer_of: &|node| world.layer(node),
    };
    judge::judge(case, directory, observations, ended, &interrupt::shared_flag()?)
}

/// The second run of a case.
struct SecondRun {
    repetition: Repetition,
    /// `None` unless it was the same as the first.
    observed: Option<Observed>,
}

/// Simulates `case` a second time with this `focus`, and compares that with the run in `first`. `None` if the user interrupts it.
fn repeat(case: &Case, first: &RunDirectory, focus: Focus, progress: ProgressMode) -> Option<SecondRun> {
    match try_to_repeat(case, first, focus, progress) {
        Ok(second) => Some(second),
        Err(error) if error.kind() == io::ErrorKind::Interrupted => None,
        Err(error) => {
            let repetition = Repetition::Differs { first_difference: format!("its end: {error}") };
            Some(SecondRun { repetition, observed: None })
        }
    }
}

fn try_to_repeat(
    case: &Case,
    first: &RunDirectory,
    focus: Focus,
    progress: ProgressMode,
) -> io::Result<SecondRun> {
    let progress = SimulationProgress::new(progress, "second run, simulated", case.test.time_limit);
    let mut simulator = Simulator::new(case, progress)?;
    simulator.compare_with(first)?;
    simulator.world.observing = Observing::Focus(focus);
    let simulated = simulator.simulate(case)?;
    if let Some(error) = simulated.error.filter(|error| error.kind() == io::ErrorKind::Interrupted) {
        return Err(error);
    }
    let repetition = recording::compare(first, &simulated.trace, &simulated.journal)?;
    let observed =
        if matches!(repetition, Repetition::Exact { .. }) { simulator.world.observed() } else { None };
    Ok(SecondRun { repetition, observed })
}
