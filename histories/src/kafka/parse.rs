//! Turns the operations of a history into steps.
//!
//! If a request has a fixed form, a result of another type is the system's fault. A list of micro-operations is written by a test's own
//! client, so one that cannot be read proves nothing about the system.

mod changes;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::Interface;
use super::step::{
    Access, Action, Assignment, Entry, Location, LogId, Message, MessageId, Name, Poll, Seek, Step, Steps,
    shown,
};
use crate::history::{Ending, Operation, Time};
use crate::{History, Limits};

/// An upper estimate of the memory that all phases of the check need for each step, each distinct message, and each entry.
const STEP_BYTES: u64 = 512;
const MESSAGE_BYTES: u64 = 256;
const ENTRY_BYTES: u64 = 96;

/// Floats up to this size represent every integer.
const EXACT_FLOAT_MAX: f64 = (1_u64 << 53) as f64;

#[derive(Debug, thiserror::Error)]
pub(super) enum LimitExceeded {
    #[error("the time ran out while the logs were checked")]
    Time,
    #[error("the logs need more memory than the limit of {0} bytes")]
    Memory(u64),
}

/// Numbers the logs and the messages.
#[derive(Default)]
struct Parser {
    logs: BTreeMap<Name, LogId>,
    messages: BTreeMap<Message, MessageId>,
    entries: u64,
}

/// The steps of `history`, up to the first that cannot be read.
pub(super) fn steps<'a>(
    history: &'a History,
    interface: Interface,
    limits: &Limits<'_>,
) -> Result<Steps<'a>, LimitExceeded> {
    let mut parser = Parser::default();
    let mut steps = Vec::new();
    let mut unreadable = None;
    let is_known = |operation: &Operation<'_>| match interface {
        Interface::Logs => is_about_logs(name(operation)),
        Interface::Watches => changes::is_about_watches(name(operation)),
    };
    for operation in history.operations().iter().filter(is_known) {
        if !(limits.may_go_on)() {
            return Err(LimitExceeded::Time);
        }
        if limits.memory_bytes_max < parser.bytes() + STEP_BYTES * steps.len() as u64 {
            return Err(LimitExceeded::Memory(limits.memory_bytes_max));
        }
        let step = match interface {
            Interface::Logs => parser.step(history, operation),
            Interface::Watches => parser.watch_step(history, operation),
        };
        match step {
            Ok(step) => steps.push(step),
            Err(value) => {
                let [call] = history.clock().show([operation.call]);
                unreadable = Some(format!(
                    "the {} of process {} at {call} has {}, which is not a known form of an operation on logs",
                    name(&operation),
                    operation.process,
                    shown(&value.to_string())
                ));
                break;
            }
        }
    }
    steps.sort_by_key(|step| step.operation.completed.unwrap_or(Time(u64::MAX)));
    Ok(Steps {
        steps,
        log_names: by_number(parser.logs),
        messages: by_number(parser.messages),
        unreadable,
        interface,
        clock: history.clock(),
        was_stopped_early: history.was_stopped_early(),
    })
}

impl Parser {
    fn bytes(&self) -> u64 {
        MESSAGE_BYTES * self.messages.len() as u64 + ENTRY_BYTES * self.entries
    }

    /// The error is the value that cannot be read.
    fn step<'a>(&mut self, history: &History, operation: Operation<'a>) -> Result<Step<'a>, Value> {
        let argument = history.values().json(operation.value);
        let annotations = history.annotations(&operation);
        let field = |name| annotations.and_then(|it| it.fields.get(name)).unwrap_or(&Value::Null);
        let result = match operation.ending {
            Ending::Ok(result) | Ending::Fail { saw: Some(result), .. } => {
                Some(history.values().json(result))
            }
            Ending::Fail { saw: None, .. } | Ending::Info { .. } | Ending::Unfinished => {
                annotations.and_then(|it| it.partial_answer.clone())
            }
        };
        let name = name(&operation);
        let Some(mut action) = self.action(name, &argument, None) else { return Err(argument) };
        let mut malformed = None;
        if let Some(result) = result {
            match self.action(name, &argument, Some(&result)) {
                Some(completed) => action = completed,
                None if argument.is_array() || operation.answer().is_none() => return Err(result),
                None => malformed = Some(shown(&result.to_string())),
            }
        }
        if let Action::Assign { seek, .. } = &mut action
            && *field("seek-to-beginning?") == true
        {
            *seek = Seek::ToBeginning;
        }
        let rebalances = field("rebalance-log");
        let rebalanced = self.rebalanced(rebalances).ok_or_else(|| rebalances.clone())?;
        Ok(Step { operation, action, malformed, rebalanced })
    }

    /// `[{"keys": ["a", "b"]}]`.
    fn rebalanced(&mut self, rebalances: &Value) -> Option<BTreeSet<LogId>> {
        let mut logs = BTreeSet::new();
        for rebalance in items(rebalances)? {
            logs.extend(items(&rebalance["keys"])?.iter().map(|log| self.log(name_of(log))));
        }
        Some(logs)
    }

    fn action(&mut self, name: &str, argument: &Value, result: Option<&Value>) -> Option<Action> {
        match (name, argument) {
            ("send" | "poll" | "txn", Value::Array(asked)) => self.transaction(asked, result),
            ("send", Value::Object(fields)) => self.send(fields, result),
            ("poll", Value::Object(fields)) => self.poll(fields, result.unwrap_or(&Value::Null)),
            ("assign", Value::Object(fields)) => {
                let seeks = fields.get("seek-to-beginning").map_or(Some(false), Value::as_bool)?;
                let seek = if seeks { Seek::ToBeginning } else { Seek::Resume };
                self.assign(fields.get("keys")?, Assignment::Generated, seek)
            }
            ("assign", logs) => self.assign(logs, Assignment::Recorded, Seek::Resume),
            ("subscribe", logs) => self.assign(logs, Assignment::Subscription, Seek::Resume),
            ("commit_offsets", _) => self.locations(argument.get("offsets")?).map(Action::Commit),
            ("list_committed_offsets", _) => self.locations(result.unwrap_or(&Value::Null)).map(Action::List),
            _ => None,
        }
    }

    /// The result must have the sends that were `asked` for.
    fn transaction(&mut self, asked: &[Value], result: Option<&Value>) -> Option<Action> {
        let asked = self.accesses(asked)?;
        let Some(result) = result else { return Some(Action::Accesses(asked)) };
        let done = self.accesses(result.as_array()?)?;
        let sent = |access: &Access| match access {
            Access::Send(entry) => Some(entry.message),
            Access::Poll(_) => None,
        };
        let has_same_sends = asked.iter().filter_map(sent).eq(done.iter().filter_map(sent));
        has_same_sends.then_some(Action::Accesses(done))
    }

    fn accesses(&mut self, accesses: &[Value]) -> Option<Vec<Access>> {
        accesses.iter().map(|access| self.access(access)).collect()
    }

    fn access(&mut self, access: &Value) -> Option<Access> {
        let (name, rest) = access.as_array()?.split_first()?;
        match (name.as_str()?, rest) {
            ("send", [log, pair @ Value::Array(_)]) => {
                let log = self.log(name_of(log));
                self.pair(log, pair).map(Access::Send)
            }
            ("send", [log, message]) => {
                let log = self.log(name_of(log));
                Some(Access::Send(self.entry(log, message, None)))
            }
            ("poll", []) => Some(Access::Poll(Poll {
                starts: None,
                entries: Vec::new(),
                has_result: false,
                notice: None,
            })),
            ("poll", [polled]) => Some(Access::Poll(Poll {
                starts: None,
                entries: self.polled(polled)?,
                has_result: true,
                notice: None,
            })),
            _ => None,
        }
    }

    fn send(&mut self, fields: &Map<String, Value>, result: Option<&Value>) -> Option<Action> {
        let log = self.log(name_of(fields.get("key").or_else(|| fields.get("log"))?));
        let message = fields.get("msg").or_else(|| fields.get("message"))?;
        let offset = match result {
            Some(result) => Some(integer(result)?),
            None => None,
        };
        Some(Action::Accesses(vec![Access::Send(self.entry(log, message, offset))]))
    }

    fn poll(&mut self, fields: &Map<String, Value>, result: &Value) -> Option<Action> {
        let poll = if let Some(offsets) = fields.get("offsets") {
            Poll {
                starts: Some(self.locations(offsets)?),
                entries: self.polled(result)?,
                has_result: true,
                notice: None,
            }
        } else {
            let log = self.log(name_of(fields.get("log")?));
            let start = Location { log, offset: integer(fields.get("from")?)? };
            Poll {
                starts: Some(vec![start]),
                entries: self.pairs(log, result)?,
                has_result: true,
                notice: None,
            }
        };
        let has_offsets = poll.entries.iter().all(|entry| entry.offset.is_some());
        has_offsets.then(|| Action::Accesses(vec![Access::Poll(poll)]))
    }

    fn assign(&mut self, logs: &Value, kind: Assignment, seek: Seek) -> Option<Action> {
        let logs = items(logs)?.iter().map(|log| self.log(name_of(log))).collect();
        Some(Action::Assign { logs, kind, seek })
    }

    /// `{"a": 4}`. A log whose offset is null is left out.
    fn locations(&mut self, offsets: &Value) -> Option<Vec<Location>> {
        let mut locations = Vec::new();
        for (log, offset) in fields(offsets)?.filter(|(_, offset)| !offset.is_null()) {
            locations.push(Location { log: self.log(name_of_text(log)), offset: integer(offset)? });
        }
        self.entries += locations.len() as u64;
        Some(locations)
    }

    /// `{"a": [[4, 9], [5, 2]]}`.
    fn polled(&mut self, polled: &Value) -> Option<Vec<Entry>> {
        let mut entries = Vec::new();
        for (log, pairs) in fields(polled)? {
            let log = self.log(name_of_text(log));
            entries.extend(self.pairs(log, pairs)?);
        }
        Some(entries)
    }

    fn pairs(&mut self, log: LogId, pairs: &Value) -> Option<Vec<Entry>> {
        items(pairs)?.iter().map(|pair| self.pair(log, pair)).collect()
    }

    /// `[offset, message]`. The offset is null if the client did not learn it.
    fn pair(&mut self, log: LogId, pair: &Value) -> Option<Entry> {
        match pair.as_array()?.as_slice() {
            [Value::Null, message] => Some(self.entry(log, message, None)),
            [offset, message] => Some(self.entry(log, message, Some(integer(offset)?))),
            _ => None,
        }
    }

    fn entry(&mut self, log: LogId, message: &Value, offset: Option<i64>) -> Entry {
        self.entries += 1;
        let next = MessageId(number(self.messages.len()));
        let message = *self.messages.entry(Message { log, name: name_of(message) }).or_insert(next);
        Entry { log, message, offset }
    }

    fn log(&mut self, name: Name) -> LogId {
        let next = LogId(number(self.logs.len()));
        *self.logs.entry(name).or_insert(next)
    }
}

fn name<'a>(operation: &Operation<'a>) -> &'a str {
    operation.key.map_or("", |key| &key.0)
}

fn is_about_logs(name: &str) -> bool {
    matches!(
        name,
        "send" | "poll" | "txn" | "assign" | "subscribe" | "commit_offsets" | "list_committed_offsets"
    )
}

/// Null is an empty list, because Go writes it so.
fn items(list: &Value) -> Option<&[Value]> {
    if list.is_null() { Some(&[]) } else { list.as_array().map(Vec::as_slice) }
}

/// Null is an empty map.
fn fields(map: &Value) -> Option<impl Iterator<Item = (&String, &Value)>> {
    (map.is_null() || map.is_object()).then(|| map.as_object().into_iter().flatten())
}

fn name_of(value: &Value) -> Name {
    match (integer(value), value) {
        (Some(number), _) => Name::Integer(number),
        (None, Value::String(text)) => Name::Text(text.as_str().into()),
        (None, other) => {
            let mut sorted = other.clone();
            sorted.sort_all_objects();
            Name::Text(sorted.to_string().into())
        }
    }
}

fn name_of_text(text: &str) -> Name {
    integer_in(text).map_or_else(|| Name::Text(text.into()), Name::Integer)
}

fn integer(value: &Value) -> Option<i64> {
    if let Some(text) = value.as_str() {
        return integer_in(text);
    }
    value.as_i64().or_else(|| {
        let float = value.as_f64()?;
        (float.fract() == 0.0 && float.abs() <= EXACT_FLOAT_MAX).then_some(float as i64)
    })
}

/// The integer that `"7"` or `"7.00"` spells. `"07"` is a name of its own.
fn integer_in(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let number: i64 = whole.parse().ok()?;
    (fraction.bytes().all(|digit| digit == b'0') && number.to_string() == whole).then_some(number)
}

fn number(count: usize) -> u32 {
    u32::try_from(count).expect("a history has fewer values")
}

/// The keys of `numbered` in the order of their numbers.
fn by_number<K, N: Ord + Copy>(numbered: BTreeMap<K, N>) -> Vec<K> {
    let mut all: Vec<(K, N)> = numbered.into_iter().collect();
    all.sort_unstable_by_key(|(_, number)| *number);
    all.into_iter().map(|(key, _)| key).collect()
}
