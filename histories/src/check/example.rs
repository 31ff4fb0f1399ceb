//! Finds a few calls that have no order by themselves, and that show why the whole history has none.
//!
//! Deleting calls until the rest has no order would be misleading: a pop without its push has none either. So an example is built from one
//! order of the calls before the stuck one. It has a *culprit*, which keeps the stuck call from following that order, and the calls or the
//! state that the two need. It must have an order without the stuck call, and none with it, even with the help of concurrent calls
//! and of those that undid its calls.

use std::collections::BTreeMap;

use super::guess::produces;
use super::interned::Numbered;
use crate::checker::proof::{beginning, relaxed};
use crate::checker::search::{Budget, Found, search};
use crate::checker::span::Span;
use crate::history::OperationId;
use crate::model::searchable::Searchable;
use crate::shared_sort::SharedSort;

/// Maximum number of culprits of each kind that are tried.
const CULPRITS_MAX: usize = 8;

/// Maximum number of calls that are tried as the one that forces a culprit to come before the stuck call.
const WITNESSES_MAX: usize = 32;

/// Maximum number of other calls that may help to explain the stuck one.
const HELPERS_MAX: usize = 16;

/// Maximum number of calls in an example, without the stuck one.
const CALLS_MAX: usize = 5;

/// Calls that have no order by themselves.
pub(super) struct Example {
    /// The state before them, unless it is that of a new object.
    pub(super) start: Option<u32>,
    /// In the order of their starts.
    pub(super) calls: Vec<OperationId>,
}

/// One order of the calls before a stuck one.
pub(super) struct Prefix {
    stuck: Span<u32>,
    order: Vec<Span<u32>>,
    /// The state before each call of `order`, and after the last.
    states: Vec<u32>,
    /// The calls that were open when `stuck` ended and are not in `order`.
    open: Vec<Span<u32>>,
    /// The calls of `order` that it can do without, latest first.
    omissions: Vec<Omission>,
}

/// A call whose effect lasts to the end of an order, and that no later change depends on.
#[derive(Clone, Copy)]
struct Omission {
    position: usize,
    /// Whether the stuck call can follow the order without it.
    is_conflict: bool,
}

/// An example without the stuck call, before it is tested.
#[derive(Clone)]
struct Draft {
    start: u32,
    calls: Vec<Span<u32>>,
    /// The position of the culprit in the order.
    culprit: usize,
}

impl Prefix {
    /// Searches for the order in `narrowed`, which has the calls of `spans` with the same or narrower intervals.
    pub(super) fn before(
        model: &mut Numbered<'_>,
        stuck: OperationId,
        spans: &[Span<u32>],
        narrowed: &[Span<u32>],
        budget: &Budget<'_>,
    ) -> Option<Self> {
        let recorded: BTreeMap<OperationId, Span<u32>> = spans.iter().map(|span| (span.id, *span)).collect();
        let mut others = beginning(model, narrowed, narrowed.iter().find(|span| span.id == stuck)?.ret);
        others.retain(|span| span.id != stuck);
        model.0.allow_evidence_work();
        let Found::Order(order) = search(model, &others, &[model.init()], budget) else { return None };
        let order: Vec<Span<u32>> = order.into_iter().map(|at| recorded[&others[at].id]).collect();

        let mut states = vec![model.init()];
        for (position, span) in order.iter().enumerate() {
            states.push(model.step(states[position], span.op)?);
        }
        let stuck = recorded[&stuck];
        let mut ordered: Vec<OperationId> = order.iter().map(|span| span.id).collect();
        ordered.sort_unstable();
        let is_open = |span: &&Span<u32>| {
            span.call < stuck.ret && span.id != stuck.id && ordered.binary_search(&span.id).is_err()
        };
        let open = spans.iter().filter(is_open).copied().collect();
        let mut prefix = Self { stuck, order, states, open, omissions: Vec::new() };
        prefix.omissions = prefix.find_omissions(model, budget);
        Some(prefix)
    }

    /// The answered calls without any one of which the stuck call can follow the order, latest first.
    pub(super) fn conflicts(&self, model: &mut Numbered<'_>) -> Vec<OperationId> {
        let candidates = self.omissions.iter().filter(|omission| omission.is_conflict).take(CULPRITS_MAX);
        let is_conflict = |omission: &&Omission| {
            let mut rest = self.order[omission.position + 1..].iter();
            let state =
                rest.try_fold(self.states[omission.position], |state, span| model.step(state, span.op));
            state.is_some() && !self.order[omission.position].is_optional()
        };
        candidates.filter(is_conflict).map(|omission| self.order[omission.position].id).collect()
    }

    /// The smallest example that is found, on a new object if possible.
    pub(super) fn example(&self, model: &mut Numbered<'_>, budget: &Budget<'_>) -> Option<Example> {
        model.0.allow_evidence_work();
        let culprits = self.culprits(model);
        let mut drafts: Vec<Draft> =
            culprits.iter().filter_map(|&culprit| self.on_new_object(model, culprit)).collect();
        drafts.extend(culprits.iter().filter_map(|&culprit| self.on_earlier_state(model, culprit)));
        for draft in &drafts {
            if let Some(example) = self.test(model, draft, budget) {
                return Some(example);
            }
        }
        drafts.iter().find_map(|draft| self.test_with_witness(model, draft, budget))
    }

    /// Whether [`Model::item`](super::Model::item) shows that no order of `spans` gets past the stuck call: none of the calls that concern
    /// the items of `example` does.
    pub(super) fn is_confirmed(
        &self,
        model: &mut Numbered<'_>,
        example: &Example,
        spans: &[Span<u32>],
        budget: &Budget<'_>,
    ) -> bool {
        let is_named = |span: &Span<u32>| example.calls.contains(&span.id);
        let items: Vec<u64> =
            spans.iter().filter(|span| is_named(span)).filter_map(|span| model.0.item(span.op)).collect();
        if items.is_empty() {
            return false;
        }
        let concerns_items =
            |span: &Span<u32>| model.0.item(span.op).is_some_and(|item| items.contains(&item));
        let is_kept = |span: &&Span<u32>| match model.0.item(span.op) {
            Some(item) => items.contains(&item),
            None => span.is_optional() || is_named(span),
        };
        let kept: Vec<Span<u32>> = spans.iter().filter(is_kept).copied().collect();
        let kept = beginning(model, &kept, self.stuck.ret);
        let order: Vec<Span<u32>> = self.order.iter().filter(|span| concerns_items(span)).copied().collect();
        debug_assert!(
            self.order.iter().any(Span::is_optional)
                || order.iter().try_fold(model.init(), |state, span| model.step(state, span.op)).is_some(),
            "Model::item claims that items are independent, but the calls of some have no order without the others"
        );
        model.0.allow_evidence_work();
        matches!(search(model, &kept, &[model.init()], budget), Found::Refuted(_))
    }

    /// The positions from `from` on of the calls that change the state.
    fn changes(&self, from: usize) -> impl DoubleEndedIterator<Item = usize> {
        (from..self.order.len()).filter(|&position| self.states[position] != self.states[position + 1])
    }

    fn find_omissions(&self, model: &mut Numbered<'_>, budget: &Budget<'_>) -> Vec<Omission> {
        model.0.allow_evidence_work();
        let mut omissions = Vec::new();
        for position in self.changes(0).rev() {
            if model.is_exhausted() || model.memory_bytes() > budget.memory_bytes_max {
                break;
            }
            let last_state = self.changes(position + 1).try_fold(self.states[position], |state, later| {
                model.step(state, self.order[later].op).filter(|&next| next != self.states[later + 1])
            });
            if let Some(state) = last_state {
                omissions
                    .push(Omission { position, is_conflict: model.step(state, self.stuck.op).is_some() });
            }
        }
        omissions
    }

    /// The positions of the calls that may be what keeps the stuck call from following the order, the most likely first.
    fn culprits(&self, model: &mut Numbered<'_>) -> Vec<usize> {
        let conflicts = self.omissions.iter().filter(|omission| omission.is_conflict);
        let mut culprits: Vec<usize> =
            conflicts.map(|omission| omission.position).take(CULPRITS_MAX).collect();

        // Several items may be in the way of one that is still there, or of an empty object.
        let lasting: Vec<usize> = self.omissions.iter().map(|omission| omission.position).collect();
        let mut producers = lasting.iter().map(|&position| &self.order[position]).chain(&self.open);
        if model.step(model.init(), self.stuck.op).is_some() {
            culprits.extend(lasting.iter().rev().take(CULPRITS_MAX).chain(lasting.iter().take(CULPRITS_MAX)));
        } else if producers.any(|producer| produces(model, producer.op, self.stuck.op)) {
            culprits.extend(lasting.iter().take(CULPRITS_MAX).chain(lasting.iter().rev().take(CULPRITS_MAX)));
        }

        // The call that ended the last state in which the stuck call was possible.
        culprits
            .extend(self.changes(0).rev().find(|&at| model.step(self.states[at], self.stuck.op).is_some()));
        culprits
    }

    /// The culprit, and what it and the stuck call need on a new object.
    fn on_new_object(&self, model: &mut Numbered<'_>, culprit: usize) -> Option<Draft> {
        let mut draft = Draft { start: model.init(), calls: vec![self.order[culprit]], culprit };
        self.add_producer(model, &mut draft, self.order[culprit], culprit)?;
        self.add_producer(model, &mut draft, self.stuck, self.order.len())?;
        Some(draft)
    }

    /// Adds a call after which a new object accepts `consumer`, unless it needs none: the latest before `position`, or else an open one.
    fn add_producer(
        &self,
        model: &mut Numbered<'_>,
        draft: &mut Draft,
        consumer: Span<u32>,
        position: usize,
    ) -> Option<()> {
        if model.step(model.init(), consumer.op).is_some() {
            return Some(());
        }
        let mut candidates = self.order[..position].iter().rev().chain(&self.open);
        let producer = candidates.find(|producer| produces(model, producer.op, consumer.op))?;
        draft.add(*producer);
        Some(())
    }

    /// The culprit in the state before it, with the later changes if the stuck call needs them.
    fn on_earlier_state(&self, model: &mut Numbered<'_>, culprit: usize) -> Option<Draft> {
        let start = self.states[culprit];
        let mut draft = Draft { start, calls: vec![self.order[culprit]], culprit };
        let mut state = start;
        let mut later = self.changes(culprit + 1).take(CALLS_MAX - 1);
        while model.step(state, self.stuck.op).is_none() {
            let next = self.order[later.next()?];
            state = model.step(state, next.op)?;
            draft.add(next);
        }
        Some(draft)
    }

    /// A culprit that is concurrent with the stuck call needs a further call, which shows that it came first.
    fn test_with_witness(
        &self,
        model: &mut Numbered<'_>,
        draft: &Draft,
        budget: &Budget<'_>,
    ) -> Option<Example> {
        let later = (draft.culprit + 1..self.order.len()).take(WITNESSES_MAX);
        later.into_iter().find_map(|position| {
            let witness = self.order[position];
            let is_lasting = self.omissions.iter().any(|omission| omission.position == position);
            let is_producer = model.step(draft.start, witness.op).is_some_and(|state| state != draft.start);
            // A later call may have undone it.
            if is_producer && !is_lasting {
                return None;
            }
            let mut draft = draft.clone();
            draft.add(witness);
            if draft.start == model.init() {
                self.add_producer(model, &mut draft, witness, position)?;
            }
            self.test(model, &draft, budget)
        })
    }

    /// The next call of the order that changes the state, and that a new object accepts only after `producer`.
    fn consumer(&self, model: &mut Numbered<'_>, producer: &Span<u32>) -> Option<Span<u32>> {
        let position = self.order.iter().rposition(|span| span.id == producer.id)?;
        let mut later = self.changes(position + 1).map(|later| self.order[later]);
        later.find(|later| {
            produces(model, producer.op, later.op) && model.step(model.init(), later.op).is_none()
        })
    }

    fn test(&self, model: &mut Numbered<'_>, draft: &Draft, budget: &Budget<'_>) -> Option<Example> {
        let is_new = |span: &Span<u32>| !draft.calls.iter().any(|call| call.id == span.id);
        if draft.calls.len() > CALLS_MAX {
            return None;
        }
        let mut calls = draft.calls.clone();
        calls.shared_sort_by_key(|span| span.call);
        let Found::Order(_) = search(model, &calls, &[draft.start], budget) else { return None };

        calls.push(self.stuck);
        calls.shared_sort_by_key(|span| span.call);
        let consumers: Vec<Span<u32>> =
            draft.calls.iter().filter_map(|call| self.consumer(model, call)).collect();
        let open = self.open.iter().rev().filter(|span| !span.is_optional());
        let helpers = consumers.iter().chain(open).filter(|span| is_new(span));
        let mut helped: Vec<Span<u32>> =
            helpers.filter_map(|&span| relaxed(model, span)).take(HELPERS_MAX).collect();
        helped.extend(&calls);
        helped.shared_sort_by_key(|span| span.call);
        let Found::Refuted(_) = search(model, &helped, &[draft.start], budget) else { return None };
        let start = (draft.start != model.init()).then_some(draft.start);
        Some(Example { start, calls: calls.iter().map(|span| span.id).collect() })
    }
}

impl Draft {
    fn add(&mut self, span: Span<u32>) {
        if self.calls.iter().all(|call| call.id != span.id) {
            self.calls.push(span);
        }
    }
}
