//! After the last fault, every client reads every log from its beginning, a few logs at a time.
//!
//! A poll may return any number of messages, also none. So a client polls until it has passed the highest acknowledged offsets and gets
//! nothing more. If the end of a log is lost it never gets there, and gives up after a while.

use std::collections::BTreeMap;
use std::time::Duration;

use histories::{Completion, Invocation, Outcome, Process};

use super::requests::{self, Offsets, Seek};
use crate::generator::{Generator, Next};
use crate::workload::custom::file::LogOperations;

/// The number of logs that a client reads at a time.
const BATCH_LOGS: usize = 8;

/// How long a client polls in vain for acknowledged messages. It is Maelstrom's limit for the final polls.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The same once a client has given up, because the verdict is then almost certain.
const SHORT_TIMEOUT: Duration = Duration::from_secs(1);

/// The pause after a poll that returned nothing, and after a failure.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Once a client has read everything, another gives up after this many failures in a row. Its node may be down for good.
const FAILURES_MAX: u32 = 3;

/// What the load has done to a log.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Log {
    pub(super) sends: u64,
    /// The highest offset that was acknowledged.
    pub(super) end: Option<i64>,
}

#[derive(Debug)]
pub(in crate::workload::custom) struct FinalPolls {
    operations: LogOperations,
    logs: BTreeMap<String, Log>,
    batches: Vec<Vec<String>>,
    clients: u64,
    recovery: Duration,
    timeout: Duration,
    /// By client index.
    readers: BTreeMap<u64, Reader>,
}

#[derive(Debug, Default)]
struct Reader {
    /// The index of the batch that it reads.
    batch: usize,
    /// `None` until it is assigned the logs of the batch.
    attempt: Option<Attempt>,
    /// The most polls that have advanced in one attempt at this batch.
    advances_max: u64,
    /// The result of its last operation, until it has acted on it.
    event: Option<Event>,
    progress_at: Duration,
    failures: u32,
    has_quit: bool,
}

/// One process reads a batch from the beginning.
#[derive(Debug)]
struct Attempt {
    positions: Offsets,
    advances: u64,
    empty_since: Option<Duration>,
}

#[derive(Debug, Clone, Copy)]
enum Event {
    Advanced,
    Empty,
    Failed,
}

impl FinalPolls {
    pub(super) fn new(
        operations: LogOperations,
        mut logs: BTreeMap<String, Log>,
        clients: u64,
        recovery: Duration,
    ) -> Self {
        logs.retain(|_, log| 0 < log.sends);
        let names: Vec<String> = logs.keys().cloned().collect();
        let batches = names.chunks(BATCH_LOGS).map(<[String]>::to_vec).collect();
        Self { operations, logs, batches, clients, recovery, timeout: TIMEOUT, readers: BTreeMap::new() }
    }

    fn has_finished_reader(&self) -> bool {
        self.readers.values().any(|reader| reader.batch == self.batches.len())
    }

    /// Acts on the last result of `reader`. Returns whether it has to pause.
    fn react(&mut self, reader: &mut Reader, now: Duration) -> bool {
        match (reader.event.take(), &mut reader.attempt) {
            (Some(Event::Failed), _) => {
                reader.failures += 1;
                reader.has_quit = reader.progress_at + self.recovery < now
                    || FAILURES_MAX <= reader.failures && self.has_finished_reader();
                true
            }
            (Some(Event::Advanced), Some(attempt)) => {
                attempt.empty_since = None;
                attempt.advances += 1;
                // A system that invents messages could keep a client busy forever.
                let sends: u64 = attempt.positions.0.keys().map(|name| self.logs[name].sends).sum();
                if sends < attempt.advances {
                    *reader = reader.at_next_batch(now);
                } else if reader.advances_max < attempt.advances {
                    reader.advances_max = attempt.advances;
                    reader.progress_at = now;
                    reader.failures = 0;
                }
                false
            }
            (Some(Event::Empty), Some(attempt)) => {
                let is_at_end =
                    attempt.positions.0.iter().all(|(name, next)| self.logs[name].end < Some(*next));
                let gives_up = *attempt.empty_since.get_or_insert(now) + self.timeout <= now;
                if gives_up {
                    self.timeout = SHORT_TIMEOUT;
                }
                if is_at_end || gives_up {
                    *reader = reader.at_next_batch(now);
                    return false;
                }
                true
            }
            (Some(Event::Advanced | Event::Empty), None) | (None, _) => false,
        }
    }
}

impl Generator for FinalPolls {
    fn next(&mut self, now: Duration, process: Process) -> Next {
        let client = process.0 % self.clients;
        let mut reader =
            self.readers.remove(&client).unwrap_or_else(|| Reader { progress_at: now, ..Reader::default() });
        let pauses = self.react(&mut reader, now);
        let next = match (self.batches.get(reader.batch), &reader.attempt) {
            (None, _) => Next::Done,
            _ if reader.has_quit => Next::Done,
            _ if pauses => Next::Rest(now + RETRY_PAUSE),
            (Some(batch), None) => Next::Op(self.operations.assign(batch, Seek::ToBeginning)),
            (Some(_), Some(attempt)) => Next::Op(self.operations.poll(&attempt.positions)),
        };
        self.readers.insert(client, reader);
        next
    }

    fn learn(&mut self, request: &Invocation, completion: &Completion) {
        let Some(reader) = self.readers.get_mut(&(request.process.0 % self.clients)) else { return };
        match (&completion.outcome, &mut reader.attempt) {
            (Outcome::Ok(_), _) if requests::is_assignment(request) => {
                let positions = Offsets::at_beginning(&self.batches[reader.batch]);
                reader.attempt = Some(Attempt { positions, advances: 0, empty_since: None });
            }
            (Outcome::Ok(result), Some(attempt)) => {
                let has_moved =
                    attempt.positions.advance(&Offsets::polled(request, result).unwrap_or_default());
                reader.event = Some(if has_moved { Event::Advanced } else { Event::Empty });
            }
            // The client may have lost its positions.
            (Outcome::Ok(_) | Outcome::Fail { .. } | Outcome::Info { .. }, _) => {
                reader.attempt = None;
                reader.event = Some(Event::Failed);
            }
        }
    }

    fn failure(&self) -> Option<String> {
        (!self.has_finished_reader()).then(|| "poll".to_owned())
    }
}

impl Reader {
    fn at_next_batch(&self, now: Duration) -> Self {
        Self { batch: self.batch + 1, progress_at: now, ..Self::default() }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fixtures::failure;

    /// One client reads a log whose three messages end at offset 2, from a system that answers a poll from an offset with `poll`. It is
    /// done after `polls` polls, at the time `end_ms`.
    #[track_caller]
    fn check(poll: impl Fn(i64) -> Outcome, polls: usize, end_ms: u64) -> FinalPolls {
        let logs = BTreeMap::from([("a".to_owned(), Log { sends: 3, end: Some(2) })]);
        let mut generator = FinalPolls::new(LogOperations::Offsets, logs, 1, Duration::from_secs(1));
        let process = Process(0);
        let mut now = Duration::ZERO;
        let mut polled = 0;
        loop {
            match generator.next(now, process) {
                Next::Op(op) => {
                    let start = op.value["offsets"]["a"].as_i64();
                    polled += usize::from(start.is_some());
                    let outcome = start.map_or(Outcome::Ok(Value::Null), &poll);
                    generator.learn(&op.by(process), &Completion { process, outcome, node: None });
                }
                Next::Pending(until) | Next::Rest(until) => now = until,
                Next::Done => break,
            }
        }
        assert_eq!((polled, now), (polls, Duration::from_millis(end_ms)));
        generator
    }

    /// Returns one message at a time, up to the offset `last`.
    fn one_message(start: i64, last: i64) -> Outcome {
        Outcome::Ok(if start <= last { json!({"a": [[start, 7]]}) } else { json!({}) })
    }

    #[test]
    fn a_client_polls_until_the_log_has_nothing_more() {
        assert_eq!(check(|start| one_message(start, 2), 4, 0).failure(), None);
    }

    #[test]
    fn a_client_gives_up_on_a_lost_end_and_on_an_endless_log() {
        assert_eq!(check(|start| one_message(start, 1), 103, 10_000).failure(), None);
        assert_eq!(check(|start| one_message(start, i64::MAX), 4, 0).failure(), None);
    }

    #[test]
    fn reading_the_same_messages_again_is_no_progress() {
        let fails_after_first = |start| if start == 0 { one_message(0, 2) } else { failure("no leader") };
        assert_eq!(check(fails_after_first, 24, 1_100).failure(), Some("poll".to_owned()));
    }
}
