//! A [`Model`] in the form that the search needs: its states and calls are numbered, and each step is computed once.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, Hash, Hasher};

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
    /// Whether repeating one unanswered call leads to too many states. `None` until that is needed.
    is_unbounded: Option<bool>,
    /// Whether the work to shorten a proof is limited in proportion to the work of the verdict.
    pub(super) limits_shrinking: bool,
    /// A measure of time that is the same on every machine. The unit is looking up a step that was computed before.
    work: u64,
    work_max: u64,
    /// The work that was done when the verdict was known.
    verdict_work: u64,
    /// The latest calls that a state ruled out.
    ruled_out: Vec<u32>,
}

/// Counts the bytes that a value hashes, which is about its size in memory.
struct ByteCount(usize);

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

/// With an unbounded state, relaxing more state-dependent calls than this is slow and rarely gives a short proof.
const RELAXED_CALLS_MAX: usize = 48;

/// The work of computing a step, in addition to that for the size of the state.
const STEP_WORK: u64 = 4;

/// Copying and hashing this many bytes of a state is one unit of work.
const BYTES_PER_WORK: usize = 128;

/// Each stage of the search for evidence may do this much work in addition to that of the verdict.
const EVIDENCE_WORK: u64 = 500_000;

/// The number of ruled out calls that are kept to test [`Model::can_still_return`].
const RULED_OUT_KEPT: usize = 8;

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
            is_unbounded: None,
            limits_shrinking: false,
            work: 0,
            work_max: u64::MAX,
            verdict_work: 0,
            ruled_out: Vec::new(),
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
        let number = known.map_or(self.calls.len(), |index| from + index);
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

    /// The latest calls that a state ruled out.
    pub(super) fn ruled_out(&self) -> &[u32] {
        &self.ruled_out
    }

    fn number(&mut self, state: M::State) -> u32 {
        let hasher = BuildHasherDefault::<FxHasher>::default();
        let hash = hasher.hash_one(&state);
        let states = &mut self.states;
        if let Some(&known) = self.by_state.find(hash, |&known| states[known as usize] == state) {
            return known;
        }
        let number = u32::try_from(states.len()).expect("fewer than four billion states fit in memory");
        self.heap_bytes += heap_bytes(self.model, &state);
        states.push(state);
        self.by_state.insert_unique(hash, number, |&known| hasher.hash_one(&states[known as usize]));
        number
    }

    /// Computes every state that the calls can lead to, in any order and number; false if there are too many.
    fn reach_all_states(&mut self) -> bool {
        if self.is_unbounded.is_none() {
            self.is_unbounded = Some(self.unanswered.iter().any(|&call| self.keeps_changing_state(call)));
        }
        if self.is_unbounded == Some(true) {
            return false;
        }
        // This has a limit of its own.
        let work = self.work;
        while self.explored < self.states.len() && self.states.len() <= STATES_LISTED_MAX {
            for call in 0..self.calls.len() {
                self.step(self.explored as u32, call as u32);
            }
            self.explored += 1;
        }
        self.work = work;
        self.states.len() <= STATES_LISTED_MAX
    }

    /// Whether repeating `call` leads to too many states, as it does if it counts or appends. This is much cheaper to find out than by
    /// trying every call in every state.
    fn keeps_changing_state(&self, call: u32) -> bool {
        let (input, output) = self.calls[call as usize];
        let mut state = self.model.init();
        let mut hashes = BTreeSet::new();
        while hashes.len() <= STATES_LISTED_MAX {
            let is_new = hashes.insert(FxBuildHasher.hash_one(&state));
            let is_possible = self.model.step(&mut state, input, output);
            if !is_new || !is_possible {
                return false;
            }
        }
        true
    }
}

/// What the model says, or else an estimate.
fn heap_bytes<M: Model>(model: &M, state: &M::State) -> usize {
    let declared = model.heap_bytes(state);
    if declared > 0 || !std::mem::needs_drop::<M::State>() {
        return declared;
    }
    let mut count = ByteCount(0);
    state.hash(&mut count);
    count.0
}

impl Hasher for ByteCount {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len();
    }

    fn finish(&self) -> u64 {
        self.0 as u64
    }
}

impl<M: Model> Steps for Interned<'_, M> {
    fn step(&mut self, state: u32, call: u32) -> Option<u32> {
        self.work += 1;
        if let Some(&known) = self.steps.get(&(state, call)) {
            return known;
        }
        self.work += STEP_WORK + (self.heap_bytes / self.states.len() / BYTES_PER_WORK) as u64;
        let mut next = self.states[state as usize].clone();
        let (input, output) = self.calls[call as usize];
        let next = self.model.step(&mut next, input, output).then(|| self.number(next));
        self.steps.insert((state, call), next);
        next
    }

    fn effect(&self, call: u32) -> Effect {
        self.model.effect(self.calls[call as usize].0)
    }

    fn rules_out(&mut self, state: u32, call: u32) -> bool {
        let (input, Some(output)) = self.calls[call as usize] else { return false };
        if self.model.can_still_return(&self.states[state as usize], input, output) {
            return false;
        }
        if !self.ruled_out.contains(&call) {
            self.ruled_out.truncate(RULED_OUT_KEPT - 1);
            self.ruled_out.insert(0, call);
        }
        true
    }

    fn item(&self, call: u32) -> Option<u64> {
        let (input, output) = self.calls[call as usize];
        self.model.item(input, output)
    }

    fn is_cheap_to_relax(&self, dependent: usize) -> bool {
        !self.limits_shrinking || dependent <= RELAXED_CALLS_MAX || !self.ruled_out.is_empty()
    }

    fn allow_work(&mut self, work: u64) {
        self.work_max = self.work.saturating_add(work);
    }

    fn allow_evidence_work(&mut self) {
        self.allow_work(EVIDENCE_WORK + self.verdict_work);
    }

    fn add_work(&mut self, work: u64) {
        self.work += work;
    }

    fn note_verdict(&mut self) {
        self.verdict_work = self.work;
        if self.limits_shrinking {
            self.allow_work(EVIDENCE_WORK);
        }
    }

    fn is_exhausted(&self) -> bool {
        self.work > self.work_max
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
    fn rules_out(&mut self, state: u32, call: u32) -> bool;
    fn item(&self, call: u32) -> Option<u64>;
    /// Whether a proof with this many state-dependent calls can be shortened by relaxing them, even if the state is unbounded.
    fn is_cheap_to_relax(&self, dependent: usize) -> bool;
    /// Allows this much work from now on, whatever was allowed before.
    fn allow_work(&mut self, work: u64);
    /// Allows the work of one stage of the search for evidence.
    fn allow_evidence_work(&mut self);
    /// Counts work that is not a step.
    fn add_work(&mut self, work: u64);
    fn note_verdict(&mut self);
    fn is_exhausted(&self) -> bool;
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
        self.0.is_cheap_to_relax(dependent) || self.is_finite()
    }

    fn rules_out(&mut self, state: u32, call: u32) -> bool {
        self.0.rules_out(state, call)
    }

    fn is_exhausted(&self) -> bool {
        self.0.is_exhausted()
    }

    fn start_shrinking(&mut self) {
        self.0.note_verdict();
    }

    fn any_state(&mut self, _: &[u32]) -> Option<Vec<u32>> {
        Some((0..self.0.all_states()?).collect())
    }

    fn memory_bytes(&self) -> u64 {
        self.0.memory_bytes()
    }
}
