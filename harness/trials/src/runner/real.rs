//! A real run, seen from outside: the program starts itself inside the lab, as the engine, and waits for the results.

use std::ffi::OsString;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;
use engine::judge::analyzed_run::RunRecord;
use engine::{AnalyzedRun, Case, Executor, StoredRun};
use nemesis::lab::{self, EngineCommand, LabError};
use nemesis_policy::FaultFamily;
use processes::hiding;
use processes::host::machine_time;
use processes::judge::limit_disk_use;
use processes::runner::Runner;
use record::results::{Results, VerdictKind};
use record::store::running::Running;
use record::store::tidy::drop_data;
use record::store::{RunDirectory, Store, layout};
use record::text::quoting::shell;

use crate::RunOptions;

/// The exit codes of an engine that SIGHUP, SIGINT or SIGTERM ended before it could handle signals.
const ENDED_BY_SIGNAL: [u8; 3] = [129, 130, 143];

/// The executor of real runs.
#[derive(Debug)]
pub(crate) struct Lab {
    pub(crate) options: RunOptions,
}

impl Executor for Lab {
    fn check(&self, cases: &[&Case]) -> io::Result<()> {
        let needs = |is_needed: bool, by: &str, probe: fn() -> Result<(), _>| {
            if is_needed {
                probe().map_err(|missing| io::Error::other(format!("{by}{missing}")))
            } else {
                Ok(())
            }
        };
        needs(true, "", lab::check)?;
        if cases.iter().any(|case| case.test.system.is_external()) {
            lab::check_landlock()
                .or_else(|none| lab::check_namespaces().map_err(|_| io::Error::other(none)))?;
        }
        needs(
            cases.iter().any(|case| case.schedule.needs_disks()),
            "nemesis power and disk: ",
            lab::check_disks,
        )?;
        needs(cases.iter().any(|case| case.schedule.needs_clocks()), "nemesis clock: ", lab::check_clocks)?;
        needs(self.options.pcap, "--pcap: ", lab::check_namespaces)?;
        needs(
            cases.iter().any(|case| case.test.tcp_rto_max.is_some()),
            "--tcp-rto-max: ",
            lab::check_tcp_waits,
        )
    }

    fn run(&self, case: &Case, store: &Store) -> io::Result<StoredRun> {
        let started = machine_time();
        case.test.system.check_installed().map_err(io::Error::other)?;
        let directory = case.create_in(store)?;
        let running = Running::mark(&directory)?;
        let results = run_in(case, &directory, started, self.options)?;
        drop(running);
        if case.test.system.is_external() {
            // Databases leave a hundred megabytes a run, and after a valid one nobody looks at them.
            if results.verdict == VerdictKind::Valid {
                drop_data(&directory);
            }
            limit_disk_use(store, &directory);
        }
        Ok(StoredRun { folder: directory, results })
    }

    fn run_in(&self, case: &Case, directory: &RunDirectory) -> io::Result<Results> {
        run_in(case, directory, machine_time(), self.options)
    }
}

impl Runner for Lab {
    fn missing_families(&self) -> Vec<(&'static [FaultFamily], String)> {
        let disks = lab::check_disks()
            .err()
            .map(|why| (&[FaultFamily::Power, FaultFamily::Disk][..], why.to_string()));
        let clocks = lab::check_clocks().err().map(|why| (&[FaultFamily::Clock][..], why.to_string()));
        disks.into_iter().chain(clocks).collect()
    }
}

/// Runs `case`, which is in `directory` already. Its setup `started` at this time of the machine's clock.
fn run_in(
    case: &Case,
    directory: &RunDirectory,
    started: Duration,
    options: RunOptions,
) -> io::Result<Results> {
    // The processes of the lab have working directories of their own.
    let engine = command(fs_err::canonicalize(directory.path())?, started, options);
    let results = results(case, directory, lab::confine(&engine));
    // The verdict counts, also if the list cannot be written. The run is then treated like one of an earlier version.
    drop(layout::list(directory.path()));
    results
}

/// Collects the results of an engine that `ended` with an exit code, or could not be started.
fn results(case: &Case, directory: &RunDirectory, ended: Result<u8, LabError>) -> io::Result<Results> {
    if directory.unfiltered_mark().exists() {
        // The engine was killed, perhaps for lack of memory.
        hiding::finish(case, directory)?;
    }
    if directory.results().is_file() {
        return Results::read(&directory.results());
    }
    if lab::termination_requested() || ended.as_ref().is_ok_and(|code| ENDED_BY_SIGNAL.contains(code)) {
        let analyzed = AnalyzedRun::failed(case, &io::ErrorKind::Interrupted.into(), RunRecord::default());
        return analyzed.write(directory).map(|()| analyzed.results);
    }
    let code = ended.map_err(io::Error::other)?;
    let journal = shell(directory.journal());
    Err(io::Error::other(format!(
        "the run ended with exit code {code} and left no results; to judge what was recorded: tribunal check {journal}"
    )))
}

fn command(directory: PathBuf, started: Duration, options: RunOptions) -> EngineCommand {
    let mode = options.progress.to_possible_value().expect("no mode is hidden");
    let started_ns = started.as_nanos().to_string();
    let mut args = vec!["engine".into(), directory.into()];
    args.extend(["--started-ns", &started_ns, "--progress", mode.get_name()].map(OsString::from));
    args.extend(options.pcap.then(|| "--pcap".into()));
    EngineCommand { args, env: Vec::new() }
}
