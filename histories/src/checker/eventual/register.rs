//! Judges the last value of a register.

use std::collections::BTreeSet;

use super::changes::Changes;
use super::{Found, LastRead, Object};
use crate::checker::linearizable::Written;
use crate::history::{Operation, OperationId};
use crate::op::Function;
use crate::values::{Datum, Symbol};
use crate::verdict::{Anomaly, AnomalyKind};

pub(super) fn judge(object: &Object<'_>, read: LastRead<'_>, value: Symbol) -> Found {
    let mut same = Changes::default();
    let mut others = Changes::default();
    for (change, operation) in object.changes(read) {
        match written(&operation) {
            Some(Symbol::UNKNOWN) => return Ok(Vec::new()),
            Some(new) if new == value => same.add(change),
            Some(_) => others.add(change),
            None => {}
        }
    }
    if same.can_follow(&others) {
        return Ok(Vec::new());
    }
    let start = object.history.start_of(object.key);
    match others.last_sure() {
        Some(lost) if same.possible > 0 || value == start => {
            Ok(vec![replaced(object, read, value, (same.last_possible(), lost))])
        }
        None if value == start && start != Symbol::NULL => Ok(Vec::new()),
        // Its initial value is unknown.
        None if start == Symbol::NULL => Ok(unexplained(object, read, value)?.into_iter().collect()),
        _ => Ok(vec![never_written(object, read, value)]),
    }
}

/// What an operation writes, or would write.
pub(super) fn written(operation: &Operation<'_>) -> Option<Symbol> {
    match (operation.f, operation.value) {
        (Function::Write | Function::Put, Datum::One(new)) | (Function::Cas, Datum::Many(&[_, new])) => {
            Some(new)
        }
        (Function::Cas, Datum::One(Symbol::UNKNOWN)) => Some(Symbol::UNKNOWN),
        _ => None,
    }
}

fn replaced(
    object: &Object<'_>,
    read: LastRead<'_>,
    value: Symbol,
    (older, lost): (Option<OperationId>, OperationId),
) -> Anomaly {
    let new = written(&object.history.operation(lost)).expect("it is a write");
    let sentence = format!(
        "write {} was acknowledged, and {} returned {}, which is older",
        object.value(new),
        object.name(read),
        object.value(value)
    );
    let ops: Vec<OperationId> = older.into_iter().chain([lost, read.id]).collect();
    object.anomaly(AnomalyKind::LostElement, &ops, sentence)
}

fn never_written(object: &Object<'_>, read: LastRead<'_>, value: Symbol) -> Anomaly {
    let sentence = format!("{} returned {}, which was never written", object.name(read), object.value(value));
    object.anomaly(AnomalyKind::Phantom, &[read.id], sentence)
}

/// What is wrong if `value` was there before all writes, none of which was acknowledged before the read.
fn unexplained(object: &Object<'_>, read: LastRead<'_>, value: Symbol) -> Result<Option<Anomaly>, String> {
    object.limits.allow::<[Symbol; 4]>(object.ids.len())?;
    let operations = || object.operations().map(|(_, operation)| operation);
    let writes = operations().map(|operation| (operation.order.call, written(&operation)));
    let seen = |operation: &Operation<'_>| match (operation.f, operation.answer()) {
        (Function::Read | Function::Get, Some(Datum::One(seen))) => Some(*seen),
        _ => None,
    };
    let first = operations().filter(|read| seen(read) == Some(value)).map(|read| read.order.ret).min();
    if value != Symbol::NULL && !Written::of(writes).may_start_as(&value, first.unwrap_or(read.ret)) {
        return Ok(Some(never_written(object, read, value)));
    }
    let written: BTreeSet<Symbol> = operations().filter_map(|operation| written(&operation)).collect();
    let other = object.operations().find_map(|(id, operation)| {
        let other = seen(&operation).filter(|other| ![value, Symbol::NULL].contains(other))?;
        (!written.contains(&other)).then_some((id, other))
    });
    Ok(other.map(|(earlier, other)| {
        let sentence = format!(
            "{} returned {}, although an earlier one returned {}; neither was written",
            object.name(read),
            object.value(value),
            object.value(other)
        );
        object.anomaly(AnomalyKind::LostElement, &[earlier, read.id], sentence)
    }))
}
