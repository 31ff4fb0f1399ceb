//! Runs the check before the search. It must pass without a crash, or a failure would not be the engine's fault. And it must fail on a
//! [`control`] state, or a pass would mean nothing.

mod buffering;
mod clean_exit;
mod control;
mod damage;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use disks::Volume;
use record::crash_test::{LineModel, Promise};

pub(crate) use self::control::Control;
use crate::Settings;
use crate::acknowledgements::{Acknowledgements, NextCommit, Outputs};
use crate::error::Abort;
use crate::point::CrashPoint;
use crate::printed::{Printed, lines};
use crate::sandbox::{Execution, HIDDEN, Job, Sandbox};
use crate::settings::DATA;
use crate::workload::{Recorded, save_output};

/// The default timeout of a check without a crash.
const FIRST_TIMEOUT: Duration = Duration::from_mins(2);

/// The default timeout of any other check is this many times as long as it took without a crash, and at least [`TIMEOUT_MIN`].
const TIMEOUT_FACTOR: u32 = 20;
pub(crate) const TIMEOUT_MIN: Duration = Duration::from_secs(10);

/// What the states after a power loss are judged by.
#[derive(Debug)]
pub(crate) struct Baseline {
    pub(crate) acknowledgements: Acknowledgements,
    pub(crate) timeout: Duration,
    /// How long the check takes without a crash, and what it prints on standard error then.
    pub(crate) took: Duration,
    pub(crate) usual_stderr: Vec<u8>,
    /// Crash points with fewer acknowledged lines are not tested.
    pub(crate) acknowledged_min: usize,
    /// The assumptions that were made.
    pub(crate) notes: Vec<String>,
    pub(crate) control: Control,
}

/// What the workload did.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Workload<'a> {
    pub(crate) recorded: &'a Recorded,
    pub(crate) printed: &'a Printed,
    /// In order, and never empty.
    pub(crate) points: &'a [Arc<CrashPoint>],
}

/// Runs the check on single states.
#[derive(Debug)]
struct Probe<'a, 'b> {
    sandbox: &'a mut Sandbox<'b>,
    settings: &'a Settings,
    workload: Workload<'a>,
    acknowledgements: &'a Acknowledgements,
    timeout: Duration,
    /// The check on the directory before the workload, and on that after it.
    before: &'a Execution,
    after: &'a Execution,
}

/// Runs the check before and after the workload. Its output goes to files in `directory`.
pub(crate) fn establish(
    sandbox: &mut Sandbox<'_>,
    settings: &Settings,
    workload: Workload<'_>,
    directory: &Path,
) -> Result<Baseline, Abort> {
    let Workload { recorded, printed, .. } = workload;
    let job =
        |acknowledged, timeout| Job { command: &settings.check, acknowledged, timeout, is_recorded: false };
    let timeout_after = |took| settings.check_timeout.unwrap_or(TIMEOUT_MIN.max(TIMEOUT_FACTOR * took));
    let first_timeout = settings.check_timeout.unwrap_or(FIRST_TIMEOUT);
    let (after, opened) =
        sandbox.run_noting_opens(job(&recorded.stdout, first_timeout), recorded.after.clone())?;
    save_output("check-after", &after, directory)?;
    let before =
        sandbox.run(job(&[], first_timeout.min(timeout_after(after.took))), recorded.before.clone())?;
    save_output("check-before", &before, directory)?;
    if after.exit.is_success() && !after.has_used_disk {
        return Err(Abort::Vacuous(format!("the check does not look into {DATA}")));
    }
    if !after.exit.is_success() && !before.exit.is_success() && printed.len() == 0 {
        return Err(broken_check(&after, settings));
    }
    let successes = || [&after, &before].into_iter().filter(|execution| execution.exit.is_success());
    let took = successes().map(|execution| execution.took).max().unwrap_or_default();
    let usual_stderr = successes().flat_map(|execution| [&execution.stderr[..], b"\n"].concat()).collect();

    let mut notes = Vec::new();
    let acknowledged_min = acknowledged_min(&before, printed, &mut notes)?;
    let acknowledgements = acknowledgements(settings, printed, [&before, &after], &mut notes)?;
    let timeout = timeout_after(took);
    let mut probe = Probe {
        sandbox,
        settings,
        workload,
        acknowledgements: &acknowledgements,
        timeout,
        before: &before,
        after: &after,
    };
    control::expect_data_inside(&probe)?;
    clean_exit::expect_pass_or_finding(&mut probe)?;
    control::expect_changing_output(&mut probe)?;
    notes.extend(control::link_warning(&probe));
    notes.extend(control::outside_warning(&opened, recorded.began));
    let control = match buffering::find(&mut probe)? {
        Some(reason) => Control::Vacuous(reason),
        None => control::run(&mut probe)?,
    };
    if matches!(control, Control::Fails(_)) {
        notes.extend(control::redundancy(&probe));
    }
    Ok(Baseline { acknowledgements, timeout, took, usual_stderr, acknowledged_min, notes, control })
}

impl Probe<'_, '_> {
    /// Whether `state` keeps the promise when `count` lines were acknowledged.
    fn passes(&mut self, state: Volume, count: usize) -> Result<bool, Abort> {
        let execution = self.run(state, count)?;
        Ok(self.accepts(&execution, count))
    }

    fn run(&mut self, state: Volume, count: usize) -> Result<Execution, Abort> {
        let acknowledged = self.workload.printed.text(0..count);
        let job =
            Job { command: &self.settings.check, acknowledged, timeout: self.timeout, is_recorded: false };
        self.sandbox.run(job, state)
    }

    fn accepts(&self, execution: &Execution, count: usize) -> bool {
        let validity = || self.acknowledgements.validity(&execution.stdout);
        execution.exit.is_success() && validity().failure(count, NextCommit::MayHaveBegun).is_none()
    }

    /// Whether the workload's lines take part in the judgement.
    fn compares_lines(&self) -> bool {
        let is_compared =
            self.acknowledgements.promise() != Promise::Opens || self.settings.check_reads_acknowledged();
        is_compared && 0 < self.workload.printed.len()
    }

    /// The first crash point at which at least `count` lines were acknowledged.
    fn first_point_with(&self, count: usize) -> Arc<CrashPoint> {
        let points = self.workload.points;
        Arc::clone(&points[points.partition_point(|point| point.acknowledged < count)])
    }
}

/// The error for a check that does not work.
fn broken_check(after: &Execution, settings: &Settings) -> Abort {
    let hint = confinement_hint(after, settings).unwrap_or_default();
    Abort::Broken(format!("without any crash, the check {}{hint}", after.summary()))
}

/// How the view of a check differs from the user's, if that may be why it has failed.
fn confinement_hint(execution: &Execution, settings: &Settings) -> Option<String> {
    let stderr = String::from_utf8_lossy(&execution.stderr);
    if stderr.contains("Read-only file system") {
        return Some(format!("; a check can write only to {DATA} and /tmp"));
    }
    let here = std::env::current_dir().unwrap_or_default();
    let is_used = |hidden: &&str| here.starts_with(hidden) || settings.check.contains(&format!("{hidden}/"));
    let hidden = HIDDEN.into_iter().find(is_used)?;
    let is_not_found = stderr.contains("No such file") || stderr.contains("not found");
    is_not_found.then(|| {
        format!("; a check has its own {hidden}, which hides the machine's except for the current directory")
    })
}

/// A check that needs what the workload creates cannot pass before that exists. The first acknowledgement promises that it does.
fn acknowledged_min(before: &Execution, printed: &Printed, notes: &mut Vec<String>) -> Result<usize, Abort> {
    if before.exit.is_success() {
        return Ok(0);
    }
    let failure = format!("before the workload has run, the check {}", before.summary());
    if printed.len() == 0 {
        return Err(Abort::Broken(format!(
            "{failure}; let it accept that directory, or prepare it with --setup"
        )));
    }
    notes.push(format!("{failure}; so crash points before the first acknowledgement were not tested"));
    Ok(1)
}

/// Chooses the promise, and the lines that must be there from the start.
fn acknowledgements(
    settings: &Settings,
    printed: &Printed,
    executions: [&Execution; 2],
    notes: &mut Vec<String>,
) -> Result<Acknowledgements, Abort> {
    let [initial, last] =
        executions.map(|execution| if execution.exit.is_success() { &execution.stdout[..] } else { &[] });
    let promise = |initial, promise| {
        Acknowledgements::new(Outputs { initial, workload: printed, last }, promise, settings.lines)
    };
    let is_silent = printed.len() == 0;
    let needs_initial = settings.promise.is_some_and(|promise| promise != Promise::Opens);
    if is_silent
        && (settings.check_reads_acknowledged() || (needs_initial && lines(initial).next().is_none()))
    {
        return Err(Abort::Vacuous(
            "the workload printed nothing; print a line after each commit".to_owned(),
        ));
    }
    let stable;
    let all = match settings.promise {
        Some(chosen) => promise(initial, chosen),
        None if settings.check_reads_acknowledged() => promise(initial, Promise::Opens),
        None if is_silent => {
            stable = stable_lines(initial, last, notes);
            promise(&stable, if stable.is_empty() { Promise::Opens } else { Promise::Durable })
        }
        None => promise(initial, Promise::Exact),
    };
    if all.promise() != Promise::Opens && settings.lines == LineModel::Map && !all.has_values() {
        let reason =
            "with --lines map, every line of the workload is a deletion; put a space between key and value";
        return Err(Abort::Vacuous(reason.to_owned()));
    }
    Ok(all)
}

/// The lines of the check that a workload must keep if it prints nothing. One that adds lines may replace others on purpose.
fn stable_lines(initial: &[u8], last: &[u8], notes: &mut Vec<String>) -> Vec<u8> {
    let [before, after]: [BTreeSet<&[u8]>; 2] = [initial, last].map(|output| lines(output).collect());
    let only_removes = after.is_subset(&before);
    let stable: Vec<&[u8]> = lines(initial).filter(|line| only_removes || after.contains(line)).collect();
    if stable.is_empty() {
        notes.push("the workload printed nothing, so only the exit code of the check was judged".to_owned());
    } else if !only_removes && !before.is_subset(&after) {
        notes.push("the workload printed nothing and changed lines of the check; only those that it left alone were judged".to_owned());
    }
    stable.join(&b'\n')
}
