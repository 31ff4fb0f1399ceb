//! Finds histories that prove nothing because all their writes, or all their reads, went without success. The runs of a workload have their
//! own, stricter demands.

use std::collections::BTreeSet;

use crate::checker::progress::ATTEMPTS_MIN;
use crate::history::{Ending, PRECONDITION_FAILED};
use crate::micro_op::{Kind, MicroOp};
use crate::values::{Datum, Symbol, Values};
use crate::{Function, History, Operation};

/// The operations of one role.
#[derive(Debug, Default)]
struct Attempts {
    invoked: u64,
    succeeded: u64,
}

/// Why `history` proves nothing, if it does not.
pub(super) fn reason(history: &History) -> Option<String> {
    let values = history.values();
    let mut writes = Attempts::default();
    let mut reads = Attempts::default();
    for operation in history.operations() {
        let is_ok = operation.answer().is_some();
        if is_write(&operation, values) {
            writes.invoked += 1;
            writes.succeeded += u64::from(is_ok);
        }
        if is_read(&operation, values) {
            let is_refused = matches!(operation.ending, Ending::Fail { error: PRECONDITION_FAILED, .. });
            reads.invoked += 1;
            reads.succeeded += u64::from(is_ok || is_refused);
        }
        if 0 < writes.succeeded && 0 < reads.succeeded {
            return None;
        }
    }
    if writes.are_vacuous() && !shows_unacknowledged_write(history) {
        Some(format!("vacuous: none of {} writes succeeded", writes.invoked))
    } else if reads.are_vacuous() {
        Some(format!("vacuous: none of {} reads succeeded", reads.invoked))
    } else {
        None
    }
}

impl Attempts {
    const fn are_vacuous(&self) -> bool {
        self.succeeded == 0 && ATTEMPTS_MIN <= self.invoked
    }
}

/// A transaction that is no list of micro-operations is a transfer.
fn is_write(operation: &Operation<'_>, values: &Values) -> bool {
    match operation.f {
        Function::Txn if matches!(operation.value, Datum::One(_)) => true,
        Function::Txn => {
            micro_ops(operation.value, values).any(|op| !matches!(op.kind, Kind::Read | Kind::Wait))
        }
        Function::Contains | Function::Release => false,
        f => !f.takes_no_argument(),
    }
}

fn is_read(operation: &Operation<'_>, values: &Values) -> bool {
    match operation.f {
        Function::Txn => micro_ops(operation.value, values).any(|op| op.kind == Kind::Read),
        Function::Cas | Function::Contains => true,
        f => f.takes_no_argument(),
    }
}

/// Whether a write of unknown outcome has visibly taken effect.
fn shows_unacknowledged_write(history: &History) -> bool {
    let values = history.values();
    let unsure = history.operations().iter().filter(|it| it.is_indeterminate() && is_write(it, values));
    let mut written = BTreeSet::new();
    let mut may_count = false;
    for operation in unsure {
        may_count |= matches!(operation.f, Function::Inc | Function::Add);
        match (operation.f, operation.value) {
            (Function::Txn, value) => written.extend(micro_ops(value, values).map(|op| op.value)),
            (Function::Cas, Datum::Many(&[_, new])) | (_, Datum::One(new)) => drop(written.insert(new)),
            (_, Datum::Many(_)) => {}
        }
    }
    written.remove(&Symbol::NULL);
    let is_written = |value: &Symbol| {
        written.contains(value) || written.contains(&Symbol::UNKNOWN) && *value != Symbol::NULL
    };
    let has_written = |value: Symbol| {
        is_written(&value) || values.array(value).is_some_and(|items| items.iter().any(is_written))
    };
    history.operations().iter().any(|operation| match (operation.f, operation.answer()) {
        (_, None) => false,
        (Function::Txn, Some(answer)) => micro_ops(*answer, values).any(|op| has_written(op.value)),
        (Function::Read, Some(&Datum::One(count))) if may_count => {
            values.int(count).is_some_and(|count| count != 0)
        }
        (_, Some(Datum::One(value))) => has_written(*value),
        (_, Some(Datum::Many(items))) => items.iter().any(is_written),
    })
}

fn micro_ops<'a>(datum: Datum<'a>, values: &'a Values) -> impl Iterator<Item = MicroOp> + 'a {
    let symbols = if let Datum::Many(symbols) = datum { symbols } else { &[] };
    symbols.iter().filter_map(|symbol| MicroOp::of(values, *symbol))
}
