//! Checks what only watches have: cancellations, progress notifications, and a stream that stays open but delivers nothing.
//!
//! The order and the completeness of their events are checked like those of any consumer. No time limit applies to an event, because a
//! node may be cut off or paused. A watch has stalled only if its own node keeps acknowledging changes that it does not deliver.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Phenomenon;
use super::consumers::WatchPoll;
use super::findings::{Findings, Proof};
use super::logs::{Logs, Sighting};
use super::step::{Action, Location, Notice, StepId, Steps};
use crate::Process;
use crate::history::Time;
use crate::shared_sort::SharedSort;

/// A watch has stalled after this many writes of its process, each followed by a poll without events.
const STALL_WRITES: usize = 10;

/// The least time between two of those writes.
const STALL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) fn check(logs: &Logs<'_>, polls: &BTreeMap<StepId, WatchPoll>, findings: &mut Findings<'_>) {
    let writes = acknowledged(logs);
    for (&id, poll) in polls {
        match logs.steps[id].notice() {
            Some(&Notice::Progress(revision)) => check_progress(logs, id, poll, revision, findings),
            Some(&Notice::Compacted(revision)) => {
                check_compaction(logs, &writes, id, poll, revision, findings);
            }
            Some(Notice::Cancelled(reason)) => findings.add(Phenomenon::UnexpectedCancel, || {
                proof(logs.steps, &[id, poll.watch], &format!("was cancelled without a compaction: {reason}"))
            }),
            None => {}
        }
    }
    check_stalls(logs, polls, findings);
}

/// What the history lacks to test watches.
pub(super) fn gap(
    logs: &Logs<'_>,
    polls: &BTreeMap<StepId, WatchPoll>,
    findings: &Findings<'_>,
) -> Option<String> {
    let compactions = polls.keys().filter_map(|id| match logs.steps[*id].notice()? {
        Notice::Compacted(revision) => Some(*revision),
        Notice::Progress(_) | Notice::Cancelled(_) => None,
    });
    let retained_from = compactions.max().unwrap_or(i64::MIN);
    let is_undelivered =
        |write: &&Sighting| retained_from <= write.location.offset && !logs.is_delivered(write.message);
    let undelivered = acknowledged(logs).iter().filter(is_undelivered).count();
    if !logs.has_polled_message() {
        Some("an event that was delivered to a watch".to_owned())
    } else if !polls.iter().any(|(id, poll)| has_resumed(logs, *id, poll)) {
        Some("a watch that resumed from a past revision".to_owned())
    } else if 0 < undelivered && findings.is_illegal(Phenomenon::Unseen) {
        Some(format!(
            "a watch that reached the last change (acknowledged but never delivered: {undelivered})"
        ))
    } else {
        None
    }
}

/// The changes that were acknowledged, in the order of their calls.
fn acknowledged(logs: &Logs<'_>) -> Vec<Sighting> {
    let successes = logs.steps.iter().filter(|(_, step)| step.is_ok());
    let mut writes: Vec<Sighting> =
        successes.filter_map(|(id, step)| logs.sighting(step.sent().next()?, id)).collect();
    writes.shared_sort_by_key(|write| logs.steps[write.by].operation.call);
    writes
}

/// Whether the watch began after the first change, and the poll `id` returned a change from before the watch was opened.
fn has_resumed(logs: &Logs<'_>, id: StepId, poll: &WatchPoll) -> bool {
    let Action::Watch(start) = logs.steps[poll.watch].action else { return false };
    let mut senders = logs.steps[id].polled().filter_map(|entry| logs.sender(entry.message));
    logs.contents().next().is_some_and(|first| first.location < start)
        && senders.any(|sender| logs.steps.precedes(sender, poll.watch))
}

fn check_progress(logs: &Logs<'_>, id: StepId, poll: &WatchPoll, revision: i64, findings: &mut Findings<'_>) {
    let Location { log, offset } = poll.next;
    if let Some(skipped) = logs.first_from(log, offset).filter(|next| next.location.offset <= revision) {
        findings.add(Phenomenon::PollSkip, || {
            let remark = format!(
                "has got every change up to revision {revision}, but {}, which it had not got",
                logs.describe(skipped)
            );
            proof(logs.steps, &[id, poll.watch, skipped.by], &remark)
        });
    }
}

/// The watch must need a revision below the first that is `retained`, and no later write can get such a revision.
fn check_compaction(
    logs: &Logs<'_>,
    writes: &[Sighting],
    id: StepId,
    poll: &WatchPoll,
    retained: i64,
    findings: &mut Findings<'_>,
) {
    let steps = logs.steps;
    let cancelled = format!("was cancelled because the revisions before {retained} are compacted");
    let later = writes.get(writes.partition_point(|write| !steps.precedes(id, write.by)));
    if retained <= poll.next.offset {
        findings.add(Phenomenon::UnexpectedCancel, || {
            let remark = format!("{cancelled}, but it needed only those from {} on", poll.next.offset);
            proof(steps, &[id, poll.watch], &remark)
        });
    } else if let Some(later) = later.filter(|later| later.location.offset < retained) {
        findings.add(Phenomenon::UnexpectedCancel, || {
            let remark = format!("{cancelled}, but afterwards {}", logs.describe(*later));
            proof(steps, &[id, poll.watch, later.by], &remark)
        });
    }
}

fn check_stalls(logs: &Logs<'_>, polls: &BTreeMap<StepId, WatchPoll>, findings: &mut Findings<'_>) {
    let steps = logs.steps;
    let mut last_writes: BTreeMap<Process, Sighting> = BTreeMap::new();
    // By watch: the writes that count towards a stall, since its last event.
    let mut overdue: BTreeMap<StepId, Vec<Sighting>> = BTreeMap::new();
    for (id, step) in steps.iter().filter(|(_, step)| step.is_ok()) {
        let process = step.operation.process;
        if let Some(write) = step.sent().next().and_then(|entry| logs.sighting(entry, id)) {
            last_writes.insert(process, write);
        }
        let Some(poll) = polls.get(&id) else { continue };
        if !step.polled_nothing() {
            overdue.remove(&poll.watch);
            continue;
        }
        let Some(write) = last_writes.remove(&process) else { continue };
        let writes = overdue.entry(poll.watch).or_default();
        let call = |write: &Sighting| steps[write.by].operation.call;
        let is_due = poll.next <= write.location && steps[write.by].operation.node == step.operation.node;
        if !is_due || writes.last().is_some_and(|last| between(call(last), call(&write)) < STALL_INTERVAL) {
            continue;
        }
        writes.push(write);
        if writes.len() == STALL_WRITES {
            findings.add(Phenomenon::Unseen, || {
                let remark = format!(
                    "has no new event, although {}, and the same node has acknowledged writes in {} later seconds",
                    logs.describe(writes[0]),
                    STALL_WRITES - 1
                );
                proof(steps, &[id, poll.watch, writes[0].by, write.by], &remark)
            });
        }
    }
}

const fn between(first: Time, second: Time) -> Duration {
    Duration::from_nanos(second.0.saturating_sub(first.0))
}

/// The first two of `proving` are a poll and its watch, and `remark` is what the poll says of the watch.
fn proof(steps: &Steps<'_>, proving: &[StepId], remark: &str) -> Proof {
    let sentence =
        format!("{} says that {} {remark}", steps.describe(proving[0]), steps.describe(proving[1]));
    Proof { log: None, steps: proving.to_vec(), sentence }
}
