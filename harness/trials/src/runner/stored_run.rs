//! Runs a case in its world, and keeps the run.

use std::io;

use clap::Args;
use contract::Recording;
use record::results::Results;
use record::store::{RunFolder, Store};
use report::progress_bar::ProgressMode;

use crate::Case;
use crate::config::test::Execution;
use crate::runner::progress::NoProgress;
use crate::runner::real;
use crate::runner::sim::{SimRun, SimRunOptions};
use crate::runner::traced;

/// A run in a store.
#[derive(Debug)]
pub struct StoredRun {
    pub folder: RunFolder,
    pub results: Results,
}

/// What a real run shows and keeps beside its record.
#[derive(Debug, Clone, Copy, Args)]
pub struct RunOptions {
    /// How progress is shown
    #[arg(long, value_enum, default_value = "auto", help_heading = "Output")]
    pub progress: ProgressMode,
    /// Write all packets of a real run to packets.pcapng, for Wireshark
    #[arg(long, help_heading = "Output")]
    pub pcap: bool,
}

impl RunOptions {
    /// For runs of which only the results matter.
    pub const SILENT: Self = Self { progress: ProgressMode::None, pcap: false };
}

/// Runs `case` in its world, judges it, and writes the run to a new directory in `store`.
///
/// A real run needs a process that has one thread, and whose `main` begins with [`entry_with`](crate::entry_with).
///
/// # Errors
/// When the run cannot be written, or the lab cannot be set up. Any other failure of the harness is in the results.
pub fn run(case: &Case, store: &Store, options: RunOptions) -> io::Result<StoredRun> {
    match case.test.execution() {
        Execution::Lab => real::run(case, store, options),
        Execution::Traced => traced::run(case, store, options, &traced::Replay::default()),
        Execution::InProcess => {
            let run = SimRun::run(case, &SimRunOptions::recording(Recording::Events), &mut NoProgress);
            Ok(StoredRun { folder: run.keep(store)?, results: run.judgement.results })
        }
    }
}
