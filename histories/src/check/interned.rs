//! A [`Model`] in the form that the search needs: its states and calls are numbered, and each step is computed once.

use std::hash::{BuildHasher, BuildHasherDefault};

use hashbrown::{HashMap, HashTable};
use rustc_hash::{FxBuildHasher, FxHasher};

use super::Model;
use crate::model::searchable::{Effect, Searchable};

/// The input, and the output if known.
type CallData<'a, M> = (&'a <M as Model>::Input, Option<&'a <M as Model>::Output>);

pub(crate) struct Interned<'a, M: Model> {
    model: &'a M,
    calls: Vec<CallData<'a, M>>,
    /// The numbers of the calls without an output.
    unanswered: Vec<u32>,
    states: Vec<M::State>,
    by_state: HashTable<u32>,
    steps: HashMap<(u32, u32), Option<u32>, FxBuildHasher>,
    heap_bytes: usize,
    /// All steps from the first `explored` states are computed.
    explored: usize,
    /// With an unbounded state, a proof with more state-dependent calls is not shortened by relaxing them.
    pub(super) relaxed_max: usize,
}

/// A call in a state.
#[derive(Clone, Copy)]
pub(super) struct Transition {
    pub(super) from: u32,
    pub(super) call: u32,
    /// `None` if the model rejects the call.
    pub(super) to: Option<u32>,
}

/// An equal call is searched for among this many of the latest different ones. Missing an equal call only costs time.
const CALLS_COMPARED: usize = 64;

/// If more states than this can be reached, they are not enumerated.
const STATES_LISTED_MAX: usize = 256;

impl<'a, M: Model> Interned<'a, M> {
    pub(crate) fn new(model: &'a M) -> Self {
        let mut interned = Self {
            model,
            calls: Vec::new(),
            unanswered: Vec::new(),
            states: Vec::new(),
            by_state: HashTable::new(),
            steps: HashMap::default(),
            heap_bytes: 0,
            explored: 0,
            relaxed_max: usize::MAX,
        };
        interned.number(model.init());
        interned
    }

    /// The number of a call.
    pub(crate) fn call(&mut self, input: &'a M::Input, output: Option<&'a M::Output>) -> u32 {
        if output.is_none() {
            return self.unanswered_call(input);
        }
        let from = self.calls.len().saturating_sub(CALLS_COMPARED);
        let known = self.calls[from..].iter().position(|&call| call == (input, output));
        let number = known.map_or(self.calls.len(), |place| from + place);
        if known.is_none() {
            self.calls.push((input, output));
        }
        u32::try_from(number).expect("fewer than four billion calls fit in memory")
    }

    /// These are compared only with each other, however many answered calls lie in between. The search treats equal ones as
    /// interchangeable, and would otherwise try every subset of them.
    fn unanswered_call(&mut self, input: &'a M::Input) -> u32 {
        let mut latest = self.unanswered.iter().rev().take(CALLS_COMPARED).copied();
        if let Some(known) = latest.find(|&known| self.calls[known as usize].0 == input) {
            return known;
        }
        let number = u32::try_from(self.calls.len()).expect("fewer than four billion calls fit in memory");
        self.calls.push((input, None));
        self.unanswered.push(number);
        number
    }

    pub(crate) fn state(&self, number: u32) -> &M::State {
        &self.states[number as usize]
    }

    pub(super) fn input(&self, call: u32) -> &M::Input {
        self.calls[call as usize].0
    }

    /// The number of states that were reached so far.
    pub(super) const fn state_count(&self) -> usize {
        self.states.len()
    }

    /// The steps that were computed so far.
    pub(super) fn transitions(&self) -> impl Iterator<Item = Transition> {
        self.steps.iter().map(|(&(from, call), &to)| Transition { from, call, to })
    }

    fn number(&mut self, state: M::State) -> u32 {
        let hasher = BuildHasherDefault::<FxHasher>::default();
        let hash = hasher.hash_one(&state);
        let states = &mut self.states;
        if let Some(&known) = self.by_state.find(hash, |&known| states[known as usize] == state) {
            return known;
        }
        let number = u32::try_from(states.len()).expect("fewer than four billion states fit in memory");
        self.heap_bytes += self.model.heap_bytes(&state);
        states.push(state);
        self.by_state.insert_unique(hash, number, |&known| hasher.hash_one(&states[known as usize]));
        number
    }

    /// Computes every state that the calls can lead to, in any order and number; false if there are too many.
    fn reach_all_states(&mut self) -> bool {
        while self.explored < self.states.len() && self.states.len() <= STATES_LISTED_MAX {
            for call in 0..self.calls.len() {
                self.step(self.explored as u32, call as u32);
            }
            self.explored += 1;
        }
        self.states.len() <= STATES_LISTED_MAX
    }
}

impl<M: Model> Steps for Interned<'_, M> {
    fn step(&mut self, state: u32, call: u32) -> Option<u32> {
        if let Some(&known) = self.steps.get(&(state, call)) {
            return known;
        }
        let mut next = self.states[state as usize].clone();
        let (input, output) = self.calls[call as usize];
        let next = self.model.step(&mut next, input, output).then(|| self.number(next));
        self.steps.insert((state, call), next);
        next
    }

    fn effect(&self, call: u32) -> Effect {
        self.model.effect(self.calls[call as usize].0)
    }

    fn relaxed_max(&self) -> usize {
        self.relaxed_max
    }

    fn all_states(&mut self) -> Option<u32> {
        self.reach_all_states().then_some(self.states.len() as u32)
    }

    fn memory_bytes(&self) -> u64 {
        let states = self.states.capacity() * size_of::<M::State>() + self.by_state.allocation_size();
        (states + self.steps.allocation_size() + self.heap_bytes) as u64
    }
}

/// What the search needs to know of an [`Interned`] model, whatever its types are.
pub(crate) trait Steps {
    fn step(&mut self, state: u32, call: u32) -> Option<u32>;
    fn effect(&self, call: u32) -> Effect;
    fn relaxed_max(&self) -> usize;
    /// How many states the calls can lead to; `None` if there are too many.
    fn all_states(&mut self) -> Option<u32>;
    fn memory_bytes(&self) -> u64;
}

/// Any interned model. It has no type parameter, so the search is compiled once for all of them.
pub(crate) struct Numbered<'s>(pub(crate) &'s mut dyn Steps);

impl Searchable for Numbered<'_> {
    type State = u32;
    type Op = u32;

    fn init(&self) -> u32 {
        0
    }

    fn step(&mut self, state: u32, call: u32) -> Option<u32> {
        self.0.step(state, call)
    }

    fn effect(&self, call: u32) -> Effect {
        self.0.effect(call)
    }

    fn is_finite(&mut self) -> bool {
        self.0.all_states().is_some()
    }

    fn is_worth_relaxing(&mut self, dependent: usize) -> bool {
        dependent <= self.0.relaxed_max() || self.is_finite()
    }

    fn any_state(&mut self, _: &[u32]) -> Option<Vec<u32>> {
        Some((0..self.0.all_states()?).collect())
    }

    fn memory_bytes(&self) -> u64 {
        self.0.memory_bytes()
    }
}
