//! An unordered queue. It starts empty.
//!
//! A `dequeue` that returns null, or is refused with `precondition-failed`, found the queue empty. A `drain` is a series of dequeues between
//! its call and its return. It returns their values, and the last one found the queue empty.

use super::searchable::Reading;
use super::{Mismatch, ModelName, change, is_refusal};
use crate::history::Operation;
use crate::op::Function;
use crate::values::{Datum, Symbol};

/// An operation on a queue, with the values that it dequeued.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BagOp<'a> {
    Enqueue(Symbol),
    /// An `enqueue` of unknown outcome whose value is unknown.
    EnqueueAny,
    Dequeue(Symbol),
    /// A `dequeue` found the queue empty.
    Empty,
    Drain(&'a [Symbol]),
    /// A `dequeue` of unknown outcome removed at most one value.
    TakeOne,
    /// A `drain` of unknown outcome removed any number of values.
    TakeMany,
}

impl<'a> BagOp<'a> {
    pub(crate) fn read(operation: &Operation<'a>) -> Result<Reading<Self>, Mismatch> {
        let needs = |what: &str| Err(ModelName::Queue.mismatch(operation, format!("needs {what}")));
        match (operation.f, operation.value, operation.answer().copied()) {
            (Function::Enqueue, Datum::NULL | Datum::Many(_), _) => needs("one value in an `enqueue`"),
            (Function::Enqueue, Datum::One(Symbol::UNKNOWN), _) => Ok(change(operation, Self::EnqueueAny)),
            (Function::Enqueue, Datum::One(value), _) => Ok(change(operation, Self::Enqueue(value))),
            (Function::Dequeue, _, None) if is_refusal(operation) => Ok(Reading::Must(Self::Empty)),
            (Function::Dequeue, _, None) => Ok(change(operation, Self::TakeOne)),
            (Function::Dequeue, _, Some(Datum::NULL)) => Ok(Reading::Must(Self::Empty)),
            (Function::Dequeue, _, Some(Datum::One(value))) => Ok(Reading::Must(Self::Dequeue(value))),
            (Function::Dequeue, _, Some(Datum::Many(_))) => needs("one value from a `dequeue`"),
            (Function::Drain, _, None) => Ok(change(operation, Self::TakeMany)),
            (Function::Drain, _, Some(Datum::NULL)) => Ok(Reading::Must(Self::Drain(&[]))),
            (Function::Drain, _, Some(Datum::Many(values))) => Ok(Reading::Must(Self::Drain(values))),
            (Function::Drain, _, Some(Datum::One(_))) => needs("an array of values from a `drain`"),
            _ => Err(ModelName::Queue.does_not_support(operation)),
        }
    }

    /// The values that the operation returned.
    pub(crate) const fn dequeued(&self) -> &[Symbol] {
        match self {
            Self::Dequeue(value) => std::slice::from_ref(value),
            Self::Drain(values) => values,
            Self::Enqueue(_) | Self::EnqueueAny | Self::Empty | Self::TakeOne | Self::TakeMany => &[],
        }
    }

    /// Whether it found the queue empty.
    pub(crate) const fn found_empty(&self) -> bool {
        matches!(self, Self::Empty | Self::Drain(_))
    }
}
