//! Checks calls that are in memory against a model of your own.

mod file;
pub(crate) mod interned;

use std::hash::Hash;

use crate::checker::Limits;
use crate::checker::solver::{Failure, Method, Solver};
use crate::checker::span::Span;
use crate::history::{FOREVER, OperationId, Order};
use crate::model::searchable::{Effect, Reading};
use interned::{Interned, Numbered};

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
    /// answer.
    fn effect(&self, _input: &Self::Input) -> Effect {
        Effect::Conditional
    }

    /// The heap memory of a state in bytes; it counts against [`Limits::memory_bytes_max`].
    fn heap_bytes(&self, _state: &Self::State) -> usize {
        0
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
    /// A few calls, including `call`, that no order explains, even if every other call may or may not have taken effect.
    pub proof: Vec<usize>,
    /// The possible states of the object when `call` ended; at most 16.
    pub states: Vec<S>,
}

/// Checks whether `calls` of one object are linearizable: whether each can have taken effect at one instant between its start and its end.
///
/// Objects are independent of each other. Check the calls of each object separately, because that is much faster.
pub fn check<M: Model>(model: &M, calls: &[Call<M::Input, M::Output>]) -> Checked<M::State> {
    check_within(model, calls, &Limits::default())
}

/// Like [`check`], with limits on time and memory.
pub fn check_within<M: Model>(
    model: &M,
    calls: &[Call<M::Input, M::Output>],
    limits: &Limits<'_>,
) -> Checked<M::State> {
    let mut searched = Interned::new(model);
    let spans = spans(model, &mut searched, calls);
    let solver = Solver { limits, method: Method::Fitting, memory_bytes_max: limits.memory_bytes_max };
    let places = |spans: &[Span<u32>]| spans.iter().map(|span| span.id.0 as usize).collect();
    match solver.solve(&mut Numbered(&mut searched), &spans, |_| None::<()>) {
        Ok(order) => Checked::Linearizable(order.into_iter().map(|at| spans[at].id.0 as usize).collect()),
        Err(Failure::Refuted(proof)) => Checked::Violation(Violation {
            call: proof.stuck.0 as usize,
            proof: places(&proof.core),
            states: proof.states.iter().map(|&state| searched.state(state).clone()).collect(),
        }),
        Err(Failure::GaveUp(reason, _)) => Checked::Unknown(solver.explain(reason)),
        Err(Failure::Explained(())) => unreachable!("nothing is explained here"),
    }
}

/// The calls in the form of the search, in the order of their starts.
fn spans<'a, M: Model>(
    model: &M,
    searched: &mut Interned<'a, M>,
    calls: &'a [Call<M::Input, M::Output>],
) -> Vec<Span<u32>> {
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
