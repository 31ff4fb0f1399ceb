//! The limits of a search.

use std::hash::Hash;

use super::choice::{Choice, Taken};
use super::found::{GaveUp, Stuck};
use super::{Frame, Search};
use crate::history::OperationId;
use crate::model::searchable::Searchable;

#[derive(Clone, Copy)]
pub(crate) struct Budget<'a> {
    pub(crate) memory_bytes_max: u64,
    pub(crate) steps_max: u64,
    /// Steps without progress, per operation open at a time, before the search asks whether to continue.
    pub(crate) stall_max: u64,
    pub(crate) forgets: Eviction,
    pub(crate) lookahead: Lookahead,
    /// For each pooled operation, the calls that it represents: it must not be used more often than they were called. If this limit stopped
    /// a search, the search refutes nothing, because its memo does not know the number of uses.
    pub(crate) counted: Option<&'a [Vec<u32>]>,
    /// Sorted. An operation is not tried while one that precedes it here is open and unused, so such a search refutes nothing.
    pub(crate) guessed: &'a [Precedence],
    pub(crate) should_continue: &'a (dyn Fn() -> bool + Sync),
}

/// Two operations in a guessed order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Precedence {
    pub(crate) first: OperationId,
    pub(crate) second: OperationId,
}

/// When the memo drops configurations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Eviction {
    WhenFull,
    /// Every few steps, to test it.
    Often,
}

/// Whether the search gives up states at once that are known to lead nowhere.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lookahead {
    On,
    /// Only at returns, so that the states in which an operation could not return are known.
    Off,
}

/// Decides whether to stop a search that makes no progress.
pub(crate) type Stalled<'a, M> = dyn FnMut(&mut M, &Stuck<<M as Searchable>::State>) -> bool + 'a;

/// After each call of [`Stalled`], the search waits this many times longer.
const STALL_FACTOR: u64 = 4;

/// The search gives up when the memo was full this many times without progress.
const EVICTIONS_MAX: u32 = 2;

const STEPS_BETWEEN_FORGETTING: u64 = 4;

const STEPS_BETWEEN_LOOKS: u64 = 1024;

impl<M: Searchable, const W: usize> Search<'_, M, W>
where
    M::State: Hash,
{
    pub(super) fn check_budget(&mut self, stalled: &mut Stalled<'_, M>) -> Result<(), GaveUp> {
        self.steps += 1;
        if self.steps > self.budget.steps_max || self.model.is_exhausted() {
            return Err(GaveUp::Steps);
        }
        if self.steps - self.steps_to_furthest > self.stall_max {
            self.stall_max = self.stall_max.max(1).saturating_mul(STALL_FACTOR);
            if let Some((_, stuck)) = &self.furthest
                && stalled(self.model, stuck)
            {
                return Err(GaveUp::Steps);
            }
        }
        if self.budget.forgets == Eviction::Often && self.steps.is_multiple_of(STEPS_BETWEEN_FORGETTING) {
            self.memo.forget();
        }
        if self.steps < self.next_look {
            return Ok(());
        }
        self.next_look = self.steps + STEPS_BETWEEN_LOOKS;
        if !(self.budget.should_continue)() {
            return Err(GaveUp::Time);
        }
        self.check_memory()
    }

    /// Drops the earliest configurations of the memo if it would exceed the remaining memory. That only repeats work. If the search still makes no
    /// progress, it gives up.
    fn check_memory(&mut self) -> Result<(), GaveUp> {
        let stacks = self.frames.capacity() * size_of::<Frame<M::State, W>>()
            + self.choices.capacity() * size_of::<Choice>()
            + self.taken.capacity() * size_of::<Taken>();
        let spared = self.model.memory_bytes().saturating_add(stacks as u64);
        let left = self.budget.memory_bytes_max.saturating_sub(spared);
        if self.memo.projected_bytes(STEPS_BETWEEN_LOOKS) <= left {
            return Ok(());
        }
        let at = self.furthest.as_ref().map_or(0, |&(position, _)| position);
        let count = match self.evictions {
            Some(last) if last.at == at => last.count + 1,
            Some(_) | None => 1,
        };
        self.evictions = Some(super::Evictions { at, count });
        if count > EVICTIONS_MAX {
            return Err(GaveUp::Memory);
        }
        self.memo.forget();
        if self.memo.projected_bytes(STEPS_BETWEEN_LOOKS) <= left { Ok(()) } else { Err(GaveUp::Memory) }
    }
}
