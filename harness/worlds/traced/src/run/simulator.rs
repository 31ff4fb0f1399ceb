//! Simulates one case: starts its cluster, and runs its load.

use std::io::{self, Cursor};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use contract::World;
use contract::observations::Observations;
use engine::commands::TestCommands;
use engine::config::fail_fast::FailFast;
use engine::config::test_file;
use engine::generator::Generator;
use engine::interpreter::faults::FaultContext;
use engine::runner::size_limit::SizeLimited;
use engine::runner::{Aborted, execute_with_commands};
use engine::{Case, Test};
use histories::journal::{Header, Journal};
use nemesis_policy::{Event, FaultFamily};
use processes::cluster::Disks;
use processes::runner::EarlyStop;
use processes::{interrupt, stopwatch};
use procsim::{FullSpeed, IdleLoops};
use record::aggregate::time_use::Activity;
use record::store::RunDirectory;
use record::store::files::optional;
use record::text::duration::nanos;
use serde_json::Value;

use super::output::Outputs;
use super::periodic_check::PeriodicCheck;
use super::progress::SimulationProgress;
use super::recording::Recorded;
use crate::world::{Trace, TracedConfig, TracedWorld};

/// A world, and what it has written so far.
pub(crate) struct Simulator {
    pub(crate) world: TracedWorld,
    pub(crate) outputs: Outputs,
    pub(crate) early_stop: EarlyStop,
    coverage: Option<PathBuf>,
    stopped_like: Option<FailFast>,
    confirming: Option<FullSpeed>,
    progress: SimulationProgress,
    has_started: bool,
    /// Why the start has failed, until the run reports that.
    start_error: Option<io::Error>,
}

/// All that the start of a cluster depends on, except [`cpus_of_go`]. Cases that agree in it are the same until their load begins.
#[derive(Debug, PartialEq)]
pub(crate) struct StartSettings {
    test: Test,
    disks: Disks,
    skips_old_version: bool,
}

/// A simulation that has ended.
pub(crate) struct Simulated {
    /// What has ended it early.
    pub(crate) error: Option<io::Error>,
    pub(crate) observations: Observations,
    pub(crate) trace: Trace,
    pub(crate) journal: Vec<u8>,
    /// See [`PeriodicCheck::stopped_like`].
    pub(crate) stopped_like: Option<FailFast>,
    /// See [`Simulator::confirm_at`].
    pub(crate) confirming: Option<FullSpeed>,
}

impl StartSettings {
    pub(crate) fn of(case @ Case { test, schedule }: &Case) -> Self {
        let usual = Test::new(test.system.clone(), test.workload, test.world);
        // Only a disk reports what happens to files, and stamps them with the time of their node.
        let needs_disks = !test.nemesis.is_empty()
            || schedule.reactive_nemeses().is_some()
            || schedule.needs_disks()
            || schedule.needs_clocks()
            || schedule.episodes().iter().any(|episode| episode.waits_for(Event::Reply));
        Self {
            skips_old_version: case.skips_old_version(),
            test: Test {
                seed: case.test.choices.start,
                // Where the system came from is nothing that a program may see.
                origin: Some(PathBuf::new()),
                system_commit: None,
                nemesis: usual.nemesis,
                left_out: usual.left_out,
                choices: usual.choices,
                rate: usual.rate,
                load: usual.load,
                keys: usual.keys,
                time_limit: usual.time_limit,
                shrunk: usual.shrunk,
                fail_fast: usual.fail_fast,
                ..test.clone()
            },
            disks: if needs_disks { Disks::Faulty } else { Disks::Host },
        }
    }
}

impl Simulated {
    pub(crate) fn was_interrupted(&self) -> bool {
        self.error.as_ref().is_some_and(|error| error.kind() == io::ErrorKind::Interrupted)
    }
}

impl Simulator {
    /// Creates the hosts of `case`, on which nothing runs yet.
    pub(crate) fn new(case: &Case, progress: SimulationProgress) -> io::Result<Self> {
        let _span = stopwatch::enter(Activity::Starts);
        let StartSettings { test, disks, .. } = StartSettings::of(case);
        let line = progress.clone();
        let config = TracedConfig {
            cluster_config: test.cluster_config(),
            seed: test.seed,
            disks,
            write_client_files: &|directory| test_file::write(&test, &RunDirectory::open(directory)),
            interrupted: interrupt::shared_flag()?,
            progress: Rc::new(move |stage, now| line.show(stage, now)),
        };
        let mut world = TracedWorld::new(test.system.processes()?, &config)?;
        world.simulation().set_cpus_of_go(cpus_of_go(case));
        world.simulation().set_idle_loops(IdleLoops::Skipped);
        let outputs = Outputs::default();
        world.simulation().record_checksums(Box::new(outputs.checksums.clone()));
        Ok(Self {
            world,
            outputs,
            early_stop: EarlyStop::Never,
            coverage: None,
            stopped_like: None,
            confirming: None,
            progress,
            has_started: false,
            start_error: None,
        })
    }

    /// A simulator for one of many runs. Its servers note the functions that they enter in the directory `coverage`.
    pub(crate) fn in_series(case: &Case, coverage: Option<&Path>) -> io::Result<Self> {
        let mut simulator = Self::new(case, SimulationProgress::silent())?;
        if let Some(directory) = coverage {
            simulator.world.simulation().measure_coverage(directory.to_owned());
            simulator.coverage = Some(directory.to_owned());
        }
        Ok(simulator)
    }

    /// Prepares a started cluster for another `case` with the same [`StartSettings`]. Returns false if that case needs a new start.
    pub(crate) fn adapt_to(&mut self, case: &Case) -> bool {
        self.world.simulation().set_cpus_of_go(cpus_of_go(case))
    }

    pub(crate) fn coverage(&self) -> Option<&Path> {
        self.coverage.as_deref()
    }

    /// Makes the run one that confirms a failure of timing.
    pub(crate) const fn confirm_at(&mut self, full_speed: FullSpeed) {
        self.confirming = Some(full_speed);
        self.world.simulation().set_full_speed(self.confirming);
    }

    /// Takes the same shortcuts as the run in `earlier`, and compares each system call with that run's.
    pub(crate) fn compare_with(&mut self, earlier: &RunDirectory) -> io::Result<()> {
        self.world
            .simulation()
            .set_full_speed(Recorded::read(earlier)?.and_then(|recorded| recorded.full_speed()));
        // A branch would share the offset of an open file.
        // Without the file, only the hash of all calls is compared.
        if let Some(checksums) = optional(fs_err::read(earlier.call_checksums()))? {
            self.world.simulation().compare_checksums(Box::new(Cursor::new(checksums)));
        }
        Ok(())
    }

    /// Starts the cluster and the clients, unless that has been done. Returns whether they run. If not, [`Self::simulate`] says why.
    /// A `timeout` can only shorten that of the manifest.
    pub(crate) fn start(&mut self, case: &Case, timeout: Option<Duration>) -> bool {
        if !self.has_started {
            let _span = stopwatch::enter(Activity::Starts);
            self.has_started = true;
            self.start_error = case
                .test
                .system
                .processes()
                .and_then(|system| self.world.start_within(system, timeout.unwrap_or(Duration::MAX)))
                .err();
        }
        self.start_error.is_none()
    }

    /// Afterwards no program runs, also after an error.
    pub(crate) fn simulate(&mut self, case: &Case) -> io::Result<Simulated> {
        let (observations, error) = match self.run(case) {
            Ok(observations) => (observations, None),
            Err(Aborted { error, observations, .. }) => (*observations, Some(error)),
        };
        self.progress.end();
        // If the simulation could not go on, that is the cause of any other error.
        let error = self.world.take_failure().or(error);
        let trace = self.world.finish()?;
        io::Write::flush(&mut self.outputs.journal)?;
        Ok(Simulated {
            error,
            observations,
            trace,
            journal: self.outputs.journal.bytes().to_vec(),
            stopped_like: self.stopped_like.take(),
            confirming: self.confirming,
        })
    }

    fn run(&mut self, case: &Case) -> Result<Observations, Aborted> {
        let _span = stopwatch::enter(Activity::Load);
        let test = &case.test;
        let mut load = test.operations();
        load.prepare(&interrupt::shared_flag()?);
        self.start(case, None);
        self.start_error.take().map_or(Ok(()), Err)?;
        self.world.reseed(test.seed);
        let commands = TestCommands::set_up(test, &mut self.world)?;
        self.world.begin_observing();
        let mut journal = Journal::create(self.outputs.journal.clone(), &header(test, &self.world))?;
        let mut check = PeriodicCheck::new(test, &self.early_stop, &self.outputs.journal, &self.world);
        let context = FaultContext { world: &mut self.world, recorder: &mut SizeLimited::new(&mut journal) };
        let anomalies = check.as_mut().map(|check| check as _);
        let observations =
            execute_with_commands(case, &mut load, commands, context, &mut self.progress, anomalies);
        self.stopped_like = check.and_then(|check| check.stopped_like);
        observations
    }
}

/// With two CPUs, other goroutines run while one is stalled. With one, a program makes far fewer system calls.
fn cpus_of_go(case: &Case) -> u8 {
    if case.asks_for(FaultFamily::Stall) { 2 } else { 1 }
}

/// Without the paths of this run's files and its reason to stop, so that the journal of a replay has the same bytes.
fn header(test: &Test, world: &TracedWorld) -> Header {
    let mut header =
        Test { origin: None, fail_fast: FailFast::Never, ..test.clone() }.header(nanos(world.began()));
    header.test["system"] = test.system.name().into();
    if let Some(Value::String(path)) = header.test.get_mut("workload-file") {
        *path = path.rsplit('/').next().unwrap_or_default().to_owned();
    }
    header
}
