//! Turns the choices of a search into an order of the operations.

use super::choice::{Choice, Taken};
use super::events::Event;
use super::plan::Plan;
use crate::checker::span::{Necessity, Span};
use crate::checker::timeline::Edge;
use crate::model::searchable::{Effect, Searchable};
use crate::shared_sort::SharedSort;

/// Repeats the choices.
struct Witness<'a, M: Searchable> {
    model: &'a mut M,
    spans: &'a [Span<M::Op>],
    state: M::State,
    /// The operation in each slot that is open and has not taken effect.
    open: Vec<Option<usize>>,
    /// For each slot the number of the overwrite behind which its operation can hide.
    hides: Vec<usize>,
    /// The operations so far, with their ranks: 2p + 1 for the one that took effect as number p, 2p for those
    /// hidden behind it.
    ranked: Vec<Ranked>,
    ranks: usize,
}

#[derive(Debug, Clone, Copy)]
struct Ranked {
    rank: usize,
    span: usize,
}

/// The order of `spans` that results from the choices `taken` from the state `start`.
pub(super) fn order<M: Searchable>(
    model: &mut M,
    spans: &[Span<M::Op>],
    plan: &Plan<M::State>,
    start: M::State,
    taken: &[Taken],
) -> Vec<usize> {
    let mut witness = Witness {
        model,
        spans,
        state: start,
        open: vec![None; plan.slots],
        hides: vec![0; plan.slots],
        ranked: Vec::with_capacity(spans.len()),
        ranks: 0,
    };
    let mut taken = taken.iter().peekable();
    for (position, event) in plan.events.iter().enumerate() {
        while let Some(next) = taken.next_if(|next| next.position as usize == position) {
            witness.follow(next.choice, event.slot);
        }
        witness.pass(*event);
    }
    let mut ranked = witness.ranked;
    if !ranked.is_sorted_by_key(|entry| entry.rank) {
        ranked.shared_sort_by_key(|entry| entry.rank);
    }
    ranked.into_iter().map(|entry| entry.span).collect()
}

impl<M: Searchable> Witness<'_, M> {
    fn pass(&mut self, event: Event) {
        let slot = event.slot as usize;
        match event.edge {
            Edge::Call => {
                self.open[slot] = Some(event.span as usize);
                self.settle(slot);
            }
            Edge::Return => self.open[slot] = None,
        }
    }

    fn follow(&mut self, choice: Choice, returning: u16) {
        match choice {
            Choice::Skip => {
                let slot = returning as usize;
                if let Some(span) = self.open[slot].take()
                    && !self.spans[span].is_optional()
                {
                    self.ranked.push(Ranked { rank: self.hides[slot] * 2, span });
                }
            }
            Choice::Use(slot) => self.use_now(slot as usize),
        }
    }

    fn use_now(&mut self, slot: usize) {
        let span = self.open[slot].expect("what is used is open");
        if self.spans[span].necessity != Necessity::Endless {
            self.open[slot] = None;
        }
        let op = self.spans[span].op;
        self.state = self.model.step(self.state, op).expect("the search found it legal");
        self.assign_rank(span);
        if self.model.effect(op) == Effect::Overwrite {
            self.hides.fill(self.ranks - 1);
        }
        for slot in 0..self.open.len() {
            self.settle(slot);
        }
    }

    /// Lets a read-only operation take effect if its answer is correct now.
    fn settle(&mut self, slot: usize) {
        if let Some(span) = self.open[slot]
            && let op = self.spans[span].op
            && self.model.effect(op) == Effect::ReadOnly
            && self.model.step(self.state, op).is_some()
        {
            self.open[slot] = None;
            self.assign_rank(span);
        }
    }

    fn assign_rank(&mut self, span: usize) {
        self.ranked.push(Ranked { rank: self.ranks * 2 + 1, span });
        self.ranks += 1;
    }
}
