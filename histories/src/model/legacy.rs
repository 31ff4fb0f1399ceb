//! The interface for models of earlier versions. It still works; new models implement [`crate::Model`].
#![expect(deprecated, reason = "this is where the deprecated items live")]

use std::fmt::Debug;
use std::hash::Hash;

use super::Mismatch;
use super::searchable::{self, Effect, ReadsHistory, Searchable};
use crate::history::Operation;
use crate::values::Values;

/// A sequential specification that reads the operations of a history itself.
#[deprecated(note = "implement `histories::Model`, and call `histories::check`")]
pub trait Model {
    type State: Copy + Eq + Hash + Debug;
    /// An operation with its answer.
    type Op: Copy + Eq + Hash + Debug;

    /// Whether the operations lead to finitely many states, in any number and order.
    const FINITE: bool = false;

    /// Whether states only grow between [`Nature::Blind`] operations, and none is [`Nature::Conditional`].
    const GROWS: bool = false;

    /// The information in `operation` about its object.
    ///
    /// # Errors
    /// When the model does not support the operation.
    fn read(&mut self, operation: &Operation, values: &Values) -> Result<Reading<Self::Op>, Mismatch>;

    /// The state of a new object.
    fn init(&self) -> Self::State;

    /// The state after `op`; `None` if the object cannot give that answer in `state`.
    fn step(&mut self, state: Self::State, op: Self::Op) -> Option<Self::State>;

    /// The effect of `op` in every state.
    fn nature(&self, _op: Self::Op) -> Nature {
        Nature::Conditional
    }

    /// The state in which `op` must have been answered, if there is only one.
    fn needs(&self, _op: Self::Op) -> Option<Self::State> {
        None
    }

    /// The state of the object after `op`.
    fn gives(&self, op: Self::Op) -> Gives<Self::State> {
        match self.nature(op) {
            Nature::Pure => Gives::Nothing,
            Nature::Blind | Nature::Total | Nature::Conditional => Gives::Anything,
        }
    }

    /// States that represent all others: if `ops`, or some of them, can be answered in order from any state, then also from one of these.
    fn any_state(&mut self, _ops: &[Self::Op]) -> Option<Vec<Self::State>> {
        None
    }

    /// Whether the pure `op` may become possible after `state` without a blind operation in between.
    fn may_lead_to(&self, _state: Self::State, _op: Self::Op) -> bool {
        true
    }

    /// The description of a state in a sentence.
    fn show(&self, state: Self::State, _values: &Values) -> String {
        format!("{state:?}")
    }

    /// The memory that the model has allocated.
    fn memory_bytes(&self) -> u64 {
        0
    }
}

/// The information in an operation of a history.
#[deprecated(note = "only `histories::model::Model` needs it")]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reading<Op> {
    /// It took effect between its call and its return.
    Must(Op),
    /// It took effect at any time after its call, or never.
    May(Op),
    /// No information.
    Nothing,
}

/// The state of an object after an operation.
#[deprecated(note = "only `histories::model::Model` needs it")]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gives<S> {
    /// The same state as before.
    Nothing,
    /// Always this state.
    State(S),
    /// It depends on the previous state.
    Anything,
}

/// The effect of an operation in every state.
#[deprecated(note = "only `histories::model::Model` needs it; `histories::Effect` is the same")]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nature {
    /// It never changes the state.
    Pure,
    /// It is always possible, and the next state does not depend on the previous one.
    Blind,
    /// It is always possible.
    Total,
    /// None of these.
    Conditional,
}

impl<Op> Reading<Op> {
    /// The same information in other terms.
    pub fn map<T>(self, terms: impl FnOnce(Op) -> T) -> Reading<T> {
        match self {
            Self::Must(op) => Reading::Must(terms(op)),
            Self::May(op) => Reading::May(terms(op)),
            Self::Nothing => Reading::Nothing,
        }
    }
}

/// Such a model, for the search.
pub(crate) struct LegacyModel<M>(pub(crate) M);

impl<M: Model> Searchable for LegacyModel<M> {
    type State = M::State;
    type Op = M::Op;

    const GROWS: bool = M::GROWS;

    fn init(&self) -> M::State {
        self.0.init()
    }

    fn step(&mut self, state: M::State, op: M::Op) -> Option<M::State> {
        self.0.step(state, op)
    }

    fn effect(&self, op: M::Op) -> Effect {
        match self.0.nature(op) {
            Nature::Pure => Effect::ReadOnly,
            Nature::Blind => Effect::Overwrite,
            Nature::Total => Effect::Always,
            Nature::Conditional => Effect::Conditional,
        }
    }

    fn needs(&self, op: M::Op) -> Option<M::State> {
        self.0.needs(op)
    }

    fn gives(&self, op: M::Op) -> searchable::Gives<M::State> {
        match self.0.gives(op) {
            Gives::Nothing => searchable::Gives::Same,
            Gives::State(state) => searchable::Gives::State(state),
            Gives::Anything => searchable::Gives::Anything,
        }
    }

    fn is_finite(&mut self) -> bool {
        M::FINITE
    }

    fn any_state(&mut self, ops: &[M::Op]) -> Option<Vec<M::State>> {
        self.0.any_state(ops)
    }

    fn may_lead_to(&self, state: M::State, op: M::Op) -> bool {
        self.0.may_lead_to(state, op)
    }

    fn show(&self, state: M::State, values: &Values) -> String {
        self.0.show(state, values)
    }

    fn memory_bytes(&self) -> u64 {
        self.0.memory_bytes()
    }
}

impl<M: Model> ReadsHistory for LegacyModel<M> {
    fn read(
        &mut self,
        operation: &Operation,
        values: &Values,
    ) -> Result<searchable::Reading<M::Op>, Mismatch> {
        Ok(match self.0.read(operation, values)? {
            Reading::Must(op) => searchable::Reading::Must(op),
            Reading::May(op) => searchable::Reading::May(op),
            Reading::Nothing => searchable::Reading::Nothing,
        })
    }
}
