//! Whether a run shows anything: faults were injected and took effect, and the run was not interrupted.

use std::collections::BTreeMap;

use contract::observations::Observations;
use histories::History;
use histories::Verdict;
use histories::checker::progress::{Progress, Window, WindowSet};
use histories::history::Time;
use nemesis_policy::Family;
use record::fault::{FINAL_KILL, FaultRecord, NoEffect};
use record::results::{Cause, OkCount, Results};
use record::text::duration::nanos;
use replication_core::NodeId;
use report::wording::Inconclusive;

use super::{Check, Facts};
use crate::Test;
use crate::generator::Load;
use crate::judge::run_log::SystemFacts;

/// Counts what succeeded while faults were active, and says whether that shows anything.
///
/// While all replicas are down, paused or without a working disk, nothing can succeed, and an action or an upgrade may be over between
/// two operations. What such a fault has done shows afterwards, so for the verdict it counts until the end of the load.
pub(super) fn progress(Facts { test, history, observations }: Facts<'_>, results: &mut Results) -> Check {
    let progress = Progress::of(history, &[windows(observations, |fault| fault.end_ns)]);
    results.under_fault = ok_counts(&progress);
    let mut verdict = progress.verdict;
    if verdict != Verdict::Valid {
        let replicas = &test.system.roster.replicas;
        let load_ns = nanos(observations.load);
        let shown_until = |fault: &FaultRecord| {
            let is_done_by_operator = fault.verified && (fault.is_upgrade() || fault.action_name().is_some());
            if is_done_by_operator || stops_all(fault, replicas) {
                fault.end_ns.max(load_ns)
            } else {
                fault.end_ns
            }
        };
        verdict = Progress::of(history, &[windows(observations, shown_until)]).verdict;
    }
    Check { verdict, cause: Cause::Vacuous }
}

/// Only counts what succeeded while faults were active.
pub(super) fn under_fault(history: &History, observations: &Observations) -> BTreeMap<String, OkCount> {
    ok_counts(&Progress::of(history, &[windows(observations, |fault| fault.end_ns)]))
}

fn ok_counts(progress: &Progress) -> BTreeMap<String, OkCount> {
    progress.under_any.iter().map(|(f, tally)| (f.name().to_owned(), OkCount { ok: tally.ok })).collect()
}

fn windows(observations: &Observations, end_ns: impl Fn(&FaultRecord) -> u64) -> WindowSet {
    let faults = observations.faults.iter().filter(|fault| fault.skipped.is_none());
    let windows = faults.map(|fault| Window { from: Time(fault.begin_ns), to: Time(end_ns(fault)) });
    WindowSet { name: "faults".to_owned(), windows: windows.collect() }
}

pub(super) fn stops_all(fault: &FaultRecord, replicas: &[NodeId]) -> bool {
    let stops =
        fault.is_kill() || fault.ends_with_power_loss() || fault.is_of(Family::Pause) || fault.stalls_syncs();
    stops && replicas.iter().all(|replica| fault.nodes.contains(replica))
}

/// If every fault was skipped, the run shows nothing about them.
pub(super) fn no_fault(observations: &Observations) -> Option<Check> {
    let faults = observations.faults.iter().filter(|fault| fault.fault != FINAL_KILL);
    let reasons: Vec<&String> = faults.map(|fault| fault.skipped.as_ref()).collect::<Option<_>>()?;
    Some(Check::inconclusive(&Inconclusive::NoFault { first_reason: reasons.first()? }))
}

/// A fault that did not take effect shows nothing.
pub(super) fn faults_without_effect(observations: &Observations) -> Option<Check> {
    let is_ineffective = |fault: &&FaultRecord| {
        fault.skipped.is_none() && !fault.verified && fault.no_effect != Some(NoEffect::Incomplete)
    };
    let faults: Vec<&FaultRecord> = observations.faults.iter().filter(is_ineffective).collect();
    (!faults.is_empty()).then(|| Check::inconclusive(&Inconclusive::IneffectiveFaults(faults)))
}

pub(super) fn no_load(test: &Test<SystemFacts>) -> Option<Check> {
    (test.load == Load::Idle).then(|| Check::inconclusive(&Inconclusive::NoLoad))
}

/// A run that stopped early is never valid. As a rule, the anomaly that stopped it makes it invalid.
pub(super) fn early_stop(observations: &Observations) -> Option<Check> {
    observations.stopped_early.is_some().then(|| Check::inconclusive(&Inconclusive::UnconfirmedAnomaly))
}

pub(super) fn interruption(observations: &Observations) -> Option<Check> {
    observations.interrupted.then(|| Check::inconclusive(&Inconclusive::Interrupted))
}
