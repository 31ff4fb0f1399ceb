//! Guesses the order of concurrent calls that add items to a collection.
//!
//! The order of two concurrent pushes shows only when their items are popped, and by then the search has made many other choices. So each
//! call that a new object rejects is paired with a *producer*, after which a new object accepts it. Two concurrent producers and their
//! consumers are then tried by themselves. If only one order of the producers works, the search tries only that one.
//!
//! A wrong guess only costs time: an order that fits the guess is an order of the recorded calls, and finding none refutes nothing.

use super::interned::Numbered;
use crate::checker::search::{Budget, Precedence};
use crate::checker::span::Span;
use crate::history::FOREVER;
use crate::model::searchable::Searchable;

/// The number of moved events that fit between two recorded ones.
const CHAIN_MAX: u64 = 256;

/// With more pairs of concurrent producers, nothing is guessed.
const PAIRS_PER_CALL_MAX: usize = 64;

/// How often the undecided pairs are tried.
const ROUNDS_MAX: usize = 8;

/// A producer and its consumer, by their indexes.
#[derive(Clone, Copy)]
struct Item {
    producer: usize,
    consumer: Option<usize>,
}

/// Two calls in the guessed order, by their indexes.
#[derive(Clone, Copy)]
struct Pair {
    first: usize,
    second: usize,
}

/// The guessed order of some calls.
pub(super) struct Guess {
    /// All calls, with intervals that are narrowed to fit it.
    pub(super) spans: Vec<Span<u32>>,
    /// For [`Budget::guessed`].
    pub(super) precedences: Vec<Precedence>,
}

/// `None` if there is nothing to guess.
pub(super) fn guess(model: &mut Numbered<'_>, spans: &[Span<u32>], budget: &Budget<'_>) -> Option<Guess> {
    let items = items(model, spans)?;
    let mut undecided = Vec::new();
    for (number, &one) in items.iter().enumerate() {
        let end = spans[one.producer].ret;
        let concurrent = items[number + 1..].iter().take_while(|other| spans[other.producer].call < end);
        undecided.extend(concurrent.map(|&other| [one, other]));
        if undecided.len() > PAIRS_PER_CALL_MAX * spans.len() {
            return None;
        }
    }

    let mut guesses = Vec::new();
    let mut fitted = spans.to_vec();
    // Narrower intervals decide further pairs.
    for _ in 0..ROUNDS_MAX {
        let known = guesses.len();
        for [one, other] in std::mem::take(&mut undecided) {
            if model.is_exhausted() {
                return None;
            }
            match (can_precede(model, &fitted, one, other), can_precede(model, &fitted, other, one)) {
                (true, false) => guesses.push(Pair { first: one.producer, second: other.producer }),
                (false, true) => guesses.push(Pair { first: other.producer, second: one.producer }),
                (true, true) => undecided.push([one, other]),
                (false, false) => {}
            }
        }
        if guesses.len() == known {
            break;
        }
        fitted = narrowed(spans, &guesses);
    }
    if guesses.is_empty() || !(budget.should_continue)() {
        return None;
    }
    let precedence = |pair: &Pair| Precedence { first: spans[pair.first].id, second: spans[pair.second].id };
    let mut precedences: Vec<Precedence> = guesses.iter().map(precedence).collect();
    precedences.sort_unstable();
    fitted.sort_unstable_by_key(|span| span.call);
    Some(Guess { spans: fitted, precedences })
}

/// Whether a new object accepts `consumer` after `producer`.
pub(super) fn produces(model: &mut Numbered<'_>, producer: u32, consumer: u32) -> bool {
    model.step(model.init(), producer).and_then(|state| model.step(state, consumer)).is_some()
}

/// The answered calls that change a new object, in the order of their starts. `None` if that is too much work.
fn items(model: &mut Numbered<'_>, spans: &[Span<u32>]) -> Option<Vec<Item>> {
    let mut items = Vec::new();
    let mut consumers = Vec::new();
    for (index, span) in spans.iter().enumerate().filter(|(_, span)| !span.is_optional()) {
        match model.step(model.init(), span.op) {
            Some(state) if state == model.init() => {}
            Some(_) => items.push(Item { producer: index, consumer: None }),
            None => consumers.push(index),
        }
    }
    consumers.sort_unstable_by_key(|&index| spans[index].ret);
    let mut started = 0;
    let mut unconsumed: Vec<usize> = Vec::new();
    for index in consumers {
        if model.is_exhausted() {
            return None;
        }
        let consumer = spans[index];
        while started < items.len() && spans[items[started].producer].call < consumer.ret {
            unconsumed.push(started);
            started += 1;
        }
        // From both ends, because a stack returns a late item and a queue an early one.
        let count = unconsumed.len();
        let mut positions =
            (0..count).map(|turn| if turn % 2 == 0 { turn / 2 } else { count - 1 - turn / 2 });
        let found =
            positions.find(|&at| produces(model, spans[items[unconsumed[at]].producer].op, consumer.op));
        if let Some(at) = found {
            items[unconsumed.remove(at)].consumer = Some(index);
        }
    }
    Some(items)
}

/// Whether the calls of two items have an order on a new object in which `first` is produced first.
fn can_precede(model: &mut Numbered<'_>, spans: &[Span<u32>], first: Item, second: Item) -> bool {
    let rest = [first.consumer, Some(second.producer), second.consumer];
    let rest: Vec<Span<u32>> = rest.into_iter().flatten().map(|index| spans[index]).collect();
    let state = model.step(model.init(), spans[first.producer].op);
    let is_in_time = spans[first.producer].call < spans[second.producer].ret;
    is_in_time && state.is_some_and(|state| has_order(model, state, &rest))
}

/// Tries every order of at most three calls, which is much quicker than setting up a search.
fn has_order(model: &mut Numbered<'_>, state: u32, spans: &[Span<u32>]) -> bool {
    let Some(deadline) = spans.iter().map(|span| span.ret).min() else { return true };
    spans.iter().filter(|next| next.call < deadline).any(|next| {
        let rest: Vec<Span<u32>> = spans.iter().filter(|span| span.id != next.id).copied().collect();
        model.step(state, next.op).is_some_and(|state| has_order(model, state, &rest))
    })
}

/// Makes each first call start and return before its second one does, and numbers the events again.
fn narrowed(spans: &[Span<u32>], guesses: &[Pair]) -> Vec<Span<u32>> {
    let time = |event: u32| u64::from(event) * CHAIN_MAX;
    let mut calls: Vec<u64> = spans.iter().map(|span| time(span.call)).collect();
    let mut returns: Vec<u64> = spans.iter().map(|span| time(span.ret)).collect();
    for _ in 1..CHAIN_MAX / 2 {
        let mut has_changed = false;
        for &Pair { first, second } in guesses {
            let earlier = returns[second] - 1;
            if calls[first] < earlier && earlier < returns[first] {
                returns[first] = earlier;
                has_changed = true;
            }
            let later = calls[first] + 1;
            if calls[second] < later && later < returns[second] {
                calls[second] = later;
                has_changed = true;
            }
        }
        if !has_changed {
            break;
        }
    }

    let calls = calls.into_iter().enumerate().map(|(index, time)| (time, true, index));
    let returns = returns.into_iter().enumerate().map(|(index, time)| (time, false, index));
    let mut events: Vec<(u64, bool, usize)> = calls.chain(returns).collect();
    events.sort_unstable();
    let mut narrowed = spans.to_vec();
    for (number, (_, is_call, index)) in (0..).zip(events) {
        let span = &mut narrowed[index];
        if is_call {
            span.call = number;
        } else if span.ret != FOREVER {
            span.ret = number;
        }
    }
    narrowed
}
