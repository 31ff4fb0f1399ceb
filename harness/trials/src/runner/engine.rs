//! A real run, inside the lab: `tribunal engine` runs and judges the case in a directory.

use std::cell::OnceCell;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;
use std::{io, mem};

use clap::Args;
use contract::log_checker::{LogChecker, LogReport, RunFacts, Shortage};
use contract::{MessageTotals, World};
use histories::History;
use histories::checker::progress::Window;
use histories::journal::Journal;
use record::fault::FaultRecord;
use record::results::net::Net;
use record::results::stable_latency::StableLatencies;
use record::results::{Property, Results};
use record::store::RunFolder;
use record::store::files;
use record::text::duration::{milliseconds, nanos};
use record::{Message, NodeOutput};
use worlds::real::{Clocks, Disks, NetworkLog, RealConfig, RealWorld, machine_time};

use crate::generator::Generator;
use crate::interpreter::faults::FaultContext;
use crate::judge::analyzed_run::RunRecord;
use crate::runner::anomaly_watch::AnomalyWatch;
use crate::runner::artifacts::{NodeArtifacts, log_checker_of};
use crate::runner::interrupt;
use crate::runner::progress::ProgressLine;
use crate::runner::{execute, finish};
use crate::{AnalyzedRun, Case, Registry, RunOptions, Test};

/// The arguments of `tribunal engine`.
#[derive(Debug, Args)]
pub(crate) struct Engine {
    /// The directory of the run, with test.toml and schedule.toml
    folder: PathBuf,
    /// When the program was started, by the machine's monotonic clock
    #[arg(long)]
    started_ns: u64,
    #[command(flatten)]
    options: RunOptions,
}

/// A cluster whose processes have ended.
struct Closed<'a> {
    test: &'a Test,
    began_ns: u64,
    traces: NodeOutput,
    network: NetworkLog,
    shortages: Vec<Shortage>,
    totals: Option<MessageTotals>,
    faults: &'a [FaultRecord],
    /// The checker of the event logs, which also provides properties and warnings.
    log_checker: OnceCell<Box<dyn LogChecker>>,
}

impl Engine {
    /// Executes the run, judges it, and writes the results, also when the harness fails.
    ///
    /// # Errors
    /// When the directory has no case, or the results cannot be written.
    pub(crate) fn run(self, registry: &Registry) -> io::Result<u8> {
        let folder = RunFolder::open(&self.folder);
        let case = Case::load(&folder, registry)?;
        let (analyzed, network) = match self.attempt(&case, &folder) {
            Ok((analyzed, network)) => (analyzed, Some(network)),
            Err(error) => {
                // Without a journal, nothing happened. A defective one adds nothing to the error.
                let record = fs_err::read(folder.journal()).and_then(RunRecord::read).unwrap_or_default();
                (AnalyzedRun::failed(&case, &error, record), None)
            }
        };
        analyzed.write(&folder).map_err(|error| not_kept(&analyzed.results, &error))?;
        if self.options.pcap
            && let Some(network) = network
        {
            files::write_with(&folder.packets(), |out| network.write_pcap(out))?;
        }
        Ok(analyzed.results.exit_code())
    }

    fn attempt(&self, case: &Case, folder: &RunFolder) -> io::Result<(AnalyzedRun, NetworkLog)> {
        let test = &case.test;
        let interrupted = interrupt::flag()?;
        let journal = folder.create_journal()?;
        // Before the world's clock runs, because a program that draws operations may be slow to start.
        let mut load = test.operations();
        load.prepare(&interrupted);
        if interrupted.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::Interrupted.into());
        }
        let mut world = RealWorld::open(&*test.system, &config(case, folder))?;
        let setup = since(Duration::from_nanos(self.started_ns));
        let began_ns = nanos(machine_time().saturating_sub(world.now()));
        let recorder = &mut Journal::create(journal, &test.header(began_ns))?;
        let mut progress = ProgressLine::new(self.options.progress, test.time_limit);
        let anomalies = AnomalyWatch::start(test, folder, began_ns)?;
        let observations =
            execute(case, &mut load, FaultContext { world: &mut world, recorder }, &mut progress, anomalies)?;

        let case = &match &observations.drawn {
            Some(schedule) => {
                files::write(&folder.schedule(), schedule.to_string())?;
                Case { test: test.clone(), schedule: schedule.clone() }
            }
            None => case.clone(),
        };
        test.system.flush_logs(&test.roster(), folder.path())?;
        let totals = test.system.message_totals(&test.roster(), folder.path());
        let shortages = world.shortages();
        drop(load);
        let ended = machine_time();
        let network = world.close();
        let teardown = since(ended);
        let record = RunRecord::read(fs_err::read(folder.journal())?)?;
        let traces = NodeOutput::read(folder.path())?;
        let mut closed = Closed {
            test,
            began_ns,
            traces,
            network,
            shortages,
            totals,
            faults: &observations.faults,
            log_checker: OnceCell::new(),
        };
        let mut analyzed = finish(case, observations.clone(), record, &mut closed, &interrupted);
        let durations = &mut analyzed.results.durations_ms;
        (durations.setup, durations.teardown) = (setup, teardown);
        Ok((analyzed, closed.network))
    }
}

/// The milliseconds since the machine's clock showed `then`.
fn since(then: Duration) -> f64 {
    milliseconds(machine_time().saturating_sub(then))
}

fn config(Case { test, schedule }: &Case, folder: &RunFolder) -> RealConfig {
    RealConfig {
        setting: test.setting(),
        seed: test.seed,
        folder: folder.path().to_owned(),
        disks: if schedule.needs_disks() { Disks::ThatFail } else { Disks::OfTheMachine },
        clocks: if schedule.needs_clocks() { Clocks::Separate } else { Clocks::OfTheMachine },
        tcp_rto_max: test.tcp_rto_max,
    }
}

/// The verdict, which would be lost otherwise, and why the run could not be kept.
fn not_kept(results: &Results, error: &io::Error) -> io::Error {
    let verdict = results.verdict.name().to_uppercase();
    let reason = results.reason.as_ref().map_or_else(String::new, |reason| format!(": {reason}"));
    io::Error::other(format!("{verdict} with seed {}{reason}; the run was not kept: {error}", results.seed))
}

impl NodeArtifacts for Closed<'_> {
    fn examine(&self, history: &History, quiet: Option<Window>) -> Option<LogReport> {
        let mut log_checker = log_checker_of(self.test, &self.traces, &self.shortages, self.faults)?;
        let began_ns = self.began_ns;
        let clients = self.test.setting().clients.lifetime();
        let log_report = log_checker.examine(&RunFacts { history, began_ns, clients, quiet, traffic: None });
        self.log_checker.get_or_init(|| log_checker);
        Some(log_report)
    }

    fn add_measurements(&self, history: &History, results: &mut Results) {
        if let Some(log_checker) = self.log_checker.get() {
            results.notes.extend(log_checker.warnings());
            results.properties = log_checker.properties();
            results.not_exercised.extend(results.properties.iter().filter_map(Property::gap));
        }
        if let Some(totals) = &self.totals {
            results.notes.extend_from_slice(&totals.warnings);
            results.net = Some(Net::new(totals.servers, totals.clients, results.ops.invoked));
            results.stable_latencies = StableLatencies::of(history);
        }
    }

    fn traces(&mut self) -> Option<NodeOutput> {
        Some(mem::take(&mut self.traces))
    }

    fn messages(&self, times: &[RangeInclusive<i64>]) -> Vec<Message> {
        self.network.messages(&*self.test.system, times)
    }
}
