//! Prunes states from which an operation that has yet to take effect can never do so.
//!
//! Most operations say little about earlier states, so only *guides* are asked: those that some state has ruled out at their return. The
//! search has reached every guide, so pruning does not change the furthest event.

use std::hash::Hash;

use super::{Config, Search};
use crate::model::searchable::Searchable;

/// A state is tested against this many of the next guides, and against the last one.
const GUIDES_ASKED: usize = 8;

impl<M: Searchable, const W: usize> Search<'_, M, W>
where
    M::State: Hash,
{
    pub(super) fn is_ruled_out(&mut self, config: &Config<M::State, W>) -> bool {
        let returning = self.spans[self.plan.events[self.position].span as usize];
        let is_due = !returning.is_optional() && !config.skip.has(self.returning());
        if is_due && self.model.rules_out(config.state, returning.op) {
            self.guides.insert(self.position);
            return true;
        }
        if self.guides.is_empty() {
            return false;
        }
        let mut later = self.guides.range(self.position + 1..);
        let last = later.next_back();
        last.into_iter().chain(later.take(GUIDES_ASKED)).any(|&position| {
            let event = self.plan.events[position];
            let guide = self.spans[event.span as usize];
            let is_pending = returning.ret < guide.call || !config.skip.has(event.slot);
            is_pending && self.model.rules_out(config.state, guide.op)
        })
    }
}
