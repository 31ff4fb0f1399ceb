//! Where to look for the cause of a finding. The table of anomalies has advice for a cluster that has failed over; other runs need other advice.

use histories::AnomalyKind;
use nemesis_policy::FaultFamily;
use record::Moment;
use record::fault::FaultRecord;
use record::story::{EvidenceSource, Finding};

use super::loss::is_permanent;
use super::{lease, nodes};
use crate::node_log::NodeLog;
use crate::run::Run;

/// What this run suggests about `finding` and the faults that are its `suspects`, or else what its kind does.
pub(super) fn on(run: &Run, finding: &Finding, suspects: &[&FaultRecord]) -> String {
    let special = lease::advice(run, finding)
        .or_else(|| split_brain(run, finding))
        .or_else(|| idle_primary(run, finding));
    // The history of another program does not record its nodes and faults.
    let is_known = !run.results.system.is_empty();
    let fitting = || {
        missing_write(run, finding, suspects)
            .or_else(|| failed_recovery(finding, suspects))
            .or_else(|| without_failover(run, finding))
            .or_else(|| without_primary(run, finding))
    };
    let general = finding.kind.meaning().advice;
    special.unwrap_or_else(|| is_known.then(fitting).flatten().unwrap_or(general).to_owned())
}

/// Where to look for a write that is gone, unless a failover explains it.
fn missing_write(run: &Run, finding: &Finding, suspects: &[&FaultRecord]) -> Option<&'static str> {
    let is_stale = finding.kind == AnomalyKind::StaleRead;
    if !(is_permanent(finding.kind) || is_stale && is_single_node(run)) {
        return None;
    }
    let losses = || suspects.iter().flat_map(|fault| &fault.losses).map(|of_node| &of_node.loss);
    Some(if losses().flat_map(|loss| &loss.files).any(|file| !file.after_failed_sync.is_empty()) {
        "Check what happens after a failed fsync. Linux marks the pages clean, so a second fsync succeeds without writing them."
    } else if suspects.iter().any(|fault| fault.belongs_to(FaultFamily::Power))
        || losses().any(|loss| !loss.is_empty())
    {
        "Check that a write is synced to disk before it is acknowledged: the file, and its directory after a rename."
    } else if may_have_failed_over(run, finding) {
        return None;
    } else if suspects.iter().any(|fault| fault.is_kill()) {
        "Check that a write is in a file before it is acknowledged, and that a node reads all of it back when it starts."
    } else if suspects.iter().any(|fault| fault.is_stall()) {
        "Check whether the stalled thread goes on with something that it read before, and that another thread has changed meanwhile."
    } else if suspects.is_empty() {
        "No fault came before it. Check how concurrent operations on one key are applied, and whether reads use a cache or a copy."
    } else {
        "Check what happens to a write that fails or times out under these faults: is it acknowledged anyway?"
    })
}

/// Where to look if a node has exited after its disk lost something.
fn failed_recovery(finding: &Finding, suspects: &[&FaultRecord]) -> Option<&'static str> {
    let has_lost = suspects.iter().flat_map(|fault| &fault.losses).any(|of_node| !of_node.loss.is_empty());
    (finding.kind == AnomalyKind::Departed && has_lost)
        .then_some("Check whether recovery copes with what the power loss left: a torn write, or a missing or empty file.")
}

/// The advice for kinds whose usual one speaks of restarts or of a new primary, if there was none.
fn without_failover(run: &Run, finding: &Finding) -> Option<&'static str> {
    let advice = match finding.kind {
        AnomalyKind::DuplicateAppend | AnomalyKind::AppliedTwice => {
            "Check how a repeated request is recognised."
        }
        AnomalyKind::Reordered => "Check how concurrent operations get their position.",
        AnomalyKind::Resurrected => {
            "Check whether reads use a cache or a copy that can be older than an earlier answer."
        }
        AnomalyKind::PartlyApplied => {
            "Check whether a read can see an operation that is still being applied."
        }
        AnomalyKind::MutualExclusion | AnomalyKind::LostLock => {
            "Check who may release or expire a lock, and where its holder is stored."
        }
        AnomalyKind::Fencing => {
            "Check where the last token is stored, and how concurrent requests increase it."
        }
        _ => return None,
    };
    (!may_have_failed_over(run, finding)).then_some(advice)
}

/// The advice for kinds whose usual one speaks of a primary, if no node has logged that it is one.
fn without_primary(run: &Run, finding: &Finding) -> Option<&'static str> {
    let advice = match finding.kind {
        AnomalyKind::LostAppend | AnomalyKind::LostElement => {
            "Look at the faults between the write and the read: which nodes had the write, and why did the one that answered lack it?"
        }
        AnomalyKind::DuplicateAppend | AnomalyKind::AppliedTwice => {
            "Check how a repeated request is recognised, also after a restart and at another node."
        }
        AnomalyKind::Resurrected => {
            "Reads were answered by nodes with different data: find out why both answered."
        }
        AnomalyKind::MutualExclusion | AnomalyKind::LostLock => {
            "Check who may release or expire a lock, and what the other nodes know of it."
        }
        AnomalyKind::Fencing => "Check where the last token is stored, and whether the other nodes know it.",
        _ => return None,
    };
    let has_no_primary = !run.logs.is_empty() && !run.logs.iter().any(NodeLog::has_led);
    has_no_primary.then_some(advice)
}

fn is_single_node(run: &Run) -> bool {
    run.logs.len() == 1
}

/// Whether a node became primary before `finding`. If the nodes do not report their roles, any fault may have caused that.
fn may_have_failed_over(run: &Run, finding: &Finding) -> bool {
    let at = finding.at.unwrap_or(Moment(i64::MAX));
    let took_over = |log: &NodeLog| {
        let mut events = log.notable().filter(|event| Moment(0) < event.at && event.at <= at);
        events.any(|event| event.position(&log.name).is_some_and(|position| position.leads()))
    };
    let tells_roles = run.logs.iter().any(NodeLog::has_led);
    !is_single_node(run)
        && run.results.applied_faults().any(|fault| fault.begin() <= at)
        && (!tells_roles || run.logs.iter().any(took_over))
}

/// Where to look when clients got contradicting answers while several nodes considered themselves primary.
fn split_brain(run: &Run, finding: &Finding) -> Option<String> {
    if finding.seen != EvidenceSource::ByClients {
        return None;
    }
    let mut operations = finding.ops.iter().filter_map(|index| run.operation(*index));
    // A sharded system has several from the start.
    let usual = nodes::primaries(run, Moment(0)).len().max(1);
    let (at, primaries) = operations.find_map(|operation| {
        let at = operation.completed?.into();
        let primaries = nodes::primaries(run, at);
        // A primary that is cut off often keeps its role for a while, and does no harm unless it answers.
        let replaced = nodes::replaced_primaries(run, at);
        let may_be_replaced = operation.node.is_none_or(|node| replaced.contains(&node));
        (usual < primaries.len() && may_be_replaced).then_some((at, primaries))
    })?;
    let all = if primaries.len() == 2 { "both" } else { "all" };
    let primaries = primaries.join(" and ");
    Some(format!(
        "At {at}, {primaries} {all} considered themselves primary. Find out why one that had been replaced still answered, and what became of the data that only it had."
    ))
}

/// Where to look when nobody answered: at the node that considered itself primary, or at those that should have taken over.
fn idle_primary(run: &Run, finding: &Finding) -> Option<String> {
    // A system without a primary, or whose manifest does not say how to find it, never logs one.
    if finding.seen != EvidenceSource::Silence
        || is_single_node(run)
        || !run.logs.iter().any(NodeLog::has_led)
    {
        return None;
    }
    let at = finding.at?;
    Some(match &nodes::primaries(run, at)[..] {
        [] => format!(
            "At {at}, no node considered itself primary. Find out what kept the others from taking over."
        ),
        primaries => format!(
            "At {at}, {} considered itself primary. Find out what it was waiting for, and why no other node took over.",
            primaries.join(" and also ")
        ),
    })
}
