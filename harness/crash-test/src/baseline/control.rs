//! The control of a crash test: a state that has lost everything, on which the check must fail.
//!
//! If the workload's lines are compared, it is the directory before the workload, judged as if they had been acknowledged. Otherwise the
//! directory is damaged in several ways, and the check must notice one.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use disks::Volume;
use histories::plain;
use record::counted;
use record::crash_test::Promise;
use record::text::quoting;

use super::Probe;
use super::damage::{Damage, outward_link};
use crate::acknowledgements::NextCommit;
use crate::error::Abort;
use crate::printed::lines;
use crate::sandbox::capture::excerpt;
use crate::settings::DATA;

/// The most moments of the workload for which a control runs the check.
const COUNTS_MAX: usize = 8;

/// Directories in which interpreters and compilers keep what they can make again.
const CACHES: [&str; 2] = ["__pycache__", ".cache"];

/// Whether the test can fail.
#[derive(Debug)]
pub(crate) enum Control {
    /// It does on the state that this sentence describes.
    Fails(String),
    /// Why it is not valid even without a failure.
    Vacuous(String),
}

/// Refuses a test whose check finds lines of the workload in the directory as it was before: they come from somewhere else.
pub(super) fn expect_data_inside(probe: &Probe<'_, '_>) -> Result<(), Abort> {
    let Some(early) = &probe.workload.recorded.early_check else { return Ok(()) };
    let is_comparable = probe.acknowledgements.promise() != Promise::Opens && probe.before.exit.is_success();
    if !is_comparable || !early.exit.has_ended() {
        return Ok(());
    }
    let mut added: BTreeMap<&[u8], i64> = BTreeMap::new();
    lines(&probe.before.stdout).for_each(|line| *added.entry(line).or_default() += 1);
    lines(&early.stdout).for_each(|line| *added.entry(line).or_default() -= 1);
    match lines(&probe.workload.recorded.stdout).find(|line| added.get(line).is_some_and(|times| 0 < *times))
    {
        None => Ok(()),
        Some(line) => Err(Abort::Vacuous(format!(
            "the check prints `{}` even if nothing that the workload did in {DATA} arrives; keep all data in {DATA}, and not behind a symbolic link that leaves it",
            excerpt(line)
        ))),
    }
}

/// Refuses a test whose check prints the same throughout the workload. If values are overwritten, that would look like a loss.
pub(super) fn expect_changing_output(probe: &mut Probe<'_, '_>) -> Result<(), Abort> {
    let Probe { before, after, .. } = *probe;
    let is_compared = probe.compares_lines() && probe.acknowledgements.promise() != Promise::Opens;
    if !(is_compared && before.exit.is_success() && after.exit.is_success() && before.stdout == after.stdout)
    {
        return Ok(());
    }
    let validity = probe.acknowledgements.validity(&before.stdout);
    let is_wrong = |count: &usize| validity.failure(*count, NextCommit::NotBegun).is_some();
    let Some(count) = probe.workload.printed.batch_ends().iter().copied().find(is_wrong) else {
        return Ok(());
    };
    let points = probe.workload.points;
    let others = points.iter().step_by(points.len().div_ceil(COUNTS_MAX)).cloned();
    for point in [probe.first_point_with(count)].into_iter().chain(others) {
        let execution = probe.run(point.all_kept(), point.acknowledged)?;
        if !execution.exit.is_success() || execution.stdout != before.stdout {
            return Ok(());
        }
    }
    Err(Abort::Vacuous(format!(
        "the check prints the same before, during and after the workload; let it print what is in {DATA}"
    )))
}

/// Runs the check on the control states until one fails.
pub(super) fn run(probe: &mut Probe<'_, '_>) -> Result<Control, Abort> {
    if probe.compares_lines() { lose_acknowledged(probe) } else { damage_directory(probe) }
}

/// A warning about data that may be outside of the directory.
pub(super) fn link_warning(probe: &Probe<'_, '_>) -> Option<String> {
    let link = outward_link(&probe.workload.recorded.after)?;
    Some(format!(
        "the symbolic link `{}` leaves {DATA}, so what is behind it never loses power",
        plain(&link)
    ))
}

/// A warning about the files outside of the directory that the workload has written, and that the check has `opened`.
pub(super) fn outside_warning(opened: &BTreeSet<PathBuf>, workload_began: SystemTime) -> Option<String> {
    let is_cache = |path: &Path| path.iter().any(|part| CACHES.iter().any(|cache| part == *cache));
    let was_written = |path: &Path| {
        let Ok(found) = path.metadata() else { return false };
        // Unlike the time of the last write, programs cannot set this one.
        let changed = Duration::new(found.ctime().unsigned_abs(), found.ctime_nsec() as u32);
        found.is_file() && workload_began <= SystemTime::UNIX_EPOCH + changed
    };
    let mut files = opened.iter().filter(|path| !is_cache(path) && was_written(path));
    let first = quoting::path(files.next()?);
    let others = match files.count() as u64 {
        0 => String::new(),
        count => format!(" and {}", counted(count, "more file")),
    };
    Some(format!(
        "the check reads {first}{others}, which the workload has written outside of {DATA}; only what is in {DATA} loses power"
    ))
}

/// A warning about lines whose loss no check could notice.
pub(super) fn redundancy(probe: &Probe<'_, '_>) -> Option<String> {
    let redundant = probe.acknowledgements.redundant_lines();
    let count = probe.workload.printed.len();
    (probe.acknowledgements.promise() != Promise::Opens && 0 < redundant).then(|| {
        format!(
            "equal lines count once, so the loss of {redundant} of the {count} lines could not have been noticed; give each commit a value of its own"
        )
    })
}

fn lose_acknowledged(probe: &mut Probe<'_, '_>) -> Result<Control, Abort> {
    let batch_ends = probe.workload.printed.batch_ends();
    // A check that needs the workload's files fails without them, whatever it does with their contents.
    let (state, counts, lost) = match (probe.before.exit.is_success(), batch_ends) {
        (false, [first, later @ ..]) if !later.is_empty() => {
            (probe.first_point_with(*first).all_kept(), later, "all commits but the first are lost")
        }
        _ => (probe.workload.recorded.before.clone(), batch_ends, "all that was acknowledged is lost"),
    };
    let is_noticed = fails_for_some_count(probe, &state, counts)?;
    if is_noticed {
        return Ok(Control::Fails(format!("the test fails if {lost}")));
    }
    let advice = if probe.acknowledgements.promise() == Promise::Opens {
        "it must exit with an error if a line is missing; a pipeline has the exit code of its last command"
            .to_owned()
    } else {
        format!("keep all data in {DATA}, and give each commit a value of its own")
    };
    Ok(Control::Vacuous(format!(
        "the check passes even if {lost}, so the test could not have failed; {advice}"
    )))
}

fn fails_for_some_count(probe: &mut Probe<'_, '_>, state: &Volume, counts: &[usize]) -> Result<bool, Abort> {
    if !probe.settings.check_reads_acknowledged() {
        let execution = probe.run(state.clone(), 0)?;
        let validity = probe.acknowledgements.validity(&execution.stdout);
        let fails = |count: &usize| validity.failure(*count, NextCommit::NotBegun).is_some();
        return Ok(!execution.exit.is_success() || counts.iter().any(fails));
    }
    // The last value may equal the initial one, so the last count alone could pass.
    let (earlier, last) = counts.split_at(counts.len() - 1);
    for count in last.iter().chain(earlier).take(COUNTS_MAX) {
        let passes = probe.passes(state.clone(), *count)?;
        if !passes {
            return Ok(true);
        }
    }
    Ok(false)
}

fn damage_directory(probe: &mut Probe<'_, '_>) -> Result<Control, Abort> {
    let after = &probe.workload.recorded.after;
    for damage in Damage::all(after, &probe.workload.points[0].calls) {
        let passes = probe.passes(damage.apply(after.clone())?, probe.workload.printed.len())?;
        if !passes {
            return Ok(Control::Fails(format!("the test fails if {}", damage.describe())));
        }
    }
    Ok(Control::Vacuous(format!(
        "the check passes even if the workload's files in {DATA} are empty or garbage, so the test could not have failed; let it exit with an error for damaged data (a pipeline has the exit code of its last command), or print a line for each commit"
    )))
}
