//! Models in which a call can lead to one of several states.

use std::collections::BTreeSet;
use std::hash::Hash;

use super::Model;

/// Like a [`Model`], but a call can lead to several states. Wrap it in [`PowerSet`] to check calls against it.
pub trait NondeterministicModel {
    /// The argument of a call.
    type Input: PartialEq;
    /// What a call returns.
    type Output: PartialEq;
    /// The state of the object.
    type State: Clone + Ord + Hash;

    /// The possible states of a new object.
    fn init(&self) -> Vec<Self::State>;

    /// The possible states after a call; none if the object cannot return `output` in `state`. `None` is an unknown output.
    fn step(
        &self,
        state: &Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Vec<Self::State>;

    /// See [`Model::heap_bytes`].
    fn heap_bytes(&self, _state: &Self::State) -> usize {
        0
    }

    /// See [`Model::partition`].
    fn partition(&self, _input: &Self::Input) -> Option<String> {
        None
    }

    /// See [`Model::describe_call`].
    fn describe_call(&self, _input: &Self::Input, _output: Option<&Self::Output>) -> Option<String> {
        None
    }

    /// See [`Model::describe_state`].
    fn describe_state(&self, _state: &Self::State) -> Option<String> {
        None
    }
}

/// The [`Model`] whose state is the set of states that a [`NondeterministicModel`] may be in.
///
/// Every call is [`Conditional`](crate::Effect::Conditional), because even a read removes states from the set.
#[derive(Debug, Clone, Copy)]
pub struct PowerSet<M>(pub M);

impl<M: NondeterministicModel> Model for PowerSet<M> {
    type Input = M::Input;
    type Output = M::Output;
    type State = BTreeSet<M::State>;

    fn init(&self) -> Self::State {
        self.0.init().into_iter().collect()
    }

    fn step(&self, states: &mut Self::State, input: &M::Input, output: Option<&M::Output>) -> bool {
        *states = states.iter().flat_map(|state| self.0.step(state, input, output)).collect();
        !states.is_empty()
    }

    fn heap_bytes(&self, states: &Self::State) -> usize {
        states.iter().map(|state| size_of::<M::State>() + self.0.heap_bytes(state)).sum()
    }

    fn partition(&self, input: &M::Input) -> Option<String> {
        self.0.partition(input)
    }

    fn describe_call(&self, input: &M::Input, output: Option<&M::Output>) -> Option<String> {
        self.0.describe_call(input, output)
    }

    fn describe_state(&self, states: &Self::State) -> Option<String> {
        let descriptions: Option<Vec<String>> =
            states.iter().map(|state| self.0.describe_state(state)).collect();
        Some(descriptions?.join(" or "))
    }
}
