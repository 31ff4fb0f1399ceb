//! The rule `unique`: no two answers are equal.

use std::collections::BTreeMap;

use record::results::Gap;

use super::findings::Findings;
use crate::workload::custom::answered::{OkOperation, broken_by};
use crate::workload::custom::identity::Identity;

pub(super) fn check(operations: &[OkOperation<'_>]) -> Findings {
    let mut findings = Findings::default();
    let mut seen: BTreeMap<Identity, &OkOperation<'_>> = BTreeMap::new();
    for operation in operations {
        let Some(earlier) = seen.insert(Identity::of(&operation.answer()), operation) else { continue };
        let mut sentence = format!("{earlier} and {operation} both returned {}", operation.shown());
        if operation.is_null() {
            sentence +=
                "; if null means that there was nothing to return, the operation needs `nullable = true`";
        }
        findings.violation(broken_by(&[earlier, operation], sentence));
    }
    findings
}

pub(super) fn gap(f: &str, operations: &[OkOperation<'_>]) -> Option<Gap> {
    let values = operations.iter().filter(|operation| !operation.is_null()).count();
    (values < 2).then(|| Gap::essential(format!("two values from `{f}`, for the rule `unique`")))
}
