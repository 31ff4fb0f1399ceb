//! Operations of two kinds, where all operations of a kind are interchangeable. Each takes effect only when a return forces it, and within
//! a kind the one that returns first comes first: any order that explains the answers can be changed into this one
//! (histories/docs/checker-proofs.md).

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::checker::span::Span;
use crate::history::OperationId;

/// The operations that are open, and those that have taken effect.
pub(super) struct Earliest<'a, Op> {
    spans: &'a [Span<Op>],
    /// Open operations of each kind that have not taken effect, by their returns. One with an unknown outcome returns last.
    open: [BinaryHeap<Reverse<(u32, usize)>>; 2],
    done: Vec<bool>,
    pub(super) order: Vec<OperationId>,
}

impl<'a, Op> Earliest<'a, Op> {
    pub(super) fn new(spans: &'a [Span<Op>]) -> Self {
        Self {
            spans,
            open: [BinaryHeap::new(), BinaryHeap::new()],
            done: vec![false; spans.len()],
            order: Vec::with_capacity(spans.len()),
        }
    }

    pub(super) fn call(&mut self, kind: usize, index: usize) {
        self.open[kind].push(Reverse((self.spans[index].ret, index)));
    }

    pub(super) fn is_done(&self, index: usize) -> bool {
        self.done[index]
    }

    /// Lets the operation of this kind that returns first take effect; false if none is open.
    pub(super) fn next(&mut self, kind: usize) -> bool {
        let next = self.open[kind].pop();
        if let Some(Reverse((_, index))) = next {
            self.take_effect(index);
        }
        next.is_some()
    }

    pub(super) fn take_effect(&mut self, index: usize) {
        self.done[index] = true;
        self.order.push(self.spans[index].id);
    }
}
