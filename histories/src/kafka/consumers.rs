//! Follows each consumer through its polls: it must get every message once, in the order of the log.
//!
//! An aborted transaction leaves the positions where they were. After an operation with an unknown outcome they are unknown.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::findings::{Findings, Proof};
use super::logs::{Logs, Sighting};
use super::step::{Action, Assignment, Entry, Location, LogId, Notice, Poll, Seek, Step, StepId, Steps};
use super::{Options, Phenomenon};
use crate::Process;
use crate::history::Time;

/// What the consumers have read.
#[derive(Default)]
pub(super) struct Reads {
    /// In the order in which the polls completed.
    pub(super) ranges: Vec<ReadRange>,
    pub(super) ends: Vec<End>,
    pub(super) watch_polls: BTreeMap<StepId, WatchPoll>,
}

/// A successful poll of a watch.
#[derive(Debug, Clone, Copy)]
pub(super) struct WatchPoll {
    pub(super) watch: StepId,
    /// The lowest revision that the watch can return after the events of this poll.
    pub(super) next: Location,
}

/// A successful poll returned `last`, so every message of that log from `from` up to it should have been polled.
pub(super) struct ReadRange {
    pub(super) from: i64,
    pub(super) last: Sighting,
}

/// The last poll of a consumer of `log` came after the load, and returned nothing.
pub(super) struct End {
    pub(super) log: LogId,
    pub(super) poll: StepId,
    /// The consumer has read the log from its beginning up to this offset, exclusively. `None` in Jepsen's histories, whose final
    /// polls may be cut short, so that only one consumer has to get each message.
    pub(super) next: Option<i64>,
}

struct Consumer {
    kind: Assignment,
    positions: BTreeMap<LogId, Position>,
    /// Its last operation that polled under this assignment, if that succeeded and returned nothing.
    empty_poll: Option<StepId>,
    /// Whether it has sought to the beginning after the load.
    is_final: bool,
    /// The logs that it has asked for from offset 0 after the load, each with the end that its latest poll has shown.
    final_logs: BTreeMap<LogId, Option<End>>,
    /// The operation that opened its watch, and the log.
    watch: Option<(StepId, LogId)>,
}

/// Where a poll must continue.
#[derive(Debug, Clone, Copy)]
enum Position {
    Unknown,
    /// At the beginning or at a committed offset, so somebody must have polled all earlier messages.
    Committed,
    /// At the beginning, because of this operation.
    Beginning(StepId),
    /// At the offset that it asked for.
    Requested(i64),
    /// At the revision from which this operation has opened a watch.
    Watching(StepId, i64),
    /// After the revision up to which this poll has reported progress.
    Notified(StepId, i64),
    After(Sighting),
}

struct Walk<'a, 'f> {
    logs: &'a Logs<'a>,
    findings: &'a mut Findings<'f>,
    /// When the last send ended.
    load_end: Time,
    /// When the final polls began, if the history has them.
    final_begin: Option<Time>,
    /// Jepsen's logs and its `history.txt` never do. A subscriber may then have been moved between any two polls.
    records_rebalances: bool,
    reads: Reads,
}

pub(super) fn check<'a>(logs: &'a Logs<'a>, options: &Options, findings: &'a mut Findings<'_>) -> Reads {
    let steps = logs.steps;
    let load_end = load_end(steps);
    let final_begin = final_begin(steps, load_end, options.settle);
    let records_rebalances = steps.iter().any(|(_, step)| !step.rebalanced.is_empty());
    let mut walk =
        Walk { logs, findings, load_end, final_begin, records_rebalances, reads: Reads::default() };
    let mut consumers: BTreeMap<Process, Consumer> = BTreeMap::new();
    for (id, step) in steps.iter() {
        let consumer = consumers.entry(step.operation.process).or_insert_with(Consumer::new);
        match &step.action {
            Action::Assign { logs, kind, seek } if !step.has_failed() => {
                walk.assign(consumer, id, logs, *kind, *seek)
            }
            Action::Watch(start) => {
                consumer.close_watch();
                if step.is_ok() {
                    consumer.watch = Some((id, start.log));
                    consumer.positions.insert(start.log, Position::Watching(id, start.offset));
                }
            }
            Action::Accesses(_) if step.polls().next().is_some() => {
                walk.polls(consumer, id);
                walk.follow_watch(consumer, id);
            }
            Action::Assign { .. } | Action::Accesses(_) | Action::Commit(_) | Action::List(_) => {}
        }
        if !step.is_ok() && !step.has_failed() || step.lacks_poll_result() {
            walk.end_assignment(consumer);
            consumer.positions.clear();
            consumer.is_final = false;
            // It would have polled again.
            consumer.final_logs.clear();
        }
    }
    for mut consumer in consumers.into_values() {
        walk.end_assignment(&mut consumer);
        walk.reads.ends.extend(consumer.final_logs.into_values().flatten());
    }
    walk.reads.ends.sort_by_key(|end| end.poll);
    walk.reads
}

impl Consumer {
    const fn new() -> Self {
        Self {
            kind: Assignment::Recorded,
            positions: BTreeMap::new(),
            empty_poll: None,
            is_final: false,
            final_logs: BTreeMap::new(),
            watch: None,
        }
    }

    fn close_watch(&mut self) {
        self.kind = Assignment::Generated;
        self.positions.clear();
        self.watch = None;
    }

    /// The position in a log that it has not polled yet.
    const fn first_position(&self) -> Position {
        match self.kind {
            Assignment::Recorded | Assignment::Subscription => Position::Committed,
            Assignment::Generated => Position::Unknown,
        }
    }
}

impl Walk<'_, '_> {
    fn assign(&mut self, consumer: &mut Consumer, id: StepId, logs: &[LogId], kind: Assignment, seek: Seek) {
        self.end_assignment(consumer);
        let before = std::mem::take(&mut consumer.positions);
        let seeks = seek == Seek::ToBeginning;
        consumer.kind = kind;
        consumer.is_final = seeks && self.is_final(id);
        for log in logs {
            let kept = before.get(log).copied().unwrap_or(consumer.first_position());
            consumer.positions.insert(*log, if seeks { Position::Beginning(id) } else { kept });
        }
    }

    fn end_assignment(&mut self, consumer: &mut Consumer) {
        let Some(poll) = consumer.empty_poll.take() else { return };
        let steps = self.logs.steps;
        let is_after_load = self.load_end < steps[poll].operation.call && !steps.was_stopped_early;
        for (&log, position) in &consumer.positions {
            let next = match consumer.kind {
                Assignment::Recorded if is_after_load => None,
                Assignment::Generated if consumer.is_final => position.next(),
                // A subscriber may have no logs at all.
                Assignment::Recorded | Assignment::Generated | Assignment::Subscription => continue,
            };
            self.reads.ends.push(End { log, poll, next });
        }
    }

    fn polls(&mut self, consumer: &mut Consumer, id: StepId) {
        let step = &self.logs.steps[id];
        let is_empty = step.polled_nothing();
        let may_rebalance_unseen = consumer.kind == Assignment::Subscription && !self.records_rebalances;
        let mut moved: BTreeMap<LogId, Position> = BTreeMap::new();
        for poll in step.polls() {
            if let Some(starts) = &poll.starts {
                self.poll_from(starts, poll, id);
                self.note_final_poll(consumer, starts, id);
                continue;
            }
            for entries in poll.entries.chunk_by(|one, next| one.log == next.log) {
                let log = entries[0].log;
                let position = match moved.get(&log) {
                    Some(_) if may_rebalance_unseen => Position::Committed,
                    Some(position) => *position,
                    None => consumer.positions.get(&log).copied().unwrap_or(consumer.first_position()),
                };
                moved.insert(log, self.read(position, entries, id));
            }
            consumer.empty_poll = is_empty.then_some(id);
        }
        if step.is_ok() {
            consumer.positions.extend(moved);
        }
    }

    /// Notes where the poll `id` has left the watch of `consumer`, if it has one.
    fn follow_watch(&mut self, consumer: &mut Consumer, id: StepId) {
        let step = &self.logs.steps[id];
        let Some((watch, log)) = consumer.watch else { return };
        let next = consumer.positions.get(&log).and_then(|position| position.next());
        // A poll that fails may have consumed events.
        let (Some(offset), true) = (next, step.is_ok()) else { return consumer.close_watch() };
        self.reads.watch_polls.insert(id, WatchPoll { watch, next: Location { log, offset } });
        match step.notice() {
            Some(&Notice::Progress(revision)) if offset <= revision => {
                consumer.positions.insert(log, Position::Notified(id, revision));
            }
            Some(Notice::Compacted(_) | Notice::Cancelled(_)) => consumer.close_watch(),
            Some(Notice::Progress(_)) | None => {}
        }
    }

    fn poll_from(&mut self, starts: &[Location], poll: &Poll, id: StepId) {
        let starts: BTreeMap<LogId, i64> = starts.iter().map(|start| (start.log, start.offset)).collect();
        for entries in poll.entries.chunk_by(|one, next| one.log == next.log) {
            let start = starts.get(&entries[0].log).copied();
            self.read(start.map_or(Position::Unknown, Position::Requested), entries, id);
        }
    }

    fn note_final_poll(&self, consumer: &mut Consumer, starts: &[Location], poll: StepId) {
        if !self.is_final(poll) {
            return;
        }
        let is_empty = self.logs.steps[poll].polled_nothing();
        for &Location { log, offset } in starts {
            if offset <= 0 || consumer.final_logs.contains_key(&log) {
                consumer.final_logs.insert(log, is_empty.then_some(End { log, poll, next: Some(offset) }));
            }
        }
    }

    fn is_final(&self, id: StepId) -> bool {
        self.final_begin.is_some_and(|begin| begin <= self.logs.steps[id].operation.call)
    }

    /// Checks the `entries` that one poll returned from one log. Returns the position after them.
    fn read(&mut self, start: Position, entries: &[Entry], id: StepId) -> Position {
        let mut position = start;
        let mut range: Option<ReadRange> = None;
        for entry in entries {
            let Some(known) = self.logs.sighting(entry, id) else {
                position = Position::Unknown;
                continue;
            };
            let sighting = Sighting { by: id, ..known };
            if !self.logs.steps[id].rebalanced.contains(&entry.log) {
                self.check_continuity(position, sighting);
            }
            let from = match start {
                Position::Committed => i64::MIN,
                _ => start.next().unwrap_or(sighting.location.offset),
            };
            let range = range.get_or_insert(ReadRange { from, last: sighting });
            if range.last.location < sighting.location {
                range.last = sighting;
            }
            position = Position::After(sighting);
        }
        if self.logs.steps[id].is_ok() {
            self.reads.ranges.extend(range);
        }
        position
    }

    fn check_continuity(&mut self, position: Position, polled: Sighting) {
        let Some(next) = position.next() else { return };
        let logs = self.logs;
        let Location { log, offset } = polled.location;
        let is_internal = matches!(position, Position::After(previous) if previous.by == polled.by);
        let proof = |skipped: Option<Sighting>| {
            let mut sentence = format!(
                "{} returned {} of {} {}",
                logs.steps.describe(polled.by),
                logs.steps.offset(offset),
                logs.steps.log(log),
                position.describe(polled.by, logs.steps)
            );
            sentence.extend(skipped.map(|skipped| format!(", although {}", logs.describe(skipped))));
            let steps = position.cause().into_iter().chain([polled.by]).chain(skipped.map(|it| it.by));
            Proof { log: Some(log), steps: steps.collect(), sentence }
        };
        if offset < next {
            let phenomenon =
                if is_internal { Phenomenon::IntNonmonotonicPoll } else { Phenomenon::NonmonotonicPoll };
            self.findings.add(phenomenon, || proof(None));
        } else if next < offset
            && let Some(skipped) = logs.first_from(log, next)
            && skipped.location.offset < offset
        {
            let phenomenon = if is_internal { Phenomenon::IntPollSkip } else { Phenomenon::PollSkip };
            self.findings.add(phenomenon, || proof(Some(skipped)));
        }
    }
}

impl Position {
    /// The lowest offset that may come next, if that is known.
    const fn next(self) -> Option<i64> {
        match self {
            Self::Unknown | Self::Committed => None,
            Self::Beginning(_) => Some(i64::MIN),
            Self::Requested(offset) | Self::Watching(_, offset) => Some(offset),
            Self::Notified(_, revision) => Some(revision.saturating_add(1)),
            Self::After(previous) => Some(previous.location.offset.saturating_add(1)),
        }
    }

    /// The operation that put the consumer there.
    const fn cause(self) -> Option<StepId> {
        match self {
            Self::Unknown | Self::Committed | Self::Requested(_) => None,
            Self::Beginning(step) | Self::Watching(step, _) | Self::Notified(step, _) => Some(step),
            Self::After(previous) => Some(previous.by),
        }
    }

    /// Continues the sentence "`poll` returned offset 7 of log a ..".
    fn describe(self, poll: StepId, steps: &Steps<'_>) -> String {
        match self {
            Self::Unknown | Self::Committed => "first".to_owned(),
            Self::Beginning(assign) => {
                format!("first after {} sought to the beginning", steps.describe(assign))
            }
            Self::Requested(offset) => format!("first when it asked for those from {offset} on"),
            Self::Watching(watch, revision) => {
                format!("first after {} had asked for those from {revision} on", steps.describe(watch))
            }
            Self::Notified(by, revision) => {
                format!("first after {} had reported progress up to revision {revision}", steps.describe(by))
            }
            Self::After(Sighting { location, by, .. }) if by == poll => {
                format!("right after {}", steps.offset(location.offset))
            }
            Self::After(Sighting { location, by, .. }) => {
                format!("first after {} had ended with {}", steps.describe(by), steps.offset(location.offset))
            }
        }
    }
}

fn load_end(steps: &Steps<'_>) -> Time {
    let sends = steps.steps.iter().filter(|step| step.sent().next().is_some());
    let end = |step: &Step<'_>| step.operation.completed.unwrap_or(step.operation.call);
    sends.map(end).max().unwrap_or_default()
}

/// The first call after the load and a pause of `settle`. Of several such pauses the last counts, because a fault can also cause one.
fn final_begin(steps: &Steps<'_>, load_end: Time, settle: Duration) -> Option<Time> {
    if steps.was_stopped_early {
        return None;
    }
    let calls: BTreeSet<Time> = steps.steps.iter().map(|step| step.operation.call).collect();
    let mut ends_of_pauses = calls.iter().zip(calls.iter().skip(1)).filter_map(|(before, call)| {
        (load_end < *call && settle <= Duration::from_nanos(call.0 - before.0)).then_some(*call)
    });
    if settle.is_zero() { ends_of_pauses.next() } else { ends_of_pauses.next_back() }
}
