//! The calls and returns of an object's operations in time order.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::span::Span;
use crate::history::FOREVER;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Edge {
    Call,
    Return,
}

/// Only the operations open at the same time are sorted, because `spans` is in the order of calls.
pub(super) struct Timeline<'a, Op> {
    spans: &'a [Span<Op>],
    next: u32,
    open: BinaryHeap<Reverse<u64>>,
}

impl<'a, Op> Timeline<'a, Op> {
    pub(super) fn of(spans: &'a [Span<Op>]) -> Self {
        Self { spans, next: 0, open: BinaryHeap::new() }
    }
}

impl<Op> Iterator for Timeline<'_, Op> {
    /// The edge, and the index of its operation.
    type Item = (Edge, u32);

    fn next(&mut self) -> Option<(Edge, u32)> {
        let coming = self.spans.get(self.next as usize);
        let first = self.open.peek().map(|&Reverse(entry)| entry);
        match (coming, first) {
            (None, None) => None,
            (Some(span), first) if first.is_none_or(|entry| u64::from(span.call) << 32 < entry) => {
                let index = self.next;
                self.next += 1;
                if span.ret != FOREVER {
                    self.open.push(Reverse(u64::from(span.ret) << 32 | u64::from(index)));
                }
                Some((Edge::Call, index))
            }
            (_, _) => {
                let Reverse(entry) = self.open.pop()?;
                let index = u32::try_from(entry & u64::from(u32::MAX)).expect("the lower half fits");
                Some((Edge::Return, index))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::span::Necessity;
    use crate::history::OperationId;

    #[test]
    fn edges_come_in_the_order_of_time() {
        let span = |call, ret| Span { op: (), id: OperationId(0), call, ret, necessity: Necessity::Must };
        let spans = [span(0, 5), span(1, FOREVER), span(2, 3), span(4, 6)];
        let edges: Vec<(Edge, u32)> = Timeline::of(&spans).collect();
        let call = Edge::Call;
        let ret = Edge::Return;
        let expected = [(call, 0), (call, 1), (call, 2), (ret, 2), (call, 3), (ret, 0), (ret, 3)];
        assert_eq!(edges, expected);
    }
}
