//! Follows each producer through its sends: in each log, a later one must get a higher offset.
//!
//! A send with an unknown outcome may take effect at any later time, so it sets no bound for the following ones.

use std::collections::{BTreeMap, BTreeSet};

use super::Phenomenon;
use super::findings::{Findings, Proof};
use super::logs::{Logs, Sighting};
use super::step::{Action, Assignment, LogId, StepId};
use crate::Process;

/// A committed message whose offset is known.
#[derive(Debug, Clone, Copy)]
struct Sent {
    sender: StepId,
    sighting: Sighting,
}

pub(super) fn check(logs: &Logs<'_>, findings: &mut Findings<'_>) {
    let mut producers: BTreeMap<Process, BTreeMap<LogId, Sent>> = BTreeMap::new();
    for (id, step) in logs.steps.iter().filter(|(_, step)| !step.has_failed()) {
        let latest = producers.entry(step.operation.process).or_default();
        // Jepsen forgets the sends to a log that the client gives up.
        if let Action::Assign { logs: kept, kind: Assignment::Recorded | Assignment::Subscription, .. } =
            &step.action
        {
            let kept: BTreeSet<&LogId> = kept.iter().collect();
            latest.retain(|log, _| kept.contains(log));
        }
        if logs.commit_proof(id).is_none() {
            continue;
        }
        let mut own: BTreeMap<LogId, Sent> = BTreeMap::new();
        for entry in step.sent() {
            let Some(sighting) = logs.sighting(entry, id) else {
                // The next message is not adjacent to the previous one.
                own.remove(&entry.log);
                continue;
            };
            let sent = Sent { sender: id, sighting };
            if let Some(previous) = own.get(&entry.log).or_else(|| latest.get(&entry.log)) {
                check_order(logs, *previous, sent, findings);
            }
            own.insert(entry.log, sent);
        }
        if step.is_ok() {
            latest.extend(own);
        }
    }
}

fn check_order(logs: &Logs<'_>, first: Sent, second: Sent, findings: &mut Findings<'_>) {
    let is_internal = first.sender == second.sender;
    if second.sighting.location <= first.sighting.location {
        let phenomenon =
            if is_internal { Phenomenon::IntNonmonotonicSend } else { Phenomenon::NonmonotonicSend };
        findings.add(phenomenon, || proof(logs, first, second));
    } else if is_internal
        && let Some(between) = logs.first_after(first.sighting.location)
        && between.location < second.sighting.location
    {
        findings.add(Phenomenon::IntSendSkip, || {
            let mut proof = proof(logs, first, second);
            proof.steps.push(between.by);
            proof.sentence += &format!(", but {}", logs.describe(between));
            proof
        });
    }
}

fn proof(logs: &Logs<'_>, first: Sent, second: Sent) -> Proof {
    let steps = logs.steps;
    let log = first.sighting.location.log;
    let added = |Sent { sighting, .. }| {
        format!("added {} at {}", steps.message(sighting.message), steps.offset(sighting.location.offset))
    };
    let then = if first.sender == second.sender { "it".to_owned() } else { steps.describe(second.sender) };
    Proof {
        log: Some(log),
        steps: vec![first.sender, first.sighting.by, second.sender, second.sighting.by],
        sentence: format!(
            "in {}, {} {}, and then {then} {}",
            steps.log(log),
            steps.describe(first.sender),
            added(first),
            added(second)
        ),
    }
}
