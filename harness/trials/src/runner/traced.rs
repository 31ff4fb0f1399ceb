//! A simulated run of an external system. It leaves the same files as a real run, and what a replay needs in order to be compared with it.

mod costs;
pub mod debug;
mod periodic_check;
mod progress;
mod recording;

use std::cell::RefCell;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use contract::World;
use contract::observations::Observations;
use engine::runner::size_limit::SizeLimited;
use engine::runner::{Aborted, execute};
use histories::journal::{Header, Journal};
use procsim::{CallLog, MONOTONIC_AT_START};
use record::results::{Repetition, Results, VerdictKind};
use record::store::{RunDirectory, Store, layout};
use record::text::duration::nanos;
use report::progress_bar::ProgressMode;
use serde_json::Value;
use worlds::host::machine_time;
use worlds::real::Disks;
use worlds::traced::{Trace, TracedConfig, TracedWorld, client_host};

use self::costs::Costs;
use self::periodic_check::{PeriodicCheck, Tee};
use self::progress::SimulationProgress;
use crate::Registry;
use crate::config::case::Case;
use crate::config::test::Test;
use crate::config::test_file::{self, TestFile};
use crate::generator::Generator;
use crate::interpreter::faults::FaultContext;
use crate::judge::analyzed_run::AnalyzedRun;
use crate::runner::processes::{self, Ended};
use crate::runner::{interrupt, real};
use crate::{Executor, RunOptions, StoredRun};

pub use recording::Recorded;

/// What a run is compared with.
#[derive(Debug, Clone, Default)]
pub struct Replay<'a> {
    /// The earlier run. Without one, a run that is invalid is made a second time, and compared with that.
    pub of: Option<&'a RunDirectory>,
    pub log_calls: Option<LoggedCalls>,
}

/// The system calls that are listed in `calls.log`.
#[derive(Debug, Clone)]
pub struct LoggedCalls {
    /// What the clock of the event logs shows when the load begins.
    pub began: Duration,
    /// Since then. A period from zero includes the start of the cluster.
    pub period: Range<Duration>,
}

/// A simulation that has ended.
struct Simulated {
    /// What has ended it early.
    error: Option<io::Error>,
    observations: Observations,
    trace: Trace,
    journal: Vec<u8>,
}

/// The executor of simulated processes.
#[derive(Debug)]
pub(crate) struct Tracer {
    pub(crate) options: RunOptions,
}

impl Simulated {
    fn was_interrupted(&self) -> bool {
        self.error.as_ref().is_some_and(|error| error.kind() == io::ErrorKind::Interrupted)
    }
}

impl Executor for Tracer {
    fn check(&self, _: &[&Case]) -> io::Result<()> {
        worlds::traced::check()
    }

    fn run(&self, case: &Case, store: &Store) -> io::Result<StoredRun> {
        run(case, store, self.options, &Replay::default())
    }

    fn run_in(&self, case: &Case, directory: &RunDirectory) -> io::Result<Results> {
        run_in(case, directory, self.options, &Replay::default())
    }

    /// Repeats the run, so that the results of the new one say whether it was the same.
    fn adopt(&self, earlier: &RunDirectory, store: &Store) -> io::Result<StoredRun> {
        let mut case = Case::load(earlier, &Registry::new(Vec::new()))?;
        if let Some(recorded) = Recorded::read(earlier)? {
            recorded.restore_schedule(&mut case)?;
        }
        run(&case, store, RunOptions::SILENT, &Replay { of: Some(earlier), log_calls: None })
    }
}

/// Runs `case`, judges it, and writes the run to a new directory in `store`.
///
/// # Errors
/// When the run cannot be written. Any other failure of the harness is in the results.
pub fn run(case: &Case, store: &Store, options: RunOptions, replay: &Replay<'_>) -> io::Result<StoredRun> {
    case.test.system.check_installed().map_err(io::Error::other)?;
    let directory = case.create_in(store)?;
    // From its copy of the system, like every later replay.
    let stored = Case::load(&directory, &Registry::new(Vec::new()))?;
    let results = run_in(&stored, &directory, options, replay)?;
    real::limit_disk_use(store, &directory);
    Ok(StoredRun { folder: directory, results })
}

/// Runs `case`, which is in `directory` already.
fn run_in(
    case: &Case,
    directory: &RunDirectory,
    options: RunOptions,
    replay: &Replay<'_>,
) -> io::Result<Results> {
    let analyzed = attempt(case, directory, options, replay)
        .unwrap_or_else(|error| processes::failed(case, directory, &error, &Observations::default()));
    processes::write(&analyzed, directory)?;
    // The verdict counts, also if the list cannot be written.
    drop(layout::list(directory.path()));
    Ok(analyzed.results)
}

/// `tribunal clients`: runs the clients of the test in `directory`, inside a simulation.
pub(super) fn serve_clients(directory: &Path, registry: &Registry) -> io::Result<()> {
    let test = TestFile::read(&RunDirectory::open(directory))?.load(registry)?;
    let roster = test.roster();
    let addresses = client_host::addresses(&roster);
    test.system.processes()?.prepare_clients(&addresses);
    client_host::serve(test.system.processes()?.clients(&roster, &addresses, test.cluster_config().clients))
}

fn attempt(
    case: &Case,
    directory: &RunDirectory,
    options: RunOptions,
    replay: &Replay<'_>,
) -> io::Result<AnalyzedRun> {
    let test = &case.test;
    let progress = SimulationProgress::new(options.progress, "simulated", test.time_limit);
    let mut world = new_world(case, &progress)?;
    world.simulation().record_checksums(Box::new(BufWriter::new(File::create(directory.call_checksums())?)));
    if let Some(earlier) = replay.of {
        compare_with(&mut world, earlier)?;
    }
    if let Some(LoggedCalls { began, period }) = &replay.log_calls {
        let origin = began.saturating_sub(MONOTONIC_AT_START);
        let start = if period.start.is_zero() { Duration::ZERO } else { origin + period.start };
        let out = Box::new(BufWriter::new(File::create(directory.call_log())?));
        world.simulation().log_calls(CallLog { period: start..origin + period.end, origin, out });
    }
    let began = machine_time();
    let simulated = simulate(case, &mut world, directory.create_journal()?, progress);
    if options.progress != ProgressMode::None {
        show_costs(test, &mut world, machine_time().saturating_sub(began))?;
    }
    world.export_logs(directory.path())?;
    let simulated = simulated?;
    if !simulated.was_interrupted() {
        Recorded::new(case, &simulated.observations, &simulated.trace)?.write(directory)?;
    }
    let mut analyzed = judge(case, directory, &world, &simulated)?;
    if analyzed.results.verdict != VerdictKind::Valid
        && let Err(error) = world.export_data(directory.path(), &*interrupted()?)
    {
        analyzed
            .results
            .notes
            .push(format!("the data directories of the nodes were not kept completely: {error}"));
    }
    drop(world);
    let repetition = match replay.of {
        _ if simulated.was_interrupted() => None,
        Some(earlier) => Some(recording::compare(earlier, &simulated.trace, &simulated.journal)?),
        // A case that is being shrunk is repeated at the end.
        None if analyzed.results.verdict == VerdictKind::Invalid && !test.shrunk => {
            repeat(case, directory, options)
        }
        None => None,
    };
    analyzed.set_repetition(repetition);
    Ok(analyzed)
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
    if costs.is_slow() || interrupted()?.load(Ordering::Relaxed) {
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
    simulated: &Simulated,
) -> io::Result<AnalyzedRun> {
    if let Some(error) = &simulated.error {
        return Ok(processes::failed(case, directory, error, &simulated.observations));
    }
    let system = case.test.system.processes()?;
    let roster = case.test.roster();
    system.flush_logs(&roster, directory.path())?;
    let ended = Ended {
        began_ns: nanos(world.began()),
        network: None,
        shortages: world.shortages(),
        disk_states: world.disk_states(),
        totals: system.message_totals(&roster, directory.path()),
    };
    processes::judge(case, directory, &simulated.observations, ended, &interrupted()?)
}

/// Simulates `case` a second time, and compares that with the run in `first`. `None` if the user interrupts it.
fn repeat(case: &Case, first: &RunDirectory, options: RunOptions) -> Option<Repetition> {
    let second = || {
        let progress =
            SimulationProgress::new(options.progress, "second run, simulated", case.test.time_limit);
        let mut world = new_world(case, &progress)?;
        compare_with(&mut world, first)?;
        let simulated = simulate(case, &mut world, io::sink(), progress)?;
        match simulated.error {
            Some(error) => Err(error),
            None => recording::compare(first, &simulated.trace, &simulated.journal),
        }
    };
    match second() {
        Ok(repetition) => Some(repetition),
        Err(error) if error.kind() == io::ErrorKind::Interrupted => None,
        Err(error) => Some(Repetition::Differs { first_difference: format!("its end: {error}") }),
    }
}

fn new_world(Case { test, schedule }: &Case, progress: &SimulationProgress) -> io::Result<TracedWorld> {
    let progress = progress.clone();
    // Where the system came from is nothing that a program may see.
    let for_clients = Test { origin: Some(PathBuf::new()), system_commit: None, ..test.clone() };
    let config = TracedConfig {
        cluster_config: test.cluster_config(),
        seed: test.seed,
        // Only a disk stamps files with the time of their node.
        disks: if schedule.needs_disks() || schedule.needs_clocks() { Disks::Faulty } else { Disks::Host },
        write_client_files: &|directory| test_file::write(&for_clients, &RunDirectory::open(directory)),
        interrupted: interrupted()?,
        progress: Rc::new(move |stage, now| progress.show(stage, now)),
    };
    TracedWorld::new(test.system.processes()?, &config)
}

fn compare_with(world: &mut TracedWorld, earlier: &RunDirectory) -> io::Result<()> {
    world
        .simulation()
        .compare_checksums(Box::new(BufReader::new(fs_err::File::open(earlier.call_checksums())?)));
    Ok(())
}

/// Afterwards no program of `world` runs, also after an error.
fn simulate(
    case: &Case,
    world: &mut TracedWorld,
    file: impl Write,
    mut progress: SimulationProgress,
) -> io::Result<Simulated> {
    let test = &case.test;
    let copy = RefCell::default();
    let run = || -> Result<Observations, Aborted> {
        let mut load = test.operations();
        load.prepare(&interrupted()?);
        world.start(test.system.processes()?)?;
        let header = header(test, world);
        let mut journal = Journal::create(Tee { file, copy: &copy }, &header)?;
        let mut check = PeriodicCheck::new(test, &copy);
        let context = FaultContext { world: &mut *world, recorder: &mut SizeLimited::new(&mut journal) };
        execute(case, &mut load, context, &mut progress, check.as_mut().map(|check| check as _))
    };
    let (observations, error) = match run() {
        Ok(observations) => (observations, None),
        Err(Aborted { error, observations, .. }) => (*observations, Some(error)),
    };
    progress.end();
    // If the simulation could not go on, that is the cause of any other error.
    let error = world.take_failure().or(error);
    Ok(Simulated { error, observations, trace: world.finish()?, journal: copy.take() })
}

/// Without the paths of this run's files, so that the journal of a replay has the same bytes.
fn header(test: &Test, world: &TracedWorld) -> Header {
    let mut header = Test { origin: None, ..test.clone() }.header(nanos(world.began()));
    header.test["system"] = test.system.name().into();
    if let Some(Value::String(path)) = header.test.get_mut("workload-file") {
        *path = path.rsplit('/').next().unwrap_or_default().to_owned();
    }
    header
}

/// One flag for all runs of this process, which may be thousands.
fn interrupted() -> io::Result<Arc<AtomicBool>> {
    static FLAG: OnceLock<Arc<AtomicBool>> = OnceLock::new();
    if let Some(flag) = FLAG.get() {
        return Ok(Arc::clone(flag));
    }
    let flag = interrupt::flag()?;
    Ok(Arc::clone(FLAG.get_or_init(|| flag)))
}
