//! A real run, inside the lab: `tribunal engine` runs and judges the case in a directory.

use std::io;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;

use clap::Args;
use engine::commands::TestCommands;
use engine::generator::Generator;
use engine::interpreter::faults::FaultContext;
use engine::runner::{Aborted, execute_with_commands};
use engine::{AnalyzedRun, Case};
use histories::journal::Journal;
use nemesis_policy::node_files::Root;
use processes::cluster::Disks;
use processes::judge::{self, Ended};
use processes::progress::ProgressLine;
use processes::{clues, hiding, interrupt};
use real_world::world::{Clocks, NetworkLog, RealConfig, RealWorld, machine_time};
use record::store::{RunDirectory, files};
use record::text::duration::{milliseconds, nanos};

use crate::runner::anomaly_watch::AnomalyWatch;
use crate::{Registry, RunOptions};

/// The arguments of `tribunal engine`.
#[derive(Debug, Args)]
pub(crate) struct Engine {
    /// The directory of the run, with test.toml and schedule.toml
    directory: PathBuf,
    /// When the program was started, by the machine's monotonic clock
    #[arg(long)]
    started_ns: u64,
    #[command(flatten)]
    options: RunOptions,
}

impl Engine {
    /// Executes the run, judges it, and writes the results, also when the harness fails.
    pub(crate) fn run(self, registry: &Registry) -> io::Result<u8> {
        let directory = RunDirectory::open(&self.directory);
        let case = Case::load(&directory, registry)?;
        hiding::mark_unfiltered(&directory)?;
        let (mut analyzed, network) = match self.attempt(&case, &directory) {
            Ok((analyzed, network)) => (analyzed, Some(network)),
            Err(Aborted { error, observations, .. }) => {
                (judge::failed(&case, &directory, &error, &observations), None)
            }
        };
        let captured = match network {
            Some(network) if self.options.pcap => {
                files::write_with(&directory.packets(), |out| network.write_pcap(out))
            }
            Some(_) | None => Ok(()),
        };
        judge::write(&mut analyzed, &directory)?;
        captured?;
        Ok(analyzed.results.exit_code())
    }

    fn attempt(&self, case: &Case, directory: &RunDirectory) -> Result<(AnalyzedRun, NetworkLog), Aborted> {
        let test = &case.test;
        let interrupted = interrupt::flag()?;
        let journal = directory.create_journal()?;
        // Before the world's clock runs, because a program that draws operations may be slow to start.
        let mut load = test.operations();
        load.prepare(&interrupted);
        if interrupted.load(Ordering::Relaxed) {
            return Err(io::Error::from(io::ErrorKind::Interrupted).into());
        }
        let mut world = RealWorld::open(test.system.processes()?, &config(case, directory))?;
        let commands = TestCommands::set_up(test, &mut world)?;
        let setup = since(Duration::from_nanos(self.started_ns));
        let began_ns = nanos(world.began());
        let recorder = &mut Journal::create(journal, &test.header(began_ns))?;
        let mut progress = ProgressLine::new(self.options.progress, test.time_limit);
        let mut watch = AnomalyWatch::start(test, directory, began_ns)?;
        let anomalies = watch.as_mut().map(|watch| watch as _);
        let context = FaultContext { world: &mut world, recorder };
        let executed = execute_with_commands(case, &mut load, commands, context, &mut progress, anomalies);
        let (observations, error) = match executed {
            Ok(observations) => (observations, None),
            Err(Aborted { error, observations, .. }) => (observations.abandoned_after(&error), Some(error)),
        };

        drop(watch);
        test.system.processes()?.flush_logs(&test.roster(), directory.path())?;
        let totals = test.system.processes()?.message_totals(&test.roster(), directory.path());
        let shortages = world.shortages();
        let disk_states = world.disk_states();
        drop(load);
        let ended = machine_time();
        let network = world.close();
        let teardown = since(ended);
        let layer_of = &|node| directory.node(node).join(Root::LAYER);
        let ended = Ended { began_ns, shortages, disk_states, totals, layer_of };
        let judged = judge::judge(case, directory, &observations, ended, &interrupted);
        let mut analyzed = match &error {
            Some(error) => judge::abandoned(case, directory, error, &observations, judged),
            None => judged?,
        };
        if clues::needs_packets(&analyzed) {
            clues::add(&mut analyzed, &network.capture(), None);
        }
        if directory.features().exists() {
            clues::features::write(&analyzed, directory, &[])?;
        }
        let durations = &mut analyzed.results.durations_ms;
        (durations.setup, durations.teardown) = (setup, teardown);
        Ok((analyzed, network))
    }
}

/// The milliseconds since the machine's clock showed `then`.
fn since(then: Duration) -> f64 {
    milliseconds(machine_time().saturating_sub(then))
}

fn config(Case { test, schedule }: &Case, directory: &RunDirectory) -> RealConfig {
    RealConfig {
        cluster_config: test.cluster_config(),
        seed: test.seed,
        directory: directory.path().to_owned(),
        disks: if schedule.needs_disks() { Disks::Faulty } else { Disks::Host },
        clocks: if schedule.needs_clocks() { Clocks::Separate } else { Clocks::Host },
        tcp_rto_max: test.tcp_rto_max,
    }
}
