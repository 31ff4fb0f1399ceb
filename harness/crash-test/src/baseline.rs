//! Runs the check without a crash, before and after the workload. If it does not pass then, a failure would not be the engine's fault.

use std::path::Path;
use std::time::Duration;

use record::counted;
use record::crash_test::{LineModel, Promise};

use crate::Settings;
use crate::acknowledgements::{Acknowledgements, lines};
use crate::error::Abort;
use crate::sandbox::{Execution, Job, Sandbox};
use crate::settings::DATA;
use crate::workload::{Recorded, save_output};

/// The default timeout of a check without a crash.
const FIRST_TIMEOUT: Duration = Duration::from_mins(2);

/// The default timeout of a check after a crash is this many times as long as it took without one, and at least [`TIMEOUT_MIN`].
const TIMEOUT_FACTOR: u32 = 20;
const TIMEOUT_MIN: Duration = Duration::from_secs(10);

/// The smallest buffer of standard libraries for a pipe, less a line.
const BUFFER_BYTES: usize = 4000;

/// What the states after a power loss are judged by.
#[derive(Debug)]
pub(crate) struct Baseline {
    pub(crate) acknowledgements: Acknowledgements,
    pub(crate) timeout: Duration,
    /// Crash points with fewer acknowledged lines are not tested.
    pub(crate) acknowledged_min: usize,
    /// The assumptions that were made.
    pub(crate) notes: Vec<String>,
    /// Why the test is not valid even without a failure.
    pub(crate) gap: Option<String>,
}

/// Runs the check before and after the workload. Its output goes to files in `folder`.
pub(crate) fn establish(
    sandbox: &mut Sandbox<'_>,
    settings: &Settings,
    recorded: &Recorded,
    folder: &Path,
) -> Result<Baseline, Abort> {
    let timeout = settings.check_timeout.unwrap_or(FIRST_TIMEOUT);
    let job = |acknowledged| Job { command: &settings.check, acknowledged, timeout, is_recorded: false };
    let after = sandbox.run(job(&recorded.stdout), recorded.after.clone())?;
    save_output("check-after", &after, folder)?;
    expect_working(&after)?;
    let before = sandbox.run(job(&[]), recorded.before.clone())?;
    save_output("check-before", &before, folder)?;

    let mut notes = Vec::new();
    let promise = promise(settings, recorded, &mut notes)?;
    let initial: &[u8] = if before.exit.is_success() { &before.stdout } else { &[] };
    let marks: Vec<usize> = recorded.recording.calls.iter().map(|call| call.output_bytes).collect();
    let acknowledgements = Acknowledgements::new(initial, &recorded.stdout, &marks, promise, settings.lines);
    let acknowledged_min = acknowledged_min(&before, &acknowledgements, &mut notes)?;
    expect_agreement(&after, &acknowledgements, settings)?;
    let timeout =
        settings.check_timeout.unwrap_or(TIMEOUT_MIN.max(TIMEOUT_FACTOR * after.took.max(before.took)));
    let is_compared = promise != Promise::Opens || settings.check_reads_acknowledged();
    let gap = if is_compared { buffering(&acknowledgements, recorded) } else { None };
    Ok(Baseline { acknowledgements, timeout, acknowledged_min, notes, gap })
}

fn expect_working(after: &Execution) -> Result<(), Abort> {
    if !after.exit.is_success() {
        let is_confined = String::from_utf8_lossy(&after.stderr).contains("Read-only file system");
        let hint =
            if is_confined { format!("; a check can write only to {DATA} and /tmp") } else { String::new() };
        return Err(Abort::Broken(format!("without any crash, the check {}{hint}", after.summary())));
    }
    if !after.has_used_disk {
        return Err(Abort::Vacuous(format!("the check does not look into {DATA}")));
    }
    Ok(())
}

fn promise(settings: &Settings, recorded: &Recorded, notes: &mut Vec<String>) -> Result<Promise, Abort> {
    let is_silent = lines(&recorded.stdout).next().is_none();
    let needs_lines =
        settings.check_reads_acknowledged() || settings.promise.is_some_and(|it| it != Promise::Opens);
    if is_silent && needs_lines {
        return Err(Abort::Vacuous(
            "the workload printed nothing; print a line after each commit".to_owned(),
        ));
    }
    Ok(match settings.promise {
        Some(promise) => promise,
        None if settings.check_reads_acknowledged() => Promise::Opens,
        None if is_silent => {
            notes.push(
                "the workload printed nothing, so only the exit code of the check was judged".to_owned(),
            );
            Promise::Opens
        }
        None => Promise::Exact,
    })
}

/// A check that needs what the workload creates cannot pass before that exists. The first acknowledgement promises that it does.
fn acknowledged_min(
    before: &Execution,
    acknowledgements: &Acknowledgements,
    notes: &mut Vec<String>,
) -> Result<usize, Abort> {
    if before.exit.is_success() {
        return Ok(0);
    }
    let failure = format!("before the workload has run, the check {}", before.summary());
    if acknowledgements.len() == 0 {
        return Err(Abort::Broken(format!(
            "{failure}; let it accept that directory, or prepare it with --setup"
        )));
    }
    notes.push(format!("{failure}; so crash points before the first acknowledgement were not tested"));
    Ok(1)
}

fn expect_agreement(
    after: &Execution,
    acknowledgements: &Acknowledgements,
    settings: &Settings,
) -> Result<(), Abort> {
    if acknowledgements.promise() == Promise::Opens {
        return Ok(());
    }
    if settings.lines == LineModel::Map && !acknowledgements.has_values() {
        let reason =
            "with --lines map, every line of the workload is a deletion; put a space between key and value";
        return Err(Abort::Vacuous(reason.to_owned()));
    }
    match acknowledgements.explain(&after.stdout, acknowledgements.len()) {
        None => Ok(()),
        Some(difference) => Err(Abort::Broken(format!(
            "without any crash, {difference}; both must print the same lines (--lines is {}), unless you pass --promise opens",
            settings.lines
        ))),
    }
}

/// Late acknowledgements blame no correct engine, but they hide lost writes.
fn buffering(acknowledgements: &Acknowledgements, recorded: &Recorded) -> Option<String> {
    let count = acknowledgements.len();
    let batches = acknowledgements.batches();
    // The last buffer is flushed before it is full.
    let has_full_buffers = BUFFER_BYTES * batches.saturating_sub(1) <= recorded.stdout.len();
    let is_buffered = batches < count && has_full_buffers;
    is_buffered.then(|| {
        format!(
            "the workload printed its {count} lines in {}, so its output seems to be buffered; print one short line for each commit, and flush it",
            counted(batches as u64, "burst")
        )
    })
}
