//! The rule `echoes`: every answer is its argument.

use record::results::Gap;
use serde_json::Value;

use super::findings::Findings;
use crate::workload::custom::amount::Amount;
use crate::workload::custom::answered::{OkOperation, shown};

pub(super) fn check(operations: &[OkOperation<'_>]) -> Findings {
    let mut findings = Findings::default();
    for operation in operations {
        let argument = operation.argument();
        if !is_same(&argument, &operation.answer()) {
            findings.violation(operation.instead_of(&shown(&argument)));
        }
    }
    findings
}

/// `1.0` is `1`, and the order of fields does not matter. But a system that turns the string `"123"` into a number has changed it.
fn is_same(sent: &Value, returned: &Value) -> bool {
    match (sent, returned) {
        (Value::Number(_), Value::Number(_)) => Amount::of(sent) == Amount::of(returned),
        (Value::Array(sent), Value::Array(returned)) => {
            sent.len() == returned.len() && sent.iter().zip(returned).all(|(one, other)| is_same(one, other))
        }
        (Value::Object(sent), Value::Object(returned)) => {
            let is_returned = |(name, field)| returned.get(name).is_some_and(|other| is_same(field, other));
            sent.len() == returned.len() && sent.iter().all(is_returned)
        }
        _ => sent == returned,
    }
}

pub(super) fn gap(f: &str, operations: &[OkOperation<'_>]) -> Option<Gap> {
    operations.is_empty().then(|| Gap::essential(format!("an answer of `{f}`, for the rule `echoes`")))
}
