//! The interface of models for the search. States and operations are small and copied; a model with large states numbers them.

use std::fmt::Debug;
use std::hash::Hash;

use super::Mismatch;
use crate::history::Operation;
use crate::values::Values;

/// A sequential specification, with properties that the search may use. Every default is correct; more precise answers make the search
/// faster and the proofs smaller.
pub(crate) trait Searchable {
    type State: Copy + Eq + Hash + Debug;
    /// An operation with its answer.
    type Op: Copy + Eq + Hash + Debug;

    /// The state of a new object.
    fn init(&self) -> Self::State;

    /// The state after `op`; `None` if the object cannot give that answer in `state`.
    fn step(&mut self, state: Self::State, op: Self::Op) -> Option<Self::State>;

    /// The effect of `op` in every state.
    fn effect(&self, _op: Self::Op) -> Effect {
        Effect::Conditional
    }

    /// The state in which `op` must have been answered, if there is only one.
    fn needs(&self, _op: Self::Op) -> Option<Self::State> {
        None
    }

    /// The state of the object after `op`.
    fn gives(&self, op: Self::Op) -> Gives<Self::State> {
        match self.effect(op) {
            Effect::ReadOnly => Gives::Same,
            Effect::Overwrite | Effect::Always | Effect::Conditional => Gives::Anything,
        }
    }

    /// Whether the operations lead to finitely many states, in any number and order.
    fn is_finite(&mut self) -> bool {
        false
    }

    /// Whether a proof should be shortened by relaxing operations, if this many of them have an effect that depends on the state.
    fn is_worth_relaxing(&mut self, _dependent: usize) -> bool {
        true
    }

    /// States that represent all others: if `ops`, or some of them, can be answered in order from any state, then also from one of these.
    /// `None` if there are too many.
    fn any_state(&mut self, _ops: &[Self::Op]) -> Option<Vec<Self::State>> {
        None
    }

    /// Whether states only grow between overwrites, and no operation is [`Effect::Conditional`]. Then the search asks
    /// [`Self::may_lead_to`].
    const GROWS: bool = false;

    /// Whether the read-only `op` may become possible after `state` without an overwrite in between. A wrong `true` does no harm.
    fn may_lead_to(&self, _state: Self::State, _op: Self::Op) -> bool {
        true
    }

    /// Whether `op` is impossible in `state` and in every state that can follow it. A wrong `false` does no harm.
    fn rules_out(&mut self, _state: Self::State, _op: Self::Op) -> bool {
        false
    }

    /// Whether the model has done all the work that it was allowed. A search then gives up.
    fn is_exhausted(&self) -> bool {
        false
    }

    /// Tells the model that the verdict is known, and that further searches only shorten its proof.
    fn start_shrinking(&mut self) {}

    /// The description of a state in a sentence; empty if it has none.
    fn show(&self, _state: Self::State, _values: &Values) -> String {
        String::new()
    }

    /// The memory that the model has allocated.
    fn memory_bytes(&self) -> u64 {
        0
    }
}

/// A model that understands the operations of a history.
pub(crate) trait ReadsHistory: Searchable {
    /// The information in `operation` about its object, or why the model does not support it.
    fn read(&mut self, operation: &Operation, values: &Values) -> Result<Reading<Self::Op>, Mismatch>;
}

/// The information in an operation of a history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reading<Op> {
    /// It took effect between its call and its return.
    Must(Op),
    /// It took effect at any time after its call, or never.
    May(Op),
    /// No information: it definitely had no effect, or it is a read without an answer.
    Nothing,
}

impl<Op> Reading<Op> {
    pub(crate) fn map<T>(self, convert: impl FnOnce(Op) -> T) -> Reading<T> {
        self.try_map(|op| Some(convert(op))).expect("the conversion always succeeds")
    }

    pub(crate) const fn as_ref(&self) -> Reading<&Op> {
        match self {
            Self::Must(op) => Reading::Must(op),
            Self::May(op) => Reading::May(op),
            Self::Nothing => Reading::Nothing,
        }
    }

    pub(crate) fn try_map<T>(self, convert: impl FnOnce(Op) -> Option<T>) -> Option<Reading<T>> {
        match self {
            Self::Must(op) => convert(op).map(Reading::Must),
            Self::May(op) => convert(op).map(Reading::May),
            Self::Nothing => Some(Reading::Nothing),
        }
    }
}

/// The state of an object after an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Gives<S> {
    /// The same state as before.
    Same,
    /// Always this state.
    State(S),
    /// It depends on the previous state.
    Anything,
}

/// The effect of a call in every state of the object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// It never changes the state.
    ReadOnly,
    /// It is always possible, and the next state does not depend on the previous one.
    Overwrite,
    /// It is always possible.
    Always,
    /// None of these.
    Conditional,
}
