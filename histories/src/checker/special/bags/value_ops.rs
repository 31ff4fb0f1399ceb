//! What became of the values that were put into a queue.

use std::collections::BTreeMap;
use std::collections::BTreeSet;

use super::SpanIndex;
use crate::checker::span::Span;
use crate::model::bag::BagOp;
use crate::values::Symbol;

/// The operations on the copies of one value.
pub(super) struct ValueOps {
    pub(super) value: Symbol,
    pub(super) enqueues: Vec<SpanIndex>,
    /// An operation appears once for each copy that it dequeued.
    pub(super) dequeues: Vec<SpanIndex>,
}

impl ValueOps {
    pub(super) const fn is_lost(&self) -> bool {
        self.dequeues.len() < self.enqueues.len()
    }

    pub(super) fn into_indexes(self) -> impl Iterator<Item = SpanIndex> {
        self.enqueues.into_iter().chain(self.dequeues)
    }
}

/// The fates of `values` in those operations for which `counts` holds.
pub(super) fn ops_by_value(
    spans: &[Span<BagOp<'_>>],
    values: &BTreeSet<Symbol>,
    counts: impl Fn(&Span<BagOp<'_>>) -> bool,
) -> BTreeMap<Symbol, ValueOps> {
    let value_ops = |&value: &Symbol| (value, ValueOps { value, enqueues: Vec::new(), dequeues: Vec::new() });
    let mut ops_by_value: BTreeMap<Symbol, ValueOps> = values.iter().map(value_ops).collect();
    for (index, span) in spans.iter().enumerate().filter(|(_, span)| counts(span)) {
        if let BagOp::Enqueue(value) = span.op
            && let Some(value_ops) = ops_by_value.get_mut(&value)
        {
            value_ops.enqueues.push(index);
        }
        for value in span.op.dequeued() {
            if let Some(value_ops) = ops_by_value.get_mut(value) {
                value_ops.dequeues.push(index);
            }
        }
    }
    ops_by_value
}

/// The number of values that were enqueued before the event `until` and never dequeued.
pub(super) fn lost_before(spans: &[Span<BagOp<'_>>], until: u32) -> usize {
    let mut left: BTreeMap<Symbol, isize> = BTreeMap::new();
    for span in spans {
        if let BagOp::Enqueue(value) = span.op
            && span.ret < until
        {
            *left.entry(value).or_default() += 1;
        }
        for &value in span.op.dequeued() {
            *left.entry(value).or_default() -= 1;
        }
    }
    left.into_values().map(|left| left.max(0).unsigned_abs()).sum()
}

/// In words.
pub(super) fn times(count: usize) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{count} times"),
    }
}
