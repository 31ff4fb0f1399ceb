//! The requests that clients get, and the offsets in their results.
//!
//! Results only steer the generator. Whatever it cannot read here is skipped, and the checker reports it.

use std::collections::BTreeMap;

use histories::Invocation;
use serde_json::{Value, json};

use crate::generator::Op;
use crate::workload::custom::amount::integer;
use crate::workload::custom::file::LogOperations;

const ASSIGN: &str = "assign";
const LIST_COMMITTED: &str = "list_committed_offsets";

/// An offset for each log.
#[derive(Debug, Clone, Default)]
pub(super) struct Offsets(pub(super) BTreeMap<String, i64>);

/// Where a consumer continues after an `assign`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Seek {
    ToBeginning,
    /// At its position, or else at the committed offset.
    Resume,
}

impl LogOperations {
    /// A consumer whose positions the generator keeps asks for the committed offsets instead.
    pub(super) fn assign(self, logs: &[String], seek: Seek) -> Op {
        match self {
            Self::Offsets => Op::custom(LIST_COMMITTED, json!({"keys": logs})),
            Self::Assign | Self::Transactions => {
                Op::custom(ASSIGN, json!({"keys": logs, "seek-to-beginning": seek == Seek::ToBeginning}))
            }
        }
    }

    pub(super) fn send(self, log: &str, message: u64) -> Op {
        match self {
            Self::Offsets => Op::custom("send", json!({"key": log, "msg": message})),
            Self::Assign => Op::custom("send", json!([send_access(log, message)])),
            Self::Transactions => transaction(vec![send_access(log, message)]),
        }
    }

    pub(super) fn poll(self, positions: &Offsets) -> Op {
        match self {
            Self::Offsets => Op::custom("poll", json!({"offsets": positions.0})),
            Self::Assign => Op::custom("poll", json!([poll_access()])),
            Self::Transactions => transaction(vec![poll_access()]),
        }
    }
}

impl Offsets {
    pub(super) fn at_beginning(logs: &[String]) -> Self {
        Self(logs.iter().map(|log| (log.clone(), 0)).collect())
    }

    /// The offsets in the `result` of `list_committed_offsets`.
    pub(super) fn listed(result: &Value) -> Self {
        let fields = result.as_object().into_iter().flatten();
        Self(fields.filter_map(|(log, offset)| Some((log.clone(), integer(offset)?))).collect())
    }

    /// The highest offsets that the sends of `request` got.
    pub(super) fn sent(request: &Invocation, result: &Value) -> Self {
        let mut sent = Self::default();
        if let Some(log) = request.value["key"].as_str() {
            sent.raise(log, result);
        }
        for access in accesses(result, "send") {
            let log = access[1].as_str().map_or_else(|| access[1].to_string(), str::to_owned);
            sent.raise(&log, &access[2][0]);
        }
        sent
    }

    /// The highest offsets that the polls of `request` returned. `None` if it has no poll.
    pub(super) fn polled(request: &Invocation, result: &Value) -> Option<Self> {
        let results: Vec<&Value> = if request.value.is_array() {
            accesses(&request.value, "poll").next()?;
            accesses(result, "poll").map(|access| &access[1]).collect()
        } else {
            (&*request.key.0 == "poll").then(|| vec![result])?
        };
        let mut polled = Self::default();
        for (log, entries) in results.into_iter().filter_map(Value::as_object).flatten() {
            for entry in entries.as_array().into_iter().flatten() {
                polled.raise(log, &entry[0]);
            }
        }
        Some(polled)
    }

    /// Moves these positions behind the `polled` offsets. Returns whether one has moved.
    pub(super) fn advance(&mut self, polled: &Self) -> bool {
        let mut has_moved = false;
        for (log, position) in &mut self.0 {
            let next = polled.0.get(log).map_or(*position, |last| last.saturating_add(1));
            has_moved |= *position < next;
            *position = next.max(*position);
        }
        has_moved
    }

    fn raise(&mut self, log: &str, offset: &Value) {
        if let Some(offset) = integer(offset) {
            let highest = self.0.entry(log.to_owned()).or_insert(offset);
            *highest = offset.max(*highest);
        }
    }
}

pub(super) fn commit(offsets: &Offsets) -> Op {
    Op::custom("commit_offsets", json!({"offsets": offsets.0}))
}

pub(super) fn transaction(accesses: Vec<Value>) -> Op {
    Op::custom("txn", Value::Array(accesses))
}

pub(super) fn send_access(log: &str, message: u64) -> Value {
    json!(["send", log, message])
}

pub(super) fn poll_access() -> Value {
    json!(["poll"])
}

/// Whether `request` gives a consumer its logs.
pub(super) fn is_assignment(request: &Invocation) -> bool {
    matches!(&*request.key.0, ASSIGN | LIST_COMMITTED)
}

fn accesses<'a>(transaction: &'a Value, name: &'a str) -> impl Iterator<Item = &'a Value> {
    transaction.as_array().into_iter().flatten().filter(move |access| access[0] == name)
}
