//! First-in-first-out queues of unique values.
//!
//! An enqueue can be considered to end no later than the dequeue of its value, and a dequeue to begin no earlier than the enqueue. Then the
//! history is linearizable if and only if
//!
//! * every dequeued value was enqueued, and none was dequeued twice;
//! * no value was enqueued before another one and dequeued after it, or never;
//! * each dequeue of an empty queue has an instant at which no value was definitely in the queue.
//!
//! (Henzinger, Sezgin, Vafeiadis 2013; Bouajjani et al. 2015; in O(n log n) Lee and Mathur 2025.
//! histories/docs/checker-proofs.md has a proof that also gives the order.)
//!
//! An enqueue with an unknown outcome took effect if its value was dequeued; otherwise it is dropped. A *dequeue* with an unknown outcome
//! may have removed a value that no other operation dequeued. If the history has an order without such removals, it is linearizable; if it
//! has none even without the remaining values, it is not. Otherwise the values that must be gone are matched with these dequeues, the most
//! urgent first. If a conflict remains, the search decides.

mod arrangement;

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::Special;
use crate::checker::deadline::Deadline;
use crate::checker::narrator::{Narrator, Proof};
use crate::checker::span::Span;
use crate::history::{FOREVER, OperationId};
use crate::model::queue::QueueOp;
use crate::values::Symbol;
use crate::verdict::{Anomaly, AnomalyKind};
use arrangement::{Instant, NEVER, arrange};

/// The index of an operation among the spans.
type SpanIndex = usize;

/// A value that was enqueued.
#[derive(Debug, Clone, Copy)]
struct Item {
    enqueue: SpanIndex,
    dequeue: Option<SpanIndex>,
    /// The call of the enqueue, and the latest instant at which it took effect.
    enter: [Instant; 2],
    /// The same for the dequeue; [`NEVER`] if there is none.
    leave: [Instant; 2],
}

/// A dequeue that found the queue empty.
#[derive(Debug, Clone, Copy)]
struct EmptyDequeue {
    index: SpanIndex,
    call: Instant,
    ret: Instant,
}

/// What contradicts linearizability.
#[derive(Debug, Clone)]
enum Conflict {
    /// A dequeued value that was never enqueued, or only later.
    Foreseen(SpanIndex, Option<SpanIndex>),
    /// Two dequeues of one value.
    Twice(SpanIndex, SpanIndex),
    /// The first value was enqueued before the second, but dequeued after it or never.
    Overtaken(Item, Item),
    /// The dequeue found the queue empty, although one of these values was in it at each instant.
    NotEmpty(SpanIndex, Vec<Item>),
    /// Time ran out.
    Undecided,
}

/// The operations on a queue.
struct QueueOps {
    items: Vec<Item>,
    nothings: Vec<EmptyDequeue>,
    /// Dequeues of unknown outcome, in the order of their calls.
    takes: Vec<(Instant, SpanIndex)>,
}

/// Decides a queue if no value was enqueued twice.
pub(in crate::checker) fn decide(
    spans: &[Span<QueueOp>],
    narrator: Narrator<'_>,
    deadline: &Deadline<'_>,
) -> Special {
    let ops = match QueueOps::of(spans, deadline) {
        _ if deadline.has_passed() => return Special::NotApplicable,
        None => return Special::NotApplicable,
        Some(Err(conflict)) => return Special::Broken(explain(spans, narrator, &conflict)),
        Some(Ok(ops)) => ops,
    };
    let found = match arrange(&ops.items, &ops.nothings, deadline) {
        Err(conflict) if ops.takes.is_empty() => Err(conflict),
        Err(_) => match ops.without_leftovers(deadline) {
            Err(conflict) => Err(conflict),
            Ok(_) => match ops.matched().map(|items| arrange(&items, &ops.nothings, deadline)) {
                Some(Ok(order)) => Ok(order),
                Some(Err(_)) | None => return Special::NotApplicable,
            },
        },
        Ok(order) => Ok(order),
    };
    match found {
        Ok(order) => Special::Order(order.into_iter().map(|index| spans[index].id).collect()),
        Err(Conflict::Undecided) => Special::NotApplicable,
        Err(conflict) => Special::Broken(explain(spans, narrator, &conflict)),
    }
}

/// Doubled, so that there are instants between the events.
fn instant(rank: u32) -> Instant {
    if rank == FOREVER { NEVER } else { Instant::from(rank) * 2 }
}

impl QueueOps {
    /// `None` if a value was enqueued twice.
    fn of(spans: &[Span<QueueOp>], deadline: &Deadline<'_>) -> Option<Result<Self, Conflict>> {
        let mut ops = Self { items: Vec::new(), nothings: Vec::new(), takes: Vec::new() };
        let mut by_value: HashMap<Symbol, usize, FxBuildHasher> = HashMap::default();
        for (index, span) in deadline.limit(spans.iter().enumerate()) {
            let edges = [instant(span.call), instant(span.ret)];
            match span.op {
                QueueOp::Enqueue(value) => {
                    if by_value.insert(value, ops.items.len()).is_some() {
                        return None;
                    }
                    ops.items.push(Item {
                        enqueue: index,
                        dequeue: None,
                        enter: edges,
                        leave: [NEVER, NEVER],
                    });
                }
                QueueOp::Empty => ops.nothings.push(EmptyDequeue { index, call: edges[0], ret: edges[1] }),
                QueueOp::Take => ops.takes.push((edges[0], index)),
                QueueOp::Dequeue(_) => {}
            }
        }
        if deadline.check() {
            return None;
        }
        Some(ops.take_dequeues(spans, &by_value).map(|()| ops))
    }

    fn take_dequeues(
        &mut self,
        spans: &[Span<QueueOp>],
        by_value: &HashMap<Symbol, usize, FxBuildHasher>,
    ) -> Result<(), Conflict> {
        for (index, span) in spans.iter().enumerate() {
            let QueueOp::Dequeue(value) = span.op else {
                continue;
            };
            let Some(&number) = by_value.get(&value) else {
                return Err(Conflict::Foreseen(index, None));
            };
            let item = &mut self.items[number];
            if let Some(other) = item.dequeue {
                return Err(Conflict::Twice(other, index));
            }
            let call = instant(span.call);
            let ret = instant(span.ret);
            if ret < item.enter[0] {
                return Err(Conflict::Foreseen(index, Some(item.enqueue)));
            }
            item.dequeue = Some(index);
            item.leave = [call.max(item.enter[0]), ret];
            item.enter[1] = item.enter[1].min(ret);
        }
        // Enqueues of unknown outcome whose value was not dequeued are dropped.
        self.items.retain(|item| item.dequeue.is_some() || !spans[item.enqueue].is_optional());
        Ok(())
    }

    /// The order without the values that were not dequeued.
    fn without_leftovers(&self, deadline: &Deadline<'_>) -> Result<Vec<SpanIndex>, Conflict> {
        let dequeued: Vec<Item> = self.items.iter().copied().filter(|item| item.dequeue.is_some()).collect();
        arrange(&dequeued, &self.nothings, deadline)
    }

    /// The items, with a dequeue of unknown outcome for each that is definitely gone; `None` if there are not enough such dequeues.
    fn matched(&self) -> Option<Vec<Item>> {
        let mut gone: Vec<(Instant, Instant, usize)> = Vec::new();
        for (number, item) in self.items.iter().enumerate().filter(|(_, item)| item.dequeue.is_none()) {
            let by = self.must_be_gone_by(item);
            if by < NEVER {
                gone.push((by, item.enter[1], number));
            }
        }
        gone.sort_unstable();
        let mut items = self.items.clone();
        let mut takes = self.takes.iter();
        for (by, _, number) in gone {
            let &(call, index) = takes.next().filter(|&&(call, _)| call < by)?;
            let item = &mut items[number];
            item.dequeue = Some(index);
            item.leave = [call.max(item.enter[0]), NEVER - 1];
        }
        Some(items)
    }

    /// The time by which a value must be gone, because later values were dequeued, or because the queue was found empty.
    fn must_be_gone_by(&self, item: &Item) -> Instant {
        let overtaking = |other: &&Item| other.dequeue.is_some() && item.enter[1] < other.enter[0];
        let overtaken = self.items.iter().filter(overtaking).map(|other| other.leave[1]);
        let nothings = self.nothings.iter().filter(|nothing| item.enter[1] < nothing.call);
        overtaken.chain(nothings.map(|nothing| nothing.ret)).min().unwrap_or(NEVER)
    }
}

fn explain(spans: &[Span<QueueOp>], narrator: Narrator<'_>, conflict: &Conflict) -> Anomaly {
    let describe = |index: SpanIndex| narrator.describe(spans[index].id);
    let value = |item: &Item| match spans[item.enqueue].op {
        QueueOp::Enqueue(value) => narrator.value(value),
        QueueOp::Dequeue(_) | QueueOp::Empty | QueueOp::Take => String::new(),
    };
    let (kind, ops, sentence) = match conflict {
        Conflict::Foreseen(dequeue, None) => (
            AnomalyKind::Phantom,
            vec![*dequeue],
            format!("{} returned a value that was never enqueued", describe(*dequeue)),
        ),
        Conflict::Foreseen(dequeue, Some(enqueue)) => (
            AnomalyKind::Phantom,
            vec![*dequeue, *enqueue],
            format!(
                "{} returned a value that was enqueued only later: {}",
                describe(*dequeue),
                describe(*enqueue)
            ),
        ),
        Conflict::Twice(first, second) => (
            AnomalyKind::DuplicateDelivery,
            vec![*first, *second],
            format!(
                "{} and {} returned the same value, which was enqueued once",
                describe(*first),
                describe(*second)
            ),
        ),
        Conflict::Overtaken(first, second) => {
            let ops = [Some(first.enqueue), first.dequeue, Some(second.enqueue), second.dequeue];
            let (kind, end) = match first.dequeue {
                Some(_) => (AnomalyKind::Reordered, "dequeued after it"),
                None => (AnomalyKind::LostElement, "never dequeued, though the second was"),
            };
            let sentence = format!("{} was enqueued before {} but {end}", value(first), value(second));
            (kind, ops.into_iter().flatten().collect(), sentence)
        }
        Conflict::NotEmpty(nothing, inside) => {
            let names: Vec<String> = inside.iter().map(value).collect();
            let sentence = match &names[..] {
                [name] => {
                    format!(
                        "{} found nothing although {name} was in the queue all the time",
                        describe(*nothing)
                    )
                }
                names => {
                    format!(
                        "{} found nothing although one of {} was in the queue at any time",
                        describe(*nothing),
                        names.join(", ")
                    )
                }
            };
            let both = inside.iter().flat_map(|item| [Some(item.enqueue), item.dequeue]);
            (AnomalyKind::LostElement, both.flatten().chain([*nothing]).collect(), sentence)
        }
        Conflict::Undecided => (AnomalyKind::NotLinearizable, Vec::new(), String::new()),
    };
    let ids: Vec<OperationId> = ops.iter().map(|&index| spans[index].id).collect();
    narrator.anomaly(Proof { kind, ops: &ids }, sentence)
}
