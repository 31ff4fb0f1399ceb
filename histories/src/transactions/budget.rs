//! The limits on time and memory, for the steps that are not linear in the size of the history.

use std::cell::Cell;

use crate::checker::Limits;

/// The number of elementary steps between two checks of the deadline.
const STEPS_BETWEEN_CHECKS: usize = 1 << 20;

/// The memory for callers that give no limit, in bytes.
const MEMORY_BYTES_DEFAULT: u64 = 2 << 30;

pub(crate) struct Budget<'a> {
    should_continue: &'a dyn Fn() -> bool,
    memory_bytes_max: u64,
    /// The steps since the last check.
    steps: Cell<usize>,
}

/// The time is up, or the memory does not suffice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Exhausted;

impl<'a> Budget<'a> {
    pub(crate) const fn of(limits: &Limits<'a>) -> Self {
        Self {
            should_continue: limits.may_go_on,
            memory_bytes_max: limits.memory_bytes_max,
            steps: Cell::new(0),
        }
    }

    pub(crate) const fn until(should_continue: &'a dyn Fn() -> bool) -> Self {
        Self { should_continue, memory_bytes_max: MEMORY_BYTES_DEFAULT, steps: Cell::new(0) }
    }

    pub(crate) fn has_time(&self) -> bool {
        (self.should_continue)()
    }

    /// Counts `steps`, and occasionally checks the deadline.
    pub(crate) fn spend(&self, steps: usize) -> Result<(), Exhausted> {
        self.steps.set(self.steps.get().saturating_add(steps));
        if self.steps.get() < STEPS_BETWEEN_CHECKS {
            return Ok(());
        }
        self.steps.set(0);
        if self.has_time() { Ok(()) } else { Err(Exhausted) }
    }

    /// Whether a table of `count` items fits into the memory.
    pub(crate) fn allow<T>(&self, count: usize) -> Result<(), Exhausted> {
        let bytes = (count as u64).saturating_mul(size_of::<T>() as u64);
        if bytes <= self.memory_bytes_max { Ok(()) } else { Err(Exhausted) }
    }
}
