//! Chooses the executor of a case.

use std::io;

use clap::Args;
use engine::config::test::Execution;
use engine::{Case, Executor, StoredRun};
use processes::runner::Runner;
use record::store::Store;
use report::progress_bar::ProgressMode;

use crate::runner::in_process::InProcess;

/// What a real run shows and keeps beside its record.
#[derive(Debug, Clone, Copy, Args)]
pub struct RunOptions {
    /// How progress is shown
    #[arg(long, value_enum, default_value = "auto", help_heading = "Output")]
    pub progress: ProgressMode,
    /// Write all packets to packets.pcapng, for Wireshark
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
    executor(case.test.execution(), options)?.run(case, store)
}

/// Checks whether this machine can run the `cases`.
///
/// # Errors
/// When it lacks something: the message says what needs it, and how to enable it.
pub fn check(cases: &[Case], options: RunOptions) -> io::Result<()> {
    for execution in [Execution::Traced, Execution::Lab, Execution::InProcess] {
        let cases: Vec<&Case> = cases.iter().filter(|case| case.test.execution() == execution).collect();
        if !cases.is_empty() {
            executor(execution, options)?.check(&cases)?;
        }
    }
    Ok(())
}

/// The executor of cases whose nodes are executed in this way.
///
/// # Errors
/// When there is none for this operating system or CPU.
pub fn executor(execution: Execution, options: RunOptions) -> io::Result<Box<dyn Executor>> {
    Ok(runner(execution, options)?)
}

/// The same with all that it can do.
#[cfg_attr(not(target_os = "linux"), expect(unused_variables, reason = "the options are for processes"))]
pub(crate) fn runner(execution: Execution, options: RunOptions) -> io::Result<Box<dyn Runner>> {
    match execution {
        Execution::InProcess => Ok(Box::new(InProcess::default())),
        #[cfg(target_os = "linux")]
        Execution::Lab => Ok(Box::new(super::real::Lab { options })),
        #[cfg(not(target_os = "linux"))]
        Execution::Lab => Err(processes::host::Unsupported::NotLinux("--world real").into()),
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        Execution::Traced => Ok(Box::new(super::traced::runner(options))),
        #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
        Execution::Traced => Err(processes::host::Unsupported::TRACING.into()),
    }
}
