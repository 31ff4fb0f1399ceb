//! Runs the setup and the workload once, and records the workload.

use std::io;
use std::path::Path;
use std::time::{Duration, SystemTime};

use disks::{RECORDED_BYTES_MAX, RECORDED_CALLS_MAX, Recording, Volume};
use record::store::files;
use record::text::quoting::path;
use rustix::time::{ClockId, clock_gettime};

use crate::Settings;
use crate::baseline::TIMEOUT_MIN;
use crate::error::Abort;
use crate::sandbox::{Execution, Exit, Job, Sandbox};
use crate::settings::DATA;

/// The capacity of the disk, which is in memory.
const DISK_BYTES: u64 = 4 << 30;

/// What the workload did.
#[derive(Debug)]
pub(crate) struct Recorded {
    /// The disk before it began.
    pub(crate) before: Volume,
    /// How the check ended on that disk while nothing of the workload existed anywhere. `None` if its output is not judged.
    pub(crate) early_check: Option<Execution>,
    /// The disk after it ended, with nothing lost.
    pub(crate) after: Volume,
    pub(crate) stdout: Vec<u8>,
    /// Whether it printed several lines with one call.
    pub(crate) has_joined_lines: bool,
    /// By the coarse clock that stamps files.
    pub(crate) began: SystemTime,
    pub(crate) took: Duration,
}

/// Prepares the directory and records the workload. Their output goes to files in `directory`.
pub(crate) fn record(
    sandbox: &mut Sandbox<'_>,
    settings: &Settings,
    directory: &Path,
) -> Result<(Recorded, Recording), Abort> {
    let mut before = Volume::import(settings.initial.as_deref(), DISK_BYTES).map_err(|error| {
        let initial = settings.initial.as_deref().map(path).unwrap_or_default();
        Abort::Broken(format!("cannot copy {initial} to a disk of {} GiB: {error}", DISK_BYTES >> 30))
    })?;
    let job =
        |command| Job { command, acknowledged: &[], timeout: settings.workload_timeout, is_recorded: false };
    if let Some(setup) = &settings.setup {
        let execution = sandbox.run(job(setup), before)?;
        expect_success("setup", &execution, directory)?;
        before = after_clean_shutdown(&execution.volume);
    }
    // All states share the hashes of what they do not change.
    let _ = before.content_hash();
    let timeout = settings.check_timeout.unwrap_or(TIMEOUT_MIN);
    let early_check = if settings.ignores_output_of_check() {
        None
    } else {
        Some(sandbox.run_isolated(Job { timeout, ..job(&settings.check) }, before.clone())?)
    };
    let began = SystemTime::UNIX_EPOCH
        + Duration::try_from(clock_gettime(ClockId::RealtimeCoarse)).unwrap_or_default();
    let execution = sandbox.run(Job { is_recorded: true, ..job(&settings.workload) }, before.clone())?;
    expect_success("workload", &execution, directory)?;
    let recording = execution.recording.expect("the job is recorded");
    if recording.is_truncated {
        return Err(Abort::Broken(format!(
            "the workload made more than {RECORDED_CALLS_MAX} file operations or wrote more than {} GiB; make it shorter",
            RECORDED_BYTES_MAX >> 30
        )));
    }
    if recording.calls.iter().all(|call| call.kind.is_sync()) {
        return Err(Abort::Vacuous(format!("the workload changed nothing in {DATA}")));
    }
    let after = after_clean_shutdown(&execution.volume);
    let Execution { stdout, has_joined_lines, took, .. } = execution;
    Ok((Recorded { before, early_check, after, stdout, has_joined_lines, began, took }, recording))
}

fn expect_success(name: &str, execution: &Execution, directory: &Path) -> Result<(), Abort> {
    save_output(name, execution, directory)?;
    if execution.exit.is_success() {
        return Ok(());
    }
    let hint = if matches!(execution.exit, Exit::TimedOut(_)) { "; see --workload-timeout" } else { "" };
    Err(Abort::Broken(format!("the {name} {}{hint}", execution.summary())))
}

/// Writes `NAME.stdout` and `NAME.stderr` into `directory`.
pub(crate) fn save_output(name: &str, execution: &Execution, directory: &Path) -> io::Result<()> {
    files::write(&directory.join(format!("{name}.stdout")), &execution.stdout)?;
    files::write(&directory.join(format!("{name}.stderr")), &execution.stderr)
}

fn after_clean_shutdown(volume: &Volume) -> Volume {
    let unsynced = volume.unsynced_in_groups();
    unsynced.state(&unsynced.all_kept())
}
