//! The operations of a run, counted.

use std::collections::BTreeMap;
use std::time::Duration;

use histories::checker::delivery::Deliveries;
use histories::history::{Ending, Operation, PRECONDITION_FAILED, Time};
use histories::{Function, History, Outcome};
use serde::{Deserialize, Serialize};

use super::Results;
use crate::text::duration::nanos;

/// Counts of operations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct OpCounts {
    pub invoked: u64,
    /// Operations that took effect.
    pub ok: u64,
    /// Operations that did not take effect.
    pub fail: u64,
    /// Operations with an unknown outcome.
    pub info: u64,
}

/// Outcomes of one function.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct OutcomeCounts {
    pub ok: u64,
    pub fail: u64,
    pub info: u64,
}

/// Successes of one function.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct OkCount {
    pub ok: u64,
}

/// What queues delivered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeliveryCounts {
    pub elements: u64,
    /// Deliveries of an element that had been delivered before.
    pub repeated: u64,
    /// Elements whose first delivery came after that of a later element.
    pub overtaken: u64,
}

/// Refused operations.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refused {
    pub operations: u64,
    /// The most frequent reason.
    pub reason: String,
}

impl Results {
    /// Counts the operations in `history`, and their outcomes.
    pub fn count(&mut self, history: &History) {
        self.by_f = by_function(history);
        let sum = |count: fn(&OutcomeCounts) -> u64| self.by_f.values().map(count).sum();
        let invoked = history.operations().len() as u64;
        self.ops = OpCounts { invoked, ok: sum(|c| c.ok), fail: sum(|c| c.fail), info: sum(|c| c.info) };
        self.refused = Refused::of(history);
        self.deliveries = DeliveryCounts::of(history);
        self.called_per_s = called_per_s(history, Duration::from_secs_f64(self.durations_ms.load / 1_000.0));
    }
}

fn by_function(history: &History) -> BTreeMap<String, OutcomeCounts> {
    let mut by_f: BTreeMap<Function, OutcomeCounts> = BTreeMap::new();
    for operation in history.operations() {
        let counts = by_f.entry(operation.f).or_default();
        match operation.ending {
            Ending::Ok(_) => counts.ok += 1,
            Ending::Fail { .. } => counts.fail += 1,
            Ending::Info { .. } | Ending::Unfinished => counts.info += 1,
        }
    }
    by_f.into_iter().map(|(f, counts)| (f.name().to_owned(), counts)).collect()
}

fn called_per_s(history: &History, load: Duration) -> f64 {
    let called = history.operations().iter().take(history.operations().called_until(Time(nanos(load))));
    let called = called.filter(|operation| refusal(operation).is_none()).count();
    if load.is_zero() { 0.0 } else { called as f64 / load.as_secs_f64() }
}

impl OpCounts {
    /// Counts one more outcome.
    pub fn count(&mut self, outcome: &Outcome) {
        match outcome {
            Outcome::Ok(_) => self.ok += 1,
            Outcome::Fail { .. } => self.fail += 1,
            Outcome::Info { .. } => self.info += 1,
        }
    }
}

impl DeliveryCounts {
    /// `None` unless a queue delivered anything twice or out of order.
    fn of(history: &History) -> Option<Self> {
        let is_queue = matches!(history.operations().get(0)?.f, Function::Enqueue | Function::Dequeue);
        let Deliveries { elements, repeated, overtaken } = is_queue.then(|| Deliveries::of(history))?;
        (0 < repeated + overtaken).then_some(Self { elements, repeated, overtaken })
    }
}

impl Refused {
    fn of(history: &History) -> Option<Self> {
        let mut reasons: BTreeMap<&str, u64> = BTreeMap::new();
        let refusals = history.operations().iter().filter_map(|operation| refusal(&operation));
        refusals.for_each(|reason| *reasons.entry(reason).or_default() += 1);
        let reason = reasons.iter().max_by_key(|(_, count)| **count)?.0;
        Some(Self { operations: reasons.values().sum(), reason: (*reason).to_owned() })
    }
}

/// Why an operation was refused. A compare-and-set that did not match was executed.
fn refusal<'a>(operation: &Operation<'a>) -> Option<&'a str> {
    match operation.ending {
        Ending::Fail { error, .. } if error != PRECONDITION_FAILED => Some(error),
        _ => None,
    }
}
