//! `tribunal explain`: finds the moment at which the failure of a simulated run became inevitable.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use record::text::quantity::Count;
use trials::Registry;

use crate::cli::duration;

const JOBS_MAX: u64 = 64;

/// Which run to explain, and for how long.
#[derive(Debug, Args)]
#[command(after_help = "Example: tribunal explain latest")]
pub struct ExplainArgs {
    /// Directory of a run of simulated processes, its name in the store, or latest
    run: String,
    /// Kind of anomaly to explain, such as alarm [default: the first one of the report, as clients saw it]
    #[arg(long, value_name = "KIND")]
    anomaly: Option<String>,
    /// Number of futures at a time [default: one for each CPU]
    #[arg(short, long)]
    jobs: Option<Count<JOBS_MAX>>,
    /// How long futures are tried
    #[arg(long, value_parser = duration::parse, default_value = "10m")]
    budget: Duration,
    /// Directory in which runs are kept
    #[arg(long, default_value = "store")]
    store: PathBuf,
}

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
impl ExplainArgs {
    /// # Errors
    /// Always, because this platform cannot simulate processes.
    pub fn execute(self, _: &Registry) -> Result<u8, crate::cli::CliError> {
        Err(std::io::Error::from(worlds::host::Unsupported::TRACING).into())
    }
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod traced;
