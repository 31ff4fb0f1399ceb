//! An unordered queue.

use super::case::{Case, Decided};
use crate::checker::deadline::Deadline;
use crate::checker::search::GaveUp;
use crate::checker::span::Span;
use crate::checker::special::bags::{BagChecker, Failure};
use crate::history::OperationId;
use crate::model::Mismatch;
use crate::model::bag::BagOp;

pub(super) fn decide(case: Case<'_>, ids: &[OperationId]) -> Result<Decided, Mismatch> {
    let deadline = Deadline::of(case.solver.limits);
    let mut spans: Vec<Span<BagOp<'_>>> = Vec::with_capacity(ids.len());
    for &id in deadline.limit(ids) {
        let operation = case.history.operation(id);
        spans.extend(Span::of(BagOp::read(&operation)?, id, operation.order));
    }
    if deadline.has_passed() {
        return Ok(case.out_of_time());
    }
    spans.sort_unstable_by_key(|span| span.call);
    let method = case.solver.method;
    let memory_bytes_max = case.solver.memory_bytes_max;
    let judge = BagChecker { method, memory_bytes_max, deadline: &deadline };
    Ok(match judge.decide(&spans, case.narrator()) {
        Ok(order) => Decided::Order(order),
        Err(Failure::Broken(anomaly)) => Decided::Broken(anomaly),
        Err(Failure::GaveUp(GaveUp::Time)) => case.out_of_time(),
        Err(Failure::GaveUp(reason)) => Decided::Unknown(format!(
            "{}; allow more memory, or enqueue each value only once",
            case.solver.explain(reason)
        )),
    })
}
