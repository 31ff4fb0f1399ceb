//! Analyses which operations can lead to the states that other operations need.
//!
//! An operation that needs a certain state must find it, or another operation, a *producer*, must lead to it. So
//!
//! * when the last producer that can serve an operation has returned, the object must hold the needed state until that operation is called:
//!   the state is *required*;
//! * an open operation whose state is missing can no longer take effect if no usable producer is open and none is called before it returns.

use std::hash::{BuildHasher, BuildHasherDefault, Hash};

use hashbrown::HashTable;
use rustc_hash::FxHasher;

use super::events::Event;
use crate::checker::span::Span;
use crate::checker::timeline::Edge;
use crate::model::searchable::{Effect, Gives, Searchable};

pub(super) const NONE: u32 = u32::MAX;

/// Properties of all operations of a class.
#[derive(Debug, Clone, Copy)]
pub(super) struct Kind {
    pub(super) effect: Effect,
    /// The numbers of the states they need and lead to in the [`Supply`], or [`NONE`].
    pub(super) needs: u32,
    pub(super) gives: u32,
}

/// Empty if an operation may lead to any state.
#[derive(Debug, Default)]
pub(super) struct Supply<S> {
    /// The states that are needed or given; their indexes are their numbers.
    pub(super) states: Vec<S>,
    /// For each operation the last event before its return at which a producer of its state is called, plus one;
    /// 0 for none.
    pub(super) called_until: Vec<u32>,
    /// For each event the operation that requires a state just before it, or [`NONE`].
    pub(super) required_by: Vec<u32>,
    /// For each operation the event at which it returns, or [`NONE`].
    pub(super) return_of: Vec<u32>,
}

/// The producers of one state up to the current event.
#[derive(Debug, Clone, Copy)]
struct Producers {
    /// The last event at which one of them returns, plus one; 0 for none.
    gone_from: u32,
    /// The last event at which one of them was called, plus one; 0 for none.
    called_until: u32,
}

/// A state must be held from event `from` to event `until`, because the operation `span` needs it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Requirement {
    from: u32,
    until: u32,
    span: u32,
}

impl<S: Copy + Eq + Hash> Supply<S> {
    pub(super) fn is_known(&self) -> bool {
        !self.return_of.is_empty()
    }

    /// Analyses `spans`; `ops` has one operation for each class.
    pub(super) fn of<M: Searchable<State = S>>(
        model: &M,
        spans: &[Span<M::Op>],
        events: &[Event],
        (classes, ops): (&[u32], &[M::Op]),
    ) -> (Self, Vec<Kind>) {
        let mut supply = Self {
            states: Vec::new(),
            called_until: Vec::new(),
            required_by: Vec::new(),
            return_of: Vec::new(),
        };
        let mut numbers = HashTable::new();
        let kinds: Vec<Kind> = ops.iter().map(|&op| supply.kind(model, op, &mut numbers)).collect();
        if ops.iter().any(|&op| model.gives(op) == Gives::Anything) {
            return (supply, kinds);
        }
        supply.return_of = vec![NONE; spans.len()];
        for (position, event) in (0..).zip(events) {
            if event.edge == Edge::Return {
                supply.return_of[event.span as usize] = position;
            }
        }
        supply.scan_events(spans, events, |span| &kinds[classes[span] as usize]);
        (supply, kinds)
    }

    fn kind<M: Searchable<State = S>>(&mut self, model: &M, op: M::Op, numbers: &mut HashTable<u32>) -> Kind {
        let needs = model.needs(op).map_or(NONE, |state| self.number(numbers, state));
        let gives = match model.gives(op) {
            Gives::Same | Gives::Anything => NONE,
            Gives::State(state) => self.number(numbers, state),
        };
        Kind { effect: model.effect(op), needs, gives }
    }

    fn number(&mut self, numbers: &mut HashTable<u32>, state: S) -> u32 {
        let hasher = BuildHasherDefault::<FxHasher>::default();
        let states = &mut self.states;
        let fresh = u32::try_from(states.len()).expect("events are limited to EVENTS_MAX");
        let hash = hasher.hash_one(state);
        if let Some(&known) = numbers.find(hash, |&number| states[number as usize] == state) {
            return known;
        }
        states.push(state);
        numbers.insert_unique(hash, fresh, |&number| hasher.hash_one(states[number as usize]));
        fresh
    }

    fn scan_events<'a, Op>(
        &mut self,
        spans: &[Span<Op>],
        events: &[Event],
        kind: impl Fn(usize) -> &'a Kind,
    ) {
        let none = Producers { gone_from: 0, called_until: 0 };
        let mut producers = vec![none; self.states.len()];
        let mut call_of = vec![0_u32; spans.len()];
        self.called_until = vec![0; spans.len()];
        let mut required: Vec<Requirement> = Vec::new();
        for (position, &Event { span, edge, .. }) in (0_u32..).zip(events) {
            let number = span as usize;
            match edge {
                Edge::Call => {
                    call_of[number] = position;
                    if let Some(producers) = producers.get_mut(kind(number).gives as usize) {
                        producers.called_until = position + 1;
                        producers.gone_from =
                            producers.gone_from.max(self.return_of[number].saturating_add(1));
                    }
                }
                Edge::Return => {
                    let Some(producers) = producers.get(kind(number).needs as usize) else {
                        continue;
                    };
                    self.called_until[number] = producers.called_until;
                    if !spans[number].is_optional() && producers.gone_from <= call_of[number] {
                        required.push(Requirement {
                            from: producers.gone_from,
                            until: call_of[number],
                            span,
                        });
                    }
                }
            }
        }
        self.require(required, events.len());
    }

    fn require(&mut self, mut required: Vec<Requirement>, events: usize) {
        required.sort_unstable();
        self.required_by = vec![NONE; events];
        let mut next = 0;
        for Requirement { from, until, span } in required {
            for position in from.max(next)..=until {
                self.required_by[position as usize] = span;
            }
            next = next.max(until + 1);
        }
    }
}
