//! The operations of a custom workload that succeeded, as the rules look at them.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use histories::history::{Operation, Time};
use histories::values::Datum;
use histories::{Anomaly, AnomalyKind, History, Process, plain};
use serde_json::Value;

/// The longest value that is shown, in characters.
const SHOWN_MAX: usize = 80;

/// An operation that succeeded.
#[derive(Clone, Copy)]
pub(super) struct OkOperation<'a> {
    pub(super) operation: Operation<'a>,
    /// The answer as the history keeps it.
    pub(super) datum: Datum<'a>,
    pub(super) completed: Time,
    history: &'a History,
}

/// The operations called `f`, whatever their outcome, in the order of their calls.
pub(super) fn named<'a>(history: &'a History, f: &str) -> impl Iterator<Item = Operation<'a>> {
    history.operations().iter().filter(move |operation| name(operation) == f)
}

/// What the workload calls `operation`.
pub(super) fn name<'a>(operation: &Operation<'a>) -> &'a str {
    operation.key.map_or("", |key| &key.0)
}

/// The operations called `f` that succeeded, in the order of their calls.
pub(super) fn answered<'a>(history: &'a History, f: &str) -> Vec<OkOperation<'a>> {
    let answered = named(history, f).filter_map(|operation| {
        Some(OkOperation { operation, datum: *operation.answer()?, completed: operation.completed?, history })
    });
    answered.collect()
}

/// The final ones of `reads`, which come after the last of `additions`. They are marked as final, or else follow a pause of all clients for
/// the time `settle`. A run that stopped early has none.
pub(super) fn settled<'a, 'r>(
    history: &History,
    reads: &'r [OkOperation<'a>],
    additions: &[OkOperation<'_>],
    settle: Duration,
) -> &'r [OkOperation<'a>] {
    if history.was_stopped_early() {
        return &[];
    }
    let Some(last_addition) = additions.iter().map(|addition| addition.completed).max() else { return &[] };
    let reads = &reads[reads.partition_point(|read| read.operation.call <= last_addition)..];
    if history.marks_final_operations() {
        let first = reads.iter().position(|read| history.is_final(&read.operation));
        return &reads[first.unwrap_or(reads.len())..];
    }
    let calls = || history.operations().iter().map(|operation| operation.call);
    let ends_pause = |(before, call): &(Time, Time)| {
        last_addition < *call && settle <= Duration::from_nanos(call.0.saturating_sub(before.0))
    };
    match calls().zip(calls().skip(1)).find(ends_pause) {
        Some((_, first)) => &reads[reads.partition_point(|read| read.operation.call < first)..],
        None if history.was_read_as_custom() => last_of_their_processes(history, reads),
        None => &[],
    }
}

/// The reads at the end of `reads` after which their processes did nothing more. Jepsen's histories need not have times that show a pause.
fn last_of_their_processes<'a, 'r>(history: &History, reads: &'r [OkOperation<'a>]) -> &'r [OkOperation<'a>] {
    let last_calls: BTreeMap<Process, Time> =
        history.operations().iter().map(|operation| (operation.process, operation.call)).collect();
    let is_earlier = |read: &OkOperation<'_>| read.operation.call < last_calls[&read.operation.process];
    &reads[reads.iter().rposition(is_earlier).map_or(0, |earlier| earlier + 1)..]
}

impl OkOperation<'_> {
    pub(super) fn argument(&self) -> Value {
        self.history.values().json(self.operation.value)
    }

    pub(super) fn answer(&self) -> Value {
        self.history.values().json(self.datum)
    }

    pub(super) fn is_null(&self) -> bool {
        self.datum == Datum::NULL
    }

    /// The answer, for a sentence.
    pub(super) fn shown(&self) -> String {
        shown(&self.answer())
    }

    /// The anomaly that it did not return what was `expected`.
    pub(super) fn instead_of(&self, expected: &str) -> Anomaly {
        broken_by(&[self], format!("{self} returned {} instead of {expected}", self.shown()))
    }
}

impl fmt::Display for OkOperation<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Operation { process, call: Time(ns), .. } = self.operation;
        write!(f, "the {} of process {process} at {:.3} s", plain(name(&self.operation)), ns as f64 / 1e9)
    }
}

/// A rule that these operations show to be broken.
pub(super) fn broken_by(operations: &[&OkOperation<'_>], sentence: String) -> Anomaly {
    let ops = operations.iter().map(|answered| answered.operation.index).collect();
    Anomaly { kind: AnomalyKind::BrokenRule, key: None, ops, sentence, at_ns: None }
}

/// `value` on one line, cut off if it is long.
pub(super) fn shown(value: &Value) -> String {
    let text = plain(&value.to_string()).to_string();
    match text.char_indices().nth(SHOWN_MAX) {
        Some((end, _)) => format!("{}..", &text[..end]),
        None => text,
    }
}
