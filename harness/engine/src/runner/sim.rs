//! A simulated run, in memory.

use std::collections::BTreeMap;
use std::io;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use contract::log_checker::LogReport;
use contract::{Recording, SimConfig, Simulation};
use histories::checker::progress::Window;
use histories::journal::Journal;
use histories::{History, Recorder};
use record::results::Results;
use record::store::{RunDirectory, Store, layout};
use record::{Message, NodeOutput};
use replication::NodeId;

use crate::config::case::Case;
use crate::interpreter::faults::FaultContext;
use crate::judge::analyzed_run::{AnalyzedRun, RunRecord};
use crate::runner::artifacts::NodeArtifacts;
use crate::runner::progress::{NoProgress, Progress};
use crate::runner::size_limit::SizeLimited;
use crate::runner::{execute, finish};
use crate::{Executor, StoredRun};

/// A simulated run. The same case always gives the same bytes.
#[derive(Debug)]
pub struct SimRun {
    pub judgement: AnalyzedRun,
    /// The event log of each node; empty unless they were recorded.
    pub events: BTreeMap<NodeId, Vec<u8>>,
}

/// How to execute a simulated run.
#[derive(Debug, Clone)]
pub struct SimRunOptions {
    pub recording: Recording,
    /// Ends the run when set.
    pub interrupted: Arc<AtomicBool>,
}

/// The executor of systems whose nodes are values in this process.
#[derive(Debug, Clone, Default)]
pub struct Simulator {
    /// Ends the run when set.
    pub interrupted: Arc<AtomicBool>,
}

impl Executor for Simulator {
    fn check(&self, _: &[&Case]) -> io::Result<()> {
        Ok(())
    }

    fn run(&self, case: &Case, store: &Store) -> io::Result<StoredRun> {
        let run = self.simulate(case, Recording::Events);
        Ok(StoredRun { folder: run.keep(store)?, results: run.judgement.results })
    }

    fn run_in(&self, case: &Case, directory: &RunDirectory) -> io::Result<Results> {
        let run = self.simulate(case, Recording::Events);
        run.write(directory)?;
        layout::list(directory.path())?;
        Ok(run.judgement.results)
    }

    fn attempt(&self, case: &Case, _: &Store) -> io::Result<Results> {
        Ok(self.simulate(case, Recording::Nothing).judgement.results)
    }
}

impl Simulator {
    fn simulate(&self, case: &Case, recording: Recording) -> SimRun {
        let options = SimRunOptions { recording, interrupted: Arc::clone(&self.interrupted) };
        SimRun::run(case, &options, &mut NoProgress)
    }
}

impl SimRun {
    /// Runs `case` and judges it. A failure of the harness also gives a result.
    pub fn run(case: &Case, options: &SimRunOptions, progress: &mut dyn Progress) -> Self {
        let mut record = RunRecord::default();
        Self::attempt(case, options, progress, &mut record).unwrap_or_else(|error| Self {
            judgement: AnalyzedRun::failed(case, &error, record),
            events: BTreeMap::new(),
        })
    }

    /// After an error, `record` has what happened until then.
    fn attempt(
        case: &Case,
        options: &SimRunOptions,
        progress: &mut dyn Progress,
        record: &mut RunRecord,
    ) -> io::Result<Self> {
        let test = &case.test;
        let SimRunOptions { recording, interrupted } = options.clone();
        let config = SimConfig {
            seed: test.seed,
            conditions: test.conditions.unwrap_or_default(),
            recording,
            interrupted,
        };
        let system = test.system.as_simulated();
        let system =
            system.ok_or_else(|| io::Error::other(format!("{} cannot be simulated", test.system)))?;
        let mut world = system.simulate(&test.cluster_config(), config)?;
        let header = test.header(world.began_ns());
        let mut run = |recorder: &mut dyn Recorder| {
            let context = FaultContext { world: &mut *world, recorder: &mut SizeLimited::new(recorder) };
            execute(case, &mut test.operations(), context, progress, None).map_err(io::Error::from)
        };
        // A journal is written only if the run may be kept, because writing and reading it takes longer than judging.
        let observations = if recording == Recording::Events {
            let mut text = Vec::new();
            let observations = run(&mut Journal::create(&mut text, &header)?);
            *record = RunRecord::read(text)?;
            observations?
        } else {
            let mut history = History::builder();
            let observations = run(&mut &mut history);
            (record.began_ns, record.history) = (header.began_ns, history.finish());
            observations?
        };
        if observations.interrupted {
            return Err(io::ErrorKind::Interrupted.into());
        }
        let events = world.event_logs()?;
        let logs = events.iter().map(|(node, log)| (node.to_string(), log.clone())).collect();
        let traces = (recording == Recording::Events).then(|| NodeOutput { logs, ..NodeOutput::default() });
        let mut ended = Ended { world, traces };
        let analyzed = finish(case, observations, std::mem::take(record), &mut ended, &options.interrupted);
        Ok(Self { judgement: analyzed, events })
    }

    /// Writes the run to a new directory in `store`.
    pub fn keep(&self, store: &Store) -> io::Result<RunDirectory> {
        let directory = self.judgement.case.create_in(store)?;
        self.write(&directory)?;
        layout::list(directory.path())?;
        Ok(directory)
    }

    /// Writes the record, the results and the event logs to `directory`, which has the case already.
    pub fn write(&self, directory: &RunDirectory) -> io::Result<()> {
        fs_err::write(directory.journal(), &self.judgement.record.journal)?;
        for (node, events) in &self.events {
            fs_err::create_dir_all(directory.node(*node))?;
            fs_err::write(directory.events(*node), events)?;
        }
        self.judgement.write(directory)
    }

    /// The first file of `directory` that differs from what this run would write.
    pub fn first_difference(&self, directory: &RunDirectory) -> io::Result<Option<PathBuf>> {
        let results = self.judgement.results.json()?.into_bytes();
        let events = self.events.iter().map(|(node, events)| (directory.events(*node), events));
        let journal = (directory.journal(), &self.judgement.record.journal);
        let mut files = [journal, (directory.results(), &results)].into_iter().chain(events);
        // A missing file differs, too.
        let differs = files.find(|(path, expected)| std::fs::read(path).ok().as_ref() != Some(*expected));
        Ok(differs.map(|(path, _)| path))
    }
}

impl SimRunOptions {
    /// Records what `recording` says. Nothing interrupts the run.
    pub fn recording(recording: Recording) -> Self {
        Self { recording, interrupted: Arc::default() }
    }
}

/// A simulation that has ended.
struct Ended {
    world: Box<dyn Simulation>,
    traces: Option<NodeOutput>,
}

impl NodeArtifacts for Ended {
    fn check_logs(&self, history: &History, quiet: Option<Window>) -> Option<LogReport> {
        Some(self.world.check_logs(history, quiet))
    }

    fn traces(&mut self) -> Option<NodeOutput> {
        self.traces.take()
    }

    fn messages(&self, times: &[RangeInclusive<i64>]) -> Vec<Message> {
        let helps = |message: &Message| times.iter().any(|time| time.contains(&message.t));
        self.world.messages().into_iter().filter(helps).collect()
    }
}
