//! Checks calls that are in memory against a model of your own.

mod decision;
mod effects;
mod example;
mod explanation;
mod guess;
pub(crate) mod interned;
mod nondeterministic;
mod page;
mod partition;
mod recorder;
mod sequential;
mod stuck;

use std::hash::Hash;

use crate::checker::Limits;
use crate::model::searchable::Effect;
use decision::{Effort, decide};

pub use effects::{WrongEffect, check_effects};
pub use explanation::{Evidence, Explanation, explain, explain_within};
pub use nondeterministic::{NondeterministicModel, PowerSet};
pub use recorder::{CallRecorder, PendingCall};
pub use sequential::{explain_sequential, explain_sequential_within};

/// The behaviour of an object that is called by one client at a time.
pub trait Model {
    /// The argument of a call.
    type Input: PartialEq;
    /// What a call returns.
    type Output: PartialEq;
    /// The state of the object.
    type State: Clone + Eq + Hash;

    /// The state of a new object.
    fn init(&self) -> Self::State;

    /// Applies a call to `state`. False if the object cannot return `output` in that state. `None` is an unknown output, which may have
    /// been any value.
    fn step(&self, state: &mut Self::State, input: &Self::Input, output: Option<&Self::Output>) -> bool;

    /// The effect of such a call in every state. [`Effect::Conditional`] is always correct; the check is much faster with a more precise
    /// answer. A wrong answer can give a wrong verdict, so a build with debug assertions tests it, as [`check_effects`] does.
    fn effect(&self, _input: &Self::Input) -> Effect {
        Effect::Conditional
    }

    /// Whether a call can return `output` in `state`, or in any state that further calls lead to. `true` is always correct.
    ///
    /// Implement it if the state only grows. A read of a log, for example, can only return a list that starts with the present entries.
    /// The search then drops a wrong order at once, instead of trying every combination of the calls without an output. A wrong `false`
    /// can give a wrong verdict, so a build with debug assertions tests it.
    fn can_still_return(&self, _state: &Self::State, _input: &Self::Input, _output: &Self::Output) -> bool {
        true
    }

    /// For a collection, a number that identifies the item that a call adds, removes or sees. `None` is always correct.
    ///
    /// It claims that items are independent: a correct sequence of calls stays correct without all calls of any item, and without any call
    /// that has an output but no item. That holds for an unbounded stack, queue or priority queue, unless a call tells its length. A few
    /// calls then prove a violation, where otherwise every order of the items in the collection would have to be tried.
    fn item(&self, _input: &Self::Input, _output: Option<&Self::Output>) -> Option<u64> {
        None
    }

    /// The heap memory of a state in bytes; it counts against [`Limits::memory_bytes_max`]. If it is 0, the memory is estimated from the
    /// bytes that the state hashes.
    fn heap_bytes(&self, _state: &Self::State) -> usize {
        0
    }

    /// The name of the independent part of the object that a call uses, such as the key of a map. The calls of each partition are checked
    /// separately, starting from [`Self::init`], which is much faster. If any call has no partition, all calls are checked together.
    fn partition(&self, _input: &Self::Input) -> Option<String> {
        None
    }

    /// How an [`Explanation`] shows a call. By default, it uses `Debug`.
    fn describe_call(&self, _input: &Self::Input, _output: Option<&Self::Output>) -> Option<String> {
        None
    }

    /// How an [`Explanation`] shows a state. By default, it uses `Debug`.
    fn describe_state(&self, _state: &Self::State) -> Option<String> {
        None
    }
}

/// A call of an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call<I, O> {
    pub input: I,
    /// Its return value. `None` if it is unknown, for example after a timeout: the call then took effect at any time after its start, or
    /// never.
    pub output: Option<O>,
    /// When it started, in any unit.
    pub start: u64,
    /// When it ended; ignored without an output. If one call ends exactly when another starts, either may have come first.
    pub end: u64,
}

/// The result of [`check`]. Calls are named by their indices in the slice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Checked<S> {
    /// The calls are linearizable: made one after another in this order, they return the same outputs. Calls without an output that are not
    /// needed are left out. From [`explain_sequential`], the order keeps that of each client instead of real time.
    Linearizable(Vec<usize>),
    /// No order explains the outputs.
    Violation(Violation<S>),
    /// It could not be decided within the limits; with the reason.
    Unknown(String),
}

/// The proof that calls are not linearizable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation<S> {
    /// The call that cannot have returned its output.
    pub call: usize,
    /// A few calls, including `call`, that no order explains, even if every other call may or may not have taken effect. If no such proof
    /// of at most 12 calls is found, these are a few calls that show the violation without proving it. [`Explanation::evidence`] tells
    /// what they are.
    pub proof: Vec<usize>,
    /// The possible states of the object when `call` ended; at most 16.
    pub states: Vec<S>,
}

/// Checks whether `calls` of one object are linearizable: whether each can have taken effect at one instant between its start and its end.
///
/// [`explain`] also describes the result in words and as an HTML page. A stack or queue can have too many orders of its items to try. This
/// function then searches until its memory is used up, while [`explain`] gives up after a few seconds of an optimised build.
///
/// # Panics
/// With debug assertions, if [`Model::effect`] or [`Model::can_still_return`] is found to be wrong.
pub fn check<M: Model>(model: &M, calls: &[Call<M::Input, M::Output>]) -> Checked<M::State> {
    check_within(model, calls, &Limits::default())
}

/// Like [`check`], with limits on time and memory.
///
/// # Panics
/// With debug assertions, if [`Model::effect`] or [`Model::can_still_return`] is found to be wrong.
pub fn check_within<M: Model>(
    model: &M,
    calls: &[Call<M::Input, M::Output>],
    limits: &Limits<'_>,
) -> Checked<M::State> {
    decide(model, calls, limits, Effort::Unlimited).checked
}
