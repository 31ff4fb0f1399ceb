//! The branches of the search at a configuration.

use std::hash::Hash;

use super::supply::NONE;
use super::{Config, Precedence, Search};
use crate::checker::span::Necessity;
use crate::model::searchable::{Effect, Searchable};

/// What happens at the return of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Choice {
    /// The returning operation took effect unseen, or never.
    Skip,
    /// The operation in this slot takes effect now.
    Use(u16),
}

/// A choice, and the return at which it was made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Taken {
    pub(super) position: u32,
    pub(super) choice: Choice,
    /// The operation that takes effect, or [`NONE`].
    pub(super) span: u32,
}

impl<M: Searchable, const W: usize> Search<'_, M, W>
where
    M::State: Hash,
{
    /// Pushes the branches onto the stack, the best one last.
    pub(super) fn offer(&mut self, config: &Config<M::State, W>) {
        let returning = self.returning();
        let due = |slot: &u16| self.spans[self.occupants[*slot as usize] as usize].ret;
        let is_unseen = self.is_unseen(config);
        let matters = |slot: u16| !is_unseen || slot == returning || self.blind.has(slot);
        let mut slots = std::mem::take(&mut self.candidates);
        slots.clear();
        slots.extend(config.usable.without(&self.pure).slots().filter(|&slot| matters(slot)));
        if !self.budget.guessed.is_empty() {
            slots.retain(|&slot| !self.must_wait(config, slot));
        }
        slots.sort_unstable_by_key(due);
        self.offers += 1;
        let first = self.choices.len();
        if config.skip.has(returning) {
            self.choices.push(Choice::Skip);
        }
        for &slot in &slots {
            let class = self.plan.classes[self.occupants[slot as usize] as usize] as usize;
            let offered = &mut self.offered[class * 2 + usize::from(config.skip.has(slot))];
            if *offered != self.offers {
                *offered = self.offers;
                self.choices.push(Choice::Use(slot));
            }
        }
        self.choices[first..].reverse();
        self.candidates = slots;
    }

    /// Whether an open operation is guessed to precede the one in `slot`.
    fn must_wait(&self, config: &Config<M::State, W>, slot: u16) -> bool {
        let id = |slot: u16| self.spans[self.occupants[slot as usize] as usize].id;
        let mut precedences =
            config.usable.slots().map(|other| Precedence { first: id(other), second: id(slot) });
        precedences.any(|precedence| self.budget.guessed.binary_search(&precedence).is_ok())
    }

    /// Takes the next possible choice at the latest position with a choice left.
    pub(super) fn next_choice(&mut self) -> Option<Config<M::State, W>> {
        while let Some(frame) = self.frames.last() {
            let position = frame.position;
            let config = frame.config;
            let first = frame.choices;
            let taken = frame.taken;
            let before_optional = frame.before_optional;
            let choice = if self.choices.len() > first { self.choices.pop() } else { None };
            if self.choices.len() == first {
                self.frames.pop();
            }
            let Some(choice) = choice else { continue };
            self.rewind(position);
            self.take_back(taken);
            if let (Some(before), Choice::Use(slot)) = (before_optional, choice)
                && self.has_same_result(slot, before, config.state)
            {
                // The model may have stored new states, so this counts towards the next check of the memory.
                self.steps += 1;
                continue;
            }
            if let Some(next) = self.follow(config, choice) {
                return Some(next);
            }
        }
        None
    }

    /// Whether the operation in `slot` is possible `now`, and would have led to the same state `before`.
    fn has_same_result(&mut self, slot: u16, before: M::State, now: M::State) -> bool {
        let op = self.op(slot);
        self.model.step(now, op).is_some_and(|after| self.model.step(before, op) == Some(after))
    }

    pub(super) fn follow(
        &mut self,
        config: Config<M::State, W>,
        choice: Choice,
    ) -> Option<Config<M::State, W>> {
        self.note_taken(choice);
        self.take(config, choice)
    }

    /// Whether the only way to continue is that the returning operation takes effect. Such a configuration needs no choice and is not remembered.
    pub(super) fn is_forced(&self, config: &Config<M::State, W>) -> bool {
        let returning = self.returning();
        !config.skip.has(returning) && config.usable.without(&self.pure).is_only(returning)
    }

    /// The slot of the operation that returns.
    pub(super) fn returning(&self) -> u16 {
        self.plan.events[self.position].slot
    }

    /// Undoes all choices but the first `kept`.
    pub(super) fn take_back(&mut self, kept: usize) {
        for taken in self.taken.drain(kept..) {
            if let Some(uses) = self.uses.get_mut(taken.span as usize) {
                *uses -= 1;
            }
        }
    }

    fn note_taken(&mut self, choice: Choice) {
        let position = u32::try_from(self.position).expect("events are limited to EVENTS_MAX");
        let span = match choice {
            Choice::Skip => NONE,
            Choice::Use(slot) => self.occupants[slot as usize],
        };
        if let Some(uses) = self.uses.get_mut(span as usize) {
            *uses += 1;
        }
        self.taken.push(Taken { position, choice, span });
    }

    /// Whether a pooled operation is used more often than it was called.
    fn is_overused(&self, span: usize) -> bool {
        let Some(calls) = self.budget.counted.map(|calls| &calls[span]) else {
            return false;
        };
        let now = self.spans[self.plan.events[self.position].span as usize].ret;
        self.uses[span] as usize > calls.partition_point(|&call| call < now)
    }

    fn take(&mut self, mut config: Config<M::State, W>, choice: Choice) -> Option<Config<M::State, W>> {
        let returning = self.returning();
        self.before_optional = None;
        match choice {
            Choice::Skip => {
                config.skip.remove(returning);
                config.usable.remove(returning);
                self.position += 1;
            }
            Choice::Use(slot) => {
                let state = self.model.step(config.state, self.op(slot))?;
                // Another operation comes first only if the returning one takes effect after it.
                config.skip.remove(returning);
                config.skip.add(slot);
                let span = self.occupants[slot as usize] as usize;
                match self.spans[span].necessity {
                    Necessity::Endless if self.is_overused(span) => {
                        self.used_up = true;
                        return None;
                    }
                    Necessity::Endless => {}
                    Necessity::Must | Necessity::May => config.usable.remove(slot),
                }
                if self.effect(slot) == Effect::Overwrite {
                    config.skip = config.skip.or(&config.usable.and(&self.total));
                }
                let before = std::mem::replace(&mut config.state, state);
                let open_reads = config.usable.and(&self.pure);
                for pure in open_reads.slots() {
                    self.settle(&mut config, pure);
                }
                let is_optional = slot != returning && self.spans[span].necessity == Necessity::May;
                if is_optional
                    && self.effect(slot) == Effect::Conditional
                    && config.usable.contains(&open_reads)
                {
                    self.before_optional = Some(before);
                }
            }
        }
        Some(config)
    }
}
