//! Judges a run whose nodes were processes, real or simulated, from the files that they have left in its directory.

mod before_recovery;
mod obstacles;
mod outside_volumes;

use std::cell::OnceCell;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::{io, mem};

use contract::MessageTotals;
use contract::log_checker::{LogChecker, LogReport, RunFacts, Shortage};
use contract::observations::Observations;
use engine::judge::analyzed_run::{AnalyzedRun, RunRecord};
use engine::runner::artifacts::{NodeArtifacts, log_checker_of};
use engine::runner::finish;
use engine::workload::custom::Rules;
use engine::{Case, Test};
use histories::History;
use histories::checker::progress::Window;
use record::NodeOutput;
use record::fault::FaultRecord;
use record::results::net::Net;
use record::results::stable_latency::StableLatencies;
use record::results::{Property, Results, VerdictKind};
use record::services::ServiceSummary;
use record::store::tidy::{DATA_BYTES_MAX, Extent, tidy};
use record::store::{RunDirectory, Store, files};
use replication::NodeId;

pub use self::obstacles::obstacles;
use self::outside_volumes::OutsideVolumes;
use crate::cluster::DiskState;
use crate::hiding;

/// What a world knows beside the files, after its processes have ended.
pub struct Ended<'a> {
    pub began_ns: u64,
    pub shortages: Vec<Shortage>,
    pub disk_states: Vec<DiskState>,
    pub totals: Option<MessageTotals>,
    /// Where the writable layer of a node's image is, if the node has an image.
    pub layer_of: &'a dyn Fn(NodeId) -> PathBuf,
}

struct Artifacts<'a> {
    test: &'a Test,
    ended: Ended<'a>,
    traces: NodeOutput,
    faults: &'a [FaultRecord],
    outside_volumes: OutsideVolumes,
    /// The checker of the event logs, which also provides properties and warnings.
    log_checker: OnceCell<Box<dyn LogChecker>>,
}

/// Judges the run in `directory`. If its faults were drawn during the run, they replace its schedule.
pub fn judge(
    case: &Case,
    directory: &RunDirectory,
    observations: &Observations,
    ended: Ended<'_>,
    interrupted: &Arc<AtomicBool>,
) -> io::Result<AnalyzedRun> {
    let unreached = nodes_without_disk(case);
    let case = with_drawn_faults(case, directory, observations)?;
    let services = case.test.service_summaries(observations);
    if !services.is_empty() {
        ServiceSummary::write_all(&services, directory)?;
    }
    let record = RunRecord::read(fs_err::read(directory.journal())?)?;
    let traces = NodeOutput::read(directory.path())?;
    let outside_volumes = OutsideVolumes::of(&case.test, &observations.faults, &ended);
    let mut artifacts = Artifacts {
        test: &case.test,
        ended,
        traces,
        faults: &observations.faults,
        outside_volumes,
        log_checker: OnceCell::new(),
    };
    let mut analyzed = finish(&case, observations.clone(), record, &mut artifacts, interrupted);
    analyzed.results.notes.extend(unreached);
    analyzed.results.notes.append(&mut artifacts.outside_volumes.warnings);
    before_recovery::keep(&mut analyzed, &artifacts.ended.disk_states, directory);
    Ok(analyzed)
}

/// A warning if the faults of `case` need disks, and some nodes have no file on theirs.
fn nodes_without_disk(case: &Case) -> Option<String> {
    let system = case.test.system.as_processes()?;
    let roster = case.test.roster();
    let mut nodes = roster.all_nodes();
    nodes.retain(|node| !roster.layout.excluded.contains(node) && !system.uses_disk(*node));
    let names = Vec::from_iter(nodes.iter().map(ToString::to_string)).join(", ");
    (case.schedule.needs_disks() && !nodes.is_empty())
        .then(|| format!("power losses and disk faults reach only volumes and mounted files, and there is no volume on {names}"))
}

/// The run in `directory`, which `error` has ended after these `observations`.
pub fn failed(
    case: &Case,
    directory: &RunDirectory,
    error: &io::Error,
    observations: &Observations,
) -> AnalyzedRun {
    // Without a journal, nothing happened. A defective one adds nothing to the error, nor does a schedule that cannot be written.
    let record = fs_err::read(directory.journal()).and_then(RunRecord::read).unwrap_or_default();
    let case = with_drawn_faults(case, directory, observations).unwrap_or_else(|_| case.clone());
    AnalyzedRun::aborted(&case, error, record, observations)
}

/// The `judged` run, if it had shown a failure before `error` ended it. Otherwise the same as [`failed`].
pub fn abandoned(
    case: &Case,
    directory: &RunDirectory,
    error: &io::Error,
    observations: &Observations,
    judged: io::Result<AnalyzedRun>,
) -> AnalyzedRun {
    match judged {
        Ok(mut analyzed) if analyzed.results.verdict == VerdictKind::Invalid => {
            analyzed.results.notes.push(format!("the run has ended early: {error}"));
            analyzed
        }
        Ok(_) | Err(_) => failed(case, directory, error, observations),
    }
}

/// Replaces the schedule of `case`, also in its `directory`, if the faults were drawn during the run.
fn with_drawn_faults(case: &Case, directory: &RunDirectory, observations: &Observations) -> io::Result<Case> {
    let Some(schedule) = &observations.drawn else { return Ok(case.clone()) };
    // The nemesis cannot be told to stall a thread, except by a branch.
    let stalls = observations.faults.iter().filter(|fault| fault.is_thread_stall());
    let comment = |stall: &FaultRecord| {
        format!("# Also, {}. The branch in simulation.json repeats that.\n", stall.sentence())
    };
    let drawn = Case { schedule: schedule.clone(), ..case.clone() };
    files::write(&directory.schedule(), stalls.map(comment).collect::<String>() + &drawn.schedule_file())?;
    Ok(drawn)
}

/// Writes the results, and hides the secrets in them and in the whole run. An error has the verdict, which would be lost otherwise.
pub fn write(analyzed: &mut AnalyzedRun, directory: &RunDirectory) -> io::Result<()> {
    write_without_secrets(analyzed, directory).map_err(|error| {
        let results = &analyzed.results;
        let verdict = results.verdict.name().to_uppercase();
        let reason = results.reason.as_ref().map_or_else(String::new, |reason| format!(": {reason}"));
        io::Error::other(format!(
            "{verdict} with seed {}{reason}; the run was not kept: {error}",
            results.seed
        ))
    })
}

fn write_without_secrets(analyzed: &mut AnalyzedRun, directory: &RunDirectory) -> io::Result<()> {
    let system = analyzed.case.test.system.clone();
    if let Some(system) = system.as_processes().filter(|system| system.is_external()) {
        let nodes = analyzed.case.test.roster().all_nodes();
        obstacles::add_to(&mut analyzed.results, system, directory, &nodes);
    }
    let written = analyzed.write(directory);
    let has_changed = hiding::finish(&analyzed.case, directory)?;
    written?;
    if has_changed {
        analyzed.results = Results::read(&directory.results())?;
    }
    Ok(())
}

/// Shares the files of the run in `directory` with earlier runs, and removes the data of old ones.
pub fn limit_disk_use(store: &Store, directory: &RunDirectory) {
    // The verdict counts, also if the store cannot be tidied.
    drop(record::store::dedup::share(directory));
    drop(tidy(store.root(), DATA_BYTES_MAX, Extent::Data));
}

impl NodeArtifacts for Artifacts<'_> {
    fn check_logs(&self, history: &History, quiet: Option<Window>) -> Option<LogReport> {
        let mut log_checker = log_checker_of(self.test, &self.traces, &self.ended.shortages, self.faults)?;
        let began_ns = self.ended.began_ns;
        let clients = self.test.cluster_config().clients.lifetime();
        let log_report =
            log_checker.check_logs(&RunFacts { history, began_ns, clients, quiet, traffic: None });
        self.log_checker.get_or_init(|| log_checker);
        Some(log_report)
    }

    fn unread_evidence(&self) -> Vec<String> {
        let of_logs =
            self.log_checker.get().map(|log_checker| log_checker.unread_evidence()).unwrap_or_default();
        [of_logs, self.outside_volumes.data.clone()].concat()
    }

    fn properties(&self) -> Vec<Property> {
        self.log_checker.get().map(|log_checker| log_checker.properties()).unwrap_or_default()
    }

    fn add_measurements(&self, history: &History, results: &mut Results) {
        if let Some(log_checker) = self.log_checker.get() {
            results.notes.extend(log_checker.warnings());
            results.details.extend(log_checker.anomaly_details());
        }
        if let Some(totals) = &self.ended.totals {
            results.notes.extend_from_slice(&totals.warnings);
            results.notes.extend(self.test.own.clone().and_then(|custom| Rules(custom).leniency(history)));
            results.net = Some(Net::new(totals.servers, totals.clients, results.ops.invoked));
            results.stable_latencies = StableLatencies::of(history);
        }
    }

    fn traces(&mut self) -> Option<NodeOutput> {
        Some(mem::take(&mut self.traces))
    }
}
