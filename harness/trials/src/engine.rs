//! A real run, inside the lab: `tribunal engine` runs and judges the case in a folder.

use std::cell::OnceCell;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;
use std::{io, mem};

use clap::Args;
use contract::examination::{Examination, Examiner, RunFacts, Shortage};
use contract::{MessageTotals, World};
use histories::History;
use histories::checker::progress::Window;
use histories::journal::Journal;
use record::duration::{milliseconds, nanos};
use record::fault::FaultRecord;
use record::net::Net;
use record::results::{Property, Results};
use record::stable_latency::StableLatencies;
use record::store::RunFolder;
use record::{Message, Traces, files};
use worlds::real::{Clocks, Disks, NetworkLog, RealConfig, RealWorld, machine_time};

use crate::anomaly_watch::AnomalyWatch;
use crate::course::{conclude, play};
use crate::faults::Stage;
use crate::generator::Generator;
use crate::judgement::Record;
use crate::progress::ProgressLine;
use crate::remains::{Remains, examiner_of};
use crate::{Case, Judgement, Registry, RunOptions, Test, generator, interrupt};

/// The arguments of `tribunal engine`.
#[derive(Debug, Args)]
pub(crate) struct Engine {
    /// The folder of the run, with test.toml and schedule.toml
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
    traces: Traces,
    network: NetworkLog,
    shortages: Vec<Shortage>,
    totals: Option<MessageTotals>,
    faults: &'a [FaultRecord],
    /// The examiner of the event logs, which has more to say than its anomalies.
    examiner: OnceCell<Box<dyn Examiner>>,
}

impl Engine {
    /// Runs the trial, judges it, and writes the results, also when the harness fails.
    ///
    /// # Errors
    /// When the folder has no case, or the results cannot be written.
    pub(crate) fn run(self, registry: &Registry) -> io::Result<u8> {
        let folder = RunFolder::open(&self.folder);
        let case = Case::load(&folder, registry)?;
        let (judgement, network) = match self.attempt(&case, &folder) {
            Ok((judgement, network)) => (judgement, Some(network)),
            Err(error) => {
                // Without a journal, nothing happened. A defective one adds nothing to the error.
                let record = fs_err::read(folder.journal()).and_then(Record::read).unwrap_or_default();
                (Judgement::failed(&case, &error, record), None)
            }
        };
        judgement.write(&folder).map_err(|error| not_kept(&judgement.results, &error))?;
        if let Some(network) = network.filter(|_| self.options.pcap) {
            files::write_with(&folder.packets(), |out| network.write_pcap(out))?;
        }
        Ok(judgement.results.exit_code())
    }

    fn attempt(&self, case: &Case, folder: &RunFolder) -> io::Result<(Judgement, NetworkLog)> {
        let (test, interrupted, journal) = (&case.test, interrupt::flag()?, folder.create_journal()?);
        // Before the world's clock runs, because a program that draws operations may be slow to start.
        let mut load = generator::of(test);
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
        let testimony =
            play(case, &mut load, Stage { world: &mut world, recorder }, &mut progress, anomalies)?;

        let case = &match &testimony.drawn {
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
        let (network, teardown) = (world.close(), since(ended));
        let record = Record::read(fs_err::read(folder.journal())?)?;
        let traces = Traces::read(folder.path())?;
        let mut closed = Closed {
            test,
            began_ns,
            traces,
            network,
            shortages,
            totals,
            faults: &testimony.faults,
            examiner: OnceCell::new(),
        };
        let mut judgement = conclude(case, testimony.clone(), record, &mut closed, &interrupted);
        let durations = &mut judgement.results.durations_ms;
        (durations.setup, durations.teardown) = (setup, teardown);
        Ok((judgement, closed.network))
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

impl Remains for Closed<'_> {
    fn examine(&self, history: &History, quiet: Option<Window>) -> Option<Examination> {
        let mut examiner = examiner_of(self.test, &self.traces, &self.shortages, self.faults)?;
        let (began_ns, clients) = (self.began_ns, self.test.setting().clients.lifetime());
        let examination = examiner.examine(&RunFacts { history, began_ns, clients, quiet, traffic: None });
        self.examiner.get_or_init(|| examiner);
        Some(examination)
    }

    fn add_measurements(&self, history: &History, results: &mut Results) {
        if let Some(examiner) = self.examiner.get() {
            results.notes.extend(examiner.warnings());
            results.properties = examiner.properties();
            results.not_exercised.extend(results.properties.iter().filter_map(Property::gap));
        }
        if let Some(totals) = &self.totals {
            results.notes.extend_from_slice(&totals.warnings);
            results.net = Some(Net::new(totals.servers, totals.clients, results.ops.invoked));
            results.stable_latencies = StableLatencies::of(history);
        }
    }

    fn traces(&mut self) -> Option<Traces> {
        Some(mem::take(&mut self.traces))
    }

    fn messages(&self, times: &[RangeInclusive<i64>]) -> Vec<Message> {
        self.network.messages(&*self.test.system, times)
    }
}
