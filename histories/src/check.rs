//! Checks calls that are in memory against a model of your own.

mod effects;
mod explanation;
mod file;
pub(crate) mod interned;
mod nondeterministic;
mod page;
mod partition;
mod recorder;
mod stuck;

use std::hash::Hash;

use crate::checker::Limits;
use crate::checker::solver::{Failure, Method, Solver};
use crate::checker::span::Span;
use crate::history::{FOREVER, OperationId, Order};
use crate::model::searchable::{Effect, Reading};
use interned::{Interned, Numbered};
use partition::Partition;

pub use effects::{WrongEffect, check_effects};
pub use explanation::{Evidence, Explanation, explain, explain_within};
pub use nondeterministic::{NondeterministicModel, PowerSet};
pub use recorder::{CallRecorder, PendingCall};

#[expect(deprecated, reason = "programs for earlier versions find them here")]
pub use file::{Judged, check_file};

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

    /// The heap memory of a state in bytes; it counts against [`Limits::memory_bytes_max`].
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
    /// needed are left out.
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
    /// of at most 12 calls is found, these are `call` and the calls that conflict with it, given that the others happened as recorded.
    /// [`Explanation::evidence`] tells which of the two it is.
    pub proof: Vec<usize>,
    /// The possible states of the object when `call` ended; at most 16.
    pub states: Vec<S>,
}

/// Checks whether `calls` of one object are linearizable: whether each can have taken effect at one instant between its start and its end.
///
/// [`explain`] also describes the result in words and as an HTML page.
///
/// # Panics
/// With debug assertions, if [`Model::effect`] is found to be wrong.
pub fn check<M: Model>(model: &M, calls: &[Call<M::Input, M::Output>]) -> Checked<M::State> {
    check_within(model, calls, &Limits::default())
}

/// Like [`check`], with limits on time and memory.
///
/// # Panics
/// With debug assertions, if [`Model::effect`] is found to be wrong.
pub fn check_within<M: Model>(
    model: &M,
    calls: &[Call<M::Input, M::Output>],
    limits: &Limits<'_>,
) -> Checked<M::State> {
    decide(model, calls, limits).checked
}

/// A result, and for a violation the kind of its proof.
struct Decision<S> {
    checked: Checked<S>,
    evidence: Option<Evidence>,
}

/// A violation in one partition decides the result, even if other partitions are unknown.
fn decide<M: Model>(
    model: &M,
    calls: &[Call<M::Input, M::Output>],
    limits: &Limits<'_>,
) -> Decision<M::State> {
    let mut orders = Vec::new();
    let mut unknown = None;
    for partition in partition::split(model, calls) {
        let mut searched = Interned::new(model);
        let decision = decide_partition(model, &mut searched, calls, &partition, limits);
        if cfg!(debug_assertions)
            && let Err(wrong) = effects::audit(model, &mut searched, calls, &partition)
        {
            panic!("{wrong}");
        }
        match decision.checked {
            Checked::Linearizable(order) => orders.push(order),
            Checked::Violation(_) => return decision,
            Checked::Unknown(reason) => unknown = unknown.or(Some(reason)),
        }
    }
    let checked = match unknown {
        Some(reason) => Checked::Unknown(reason),
        None => Checked::Linearizable(partition::merge(calls, orders)),
    };
    Decision { checked, evidence: None }
}

fn decide_partition<'a, M: Model>(
    model: &M,
    searched: &mut Interned<'a, M>,
    calls: &'a [Call<M::Input, M::Output>],
    partition: &Partition,
    limits: &Limits<'_>,
) -> Decision<M::State> {
    searched.relaxed_max = stuck::RELAXED_CALLS_MAX;
    let spans = spans(model, searched, calls, partition);
    let solver = Solver { limits, method: Method::Fitting, memory_bytes_max: limits.memory_bytes_max };
    let index = |id: OperationId| partition.calls[id.0 as usize];
    let mut numbered = Numbered(searched);
    let checked = match solver.solve(&mut numbered, &spans, |_| None::<()>) {
        Ok(order) => Checked::Linearizable(order.into_iter().map(|at| index(spans[at].id)).collect()),
        Err(Failure::Refuted(proof)) => {
            let finding = stuck::small_finding(&mut numbered, &spans, &proof, &solver.budget());
            let violation = Violation {
                call: index(finding.call),
                proof: finding.calls.into_iter().map(index).collect(),
                states: finding.states.iter().map(|&state| searched.state(state).clone()).collect(),
            };
            return Decision { checked: Checked::Violation(violation), evidence: Some(finding.evidence) };
        }
        Err(Failure::GaveUp(reason, _)) => Checked::Unknown(solver.explain(reason)),
        Err(Failure::Explained(())) => unreachable!("nothing is explained here"),
    };
    Decision { checked, evidence: None }
}

/// The calls of a partition in the form of the search, in the order of their starts. Their ids are their places in the partition.
fn spans<'a, M: Model>(
    model: &M,
    searched: &mut Interned<'a, M>,
    calls: &'a [Call<M::Input, M::Output>],
    partition: &Partition,
) -> Vec<Span<u32>> {
    let calls: Vec<_> = partition.calls.iter().map(|&index| &calls[index]).collect();
    let starts = calls.iter().enumerate().map(|(place, call)| (call.start, false, place));
    let ends = calls.iter().enumerate().map(|(place, call)| (call.end.max(call.start), true, place));
    let mut edges: Vec<(u64, bool, usize)> = starts.chain(ends).collect();
    // At equal times, starts come first, so that calls that touch are concurrent.
    edges.sort_unstable();
    let mut orders = vec![Order { call: 0, ret: FOREVER }; calls.len()];
    for (rank, (_, is_end, place)) in (0..).zip(edges) {
        let order = &mut orders[place];
        *(if is_end { &mut order.ret } else { &mut order.call }) = rank;
    }
    let mut spans = Vec::with_capacity(calls.len());
    for ((place, call), order) in (0..).zip(calls).zip(orders) {
        let reading = match (&call.output, model.effect(&call.input)) {
            (None, Effect::ReadOnly) => Reading::Nothing,
            (None, _) => Reading::May(searched.call(&call.input, None)),
            (Some(output), _) => Reading::Must(searched.call(&call.input, Some(output))),
        };
        spans.extend(Span::of(reading, OperationId(place), order));
    }
    spans.sort_unstable_by_key(|span| span.call);
    spans
}
