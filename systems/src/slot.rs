//! A position in a replicated log.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A position in a replicated log, counted from 1; zero is before the first entry.
///
/// Viewstamped replication calls it the op-number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Slot(pub u64);

impl Slot {
    /// The position before the first entry.
    pub const ZERO: Self = Self(0);

    /// The slot after this one.
    pub const fn next(self) -> Self {
        self.plus(1)
    }

    /// The position `count` slots later.
    pub const fn plus(self, count: usize) -> Self {
        Self(self.0.saturating_add(count as u64))
    }

    /// The number of slots from `earlier` to this one; zero if this one is earlier.
    pub const fn since(self, earlier: Self) -> usize {
        self.0.saturating_sub(earlier.0) as usize
    }

    /// `count` slots, starting with this one.
    pub fn run(self, count: usize) -> impl Iterator<Item = Self> {
        (self.0..self.plus(count).0).map(Self)
    }
}

impl fmt::Display for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::Slot;

    #[test]
    fn a_run_of_slots_has_the_requested_length() {
        assert_eq!(Slot(3).run(2).collect::<Vec<_>>(), [Slot(3), Slot(4)]);
        assert_eq!(Slot(3).run(0).next(), None);
        assert_eq!(Slot(5).since(Slot(3)), 2);
        assert_eq!(Slot(3).since(Slot(5)), 0);
    }
}
