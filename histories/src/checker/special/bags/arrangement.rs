//! Puts the operations on a queue into an order, given the instants at which it was empty.
//!
//! An enqueue and a dequeue take effect when they return, or earlier if another operation needs that. A dequeue gets the value whose
//! enqueue returns first, because that one must be gone first. When the queue is empty, each value that is still there is reserved for some
//! dequeue that was called before. Operations of unknown outcome are used only if nothing else helps.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{EmptyInstants, Instant, SpanIndex};
use crate::checker::deadline::Deadline;
use crate::checker::span::Span;
use crate::checker::timeline::{Edge, Timeline};
use crate::history::OperationId;
use crate::model::bag::BagOp;
use crate::values::Symbol;

/// Why there is no such order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Conflict {
    /// This operation returned a value that was not in the queue.
    Missing { by: SpanIndex, value: Symbol, guessed: Vec<Guess> },
    /// The queue was not empty at one of the instants.
    Full,
}

/// An enqueue whose value is unknown must have been this one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Guess {
    pub(super) by: SpanIndex,
    pub(super) value: Symbol,
}

/// An order that explains all answers.
pub(super) struct Arranged {
    pub(super) order: Vec<OperationId>,
    pub(super) guessed: Vec<Guess>,
}

/// The operations up to some event.
#[derive(Clone)]
pub(super) struct Arrangement<'a> {
    spans: &'a [Span<BagOp<'a>>],
    now: Instant,
    /// Values that were not dequeued yet.
    stored: BTreeSet<Stored>,
    /// Those of `stored` whose enqueue had returned, and some that are gone.
    settled: Vec<Stored>,
    /// Values of dequeues and drains that were called.
    wanted: BTreeMap<Symbol, Wanted>,
    reserved: BTreeSet<Reserved>,
    /// Operations that must still find the queue empty.
    waiting: BTreeSet<SpanIndex>,
    /// Enqueues of unknown outcome whose value is unknown.
    unnamed: VecDeque<SpanIndex>,
    guessed: Vec<Guess>,
    /// Dequeues of unknown outcome.
    takers: VecDeque<SpanIndex>,
    /// A drain of unknown outcome, and whether it has removed anything.
    drain: Option<SpanIndex>,
    is_drained: bool,
    /// How many operations took effect.
    effects: usize,
    /// These operations; `None` for one that is not known yet. The search does without them.
    order: Option<Vec<Option<SpanIndex>>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Stored {
    value: Symbol,
    returned: Instant,
    by: SpanIndex,
}

/// How many dequeues and drains have not got this value yet, and for how many of them it is reserved.
#[derive(Debug, Clone, Copy, Default)]
struct Wanted {
    open: usize,
    reserved: usize,
}

/// A value that was removed at some instant by an operation that had been called.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Reserved {
    value: Symbol,
    at: Instant,
    /// The index of that operation in the order.
    slot: usize,
}

/// The order of `spans` that explains all answers, if the queue was empty at the instants `vacancies`. Operations without such an instant
/// need not find it empty.
pub(super) fn arrange(
    spans: &[Span<BagOp<'_>>],
    vacancies: &EmptyInstants,
    deadline: &Deadline<'_>,
) -> Result<Arranged, Conflict> {
    let mut arrangement =
        Arrangement { order: Some(Vec::with_capacity(spans.len())), ..Arrangement::new(spans) };
    let mut empties = vacancies.in_order().into_iter().peekable();
    for (edge, index) in deadline.limit(Timeline::of(spans)) {
        let index = index as usize;
        let event = if edge == Edge::Call { spans[index].call } else { spans[index].ret };
        while let Some((at, by)) = empties.next_if(|&(at, _)| at < Instant::of(event)) {
            arrangement.vacate(at, by)?;
        }
        arrangement.pass(edge, index)?;
    }
    let order = arrangement.order.into_iter().flatten().flatten();
    Ok(Arranged { order: order.map(|index| spans[index].id).collect(), guessed: arrangement.guessed })
}

impl<'a> Arrangement<'a> {
    pub(super) fn new(spans: &'a [Span<BagOp<'a>>]) -> Self {
        Self {
            spans,
            now: Instant::default(),
            stored: BTreeSet::new(),
            settled: Vec::new(),
            wanted: BTreeMap::new(),
            reserved: BTreeSet::new(),
            waiting: BTreeSet::new(),
            unnamed: VecDeque::new(),
            guessed: Vec::new(),
            takers: VecDeque::new(),
            drain: None,
            is_drained: false,
            effects: 0,
            order: None,
        }
    }

    /// Passes the call or the return of the operation `by`.
    pub(super) fn pass(&mut self, edge: Edge, by: SpanIndex) -> Result<(), Conflict> {
        let span = &self.spans[by];
        match edge {
            Edge::Call => {
                self.now = Instant::of(span.call);
                self.call(by);
                Ok(())
            }
            Edge::Return => {
                self.now = Instant::of(span.ret);
                self.end(by)
            }
        }
    }

    /// The operation `by` finds the queue empty, so everything that was in it must be gone.
    pub(super) fn vacate(&mut self, at: Instant, by: SpanIndex) -> Result<(), Conflict> {
        self.now = at;
        self.waiting.remove(&by);
        self.fulfil(by)?;
        for stored in std::mem::take(&mut self.settled) {
            if self.stored.remove(&stored) {
                self.remove(stored.value)?;
            }
        }
        self.take_effect(by);
        Ok(())
    }

    /// Operations that were called and must still find the queue empty.
    pub(super) const fn waiting(&self) -> &BTreeSet<SpanIndex> {
        &self.waiting
    }

    /// Whether the operation only needs the queue to be empty.
    pub(super) fn wants_nothing(&self, by: SpanIndex) -> bool {
        self.spans[by].op.dequeued().is_empty()
    }

    /// Whether every enqueue that returned has lost its value, so that the queue can be empty at no cost.
    pub(super) fn is_vacant(&self) -> bool {
        !self.settled.iter().any(|stored| self.stored.contains(stored))
    }

    /// What the following events depend on. Values whose enqueue returned differ no more.
    pub(super) fn state(&self) -> Vec<u64> {
        let stored = self.stored.iter().flat_map(|&Stored { value, returned, by }| {
            [u64::from(value.number()), if returned < self.now { 0 } else { by as u64 + 1 }]
        });
        let reserved = self
            .reserved
            .iter()
            .flat_map(|reserved| [u64::from(reserved.value.number()), reserved.at.number()]);
        let counts = [self.stored.len(), self.reserved.len(), self.unnamed.len(), self.takers.len()];
        let waiting = self.waiting.iter().map(|&by| by as u64);
        counts.map(|count| count as u64).into_iter().chain(stored).chain(reserved).chain(waiting).collect()
    }

    /// The approximate size of a copy.
    pub(super) fn bytes(&self) -> u64 {
        let ordered = self.stored.len() + self.reserved.len() + self.wanted.len() + self.waiting.len();
        let queued = self.settled.len() + self.unnamed.len() + self.takers.len() + self.guessed.len();
        // The nodes of ordered sets are half empty at worst.
        (size_of::<Self>() + (2 * ordered + queued) * size_of::<Stored>()) as u64
    }

    fn call(&mut self, by: SpanIndex) {
        let span = &self.spans[by];
        for &value in span.op.dequeued() {
            self.wanted.entry(value).or_default().open += 1;
        }
        match span.op {
            BagOp::Enqueue(value) => {
                self.stored.insert(self.stored(by, value));
            }
            BagOp::Empty | BagOp::Drain(_) => {
                self.waiting.insert(by);
            }
            BagOp::Dequeue(_) => {}
            BagOp::EnqueueAny => self.unnamed.push_back(by),
            BagOp::TakeOne => self.takers.push_back(by),
            BagOp::TakeMany => self.drain = self.drain.or(Some(by)),
        }
    }

    fn end(&mut self, by: SpanIndex) -> Result<(), Conflict> {
        match self.spans[by].op {
            BagOp::Enqueue(value) => {
                let stored = self.stored(by, value);
                if self.stored.contains(&stored) {
                    self.settled.push(stored);
                    self.take_effect(by);
                }
            }
            BagOp::Dequeue(_) => self.fulfil(by)?,
            BagOp::Empty | BagOp::Drain(_) => {
                if self.waiting.remove(&by) {
                    self.fulfil(by)?;
                    self.take_effect(by);
                }
            }
            BagOp::EnqueueAny | BagOp::TakeOne | BagOp::TakeMany => {}
        }
        Ok(())
    }

    /// Gives the operation the values that it returned.
    fn fulfil(&mut self, by: SpanIndex) -> Result<(), Conflict> {
        let Span { op, call, .. } = &self.spans[by];
        for &value in op.dequeued() {
            let slot = self.take_reserved(value, Instant::of(*call));
            if slot.is_none() {
                self.supply(by, value)?;
            }
            match (op, slot) {
                (BagOp::Dequeue(_), Some(slot)) => {
                    self.order.iter_mut().for_each(|order| order[slot] = Some(by))
                }
                (BagOp::Dequeue(_), None) => self.take_effect(by),
                (_, _) => {}
            }
        }
        Ok(())
    }

    /// Of the copies that were removed after the event `call`, takes the one that was removed first, because it can belong to the fewest
    /// operations.
    fn take_reserved(&mut self, value: Symbol, call: Instant) -> Option<usize> {
        let from = Reserved { value, at: call, slot: 0 };
        let first = self.reserved.range(from..).next().filter(|first| first.value == value).copied();
        let wanted = self.wanted.get_mut(&value).expect("the operation was called");
        wanted.open -= 1;
        if let Some(first) = first {
            wanted.reserved -= 1;
            self.reserved.remove(&first);
        }
        if wanted.open == 0 {
            self.wanted.remove(&value);
        }
        first.map(|first| first.slot)
    }

    fn supply(&mut self, by: SpanIndex, value: Symbol) -> Result<(), Conflict> {
        let from = Stored { value, returned: Instant::default(), by: 0 };
        let first = self.stored.range(from..).next().filter(|first| first.value == value).copied();
        if let Some(stored) = first {
            self.stored.remove(&stored);
            // Otherwise it took effect when it returned.
            if self.now < stored.returned {
                self.take_effect(stored.by);
            }
        } else if let Some(enqueue) = self.unnamed.pop_front() {
            self.guessed.push(Guess { by: enqueue, value });
            self.take_effect(enqueue);
        } else {
            return Err(Conflict::Missing { by, value, guessed: std::mem::take(&mut self.guessed) });
        }
        Ok(())
    }

    /// Some operation that was called removes a copy of `value`.
    fn remove(&mut self, value: Symbol) -> Result<(), Conflict> {
        if let Some(wanted) = self.wanted.get_mut(&value).filter(|wanted| wanted.reserved < wanted.open) {
            wanted.reserved += 1;
            self.reserved.insert(Reserved { value, at: self.now, slot: self.effects });
            self.note(None);
        } else if let Some(taker) = self.takers.pop_front() {
            self.take_effect(taker);
        } else if let Some(drain) = self.drain {
            if !std::mem::replace(&mut self.is_drained, true) {
                self.take_effect(drain);
            }
        } else {
            return Err(Conflict::Full);
        }
        Ok(())
    }

    fn take_effect(&mut self, by: SpanIndex) {
        self.note(Some(by));
    }

    fn note(&mut self, by: Option<SpanIndex>) {
        self.effects += 1;
        self.order.iter_mut().for_each(|order| order.push(by));
    }

    fn stored(&self, by: SpanIndex, value: Symbol) -> Stored {
        Stored { value, returned: Instant::of(self.spans[by].ret), by }
    }
}
