//! Whether a run shows anything: faults were injected and took effect, and the run was not interrupted.

use std::collections::BTreeMap;

use contract::observations::Observations;
use histories::checker::progress::{Progress, Window, WindowSet};
use histories::history::Time;
use histories::{History, Verdict};
use nemesis_policy::Roster;
use nemesis_policy::fault::Answers;
use record::fault::{FINAL_KILL, FaultRecord, NoEffect};
use record::results::{Cause, OkCount, Results};
use record::text::duration::nanos;
use replication::NodeId;
use report::wording::Inconclusive;

use super::{Check, Facts};
use crate::Test;
use crate::generator::Load;
use crate::judge::run_log::SystemFacts;

/// Counts what succeeded while faults were active, and says whether that shows anything.
///
/// While a fault [stops the system](stops_system), nothing can succeed, and an action or an upgrade may be over between two operations.
/// What such a fault has done shows afterwards, so for the verdict it counts until the end of the load.
pub(super) fn progress(Facts { test, history, observations }: Facts<'_>, results: &mut Results) -> Check {
    let progress = Progress::of(history, &[windows(observations, |fault| fault.end_ns)]);
    results.under_fault = ok_counts(&progress);
    let mut verdict = progress.verdict;
    if verdict != Verdict::Valid {
        let load_ns = nanos(observations.load);
        let shown_until = |fault: &FaultRecord| {
            let is_done_by_operator = fault.verified && (fault.is_upgrade() || fault.action_name().is_some());
            let restarts_at_once = fault.is_kill() && !fault.is_final() && fault.begin_ns == fault.end_ns;
            if is_done_by_operator
                || restarts_at_once
                || test.has_outage()
                || test.has_churn()
                || stops_system(fault, &test.system.roster)
            {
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

/// Whether `fault` leaves no replica that can answer, or fewer nodes of another role than the replicas need.
pub(super) fn stops_system(fault: &FaultRecord, roster: &Roster) -> bool {
    let affected = |nodes: &[NodeId]| nodes.iter().filter(|node| fault.nodes.contains(node)).count();
    let lacks_role = roster.layout.roles.iter().any(|role| role.spares < affected(&role.nodes));
    let replicas = &roster.replicas;
    match fault.effects().answers {
        Answers::Yes => false,
        Answers::IfReachable => lacks_role,
        // The nodes still answer their peers, so even a system that would fail over to a single replica has no reason to do so.
        Answers::WithoutSync => lacks_role || replicas.len() <= 2 * affected(replicas),
        Answers::No => lacks_role || affected(replicas) == replicas.len(),
    }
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
    match &observations.abandoned {
        Some(error) => Some(Check::unknown(Cause::Harness, error)),
        None => observations.interrupted.then(|| Check::inconclusive(&Inconclusive::Interrupted)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether a fault of the first `affected` replicas stops a system of so many `replicas`.
    fn stops(family: &str, name: &str, affected: usize, replicas: usize) -> bool {
        let first = |count| Vec::from_iter((1..=count).map(NodeId::replica));
        let fault = FaultRecord {
            family: family.to_owned(),
            fault: name.to_owned(),
            nodes: first(affected),
            ..FaultRecord::default()
        };
        stops_system(&fault, &crate::fixtures::test("vr").system.roster(replicas))
    }

    #[test]
    fn a_stalled_sync_stops_a_system_if_no_majority_can_sync() {
        let stalled = |affected, replicas| stops("disk", "stalled-sync", affected, replicas);
        assert!(stalled(1, 1) && stalled(1, 2) && stalled(2, 3));
        assert!(!stalled(0, 2) && !stalled(1, 3) && !stalled(2, 5));
    }

    #[test]
    fn a_pause_stops_a_system_only_if_no_replica_is_left() {
        assert!(stops("pause", "pause", 2, 2));
        assert!(!stops("pause", "pause", 1, 2) && !stops("pause", "pause", 2, 3));
    }

    #[test]
    fn an_application_is_stopped_while_its_only_database_is_down_or_cut_off() {
        let nodes = vec![NodeId::replica(9)];
        let mut roster = crate::fixtures::test("vr").roster();
        roster.layout.roles.push(nemesis_policy::layout::Role {
            name: "db".to_owned(),
            nodes: nodes.clone(),
            spares: 0,
        });
        let stops = |family: &str| {
            stops_system(
                &FaultRecord { family: family.to_owned(), nodes: nodes.clone(), ..FaultRecord::default() },
                &roster,
            )
        };
        assert_eq!(["kill", "partition", "clock"].map(stops), [true, true, false]);
    }
}
