//! Reduces a violation to a few calls when its proof is long.
//!
//! A proof holds whatever the other calls did. With an unbounded state, showing that takes a search through all their subsets and orders,
//! and a short proof may not exist: a counter that reads one too few contradicts all earlier increments together. So this module finds the
//! call at which every order gets stuck, and the calls that *conflict* with it: those for which relaxing that one call gives an order up
//! to there. Every proof about this part of the history must contain them.

use std::cmp::Reverse;

use super::Evidence;
use super::interned::Numbered;
use crate::checker::proof::{Shrunk, beginning, relaxed};
use crate::checker::search::{Budget, Found, Lookahead, search};
use crate::checker::span::Span;
use crate::history::OperationId;
use crate::model::searchable::Searchable;

/// With an unbounded state, relaxing more calls than this is slow and rarely gives a short proof.
pub(super) const RELAXED_CALLS_MAX: usize = 48;

/// The steps of the model in the attempt to prove a violation with the named calls. Each step of that search may try every call.
const PROOF_MODEL_STEPS_MAX: u64 = 200_000;

/// A longer proof is replaced.
const PROOF_CALLS_MAX: usize = 12;

/// Maximum number of conflicting calls that are named.
const CONFLICTS_MAX: usize = 5;

/// The number of latest calls that are tested for a conflict with a search of their own.
const CALLS_SEARCHED_MAX: usize = 24;

/// The steps of each such search, in addition to four for each call.
const CONFLICT_STEPS_MAX: u64 = 20_000;

/// The steps of the search for the possible states.
const STATES_STEPS_MAX: u64 = 2_000_000;

/// The steps of all replays of an order.
const REPLAY_STEPS_MAX: usize = 100_000;

/// A violation in the numbers of the search.
pub(super) struct Finding {
    pub(super) call: OperationId,
    /// In the order of their starts; includes `call`.
    pub(super) calls: Vec<OperationId>,
    pub(super) states: Vec<u32>,
    pub(super) evidence: Evidence,
}

/// `proof` if it is short, and otherwise the calls at which every order of `spans` gets stuck.
pub(super) fn small_finding(
    model: &mut Numbered<'_>,
    spans: &[Span<u32>],
    proof: &Shrunk<Numbered<'_>>,
    budget: &Budget<'_>,
) -> Finding {
    if proof.core.len() <= PROOF_CALLS_MAX {
        let calls = proof.core.iter().map(|span| span.id).collect();
        return Finding { call: proof.stuck, calls, states: proof.states.clone(), evidence: Evidence::Proof };
    }
    let mut stuck = *spans.iter().find(|span| span.id == proof.stuck).expect("a proof consists of calls");
    let mut prefix = beginning(model, spans, stuck.ret);
    let mut states = Vec::new();
    let exact = Budget { lookahead: Lookahead::Off, steps_max: STATES_STEPS_MAX, ..*budget };
    if let Found::Refuted(furthest) = search(model, &prefix, &[model.init()], &exact) {
        stuck = prefix[furthest.span];
        prefix = beginning(model, spans, stuck.ret);
        states = furthest.states;
    }

    let budget = Budget { steps_max: CONFLICT_STEPS_MAX + 4 * prefix.len() as u64, ..*budget };
    let mut named = conflicts(model, &prefix, stuck, &budget);
    named.push(stuck.id);
    let is_named = |span: &Span<u32>| named.contains(&span.id);
    let others_relaxed = relax_where(model, &prefix, |span| !is_named(span));
    let budget = Budget { steps_max: PROOF_MODEL_STEPS_MAX / prefix.len() as u64, ..budget };
    let evidence = match search(model, &others_relaxed, &[model.init()], &budget) {
        Found::Refuted(_) => Evidence::Proof,
        Found::Order(_) | Found::GaveUp(..) => Evidence::Stuck,
    };
    let calls = prefix.iter().filter(|span| is_named(span)).map(|span| span.id).collect();
    Finding { call: stuck.id, calls, states, evidence }
}

/// Some of the calls that conflict with `stuck`, the last call of `prefix` to end.
fn conflicts(
    model: &mut Numbered<'_>,
    prefix: &[Span<u32>],
    stuck: Span<u32>,
    budget: &Budget<'_>,
) -> Vec<OperationId> {
    let mut found = conflicts_by_replay(model, prefix, stuck, budget);
    let mut latest: Vec<&Span<u32>> =
        prefix.iter().filter(|span| !span.is_optional() && span.id != stuck.id).collect();
    latest.sort_unstable_by_key(|span| Reverse(span.ret));
    for candidate in latest.into_iter().take(CALLS_SEARCHED_MAX) {
        if found.len() == CONFLICTS_MAX || !(budget.may_go_on)() {
            break;
        }
        if found.contains(&candidate.id) {
            continue;
        }
        let spans = relax_where(model, prefix, |span| span.id == candidate.id);
        if let Found::Order(_) = search(model, &spans, &[model.init()], budget) {
            found.push(candidate.id);
        }
    }
    found
}

/// Takes one order of the other calls, and finds the calls without which `stuck` can follow it. This is cheap enough to reach calls that
/// ended long before.
fn conflicts_by_replay(
    model: &mut Numbered<'_>,
    prefix: &[Span<u32>],
    stuck: Span<u32>,
    budget: &Budget<'_>,
) -> Vec<OperationId> {
    let others: Vec<Span<u32>> = prefix.iter().filter(|span| span.id != stuck.id).copied().collect();
    let budget = Budget { steps_max: budget.steps_max.max(STATES_STEPS_MAX), ..*budget };
    let Found::Order(order) = search(model, &others, &[model.init()], &budget) else {
        return Vec::new();
    };
    let order: Vec<Span<u32>> = order.into_iter().map(|place| others[place]).collect();
    let mut states_before = vec![model.init()];
    for (place, span) in order.iter().enumerate() {
        let Some(next) = model.step(states_before[place], span.op) else { return Vec::new() };
        states_before.push(next);
    }

    let mut found = Vec::new();
    let mut steps = 0;
    for (place, omitted) in order.iter().enumerate().rev().filter(|(_, span)| !span.is_optional()) {
        let is_over_budget = steps > REPLAY_STEPS_MAX || model.memory_bytes() > budget.memory_bytes_max;
        if found.len() == CONFLICTS_MAX || is_over_budget || !(budget.may_go_on)() {
            break;
        }
        let mut rest = order[place + 1..].iter().chain([&stuck]);
        let last_state = rest.try_fold(states_before[place], |state, span| {
            steps += 1;
            model.step(state, span.op)
        });
        if last_state.is_some() {
            found.push(omitted.id);
        }
    }
    found
}

/// Lets the chosen calls take effect at any time after their start, or never.
fn relax_where(
    model: &Numbered<'_>,
    spans: &[Span<u32>],
    is_chosen: impl Fn(&Span<u32>) -> bool,
) -> Vec<Span<u32>> {
    spans
        .iter()
        .filter_map(|span| if is_chosen(span) { relaxed(model, *span) } else { Some(*span) })
        .collect()
}
