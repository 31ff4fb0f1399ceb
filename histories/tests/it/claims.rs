//! What an anomaly says about a list or a set is true of the operations that it names.

use histories::{Anomaly, AnomalyKind, Function, History, Operation};
use serde_json::Value;

/// An operation of a proof, with its argument or the elements that it read.
struct Shown<'a> {
    operation: Operation<'a>,
    elements: Vec<String>,
}

/// Checks that the sentence of `anomaly` names an element with which its operations show its kind.
pub(crate) fn check(history: &History, anomaly: &Anomaly) -> Result<(), String> {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let shown = |operation: Operation<'_>| {
        let datum = match operation.answer() {
            Some(list) if operation.f == Function::Read => *list,
            _ => operation.value,
        };
        match history.values().json(datum) {
            Value::Array(elements) => elements.iter().map(text).collect(),
            element => vec![text(&element)],
        }
    };
    let proof = history.operations().iter().filter(|operation| anomaly.ops.contains(&operation.index));
    let (reads, adds): (Vec<Shown<'_>>, Vec<Shown<'_>>) = proof
        .map(|operation| Shown { elements: shown(operation), operation })
        .partition(|it| it.operation.f == Function::Read);

    let outside_lists: String =
        anomaly.sentence.split('[').map(|part| part.rsplit(']').next().unwrap_or(part)).collect();
    let mut named = outside_lists.split(|char: char| !char.is_alphanumeric());
    let holds = named.any(|element| is_shown(anomaly.kind, element, &reads, &adds));
    if holds { Ok(()) } else { Err(format!("its operations do not show this: {anomaly:?}")) }
}

fn is_shown(kind: AnomalyKind, element: &str, reads: &[Shown<'_>], adds: &[Shown<'_>]) -> bool {
    let having = || reads.iter().filter(|read| read.count(element) != 0);
    let lacking = || reads.iter().filter(|read| read.count(element) == 0);
    let its_adds = || adds.iter().filter(|add| add.count(element) != 0);
    let is_due = |read: &Shown<'_>| {
        let acknowledged = its_adds().filter(|add| add.operation.answer().is_some());
        acknowledged.chain(having()).any(|earlier| earlier.precedes(read))
    };
    let comes_later = |read: &Shown<'_>| having().any(|later| read.precedes(later));
    // It was acknowledged before another append was called, which a read has without it.
    let is_overtaken = |read: &Shown<'_>| {
        let has_later = |add: &Shown<'_>| {
            adds.iter().any(|other| add.precedes(other) && read.count(&other.elements[0]) != 0)
        };
        its_adds().any(has_later)
    };
    // Each of two reads has an element that the other lacks.
    let is_incomparable = |read: &Shown<'_>| {
        lacking().any(|other| other.elements.iter().any(|element| read.count(element) == 0))
    };
    match kind {
        AnomalyKind::DuplicateAppend | AnomalyKind::DuplicateDelivery => {
            its_adds().count() == 1 && reads.iter().any(|read| 1 < read.count(element))
        }
        AnomalyKind::StaleRead => lacking().any(|read| is_due(read) && comes_later(read)),
        AnomalyKind::LostAppend | AnomalyKind::LostElement => {
            lacking().any(|read| is_due(read) || is_overtaken(read))
        }
        AnomalyKind::Phantom | AnomalyKind::PartlyApplied => {
            having().any(|read| its_adds().all(|add| read.precedes(add)))
        }
        AnomalyKind::Resurrected => {
            let was_refused =
                its_adds().any(|add| add.operation.answer().is_none() && !add.operation.is_indeterminate());
            having().next().is_some() && (was_refused || lacking().any(comes_later))
        }
        AnomalyKind::Reordered => having().any(|read| 1 < adds.len() || is_incomparable(read)),
        // It claims only that no order explains its operations.
        _ => true,
    }
}

impl Shown<'_> {
    fn count(&self, element: &str) -> usize {
        self.elements.iter().filter(|other| *other == element).count()
    }

    fn precedes(&self, other: &Shown<'_>) -> bool {
        self.operation.precedes(&other.operation)
    }
}
