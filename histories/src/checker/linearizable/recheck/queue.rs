//! An unordered queue, for the recheck. A drain is taken apart: its dequeues take effect one by one, and at its end the
//! queue is empty.

use std::collections::BTreeMap;

use crate::check::Model;
use crate::checker::span::Span;
use crate::history::OperationId;
use crate::model::bag::BagOp;
use crate::values::Symbol;

pub(super) struct Parts;

/// What happens at one instant.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Part {
    Put(Symbol),
    /// Of an unknown value.
    PutAny,
    Take(Symbol),
    /// The same by a drain.
    Drained(Symbol, OperationId),
    /// Any value, or none.
    TakeAny,
    /// Any number of values.
    TakeMany,
    Empty,
    /// A drain ends after this many dequeues.
    End(OperationId, usize),
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct Content {
    /// Sorted.
    inside: Vec<Symbol>,
    /// The number of values that may have been put in or taken out at any time from now on. A call of unknown outcome can wait until the
    /// answer of another one needs it.
    unknown_in: usize,
    unknown_out: usize,
    /// How many values each open drain has dequeued.
    drained: BTreeMap<OperationId, usize>,
}

impl Part {
    /// The parts of an operation.
    pub(super) fn of(span: &Span<BagOp<'_>>) -> Vec<Span<Self>> {
        let parts = match span.op {
            BagOp::Enqueue(value) => vec![Self::Put(value)],
            BagOp::EnqueueAny => vec![Self::PutAny],
            BagOp::Dequeue(value) => vec![Self::Take(value)],
            BagOp::Empty => vec![Self::Empty],
            BagOp::Drain(values) => {
                let drained = values.iter().map(|&value| Self::Drained(value, span.id));
                drained.chain([Self::End(span.id, values.len())]).collect()
            }
            BagOp::TakeOne => vec![Self::TakeAny],
            BagOp::TakeMany => vec![Self::TakeMany],
        };
        let Span { id, call, ret, necessity, .. } = *span;
        parts.into_iter().map(|op| Span { op, id, call, ret, necessity }).collect()
    }

    /// What is left of a part if its operation may not have taken effect: whatever can have helped others.
    pub(super) fn relaxed(part: Span<Self>) -> Option<Span<Self>> {
        let op = match part.op {
            Self::Drained(value, _) => Self::Take(value),
            Self::Empty | Self::End(..) => return None,
            op @ (Self::Put(_) | Self::PutAny | Self::Take(_) | Self::TakeAny | Self::TakeMany) => op,
        };
        Some(Span { op, ..part }.optional())
    }
}

impl Content {
    fn take(&mut self, value: Symbol) -> bool {
        if let Ok(index) = self.inside.binary_search(&value) {
            self.inside.remove(index);
            return true;
        }
        let left = self.unknown_in.checked_sub(1);
        self.unknown_in = left.unwrap_or(0);
        left.is_some()
    }

    /// Whether operations of unknown outcome can have taken whatever is left.
    fn is_emptied(&mut self) -> bool {
        let left = self.unknown_out.checked_sub(self.inside.len());
        self.unknown_out = match self.unknown_out {
            usize::MAX => usize::MAX,
            _ => left.unwrap_or(0),
        };
        self.inside.clear();
        left.is_some()
    }
}

impl Model for Parts {
    type Input = Part;
    type Output = ();
    type State = Content;

    fn init(&self) -> Content {
        Content::default()
    }

    fn step(&self, content: &mut Content, part: &Part, _: Option<&()>) -> bool {
        match *part {
            Part::Put(value) => {
                let index = content.inside.partition_point(|other| *other < value);
                content.inside.insert(index, value);
            }
            Part::PutAny => content.unknown_in += 1,
            Part::Take(value) => return content.take(value),
            Part::Drained(value, drain) => {
                *content.drained.entry(drain).or_default() += 1;
                return content.take(value);
            }
            Part::TakeAny => content.unknown_out = content.unknown_out.saturating_add(1),
            Part::TakeMany => content.unknown_out = usize::MAX,
            Part::Empty => return content.is_emptied(),
            Part::End(drain, count) => {
                return content.drained.remove(&drain).unwrap_or(0) == count && content.is_emptied();
            }
        }
        true
    }
}
