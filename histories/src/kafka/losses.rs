//! Finds the committed messages that consumers did not get.
//!
//! A message that no successful operation polled is lost if polls have passed its offset, and unseen if the last poll of its log returned nothing.
//! Otherwise nobody has asked for it, which is not the system's fault.

use std::collections::BTreeMap;

use super::Phenomenon;
use super::consumers::{End, ReadRange, Reads};
use super::findings::{Findings, Proof};
use super::logs::{Logs, Sighting};
use super::step::{Entry, Location, LogId, StepId};

/// A committed message that no successful poll returned.
struct Missing {
    entry: Entry,
    sender: StepId,
    /// The sender, or the poll that returned another message of its transaction.
    commit_proof: StepId,
}

/// Returns the number of acknowledged messages that nobody has asked for.
pub(super) fn check(logs: &Logs<'_>, reads: &Reads, findings: &mut Findings<'_>) -> usize {
    let missing = missing(logs);
    if logs.steps.iter().any(|(_, step)| step.lacks_poll_result()) {
        // That poll may have returned any of them.
        return missing.iter().filter(|missing| missing.is_acknowledged()).count();
    }
    let passed = first_passing_polls(&missing, &reads.ranges);
    let last_polls: BTreeMap<LogId, StepId> = reads.ends.iter().map(|end| (end.log, end.poll)).collect();
    let mut unpolled = 0;
    for (missing, passed) in missing.iter().zip(passed) {
        let last_poll = last_polls.get(&missing.entry.log).copied();
        if let Some(passed) = passed {
            findings.add(Phenomenon::LostWrite, || missing.proof(logs, passed.by, &logs.describe(passed)));
        } else if let Some(poll) = last_poll.filter(|poll| logs.steps.precedes(missing.commit_proof, *poll)) {
            findings.add(Phenomenon::Unseen, || {
                let remark = format!("{} found nothing more in that log", logs.steps.describe(poll));
                missing.proof(logs, poll, &remark)
            });
        } else if missing.is_acknowledged() {
            unpolled += 1;
        }
    }
    for end in &reads.ends {
        check_end(logs, end, findings);
    }
    unpolled
}

fn missing(logs: &Logs<'_>) -> Vec<Missing> {
    let mut missing = Vec::new();
    for (sender, step) in logs.steps.iter() {
        let Some(commit_proof) = logs.commit_proof(sender) else { continue };
        let unpolled = step.sent().filter(|entry| !logs.is_delivered(entry.message));
        missing.extend(unpolled.map(|&entry| Missing { entry, sender, commit_proof }));
    }
    missing
}

/// For each of `missing`, what the first poll returned that reached its offset. A poll after the send is the clearer proof. An earlier one
/// counts too: it shows that the log had been cut short before the send.
fn first_passing_polls(missing: &[Missing], ranges: &[ReadRange]) -> Vec<Option<Sighting>> {
    let mut passed = vec![None; missing.len()];
    let mut waiting: BTreeMap<Location, Vec<usize>> = BTreeMap::new();
    let mut unsent = missing.iter().enumerate().peekable();
    let later = ranges.iter().map(|range| (range, range.last.by));
    let any = ranges.iter().map(|range| (range, StepId(u32::MAX)));
    for (ReadRange { from, last }, now) in later.chain(any) {
        while let Some((index, Missing { entry, .. })) = unsent.next_if(|(_, next)| next.sender < now) {
            if let Some(offset) = entry.offset {
                waiting.entry(Location { log: entry.log, offset }).or_default().push(index);
            }
        }
        if last.location.offset < *from {
            continue;
        }
        let locations = Location { log: last.location.log, offset: *from }..=last.location;
        for index in waiting.extract_if(locations, |_, _| true).flat_map(|(_, indexes)| indexes) {
            passed[index] = Some(*last);
        }
    }
    passed
}

/// A consumer that reads a whole log after the load must also get the messages that others have polled.
fn check_end(logs: &Logs<'_>, &End { log, poll, next }: &End, findings: &mut Findings<'_>) {
    let Some(beyond) = next.and_then(|next| logs.first_from(log, next)) else { return };
    if logs.is_delivered(beyond.message) && logs.steps.precedes(beyond.by, poll) {
        findings.add(Phenomenon::Unseen, || Proof {
            log: Some(log),
            steps: vec![beyond.by, poll],
            sentence: format!(
                "in {}, {}, but a consumer that read the log after the load ended before it: {} returned nothing",
                logs.steps.log(log),
                logs.describe(beyond),
                logs.steps.describe(poll)
            ),
        });
    }
}

impl Missing {
    fn is_acknowledged(&self) -> bool {
        self.commit_proof == self.sender
    }

    /// `remark` says what `poll` returned instead.
    fn proof(&self, logs: &Logs<'_>, poll: StepId, remark: &str) -> Proof {
        let steps = logs.steps;
        let Entry { log, message, offset } = self.entry;
        let offset = offset.map(|offset| format!(" at {}", steps.offset(offset))).unwrap_or_default();
        let committed = if self.is_acknowledged() {
            "was acknowledged".to_owned()
        } else {
            format!(
                "committed, because {} returned another of its messages",
                steps.describe(self.commit_proof)
            )
        };
        let polls = if logs.is_polled(message) { "successful poll" } else { "poll" };
        Proof {
            log: Some(log),
            steps: vec![self.sender, self.commit_proof, poll],
            sentence: format!(
                "{} added {} to {}{offset} and {committed}, but no {polls} returned it, and {remark}",
                steps.describe(self.sender),
                steps.message(message),
                steps.log(log)
            ),
        }
    }
}
