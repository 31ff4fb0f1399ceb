//! The possible initial values of a register, when the caller did not specify one.
//!
//! If a register is not linearizable from null, an operation can have seen another initial value only before every write: it was called
//! before the first acknowledged write returned.
//!
//! A value that was already being written when it was first seen came from that write, even if the client says that the write failed. Only
//! where values are written repeatedly, it can also have been there before.

use std::collections::BTreeMap;

use super::case::{Case, Decided};
use crate::history::{Ending, Operation, OperationId};
use crate::model::Mismatch;
use crate::op::{Function, Key};
use crate::values::{Datum, Symbol};

/// Maximum number of values that are tried.
const TRIED_MAX: usize = 32;

/// Whether the initial values are known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum InitialValues {
    /// The history specifies them.
    Known,
    /// Any value that explains the answers.
    Any,
}

/// Decides a register from every value that it may have held at first. `broken` is the result from the value that the history specifies.
pub(super) fn decide(
    case: Case<'_>,
    (key, ids): (Option<&Key>, &[OperationId]),
    broken: Decided,
    mut decide: impl FnMut(Symbol) -> Result<Decided, Mismatch>,
) -> Result<Decided, Mismatch> {
    let mut best = broken;
    let name = key.cloned().unwrap_or_else(|| Key::from(""));
    let from = |start, decided| {
        Decided::Started(vec![(name.clone(), case.history.values().get(start))], Box::new(decided))
    };
    let seen = seen_early(case, ids);
    let is_null_first = seen.first().is_some_and(|(_, value)| *value == Symbol::NULL);
    for (number, start) in candidates(case, ids, &seen).into_iter().enumerate() {
        let decided = decide(start)?;
        match decided {
            Decided::Order(_) => return Ok(from(start, decided)),
            Decided::Unknown(_) => best = decided,
            // If no initial value explains the history, the proof assumes the one that was seen first.
            Decided::Broken(_) if number == 0 && !is_null_first => best = from(start, decided),
            Decided::Broken(_) | Decided::Started(..) => {}
        }
    }
    Ok(best)
}

/// The values that were seen early enough, each with the return of the operation that saw it, in that order.
fn seen_early(case: Case<'_>, ids: &[OperationId]) -> Vec<(u32, Symbol)> {
    let operations = || ids.iter().map(|&id| case.history.operation(id));
    let acknowledged = operations().filter(|write| written(write).is_some() && write.answer().is_some());
    let until = acknowledged.map(|write| write.order.ret).min().unwrap_or(u32::MAX);
    let mut seen: Vec<(u32, Symbol)> = operations()
        .take_while(|operation| operation.order.call <= until)
        .filter_map(|operation| Some((operation.order.ret, seen(&operation)?)))
        .collect();
    seen.sort_unstable();
    seen
}

/// The values other than null among those `seen` that can have been there at the start.
fn candidates(case: Case<'_>, ids: &[OperationId], seen: &[(u32, Symbol)]) -> Vec<Symbol> {
    let operations = ids.iter().map(|&id| case.history.operation(id));
    let early = Written::of(operations.map(|write| (write.order.call, written(&write))));
    let mut candidates = Vec::new();
    for &(ret, value) in seen {
        if value != Symbol::NULL && !candidates.contains(&value) && early.may_start_as(&value, ret) {
            candidates.push(value);
        }
        if candidates.len() == TRIED_MAX {
            break;
        }
    }
    candidates
}

fn written(operation: &Operation<'_>) -> Option<Symbol> {
    match (operation.f, operation.value) {
        (Function::Write, Datum::One(new)) | (Function::Cas, Datum::Many(&[_, new])) => Some(new),
        _ => None,
    }
}

fn seen(operation: &Operation<'_>) -> Option<Symbol> {
    match (operation.f, operation.ending, operation.value) {
        (Function::Read, Ending::Ok(Datum::One(value)), _) => Some(value),
        (Function::Cas, Ending::Ok(_) | Ending::Info { .. } | Ending::Unfinished, Datum::Many(&[old, _])) => {
            Some(old)
        }
        (Function::Cas, Ending::Fail { saw: Some(Datum::One(value)), .. }, _) => Some(value),
        _ => None,
    }
}

/// The values that are written to a register, with the first call that writes each.
pub(in crate::checker) struct Written<V> {
    first_calls: BTreeMap<V, u32>,
    /// Whether a value was written twice.
    repeats: bool,
}

impl<V: Ord> Written<V> {
    /// From the calls of all writes in their order.
    pub(in crate::checker) fn of(writes: impl Iterator<Item = (u32, Option<V>)>) -> Self {
        let mut first_calls = BTreeMap::new();
        let mut repeats = false;
        for (call, value) in writes {
            let Some(value) = value else { continue };
            repeats |= first_calls.contains_key(&value);
            first_calls.entry(value).or_insert(call);
        }
        Self { first_calls, repeats }
    }

    /// Whether a register may have started as `value`, which was first seen by an operation that returned at `ret`.
    pub(in crate::checker) fn may_start_as(&self, value: &V, ret: u32) -> bool {
        self.repeats || self.first_calls.get(value).is_none_or(|&call| ret < call)
    }
}
