//! The memory that a check may still use.

use std::cell::Cell;

use super::Obstacle;
use crate::checker::Limits;

/// Counts the largest tables. They are only given back together.
pub(super) struct MemoryBudget {
    bytes_max: u64,
    used: Cell<u64>,
}

/// A vector that is moved to a place of twice the size needs this many times the memory of its items.
const GROWTH_FACTOR: usize = 3;

impl MemoryBudget {
    pub(super) const fn of(limits: &Limits<'_>) -> Self {
        Self { bytes_max: limits.memory_bytes_max, used: Cell::new(0) }
    }

    /// Takes the place of this many items.
    pub(super) fn take<T>(&self, count: usize) -> Result<(), Obstacle> {
        self.used.set(self.used.get().saturating_add((count * size_of::<T>()) as u64));
        if self.used.get() <= self.bytes_max {
            return Ok(());
        }
        Err(Obstacle::Unknown(format!(
            "what follows from the answers needs more memory than the limit of {} bytes",
            self.bytes_max
        )))
    }

    /// Takes the place of this many more items of a growing vector.
    pub(super) fn grow<T>(&self, count: usize) -> Result<(), Obstacle> {
        self.take::<T>(count * GROWTH_FACTOR)
    }
}
