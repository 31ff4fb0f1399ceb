//! Restores the order of numbered items that finish out of order.
//!
//! Runs are counted in the order of their seeds. After a crash, the number of counted runs therefore says where to continue, without a list
//! of valid runs.

use std::collections::BTreeMap;

/// Items numbered from a first number on, handed out in that order.
#[derive(Debug)]
pub(crate) struct ReorderBuffer<T> {
    next: u64,
    early: BTreeMap<u64, T>,
}

impl<T> ReorderBuffer<T> {
    /// The first item to hand out has the number `next`.
    pub(crate) const fn starting_at(next: u64) -> Self {
        Self { next, early: BTreeMap::new() }
    }

    /// Takes in the item with this number.
    pub(crate) fn add(&mut self, number: u64, item: T) {
        self.early.insert(number, item);
    }

    /// Hands out all items that have arrived, although earlier ones are missing.
    pub(crate) fn take_early(&mut self) -> BTreeMap<u64, T> {
        std::mem::take(&mut self.early)
    }

    /// Hands out the next item, if it has arrived.
    pub(crate) fn take(&mut self) -> Option<T> {
        let item = self.early.remove(&self.next)?;
        self.next += 1;
        Some(item)
    }
}

#[cfg(test)]
mod tests {
    use super::ReorderBuffer;

    #[test]
    fn items_wait_for_those_before_them() {
        let mut items = ReorderBuffer::starting_at(5);
        items.add(6, "six");
        assert_eq!(items.take(), None);
        items.add(5, "five");
        assert_eq!([items.take(), items.take(), items.take()], [Some("five"), Some("six"), None]);
    }
}
