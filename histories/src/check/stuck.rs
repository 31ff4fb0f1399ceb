//! Reduces a violation to a few calls when its proof is long.
//!
//! A proof holds whatever the other calls did. With an unbounded state, showing that takes a search through all their subsets and orders,
//! and a short proof may not exist: a counter that reads one too few contradicts all earlier increments together. So this module finds the
//! call at which every order gets stuck, and an [`example`](super::example) of why. Without an example, it names the calls that *conflict*
//! with the stuck one: those for which relaxing that one call gives an order up to there.

use std::cmp::Reverse;

use super::Evidence;
use super::example::{Example, Prefix};
use super::interned::Numbered;
use crate::checker::proof::{Shrunk, beginning, relaxed};
use crate::checker::search::{Budget, Found, Lookahead, search};
use crate::checker::span::Span;
use crate::history::OperationId;
use crate::model::searchable::Searchable;
use crate::shared_sort::SharedSort;

/// The work of the attempt to prove a violation with the named calls.
const PROOF_WORK: u64 = 200_000;

/// A longer proof is replaced.
const PROOF_CALLS_MAX: usize = 12;

/// Maximum number of conflicting calls that are named.
const CONFLICTS_MAX: usize = 5;

/// The number of latest calls that are tested for a conflict with a search of their own.
const CALLS_SEARCHED_MAX: usize = 24;

/// The steps of each such search, in addition to four for each call.
const CONFLICT_STEPS_MAX: u64 = 20_000;

/// A violation in the numbers of the search.
pub(super) struct Finding {
    pub(super) call: OperationId,
    /// In the order of their starts; includes `call`.
    pub(super) calls: Vec<OperationId>,
    pub(super) states: Vec<u32>,
    pub(super) evidence: Evidence,
    /// The state in which an example starts, unless it is that of a new object.
    pub(super) start: Option<u32>,
}

/// `proof` if it is short, and otherwise a few calls that show where every order of `spans` gets stuck.
pub(super) fn small_finding(
    model: &mut Numbered<'_>,
    spans: &[Span<u32>],
    proof: &Shrunk<Numbered<'_>>,
    budget: &Budget<'_>,
) -> Finding {
    if proof.core.len() <= PROOF_CALLS_MAX {
        let calls = proof.core.iter().map(|span| span.id).collect();
        let states = proof.states.clone();
        return Finding { call: proof.stuck, calls, states, evidence: Evidence::Proof, start: None };
    }
    let mut stuck = *spans.iter().find(|span| span.id == proof.stuck).expect("a proof consists of calls");
    let mut prefix = beginning(model, spans, stuck.ret);
    let mut states = Vec::new();
    model.0.allow_evidence_work();
    let exact = Budget { lookahead: Lookahead::Off, ..*budget };
    if let Found::Refuted(furthest) = search(model, &prefix, &[model.init()], &exact) {
        stuck = prefix[furthest.span];
        prefix = beginning(model, spans, stuck.ret);
        states = furthest.states;
    }

    let ordered = Prefix::before(model, stuck.id, spans, spans, budget);
    let example = ordered.as_ref().and_then(|ordered| ordered.example(model, budget));
    let finding = match example {
        Some(example) => Finding { states, ..Finding::of_example(stuck.id, example) },
        None => {
            let known = ordered.map(|ordered| ordered.conflicts(model)).unwrap_or_default();
            let mut named = conflicts(model, &prefix, stuck, known, budget);
            named.push(stuck.id);
            let calls = prefix.iter().map(|span| span.id).filter(|id| named.contains(id)).collect();
            Finding { call: stuck.id, calls, states, evidence: Evidence::Stuck, start: None }
        }
    };

    model.0.allow_work(PROOF_WORK);
    let others_relaxed = relax_where(model, &prefix, |span| !finding.calls.contains(&span.id));
    match search(model, &others_relaxed, &[model.init()], budget) {
        Found::Refuted(_) => Finding { evidence: Evidence::Proof, start: None, ..finding },
        Found::Order(_) | Found::GaveUp(..) => finding,
    }
}

impl Finding {
    pub(super) fn of_example(call: OperationId, Example { start, calls }: Example) -> Self {
        Self { call, calls, states: Vec::new(), evidence: Evidence::Example, start }
    }
}

/// Some of the calls that conflict with `stuck`, the last call of `prefix` to end. Those in `found` are known to.
fn conflicts(
    model: &mut Numbered<'_>,
    prefix: &[Span<u32>],
    stuck: Span<u32>,
    mut found: Vec<OperationId>,
    budget: &Budget<'_>,
) -> Vec<OperationId> {
    found.truncate(CONFLICTS_MAX);
    model.0.allow_evidence_work();
    let budget = &Budget { steps_max: CONFLICT_STEPS_MAX + 4 * prefix.len() as u64, ..*budget };
    let mut latest: Vec<&Span<u32>> =
        prefix.iter().filter(|span| !span.is_optional() && span.id != stuck.id).collect();
    latest.shared_sort_by_key(|span| Reverse(span.ret));
    for candidate in latest.into_iter().take(CALLS_SEARCHED_MAX) {
        if found.len() == CONFLICTS_MAX || model.is_exhausted() || !(budget.should_continue)() {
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
