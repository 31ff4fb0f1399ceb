//! Counters with additions of any amount.
//!
//! Deciding them is as hard as subset sum. But a read lies between two bounds, which one pass finds: the least and the greatest sum of the
//! additions that must have taken effect and any of those that may have. A read outside its bounds proves a violation. If all are inside,
//! nothing is proven, and the search decides.

use super::Special;
use crate::checker::deadline::Deadline;
use crate::checker::narrator::{Narrator, Proof};
use crate::checker::span::Span;
use crate::checker::timeline::{Edge, Timeline};
use crate::history::OperationId;
use crate::model::counter::CounterOp;
use crate::verdict::{Anomaly, AnomalyKind};

/// The amounts of some additions, by their signs.
#[derive(Debug, Clone, Copy, Default)]
struct Sums {
    positive: i128,
    negative: i128,
}

/// The bound that a read has crossed.
#[derive(Debug, Clone, Copy)]
enum Bound {
    Least(i128),
    Greatest(i128),
}

/// Finds the first read that is outside its bounds.
pub(super) fn refute(spans: &[Span<CounterOp>], narrator: Narrator<'_>, deadline: &Deadline<'_>) -> Special {
    let mut called = Sums::default();
    let mut acknowledged = Sums::default();
    let mut acknowledged_at_call = vec![Sums::default(); spans.len()];
    for (edge, index) in deadline.limit(Timeline::of(spans)) {
        let index = index as usize;
        match (edge, spans[index].op) {
            (_, CounterOp::IncUnknown) => return Special::NotApplicable,
            (Edge::Call, CounterOp::Inc(amount)) => called.add(amount),
            (Edge::Return, CounterOp::Inc(amount)) => acknowledged.add(amount),
            (Edge::Call, CounterOp::Read(_)) => acknowledged_at_call[index] = acknowledged,
            (Edge::Return, CounterOp::Read(value)) => {
                let required = acknowledged_at_call[index];
                let least = required.positive + called.negative;
                let greatest = required.negative + called.positive;
                if i128::from(value) < least {
                    return Special::Broken(explain(spans, narrator, &spans[index], Bound::Least(least)));
                }
                if greatest < i128::from(value) {
                    return Special::Broken(explain(
                        spans,
                        narrator,
                        &spans[index],
                        Bound::Greatest(greatest),
                    ));
                }
            }
        }
    }
    Special::NotApplicable
}

impl Sums {
    fn add(&mut self, amount: i64) {
        if amount < 0 {
            self.negative += i128::from(amount);
        } else {
            self.positive += i128::from(amount);
        }
    }
}

/// The proof is the `read`, and the acknowledged additions that push the `bound` towards it.
fn explain(
    spans: &[Span<CounterOp>],
    narrator: Narrator<'_>,
    read: &Span<CounterOp>,
    bound: Bound,
) -> Anomaly {
    let is_required = |span: &&Span<CounterOp>| match (span.op, bound) {
        (CounterOp::Inc(amount), Bound::Least(_)) => span.ret < read.call && 0 < amount,
        (CounterOp::Inc(amount), Bound::Greatest(_)) => span.ret < read.call && amount < 0,
        (CounterOp::Read(_) | CounterOp::IncUnknown, _) => false,
    };
    let mut ops: Vec<OperationId> = spans.iter().filter(is_required).map(|span| span.id).collect();
    // Without an addition that the read has missed, its value has no source.
    let kind = if ops.is_empty() { AnomalyKind::Phantom } else { AnomalyKind::NotLinearizable };
    ops.push(read.id);
    let limit = match bound {
        Bound::Least(least) => format!("at least {least}"),
        Bound::Greatest(greatest) => format!("at most {greatest}"),
    };
    let sentence = format!(
        "{} is impossible: with the additions acknowledged before it and any of the others called by then, the counter was {limit}",
        narrator.describe(read.id)
    );
    narrator.anomaly(Proof { kind, ops: &ops }, sentence)
}
