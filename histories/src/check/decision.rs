//! Decides whether calls are linearizable, partition by partition.

use super::example::Prefix;
use super::guess::{Guess, guess};
use super::interned::{Interned, Numbered};
use super::partition::{self, Partition};
use super::stuck::{Finding, small_finding};
use super::{Call, Checked, Evidence, Model, Violation, effects};
use crate::checker::Limits;
use crate::checker::search::{Budget, Found, GaveUp, search};
use crate::checker::solver::{Failure, Method, Solver};
use crate::checker::span::Span;
use crate::history::{FOREVER, OperationId, Order};
use crate::model::searchable::{Effect, Reading, Searchable};

/// The work of the first search, before the order of calls is guessed.
const FIRST_WORK: Work = Work { fixed: 200_000, per_call: 100 };

/// The work of the guess and of the search that follows it.
const GUESS_WORK: Work = Work { fixed: 500_000, per_call: 500 };

/// The work of the last search through the calls of a collection, unless the caller sets the limits.
const LAST_WORK: Work = Work { fixed: 8_000_000, per_call: 100 };

/// An amount of [`Interned`]'s work that grows with the history.
#[derive(Clone, Copy)]
pub(super) struct Work {
    pub(super) fixed: u64,
    pub(super) per_call: u64,
}

/// Whether a search gives up although its [`Limits`] would let it continue.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Effort {
    /// Only the first search is made.
    Brief,
    Limited,
    Unlimited,
}

/// A result, with what an explanation needs.
pub(super) struct Decision<S> {
    pub(super) checked: Checked<S>,
    /// The kind of the calls of a violation.
    pub(super) evidence: Option<Evidence>,
    /// For an unknown result, an example of why the search got no further.
    pub(super) suspicion: Option<Violation<S>>,
    /// The state in which an example starts, unless it is that of a new object.
    pub(super) start: Option<S>,
}

/// A result in the numbers of the search.
enum Outcome {
    Order(Vec<OperationId>),
    Violation(Finding),
    /// With an example of why the search got no further.
    Unknown(GaveUp, Option<Finding>),
}

impl Work {
    pub(super) const fn of(self, calls: usize) -> u64 {
        self.fixed + self.per_call * calls as u64
    }
}

impl<S> Decision<S> {
    pub(super) const fn of(checked: Checked<S>) -> Self {
        Self { checked, evidence: None, suspicion: None, start: None }
    }
}

/// A violation in one partition decides the result, even if other partitions are unknown.
pub(super) fn decide<M: Model>(
    model: &M,
    calls: &[Call<M::Input, M::Output>],
    limits: &Limits<'_>,
    effort: Effort,
) -> Decision<M::State> {
    let mut orders = Vec::new();
    let mut unknown = None;
    for partition in partition::split(model, calls) {
        let mut searched = Interned::new(model);
        let decision = decide_partition(model, &mut searched, calls, &partition, limits, effort);
        effects::debug_assert_claims(model, &mut searched, calls, &partition);
        match decision.checked {
            Checked::Linearizable(order) => orders.push(order),
            Checked::Violation(_) => return decision,
            Checked::Unknown(_) => unknown = unknown.or(Some(decision)),
        }
    }
    unknown.unwrap_or_else(|| Decision::of(Checked::Linearizable(partition::merge(calls, orders))))
}

pub(super) fn decide_partition<'a, M: Model>(
    model: &M,
    searched: &mut Interned<'a, M>,
    calls: &'a [Call<M::Input, M::Output>],
    partition: &Partition,
    limits: &Limits<'_>,
    effort: Effort,
) -> Decision<M::State> {
    searched.limits_shrinking = true;
    let spans = spans(model, searched, calls, partition);
    let solver = Solver { limits, method: Method::Fitting, memory_bytes_max: limits.memory_bytes_max };
    let outcome = solve(&mut Numbered(searched), &spans, solver, effort);
    let index = |id: OperationId| partition.calls[id.0 as usize];
    let state = |number: u32| searched.state(number).clone();
    let violation = |finding: &Finding| Violation {
        call: index(finding.call),
        proof: finding.calls.iter().copied().map(index).collect(),
        states: finding.states.iter().copied().map(state).collect(),
    };
    match outcome {
        Outcome::Order(order) => Decision::of(Checked::Linearizable(order.into_iter().map(index).collect())),
        Outcome::Violation(finding) => Decision {
            evidence: Some(finding.evidence),
            start: finding.start.map(state),
            ..Decision::of(Checked::Violation(violation(&finding)))
        },
        Outcome::Unknown(reason, suspicion) => Decision {
            suspicion: suspicion.as_ref().map(violation),
            start: suspicion.and_then(|finding| finding.start).map(state),
            ..Decision::of(Checked::Unknown(solver.explain(reason)))
        },
    }
}

/// Searches briefly, then with a guessed order, and then for as long as it may.
fn solve(model: &mut Numbered<'_>, spans: &[Span<u32>], solver: Solver<'_>, effort: Effort) -> Outcome {
    model.0.allow_work(FIRST_WORK.of(spans.len()));
    match solve_exactly(model, spans, solver) {
        Outcome::Unknown(GaveUp::Steps, _) if effort != Effort::Brief => {}
        outcome => return outcome,
    }

    model.0.allow_work(GUESS_WORK.of(spans.len()));
    let guessed = guess(model, spans, &solver.budget());
    let suspicion =
        match guessed.as_ref().map(|guess| solve_as_guessed(model, spans, guess, &solver.budget())) {
            Some(Outcome::Unknown(_, suspicion)) => suspicion,
            Some(outcome) => return outcome,
            None => None,
        };

    let is_limited = effort == Effort::Limited && guessed.is_some();
    model.0.allow_work(if is_limited { LAST_WORK.of(spans.len()) } else { u64::MAX });
    match solve_exactly(model, spans, solver) {
        Outcome::Unknown(reason, _) => Outcome::Unknown(reason, suspicion),
        outcome => outcome,
    }
}

/// Finding no order that fits the guess refutes nothing, but it tells where to look for a violation.
fn solve_as_guessed(
    model: &mut Numbered<'_>,
    spans: &[Span<u32>],
    guess: &Guess,
    budget: &Budget<'_>,
) -> Outcome {
    let narrowed = &guess.spans;
    let as_guessed = &Budget { guessed: &guess.precedences, ..*budget };
    let unknown = Outcome::Unknown(GaveUp::Steps, None);
    let stuck = match search(model, narrowed, &[model.init()], as_guessed) {
        Found::Order(order) => return Outcome::Order(order.into_iter().map(|at| narrowed[at].id).collect()),
        Found::Refuted(furthest) | Found::GaveUp(_, Some(furthest)) => narrowed[furthest.span].id,
        Found::GaveUp(_, None) => return unknown,
    };
    model.0.note_verdict();
    let Some(prefix) = Prefix::before(model, stuck, spans, narrowed, as_guessed) else { return unknown };
    let Some(example) = prefix.example(model, budget) else { return unknown };
    if prefix.is_confirmed(model, &example, spans, budget) {
        Outcome::Violation(Finding::of_example(stuck, example))
    } else {
        Outcome::Unknown(GaveUp::Steps, Some(Finding::of_example(stuck, example)))
    }
}

fn solve_exactly(model: &mut Numbered<'_>, spans: &[Span<u32>], solver: Solver<'_>) -> Outcome {
    match solver.solve(model, spans, |_| None::<()>) {
        Ok(order) => Outcome::Order(order.into_iter().map(|at| spans[at].id).collect()),
        Err(Failure::Refuted(proof)) => {
            Outcome::Violation(small_finding(model, spans, &proof, &solver.budget()))
        }
        Err(Failure::GaveUp(reason, _)) => Outcome::Unknown(reason, None),
        Err(Failure::Explained(())) => unreachable!("nothing is explained here"),
    }
}

/// The calls of a partition in the form of the search, in the order of their starts. Their ids are their indexes in the partition.
fn spans<'a, M: Model>(
    model: &M,
    searched: &mut Interned<'a, M>,
    calls: &'a [Call<M::Input, M::Output>],
    partition: &Partition,
) -> Vec<Span<u32>> {
    let calls: Vec<_> = partition.calls.iter().map(|&index| &calls[index]).collect();
    let starts = calls.iter().enumerate().map(|(position, call)| (call.start, false, position));
    let ends = calls.iter().enumerate().map(|(position, call)| (call.end.max(call.start), true, position));
    let mut edges: Vec<(u64, bool, usize)> = starts.chain(ends).collect();
    // At equal times, starts come first, so that calls that touch are concurrent.
    edges.sort_unstable();
    let mut orders = vec![Order { call: 0, ret: FOREVER }; calls.len()];
    for (rank, (_, is_end, position)) in (0..).zip(edges) {
        let order = &mut orders[position];
        *(if is_end { &mut order.ret } else { &mut order.call }) = rank;
    }
    let mut spans = Vec::with_capacity(calls.len());
    for ((position, call), order) in (0..).zip(calls).zip(orders) {
        let reading = match (&call.output, model.effect(&call.input)) {
            (None, Effect::ReadOnly) => Reading::Nothing,
            (None, _) => Reading::May(searched.call(&call.input, None)),
            (Some(output), _) => Reading::Must(searched.call(&call.input, Some(output))),
        };
        spans.extend(Span::of(reading, OperationId(position), order));
    }
    spans.sort_unstable_by_key(|span| span.call);
    spans
}
