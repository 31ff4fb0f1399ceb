//! After the last fault, every client writes a key, resumes its watch, and polls until it has got that change. The first client begins
//! at the first revision instead. Before the final reads replace the watches, every client does the same with the watch that it has open.
//!
//! While nothing arrives, a client keeps writing. Those writes prove to the checker that the node works, and that only the watch does not.

use std::collections::BTreeMap;
use std::time::Duration;

use histories::{Completion, Invocation, Key, Outcome, Process};
use serde_json::{Value, json};

use super::watcher::{PREFIX, Watcher};
use crate::generator::{Generator, Next, Op};
use crate::workload::custom::amount::integer;

/// A client writes at most so often, and at this interval. Both are above what the checker needs to call a watch stalled.
const WRITES_MAX: u32 = 15;
const WRITE_INTERVAL: Duration = Duration::from_millis(1_100);

/// The pause after a poll that returned nothing, and after a failure.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(in crate::workload::custom) struct FinalPolls {
    clients: u64,
    recovery: Duration,
    /// By client index.
    readers: BTreeMap<u64, Reader>,
    last_failed: Option<Key>,
    has_finished_reader: bool,
}

#[derive(Debug, Default)]
struct Reader {
    watcher: Watcher,
    /// The revision of its last write.
    target: Option<i64>,
    writes: u32,
    wrote_at: Duration,
    /// The result of its last operation, until it has acted on it.
    event: Option<Event>,
    failing_since: Option<Duration>,
    is_done: bool,
}

#[derive(Debug, Clone, Copy)]
enum Event {
    Empty,
    Failed,
}

impl FinalPolls {
    pub(super) fn of_open_watches(
        watchers: &BTreeMap<u64, Watcher>,
        clients: u64,
        recovery: Duration,
    ) -> Self {
        let readers = watchers
            .iter()
            .map(|(&client, &watcher)| (client, Reader { watcher, ..Reader::default() }))
            .collect();
        Self { clients, recovery, readers, last_failed: None, has_finished_reader: false }
    }

    pub(super) fn new(watchers: &BTreeMap<u64, Watcher>, clients: u64, recovery: Duration) -> Self {
        let mut readers = BTreeMap::new();
        for (&client, &watcher) in watchers.iter().skip(1) {
            let mut reader = Reader { watcher, ..Reader::default() };
            reader.watcher.close();
            readers.insert(client, reader);
        }
        Self { clients, recovery, readers, last_failed: None, has_finished_reader: false }
    }
}

impl Generator for FinalPolls {
    fn next(&mut self, now: Duration, process: Process) -> Next {
        let reader = self.readers.entry(process.0 % self.clients).or_default();
        if WRITES_MAX <= reader.writes || reader.target.is_some_and(|it| reader.watcher.has_passed(it)) {
            reader.is_done = true;
            self.has_finished_reader = true;
        }
        match reader.event.take() {
            _ if reader.is_done => Next::Done,
            Some(Event::Failed) => {
                reader.is_done = *reader.failing_since.get_or_insert(now) + self.recovery < now;
                Next::Rest(now + RETRY_PAUSE)
            }
            Some(Event::Empty) if reader.wrote_at + WRITE_INTERVAL <= now => reader.write(now, process),
            Some(Event::Empty) => Next::Rest(now + RETRY_PAUSE),
            None if reader.target.is_none() => reader.write(now, process),
            None if reader.watcher.is_open_for(process) => Next::Op(Op::custom("poll", Value::Null)),
            None => Next::Op(reader.watcher.watch()),
        }
    }

    fn learn(&mut self, request: &Invocation, completion: &Completion) {
        let Some(reader) = self.readers.get_mut(&(request.process.0 % self.clients)) else { return };
        let has_advanced = reader.watcher.learn(request, &completion.outcome);
        match (&*request.key.0, &completion.outcome) {
            ("put", Outcome::Ok(result)) => {
                reader.writes += 1;
                reader.target = integer(result);
                reader.failing_since = None;
            }
            ("poll", Outcome::Ok(_)) if has_advanced => reader.failing_since = None,
            ("poll", Outcome::Ok(_)) => reader.event = Some(Event::Empty),
            (_, Outcome::Ok(_)) => {}
            (_, Outcome::Fail { .. } | Outcome::Info { .. }) => {
                reader.event = Some(Event::Failed);
                self.last_failed = Some(request.key.clone());
            }
        }
    }

    fn failure(&self) -> Option<String> {
        if self.has_finished_reader { None } else { self.last_failed.as_ref().map(|name| name.0.to_string()) }
    }
}

impl Reader {
    /// The time makes the change unique, also when the final polls are repeated after the kill of the primary.
    fn write(&mut self, now: Duration, process: Process) -> Next {
        self.wrote_at = now;
        let key = format!("{PREFIX}final-{process}-{}", self.writes);
        Next::Op(Op::custom("put", json!({"key": key, "value": now.as_micros() as u64})))
    }
}
