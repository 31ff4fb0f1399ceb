//! Decides whose fault it is if the promise is broken without any crash.
//!
//! It is the engine's if the same check has accepted the same data earlier in the workload. The search then reports it like any failure.
//! Otherwise the two commands may just disagree about what a line looks like.

use disks::ROOT;
use record::crash_test::LineModel;

use super::{Probe, broken_check, confinement_hint};
use crate::acknowledgements::{Acknowledgements, NextCommit, Outputs, Violation};
use crate::error::Abort;

/// `Ok` if the directory after the workload keeps the promise, or the engine is to blame.
pub(super) fn expect_pass_or_finding(probe: &mut Probe<'_, '_>) -> Result<(), Abort> {
    let count = probe.workload.printed.len();
    if !probe.after.exit.is_success() {
        let is_finding =
            confinement_hint(probe.after, probe.settings).is_none() && has_passed_with(probe, count.min(1))?;
        return if is_finding { Ok(()) } else { Err(broken_check(probe.after, probe.settings)) };
    }
    let Some(Violation { sentence, lost_since }) =
        probe.acknowledgements.explain(&probe.after.stdout, count, NextCommit::MayHaveBegun)
    else {
        return Ok(());
    };
    let model = probe.settings.lines;
    if let Some(other) = agreeing_model(probe) {
        return Err(Abort::Broken(format!(
            "without any crash, {sentence}; either the program has lost it, or the lines are not a {model}: they agree with --lines {other}"
        )));
    }
    let Some(since) = lost_since else {
        return Err(Abort::Broken(format!(
            "without any crash, {sentence}; either the program has damaged its data, or the two commands print different lines (--lines is {model})"
        )));
    };
    let is_finding = has_passed_with(probe, since)?;
    if is_finding {
        return Ok(());
    }
    Err(Abort::Broken(format!(
        "without any crash, {sentence}; either the program has lost it, or the two commands print different lines (--lines is {model})"
    )))
}

/// Whether the check passes right after line `since` was acknowledged, or for zero, on a prepared directory before the workload.
fn has_passed_with(probe: &mut Probe<'_, '_>, since: usize) -> Result<bool, Abort> {
    if since == 0 {
        let is_prepared =
            probe.workload.recorded.before.entries(ROOT).is_ok_and(|entries| !entries.is_empty());
        return Ok(is_prepared && probe.before.exit.is_success());
    }
    let point = probe.first_point_with(since);
    probe.passes(point.all_kept(), point.acknowledged)
}

/// Another meaning of the lines under which the two commands agree.
fn agreeing_model(probe: &Probe<'_, '_>) -> Option<LineModel> {
    let workload = probe.workload.printed;
    let initial = if probe.before.exit.is_success() { &probe.before.stdout[..] } else { &[] };
    let outputs = Outputs { initial, workload, last: &probe.after.stdout };
    let agrees = |model: &LineModel| {
        let all = Acknowledgements::new(outputs, probe.acknowledgements.promise(), *model);
        let is_plausible = 0 < workload.len()
            && all.has_values()
            && !all.has_duplicates(initial)
            && !all.has_duplicates(outputs.last);
        is_plausible && all.explain(outputs.last, workload.len(), NextCommit::MayHaveBegun).is_none()
    };
    [LineModel::Map, LineModel::Register, LineModel::Set].into_iter().find(agrees)
}
