//! Finds the few operations on a queue that no order explains. Operations that do not matter are *relaxed*, so that they may take effect at
//! any time after their call, or never.

use super::{BagChecker, Obstacle, SpanIndex};
use crate::checker::span::{Necessity, Span};
use crate::history::{FOREVER, OperationId};
use crate::model::bag::BagOp;

/// Approximate number of operations that are judged, in all attempts together.
const JUDGED_MAX: usize = 400_000;

/// The operations that cannot be relaxed. The search got no further than to the return of the operation `stuck`.
pub(super) fn shrink(judge: BagChecker<'_>, spans: &[Span<BagOp<'_>>], stuck: SpanIndex) -> Vec<OperationId> {
    let until = spans[stuck].ret;
    let called = spans.iter().filter(|span| span.call < until);
    let mut kept: Vec<Span<BagOp<'_>>> =
        called.filter_map(|span| if span.ret <= until { Some(*span) } else { relaxed(*span) }).collect();
    // What returned later can be the reason, too: a drain that had no other instant to find the queue empty.
    if !is_refuted(judge, &kept) {
        kept = spans.to_vec();
    }
    let mut judged = 0;
    let mut size = kept.len().next_power_of_two() / 2;
    while size > 0 {
        let ids: Vec<OperationId> =
            kept.iter().filter(|span| !span.is_indeterminate()).map(|span| span.id).collect();
        for chunk in ids.chunks(size) {
            judged += kept.len();
            if judged > JUDGED_MAX || judge.deadline.has_passed() {
                break;
            }
            let fewer = kept.iter().copied();
            let fewer: Vec<Span<BagOp<'_>>> = fewer
                .filter_map(|span| if chunk.contains(&span.id) { relaxed(span) } else { Some(span) })
                .collect();
            if is_refuted(judge, &fewer) {
                kept = fewer;
            }
        }
        size /= 2;
    }
    kept.iter().filter(|span| !span.is_indeterminate()).map(|span| span.id).collect()
}

fn is_refuted(judge: BagChecker<'_>, spans: &[Span<BagOp<'_>>]) -> bool {
    !matches!(judge.order(spans), Ok(_) | Err(Obstacle::GaveUp(_)))
}

/// The operation without its answer; `None` if nothing is left of it.
fn relaxed(span: Span<BagOp<'_>>) -> Option<Span<BagOp<'_>>> {
    let op = match span.op {
        BagOp::Empty => return None,
        BagOp::Dequeue(_) => BagOp::TakeOne,
        BagOp::Drain(_) => BagOp::TakeMany,
        op @ (BagOp::Enqueue(_) | BagOp::EnqueueAny | BagOp::TakeOne | BagOp::TakeMany) => op,
    };
    Some(Span { op, ret: FOREVER, necessity: Necessity::May, ..span })
}
