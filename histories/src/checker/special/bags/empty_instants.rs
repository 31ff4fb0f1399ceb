//! The instants at which a queue was found empty.

use std::collections::BTreeMap;

use super::SpanIndex;
use super::required_contents::RequiredContents;
use crate::checker::deadline::Deadline;
use crate::checker::span::Span;
use crate::checker::timeline::{Edge, Timeline};
use crate::model::bag::BagOp;

/// An event, or a time between two events.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) struct Instant(u64);

/// The instant at which each operation that found the queue empty did so.
#[derive(Debug, Clone, Default)]
pub(super) struct EmptyInstants(BTreeMap<SpanIndex, Instant>);

impl Instant {
    /// The event with this number.
    pub(super) fn of(event: u32) -> Self {
        Self(u64::from(event) * 2 + 1)
    }

    pub(super) fn before(event: u32) -> Self {
        Self(u64::from(event) * 2)
    }

    pub(super) fn after(event: u32) -> Self {
        Self(u64::from(event) * 2 + 2)
    }

    pub(super) const fn number(self) -> u64 {
        self.0
    }
}

impl EmptyInstants {
    /// The last possible instant for each operation. If there is none for some, the first of these operations.
    pub(super) fn latest(spans: &[Span<BagOp<'_>>], deadline: &Deadline<'_>) -> Result<Self, SpanIndex> {
        let possible = last_possible(RequiredContents::new(spans, |_| true), spans, deadline);
        match possible.iter().filter(|(_, at)| at.is_none()).map(|&(by, _)| by).min() {
            Some(full) => Err(full),
            None => Ok(possible.into_iter().filter_map(|(by, at)| Some((by, at?))).collect()),
        }
    }

    pub(super) fn at(&self, by: SpanIndex) -> Option<Instant> {
        self.0.get(&by).copied()
    }

    pub(super) fn in_order(&self) -> Vec<(Instant, SpanIndex)> {
        let mut all: Vec<(Instant, SpanIndex)> = self.0.iter().map(|(&by, &at)| (at, by)).collect();
        all.sort_unstable();
        all
    }
}

impl FromIterator<(SpanIndex, Instant)> for EmptyInstants {
    fn from_iter<T: IntoIterator<Item = (SpanIndex, Instant)>>(all: T) -> Self {
        Self(all.into_iter().collect())
    }
}

/// For each operation that found the queue empty, the last instant at which it can have been so.
pub(super) fn last_possible(
    mut stock: RequiredContents,
    spans: &[Span<BagOp<'_>>],
    deadline: &Deadline<'_>,
) -> Vec<(SpanIndex, Option<Instant>)> {
    let mut last = Instant::default();
    let mut found = Vec::new();
    for (edge, index) in deadline.limit(Timeline::of(spans)) {
        let index = index as usize;
        let span = &spans[index];
        if stock.can_be_empty() {
            last = Instant::before(if edge == Edge::Call { span.call } else { span.ret });
        }
        if edge == Edge::Return && span.op.found_empty() {
            found.push((index, Some(last).filter(|&last| stock.earliest(span) <= last)));
        }
        stock.pass(edge, span);
    }
    found
}
