//! Inserts failed compare-and-sets that do not report what they saw into an order of all other operations.

use super::{Clusters, Conflict, INITIAL, SpanIndex};
use crate::checker::span::Span;
use crate::model::register::RegisterOp;
use crate::values::Symbol;

/// A refusal, and the position in the order before which it is inserted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Insertion {
    before: usize,
    call: u32,
    refusal: SpanIndex,
}

impl Clusters<'_> {
    /// Searches for one that failed while the register definitely held the expected value.
    pub(super) fn refusals_fit(&self) -> Result<(), Conflict> {
        if self.refusals == 0 {
            return Ok(());
        }
        for (refused, span, value) in self.refused() {
            let Some(cluster) = self.of(value) else {
                continue;
            };
            let &super::Cluster { writer, child, .. } = &self.all[cluster];
            if !self.all[cluster].effective {
                continue;
            }
            let replaced = child.get().and_then(|child| self.all[child].writer.get());
            let first = self.first_return(cluster);
            let last = self.all[cluster]
                .last_read
                .get()
                .into_iter()
                .chain(replaced)
                .max_by_key(|&index| self.spans[index].call);
            let is_there = match first {
                _ if cluster == INITIAL => true,
                Some(first) => self.spans[first].ret < span.call,
                None => false,
            };
            if let Some(last) = last
                && is_there
                && span.ret < self.spans[last].call
            {
                let first = writer.get().and(first);
                return Err(Conflict::Refused { first, last, refused });
            }
        }
        Ok(())
    }

    fn refused(&self) -> impl Iterator<Item = (SpanIndex, &Span<RegisterOp>, Symbol)> {
        self.spans.iter().enumerate().filter_map(|(index, span)| match span.op {
            RegisterOp::Differs(value) => Some((index, span, value)),
            RegisterOp::Read(_)
            | RegisterOp::Write(_)
            | RegisterOp::Cas { .. }
            | RegisterOp::Contradiction => None,
        })
    }

    /// The order with the failed compare-and-sets in it; `None` if one of them does not fit. It may still fit into another order.
    pub(super) fn with_refusals(&self, order: &[u32]) -> Option<Vec<u32>> {
        let order: Vec<(SpanIndex, usize)> =
            order.iter().map(|&index| (index as SpanIndex, self.cluster_of(index as SpanIndex))).collect();
        let points = self.points(&order);
        let mut refusals: Vec<Insertion> = Vec::new();
        for (index, span, value) in self.refused() {
            let before = self.slot_for(&order, &points, span, value)?;
            refusals.push(Insertion { before, call: span.call, refusal: index });
        }
        refusals.sort_unstable();
        let mut all = Vec::with_capacity(self.spans.len());
        let number = |index: SpanIndex| u32::try_from(index).expect("events are limited to EVENTS_MAX");
        let mut refusals = refusals.into_iter().peekable();
        for (at, (index, _)) in order.into_iter().enumerate() {
            while let Some(Insertion { refusal, .. }) = refusals.next_if(|insertion| insertion.before == at) {
                all.push(number(refusal));
            }
            all.push(number(index));
        }
        all.extend(refusals.map(|insertion| number(insertion.refusal)));
        self.is_in_time(&all).then_some(all)
    }

    /// The cluster of an operation in the order.
    fn cluster_of(&self, index: SpanIndex) -> usize {
        match self.spans[index].op {
            RegisterOp::Read(value) | RegisterOp::Write(value) | RegisterOp::Cas { to: value, .. } => {
                self.of(value).expect("every operation in the order has a cluster")
            }
            RegisterOp::Differs(_) | RegisterOp::Contradiction => INITIAL,
        }
    }

    /// The earliest instant that the order leaves to each operation.
    fn points(&self, order: &[(SpanIndex, usize)]) -> Vec<u32> {
        let mut latest_call = 0;
        let point = |&(index, _): &(SpanIndex, usize)| {
            latest_call = self.spans[index].call.max(latest_call);
            latest_call
        };
        order.iter().map(point).collect()
    }

    /// The position in the order at which the register can have held another value than `value`: where the compare-and-set was called;
    /// otherwise after the next write, if that can precede its return; otherwise before the write of `value`, if all operations since then
    /// can wait.
    fn slot_for(
        &self,
        order: &[(SpanIndex, usize)],
        points: &[u32],
        span: &Span<RegisterOp>,
        value: Symbol,
    ) -> Option<usize> {
        let called = points.partition_point(|&point| point < span.call);
        let Some(cluster) = self.of(value) else {
            return Some(called);
        };
        let held = called.checked_sub(1).map_or(INITIAL, |before| order[before].1);
        if held != cluster {
            return Some(called);
        }
        let next = order[called..].iter().position(|&(_, other)| other != cluster);
        if let Some(next) = next.map(|next| called + next)
            && points[next] < span.ret
        {
            return Some(next + 1);
        }
        let first = order[..called].iter().rposition(|&(_, other)| other != cluster)? + 1;
        let can_wait = |&(index, _): &(SpanIndex, usize)| self.spans[index].ret > span.call;
        order[first..called].iter().all(can_wait).then_some(first)
    }

    /// Whether no operation returned before an earlier one in the order was called.
    fn is_in_time(&self, order: &[u32]) -> bool {
        let mut latest_call = 0;
        order.iter().all(|&index| {
            let span = &self.spans[index as usize];
            latest_call = span.call.max(latest_call);
            latest_call <= span.ret
        })
    }
}
