//! The situations that built-in workloads and models need, and how to find them in a history.

use std::collections::{BTreeMap, BTreeSet};

use histories::history::{Ending, PRECONDITION_FAILED, Time};
use histories::values::{Datum, Symbol};
use histories::{Function, History, Operation};
use record::results::Gap;
use serde_json::{Value, json};

use super::outcomes::Outcomes;
use super::{operations, operations_of};

/// With fewer compare-and-sets that cannot match, all of them may time out by chance.
const MISMATCHES_MIN: u64 = 3;

/// With fewer acquires, clients may miss each other by chance.
const ACQUIRES_MIN: usize = 50;

/// Something that a run must reach for a promise to be tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Situation {
    /// An operation of this kind succeeded.
    Success(Function),
    /// The same, for an operation that a system need not offer.
    SuccessIfOffered(Function),
    /// An operation returned what another one had written.
    ReadBack,
    /// A compare-and-set was refused because it found another value.
    RefusedCas,
    /// A client asked for a lock that another one held.
    ContendedLock,
    /// Every fencing token was an integer, so that the checker could compare them.
    Fences,
    /// Two transactions ran at the same time.
    ConcurrentTransactions,
}

impl Situation {
    /// `None` if `history` has it.
    pub fn gap_in(self, history: &History) -> Option<Gap> {
        match self {
            Self::Success(f) => without_success(history, f).map(|(gap, _)| gap),
            Self::SuccessIfOffered(f) => {
                let (gap, outcomes) = without_success(history, f)?;
                let essential = gap.essential && !outcomes.are_not_offered();
                // A generator does not draw what the manifest leaves out.
                (0 < outcomes.attempts()).then_some(Gap { essential, ..gap })
            }
            Self::ReadBack => without_read_back(history),
            Self::RefusedCas => without_refused_cas(history),
            Self::ContendedLock => without_contention(history),
            Self::Fences => without_fences(history),
            Self::ConcurrentTransactions => without_concurrent_transactions(history),
        }
    }
}

fn without_success(history: &History, f: Function) -> Option<(Gap, Outcomes<'_>)> {
    if operations_of(history, f).any(|operation| operation.answer().is_some()) {
        return None;
    }
    let outcomes = Outcomes::of(operations_of(history, f));
    Some((outcomes.without_success(f.name())?, outcomes))
}

fn without_read_back(history: &History) -> Option<Gap> {
    let reads_back = |operation: Operation<'_>| {
        let Some(answer) = operation.answer() else { return false };
        match operation.f {
            Function::Txn => reads_from_another(&history.values().json(answer)),
            // It has found the value that it expected.
            Function::Cas => matches!(operation.value, Datum::Many(&[from, _]) if from != Symbol::NULL),
            f => f.has_answer() && !is_initial(&history.values().json(answer)),
        }
    };
    if operations(history).any(reads_back) {
        return None;
    }
    Some(Gap::essential("a write that was read back".to_owned()))
}

/// Whether an object that was never written reads as `value`.
fn is_initial(value: &Value) -> bool {
    [json!(null), json!([]), json!(""), json!(0), json!(false)].contains(value)
}

/// Whether a transaction has read a value from a key that it had not written itself.
fn reads_from_another(transaction: &Value) -> bool {
    let mut written = Vec::new();
    for access in transaction.as_array().into_iter().flatten() {
        if !matches!(access[0].as_str(), Some("r" | ":r" | "read")) {
            written.push(&access[1]);
        } else if !is_initial(&access[2]) && !written.contains(&&access[1]) {
            return true;
        }
    }
    false
}

fn without_refused_cas(history: &History) -> Option<Gap> {
    let all = || operations_of(history, Function::Cas);
    if all().any(|cas| matches!(cas.ending, Ending::Fail { error: PRECONDITION_FAILED, .. })) {
        return None;
    }
    // Where no compare-and-set succeeded either, that is the gap.
    if all().all(|cas| cas.answer().is_none()) {
        return None;
    }
    let mut written = BTreeSet::from([Symbol::NULL]);
    for operation in operations(history) {
        if let (Function::Write, Datum::One(value)) | (Function::Cas, Datum::Many(&[_, value])) =
            (operation.f, operation.value)
        {
            written.insert(value);
        }
    }
    let cannot_match =
        |cas: &Operation<'_>| matches!(cas.value, Datum::Many(&[from, _]) if !written.contains(&from));
    let mismatches = Outcomes::of(all().filter(cannot_match));
    Some(Gap {
        situation: "a `cas` that was refused because it found another value".to_owned(),
        detail: Some(mismatches.summary()),
        essential: MISMATCHES_MIN <= mismatches.attempts(),
    })
}

fn without_contention(history: &History) -> Option<Gap> {
    let mut holders = BTreeMap::new();
    let mut clients = BTreeSet::new();
    let mut acquires = 0;
    for operation in operations(history) {
        if operation.f == Function::Release {
            holders.remove(&operation.key);
            continue;
        }
        if holders.get(&operation.key).is_some_and(|holder| *holder != operation.process) {
            return None;
        }
        if operation.answer().is_some() {
            holders.insert(operation.key, operation.process);
            clients.insert(operation.process);
            acquires += 1;
        }
    }
    let situation = "a client that asked for a lock which another one held".to_owned();
    Some(Gap { situation, detail: None, essential: 1 < clients.len() && ACQUIRES_MIN <= acquires })
}

fn without_fences(history: &History) -> Option<Gap> {
    let mut fences =
        operations_of(history, Function::Acquire).filter_map(|acquire| acquire.answer().copied());
    let is_integer =
        |fence: &Datum<'_>| matches!(fence, Datum::One(fence) if history.values().int(*fence).is_some());
    let has_all = fences.all(|fence| is_integer(&fence));
    (!has_all).then(|| Gap::minor("growing fences".to_owned()).because("some were not 64-bit integers"))
}

fn without_concurrent_transactions(history: &History) -> Option<Gap> {
    let mut last_end = Time(0);
    for transaction in operations(history).filter(|operation| operation.answer().is_some()) {
        if transaction.call < last_end {
            return None;
        }
        last_end = transaction.completed.unwrap_or(last_end);
    }
    Some(Gap::minor("two transactions at the same time".to_owned()))
}

#[cfg(test)]
mod tests {
    use contract::client::NOT_OFFERED;
    use histories::Outcome;

    use super::*;

    /// Whether a history in which each `cas` ends with one of these `errors` lacks a successful one.
    fn has_gap(errors: &[&str]) -> bool {
        let mut builder = History::builder();
        for (process, error) in (0..).zip(errors) {
            builder.invoke_with(Time(0), process, Function::Cas, "k", json!([1, 2])).unwrap();
            let outcome = Outcome::Fail { error: (*error).to_owned(), saw: None };
            builder.complete_with(Time(0), process, outcome).unwrap();
        }
        Situation::SuccessIfOffered(Function::Cas).gap_in(&builder.finish()).is_some()
    }

    #[test]
    fn a_cas_is_a_gap_only_if_it_was_tried() {
        assert!(!has_gap(&[]));
        assert!(has_gap(&[NOT_OFFERED]));
        assert!(has_gap(&["connection-refused"]));
    }
}
