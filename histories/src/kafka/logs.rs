//! Reconstructs the logs from all results, and finds the messages and offsets that contradict each other.
//!
//! Every poll counts, also that of an aborted transaction, because a consumer must never get wrong data. The offset of a send counts only
//! if the send is known to have committed.

use std::collections::{BTreeMap, BTreeSet};

use super::Phenomenon;
use super::findings::{Findings, Proof};
use super::step::{Entry, Location, LogId, MessageId, StepId, Steps};

/// What is known about the logs.
pub(super) struct Logs<'a> {
    pub(super) steps: &'a Steps<'a>,
    /// By message.
    facts: Vec<MessageFacts>,
    /// By step: the operation that proves that its sends committed.
    commit_proofs: Vec<Option<StepId>>,
    /// The first message that was reported for each offset.
    contents: BTreeMap<Location, Sighting>,
}

/// An operation reported a message at an offset.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sighting {
    pub(super) location: Location,
    pub(super) message: MessageId,
    pub(super) by: StepId,
}

#[derive(Debug, Clone, Copy, Default)]
struct MessageFacts {
    sender: Sender,
    is_polled: bool,
    /// The first successful operation that polled it.
    reader: Option<StepId>,
    first: Option<Sighting>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Sender {
    #[default]
    Nobody,
    One(StepId),
    /// Its copies cannot be told apart.
    Several,
}

impl<'a> Logs<'a> {
    pub(super) fn of(steps: &'a Steps<'a>, findings: &mut Findings<'_>) -> Self {
        let facts = vec![MessageFacts::default(); steps.messages.len()];
        let mut logs = Self { steps, facts, commit_proofs: Vec::new(), contents: BTreeMap::new() };
        logs.note_senders();
        logs.note_readers(findings);
        logs.note_commits();
        logs.note_offsets(findings);
        logs
    }

    /// The one operation that sent `message`.
    pub(super) fn sender(&self, message: MessageId) -> Option<StepId> {
        match self.facts(message).sender {
            Sender::One(sender) => Some(sender),
            Sender::Nobody | Sender::Several => None,
        }
    }

    /// `step` itself if it succeeded. If its outcome is unknown, the first successful poll of one of its messages.
    pub(super) fn commit_proof(&self, step: StepId) -> Option<StepId> {
        self.commit_proofs[step.0 as usize]
    }

    /// Also by an operation that did not succeed.
    pub(super) fn is_polled(&self, message: MessageId) -> bool {
        self.facts(message).is_polled
    }

    /// Whether a successful operation has polled it. A consumer discards what it got in a transaction that aborts.
    pub(super) fn is_delivered(&self, message: MessageId) -> bool {
        self.facts(message).reader.is_some()
    }

    pub(super) fn has_polled_message(&self) -> bool {
        self.facts.iter().any(|facts| facts.reader.is_some())
    }

    /// The offset of `entry`, and who reported it: `step`, which has the entry, or else the first operation that reported one.
    pub(super) fn sighting(&self, entry: &Entry, step: StepId) -> Option<Sighting> {
        let Entry { log, message, offset } = *entry;
        match offset {
            Some(offset) => Some(Sighting { location: Location { log, offset }, message, by: step }),
            None if self.sender(message).is_some() => self.facts(message).first,
            None => None,
        }
    }

    /// The first known message of `log` at `offset` or later.
    pub(super) fn first_from(&self, log: LogId, offset: i64) -> Option<Sighting> {
        let rest = Location { log, offset }..=Location { log, offset: i64::MAX };
        self.contents.range(rest).next().map(|(_, sighting)| *sighting)
    }

    /// The first known message of the log of `location` after it.
    pub(super) fn first_after(&self, location: Location) -> Option<Sighting> {
        self.first_from(location.log, location.offset.checked_add(1)?)
    }

    pub(super) fn last_offset(&self, log: LogId) -> Option<i64> {
        let all = Location { log, offset: i64::MIN }..=Location { log, offset: i64::MAX };
        self.contents.range(all).next_back().map(|(location, _)| location.offset)
    }

    /// The known messages, by log and offset.
    pub(super) fn contents(&self) -> impl Iterator<Item = &Sighting> {
        self.contents.values()
    }

    /// Why some messages were not checked, if so.
    pub(super) fn ambiguity(&self) -> Option<String> {
        let mut messages = (0..).map(MessageId).zip(&self.facts);
        let (message, _) = messages.find(|(_, facts)| facts.sender == Sender::Several)?;
        Some(format!(
            "{} was sent to {} more than once, so its copies cannot be told apart; messages must be unique",
            self.steps.message(message),
            self.steps.log(self.steps[message].log)
        ))
    }

    /// `the send of process 3 at 1.204 s reported message 7 at offset 4`.
    pub(super) fn describe(&self, Sighting { location, message, by }: Sighting) -> String {
        let steps = self.steps;
        format!(
            "{} reported {} at {}",
            steps.describe(by),
            steps.message(message),
            steps.offset(location.offset)
        )
    }

    fn facts(&self, message: MessageId) -> &MessageFacts {
        &self.facts[message.0 as usize]
    }

    fn note_senders(&mut self) {
        for (id, step) in self.steps.iter() {
            for entry in step.sent() {
                let sender = &mut self.facts[entry.message.0 as usize].sender;
                *sender = if *sender == Sender::Nobody { Sender::One(id) } else { Sender::Several };
            }
        }
    }

    fn note_readers(&mut self, findings: &mut Findings<'_>) {
        let steps = self.steps;
        for (id, step) in steps.iter() {
            for &Entry { log, message, .. } in step.polled() {
                let facts = &mut self.facts[message.0 as usize];
                let proof = |proving: &[StepId], remark: &str| Proof {
                    log: Some(log),
                    steps: proving.to_vec(),
                    sentence: format!(
                        "{} returned {} from {}, {remark}",
                        steps.describe(id),
                        steps.message(message),
                        steps.log(log)
                    ),
                };
                let is_first_reader = step.is_ok() && facts.reader.is_none();
                match facts.sender {
                    Sender::Nobody if !facts.is_polled => {
                        findings.add(Phenomenon::Phantom, || proof(&[id], "but nobody sent it to that log"));
                    }
                    Sender::One(sender) if sender == id => findings.add(Phenomenon::PrecommittedRead, || {
                        proof(&[id], "which it had sent itself and not yet committed")
                    }),
                    Sender::One(sender) if is_first_reader && steps[sender].has_failed() => {
                        findings.add(Phenomenon::G1a, || {
                            let remark =
                                format!("although {}, which sent it, failed", steps.describe(sender));
                            proof(&[sender, id], &remark)
                        });
                    }
                    Sender::Nobody | Sender::One(_) | Sender::Several => {}
                }
                facts.is_polled = true;
                if is_first_reader {
                    facts.reader = Some(id);
                }
            }
        }
    }

    fn note_commits(&mut self) {
        for (id, step) in self.steps.iter() {
            let proof = if step.is_ok() {
                Some(id)
            } else if step.has_failed() {
                None
            } else {
                let own = step.sent().filter(|entry| self.sender(entry.message) == Some(id));
                own.filter_map(|entry| self.facts(entry.message).reader).min()
            };
            self.commit_proofs.push(proof);
        }
    }

    fn note_offsets(&mut self, findings: &mut Findings<'_>) {
        let mut inconsistent = BTreeSet::new();
        let mut duplicated = BTreeSet::new();
        for (id, step) in self.steps.iter() {
            let committed = self.commit_proof(id).map(|_| step.sent()).into_iter().flatten();
            for &Entry { log, message, offset } in committed.chain(step.polled()) {
                let Some(offset) = offset else { continue };
                let location = Location { log, offset };
                let sighting = Sighting { location, message, by: id };
                let at_position = *self.contents.entry(location).or_insert(sighting);
                if at_position.message != message && !inconsistent.contains(&location) {
                    inconsistent.insert(location);
                    findings
                        .add(Phenomenon::InconsistentOffsets, || self.contradiction(at_position, sighting));
                }
                let facts = &mut self.facts[message.0 as usize];
                let first = *facts.first.get_or_insert(sighting);
                if first.location != location
                    && facts.sender != Sender::Several
                    && !duplicated.contains(&message)
                {
                    duplicated.insert(message);
                    findings.add(Phenomenon::Duplicate, || self.contradiction(first, sighting));
                }
            }
        }
    }

    fn contradiction(&self, first: Sighting, second: Sighting) -> Proof {
        let log = first.location.log;
        Proof {
            log: Some(log),
            steps: vec![first.by, second.by],
            sentence: format!(
                "in {}, {}, but {}",
                self.steps.log(log),
                self.describe(first),
                self.describe(second)
            ),
        }
    }
}
