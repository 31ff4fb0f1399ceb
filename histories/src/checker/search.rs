//! The general search: is there an order of the operations of one object that explains all answers?
//!
//! It walks the events in time order, and lets an operation take effect only when a return forces it (just-in-time
//! linearization, Lowe 2017, after Wing and Gong 1993). It identifies a configuration by the event, the state, and two bits for each operation that
//! is *open there*; earlier operations no longer matter.
//!
//! * **May be skipped, may be used.** A mandatory operation is (no, yes), one that took effect (yes, no), an optional one (yes, yes).
//! * **Reads at once.** A read-only operation takes effect as soon as its answer is correct: that restricts no other operation.
//! * **Hiding behind overwrites.** When an overwrite takes effect, every open operation that is always possible becomes (yes, yes): it may
//!   have taken effect just before, where no other operation could see it. This turns the k! orders of k concurrent writes into one configuration.
//!   When such an operation returns, both ways are tried: it was hidden, or it takes effect now.
//! * **Dominance.** A configuration is skipped if the search has visited one that allows at least as much ([`memo`]).
//! * **Looking ahead.** If states only grow until the next overwrite, a state that is not a prefix of what the next read returns leads
//!   nowhere. And if no operation can see the state before it is overwritten, the order of the operations before that does not matter.
//! * **Guides.** A state is pruned if the model says that it rules out an operation that has yet to take effect ([`guides`]).
//! * **No wasted operations.** After an optional operation that no read has seen, another one is not tried if it would have the same result
//!   without the first. So k unanswered operations that overwrite each other give k branches, although the model has not declared that.
//! * **Order.** The operation that returns now is tried first, then by the next return. Of equal operations
//!   with the same status only the one that returns first is tried.
//!
//! The search never guesses: when time or memory run out, it reports that, and how far it got.

mod budget;
mod choice;
mod events;
mod found;
mod guides;
mod lookahead;
mod mask;
mod memo;
mod plan;
mod supply;
mod walk;
mod witness;

use std::collections::BTreeSet;
use std::hash::Hash;

use crate::model::searchable::{Effect, Searchable};

use super::span::Span;
use choice::{Choice, Taken};
use mask::Mask;
use memo::{Memo, Visit};
use plan::{Plan, plan};

pub(crate) use budget::{Budget, Eviction, Lookahead, Precedence, Stalled};
pub(crate) use found::{Found, GaveUp, Stuck};

/// How often the memo was evicted while the search was stuck at the event `at`.
#[derive(Debug, Clone, Copy)]
struct Evictions {
    at: usize,
    count: u32,
}

/// Looks for an order of `spans` that explains them from one of the states `starts`.
pub(crate) fn search<M: Searchable>(
    model: &mut M,
    spans: &[Span<M::Op>],
    starts: &[M::State],
    budget: &Budget<'_>,
) -> Found<M::State> {
    search_on(model, spans, starts, budget, &mut |_, _| false)
}

/// Like [`search`], but calls `stalled` whenever it has made no progress for long.
pub(crate) fn search_on<M: Searchable>(
    model: &mut M,
    spans: &[Span<M::Op>],
    starts: &[M::State],
    budget: &Budget<'_>,
    stalled: &mut Stalled<'_, M>,
) -> Found<M::State> {
    let plan = match plan(model, spans) {
        Ok(plan) => plan,
        Err(open) => return Found::GaveUp(GaveUp::Open(open), None),
    };
    match plan.slots {
        0..=64 => Search::<M, 1>::new(model, spans, &plan, *budget).run(starts, stalled),
        65..=256 => Search::<M, 4>::new(model, spans, &plan, *budget).run(starts, stalled),
        _ => Search::<M, 16>::new(model, spans, &plan, *budget).run(starts, stalled),
    }
}

/// Maximum number of states that are kept for the furthest event.
const STATES_NOTED_MAX: usize = 16;

/// A state, and which open operations may be skipped and used.
#[derive(Debug, Clone, Copy)]
struct Config<S, const W: usize> {
    state: S,
    skip: Mask<W>,
    usable: Mask<W>,
}

/// A configuration with several branches. Its choices are on the common stack from `choices` on.
#[derive(Debug)]
struct Frame<S, const W: usize> {
    position: usize,
    choices: usize,
    /// The number of choices that led here.
    taken: usize,
    config: Config<S, W>,
    /// [`Search::before_optional`] when it was reached.
    before_optional: Option<S>,
}

struct Search<'a, M: Searchable, const W: usize> {
    model: &'a mut M,
    spans: &'a [Span<M::Op>],
    plan: &'a Plan<M::State>,
    budget: Budget<'a>,
    steps: u64,
    /// The value of `steps` at which time and memory are checked next.
    next_look: u64,
    /// The value of `steps` when the search last made progress.
    steps_to_furthest: u64,
    stall_max: u64,
    memo: Memo<M::State, W>,
    frames: Vec<Frame<M::State, W>>,
    choices: Vec<Choice>,
    /// Reused by [`Self::offer`].
    candidates: Vec<u16>,
    /// The choices that led to the current configuration.
    taken: Vec<Taken>,
    /// The state before the last choice, if that used an optional operation and changed nothing else.
    before_optional: Option<M::State>,
    /// How many times the choices use each operation, if uses are counted.
    uses: Vec<u32>,
    /// Whether a branch was rejected only because an operation had no uses left.
    used_up: bool,
    /// The next event.
    position: usize,
    /// The operation in each slot at `position`.
    occupants: Vec<u32>,
    pure: Mask<W>,
    total: Mask<W>,
    blind: Mask<W>,
    needing: Mask<W>,
    /// For each state the slots whose operation leads to it.
    givers: Vec<Mask<W>>,
    /// For each class and status the number of the offer that last contained it.
    offered: Vec<u64>,
    offers: u64,
    furthest: Option<(usize, Stuck<M::State>)>,
    evictions: Option<Evictions>,
    /// The returns of the operations that some state has ruled out.
    guides: BTreeSet<usize>,
}

impl<'a, M: Searchable, const W: usize> Search<'a, M, W>
where
    M::State: Hash,
{
    fn new(model: &'a mut M, spans: &'a [Span<M::Op>], plan: &'a Plan<M::State>, budget: Budget<'a>) -> Self {
        Self {
            model,
            spans,
            plan,
            budget,
            steps: 0,
            next_look: 0,
            steps_to_furthest: 0,
            stall_max: budget.stall_max.saturating_mul(plan.slots as u64),
            memo: Memo::new(),
            frames: Vec::new(),
            choices: Vec::new(),
            candidates: Vec::new(),
            taken: Vec::new(),
            before_optional: None,
            uses: vec![0; budget.counted.map_or(0, <[Vec<u32>]>::len)],
            used_up: false,
            position: 0,
            occupants: vec![0; plan.slots],
            pure: Mask::EMPTY,
            total: Mask::EMPTY,
            blind: Mask::EMPTY,
            needing: Mask::EMPTY,
            givers: vec![Mask::EMPTY; plan.supply.states.len()],
            offered: vec![0; plan.kinds.len() * 2],
            offers: 0,
            furthest: None,
            evictions: None,
            guides: BTreeSet::new(),
        }
    }

    fn run(mut self, starts: &[M::State], stalled: &mut Stalled<'_, M>) -> Found<M::State> {
        for &state in starts {
            self.position = 0;
            self.take_back(0);
            self.before_optional = None;
            let config = Config { state, skip: Mask::EMPTY, usable: Mask::EMPTY };
            match self.run_from(config, stalled) {
                Ok(Some(())) => {
                    return Found::Order(witness::order(
                        self.model,
                        self.spans,
                        self.plan,
                        state,
                        &self.taken,
                    ));
                }
                Ok(None) => {}
                Err(reason) => return Found::GaveUp(reason, self.furthest.map(|(_, stuck)| stuck)),
            }
        }
        let (_, stuck) = self.furthest.expect("a search that finds no order has a furthest event");
        if self.used_up { Found::GaveUp(GaveUp::Steps, Some(stuck)) } else { Found::Refuted(stuck) }
    }

    fn run_from(
        &mut self,
        mut config: Config<M::State, W>,
        stalled: &mut Stalled<'_, M>,
    ) -> Result<Option<()>, GaveUp> {
        loop {
            if !self.advance(&mut config) {
                return Ok(Some(()));
            }
            self.check_budget(stalled)?;
            let nowhere = self.unreachable_read(&config).or_else(|| self.lacks_supply(&config));
            let nowhere = nowhere.or_else(|| self.is_ruled_out(&config).then_some(self.position));
            self.note(nowhere.unwrap_or(self.position), config.state);
            if nowhere.is_none() && self.is_forced(&config) {
                if let Some(next) = self.follow(config, Choice::Use(self.returning())) {
                    config = next;
                    continue;
                }
                match self.next_choice() {
                    Some(next) => config = next,
                    None => return Ok(None),
                }
                continue;
            }
            let position = u32::try_from(self.position).expect("events are limited to EVENTS_MAX");
            if nowhere.is_none()
                && self.memo.visit(position, config.state, config.skip, config.usable) == Visit::New
            {
                let choices = self.choices.len();
                self.offer(&config);
                self.frames.push(Frame {
                    position: self.position,
                    choices,
                    taken: self.taken.len(),
                    config,
                    before_optional: self.before_optional,
                });
            }
            match self.next_choice() {
                Some(next) => config = next,
                None => return Ok(None),
            }
        }
    }

    fn op(&self, slot: u16) -> M::Op {
        self.spans[self.occupants[slot as usize] as usize].op
    }

    fn effect(&self, slot: u16) -> Effect {
        self.plan.kind(self.occupants[slot as usize]).effect
    }

    /// Lets a read-only operation take effect if its answer is correct now.
    fn settle(&mut self, config: &mut Config<M::State, W>, slot: u16) {
        if self.model.step(config.state, self.op(slot)).is_some() {
            config.skip.add(slot);
            config.usable.remove(slot);
        }
    }

    fn note(&mut self, at: usize, state: M::State) {
        match &mut self.furthest {
            Some((position, _)) if *position > at => {}
            Some((position, stuck)) if *position == at => {
                if stuck.states.len() < STATES_NOTED_MAX && !stuck.states.contains(&state) {
                    stuck.states.push(state);
                }
            }
            _ => {
                let span = self.plan.events[at].span as usize;
                self.steps_to_furthest = self.steps;
                self.furthest = Some((at, Stuck { span, states: vec![state] }));
            }
        }
    }
}
