//! What must be in a queue at an event.
//!
//! If the queue is empty, every value is gone whose enqueue had returned. Dequeues that had been called can have removed it. If they are too
//! few, dequeues of unknown outcome must have removed the rest, and later dequeues need other copies.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::Instant;
use crate::checker::span::Span;
use crate::checker::timeline::Edge;
use crate::model::bag::BagOp;
use crate::values::Symbol;

pub(super) struct RequiredContents {
    copies: HashMap<Symbol, Copies, FxBuildHasher>,
    /// If the queue is empty, this many values were removed unseen.
    unseen: i64,
    /// The number of dequeues of unknown outcome so far; [`i64::MAX`] after such a drain.
    takers: i64,
    /// If the queue is empty, later dequeues lack this many values.
    lacking: i64,
    /// The number of enqueues of unknown outcome whose value is unknown.
    unnamed: i64,
}

/// The copies of one value.
#[derive(Debug, Clone, Copy, Default)]
struct Copies {
    /// The first call of an enqueue.
    first: Option<u32>,
    /// The number of enqueues that returned, less that of dequeues that were called.
    settled: i64,
    /// The number of all enqueues, less that of all dequeues.
    spare: i64,
    /// The event since which `settled` is greater than zero.
    since: u32,
}

impl Copies {
    const fn unseen(self) -> i64 {
        if self.settled > 0 { self.settled } else { 0 }
    }

    const fn lacking(self) -> i64 {
        if self.settled > self.spare { self.settled - self.spare } else { 0 }
    }
}

impl RequiredContents {
    /// Before the first event. Only values for which `counts` holds are considered.
    pub(super) fn new(spans: &[Span<BagOp<'_>>], counts: impl Fn(Symbol) -> bool) -> Self {
        let mut copies: HashMap<Symbol, Copies, FxBuildHasher> = HashMap::default();
        let mut unnamed = 0;
        for span in spans {
            if let BagOp::Enqueue(value) = span.op
                && counts(value)
            {
                let copies = copies.entry(value).or_default();
                copies.first = copies.first.or(Some(span.call));
                copies.spare += 1;
            }
            unnamed += i64::from(span.op == BagOp::EnqueueAny);
            for &value in span.op.dequeued().iter().filter(|value| counts(**value)) {
                copies.entry(value).or_default().spare -= 1;
            }
        }
        let lacking = copies.values().map(|copies| copies.lacking()).sum();
        Self { copies, unseen: 0, takers: 0, lacking, unnamed }
    }

    pub(super) const fn can_be_empty(&self) -> bool {
        self.unseen <= self.takers && self.lacking <= self.unnamed
    }

    /// The earliest instant at which the operation can have found the queue empty: it dequeued its values before.
    pub(super) fn earliest(&self, span: &Span<BagOp<'_>>) -> Instant {
        let enqueued = |value: &Symbol| self.copies.get(value).and_then(|copies| copies.first);
        let values = if self.unnamed == 0 { span.op.dequeued() } else { &[] };
        Instant::after(values.iter().filter_map(enqueued).fold(span.call, u32::max))
    }

    /// Goes past an event.
    pub(super) fn pass(&mut self, edge: Edge, span: &Span<BagOp<'_>>) {
        match (edge, span.op) {
            (Edge::Return, BagOp::Enqueue(value)) => self.change(value, 1, span.ret),
            (Edge::Call, BagOp::TakeOne) => self.takers = self.takers.saturating_add(1),
            (Edge::Call, BagOp::TakeMany) => self.takers = i64::MAX,
            (Edge::Call, op) => op.dequeued().iter().for_each(|&value| self.change(value, -1, span.call)),
            (Edge::Return, _) => {}
        }
    }

    fn change(&mut self, value: Symbol, by: i64, event: u32) {
        let Some(copies) = self.copies.get_mut(&value) else { return };
        let before = *copies;
        copies.settled += by;
        if before.settled <= 0 {
            copies.since = event;
        }
        self.unseen += copies.unseen() - before.unseen();
        self.lacking += copies.lacking() - before.lacking();
    }

    /// A few values without which the queue could be empty now: those that have been in it for the longest time.
    pub(super) fn obstacles(&self) -> Vec<Symbol> {
        let (is_lacking, count) =
            if self.unseen > self.takers { (false, self.takers + 1) } else { (true, self.unnamed + 1) };
        let weight = |copies: &Copies| if is_lacking { copies.lacking() } else { copies.unseen() };
        let mut inside: Vec<(u32, Symbol, i64)> = Vec::new();
        for (&value, copies) in self.copies.iter().filter(|(_, copies)| weight(copies) > 0) {
            inside.push((copies.since, value, weight(copies)));
        }
        inside.sort_unstable();
        let mut missing = count;
        let is_needed = |&(_, _, weight): &(u32, Symbol, i64)| {
            let is_needed = missing > 0;
            missing -= weight;
            is_needed
        };
        inside.into_iter().take_while(is_needed).map(|(_, value, _)| value).collect()
    }
}
