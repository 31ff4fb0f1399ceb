//! The faults that can have caused a finding: those in effect when it happened, which may be long before it became visible.

use std::collections::BTreeSet;

use nemesis_policy::fault::{Answers, Effects};
use record::Moment;
use record::fault::FaultRecord;
use record::story::EvidenceSource;

use super::findings::Found;
use super::loss::{Loss, is_permanent};
use super::nodes;
use crate::run::Run;

/// A fault that ended at most this long before a finding can have led to it.
const JUST_BEFORE_NS: i64 = 1_500_000_000;

/// More faults than this are only counted.
const FAULTS_MAX: usize = 4;

/// The most likely causes of `found`, in chronological order.
pub(super) fn of<'a>(run: &'a Run, found: &Found) -> Vec<&'a FaultRecord> {
    let Some(at) = found.at() else { return Vec::new() };
    let earlier: Vec<&FaultRecord> =
        run.results.applied_faults().filter(|fault| fault.begin() <= at).collect();
    let mut during_command = during_command(run, &earlier, found);
    during_command.sort_by_key(|fault| (!destroys_data(fault), !is_disruptive(fault)));
    let mut ranked = match (found.loss, found.finding.seen) {
        _ if !during_command.is_empty() => during_command,
        (Some(loss), _) if is_permanent(found.finding.kind) => of_loss(&earlier, loss),
        (Some(loss), _) => nearest(&earlier, loss.from),
        (None, EvidenceSource::ByClients) => of_proof(run, &earlier, found, at),
        (None, EvidenceSource::Inside) => nearest(&at_its_nodes(run, &earlier, found, at), at),
        // A downtime is noticed only after a while, so what led to it came before its beginning.
        (None, EvidenceSource::Silence) => {
            nearest(&earlier, at.minus(Moment::after_begin(run.results.longest_unavailable_ns).0))
        }
    };
    ranked.truncate(FAULTS_MAX);
    ranked.sort_by_key(|fault| fault.begin());
    ranked
}

/// Whether `fault` can destroy data or depose a primary, and does more than slow a node down.
pub(super) fn is_disruptive(fault: &FaultRecord) -> bool {
    fault.effects() != Effects::NONE || fault.action_name().is_some()
}

fn destroys_data(fault: &FaultRecord) -> bool {
    fault.effects().restarts_node()
}

/// The faults in effect at any time of the test command that has failed, the latest first. It may report a problem long after it met it.
fn during_command<'a>(run: &Run, earlier: &[&'a FaultRecord], found: &Found) -> Vec<&'a FaultRecord> {
    let Some(execution) = found.failed_execution(run) else { return Vec::new() };
    earlier.iter().rev().copied().filter(|fault| execution.overlaps(fault)).collect()
}

/// The faults in effect while the write was acknowledged or disappeared. A write is most at risk while it is new, so earlier ones come
/// first.
fn of_loss<'a>(earlier: &[&'a FaultRecord], loss: Loss) -> Vec<&'a FaultRecord> {
    let is_during_write =
        |fault: &FaultRecord| fault.begin() <= loss.acknowledged && loss.called <= fault.end();
    let is_suspect =
        |fault: &&FaultRecord| loss.from <= fault.end() || is_during_write(fault) && is_disruptive(fault);
    let mut faults: Vec<&FaultRecord> = earlier.iter().copied().filter(is_suspect).collect();
    if faults.is_empty() {
        return nearest(earlier, loss.from);
    }
    let destroying = faults.iter().filter(|fault| destroys_data(fault) && loss.from <= fault.begin());
    let first_destroying = destroying.map(|fault| fault.begin()).min();
    faults
        .sort_by_key(|fault| (Some(fault.begin()) != first_destroying, !is_disruptive(fault), fault.begin()));
    faults
}

/// The faults in effect during an operation of the proof, then those just before its end.
fn of_proof<'a>(run: &Run, earlier: &[&'a FaultRecord], found: &Found, at: Moment) -> Vec<&'a FaultRecord> {
    let proof: Vec<_> = found.finding.ops.iter().filter_map(|index| run.operation(*index)).collect();
    let is_during_proof = |fault: &&FaultRecord| {
        proof.iter().any(|operation| {
            let end = operation.completed.unwrap_or(operation.call);
            fault.begin() <= end.into() && Moment::from(operation.call) <= fault.end()
        })
    };
    let mut faults: Vec<&FaultRecord> = earlier.iter().copied().filter(is_during_proof).collect();
    faults.sort_by_key(|fault| !is_disruptive(fault));
    let since = at.minus(JUST_BEFORE_NS);
    let is_needed =
        |fault: &&FaultRecord| !is_during_proof(fault) && (faults.is_empty() || since <= fault.end());
    let others: Vec<&FaultRecord> = nearest(earlier, at).into_iter().filter(is_needed).collect();
    [faults, others].concat()
}

/// The faults that were in effect just before `since` or later, the most harmful first. If there is none, the last one may still be the
/// cause.
fn nearest<'a>(earlier: &[&'a FaultRecord], since: Moment) -> Vec<&'a FaultRecord> {
    let mut faults = earlier.to_vec();
    faults.sort_by_key(|fault| fault.end());
    faults.reverse();
    let recent = faults.iter().filter(|fault| since.minus(JUST_BEFORE_NS) <= fault.end()).count();
    faults.truncate(recent.max(1));
    faults.sort_by_key(|fault| (!is_disruptive(fault), fault.end() < since && !destroys_data(fault)));
    faults
}

/// Leaves out the faults of processes that did not take part in what a protocol's oracle has `found`. A crash or an alarm is often the
/// reaction to a fault of another node, so all faults count then.
fn at_its_nodes<'a>(
    run: &Run,
    earlier: &[&'a FaultRecord],
    found: &Found,
    at: Moment,
) -> Vec<&'a FaultRecord> {
    let nodes = run.results.nodes_involved_in(&found.anomaly);
    let mut involved: BTreeSet<String> = nodes.iter().map(ToString::to_string).collect();
    if found.is_unspecific() || involved.is_empty() {
        return earlier.to_vec();
    }
    involved.extend(nodes::active(run, at));
    let touches = |fault: &&FaultRecord| {
        let is_of_processes = matches!(fault.effects().answers, Answers::No | Answers::WithoutSync);
        !is_of_processes || fault.nodes.iter().any(|node| involved.contains(node.as_str()))
    };
    let touching: Vec<&FaultRecord> = earlier.iter().copied().filter(touches).collect();
    let is_recent = |fault: &&FaultRecord| at.minus(JUST_BEFORE_NS) <= fault.end();
    let is_better = touching.iter().any(is_recent) || !touching.is_empty() && !earlier.iter().any(is_recent);
    if is_better { touching } else { earlier.to_vec() }
}
