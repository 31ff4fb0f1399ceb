//! The loop over seeds of a series, of each cell of a campaign, and of a test of a user's protocol.
//!
//! Runs are begun in the order of their numbers, end in any order, and are counted in the order of their numbers again. So the result does
//! not depend on the number of workers. After a crash, the number of counted runs says where to continue, without a list of valid runs.

use std::collections::BTreeMap;
use std::ops::Range;

/// The planned runs. `T` is the outcome of one.
#[derive(Debug)]
pub struct RunQueue<T> {
    not_begun: Range<u64>,
    /// The next run to be counted.
    turn: u64,
    ended: BTreeMap<u64, T>,
}

impl<T> RunQueue<T> {
    pub const fn new(numbers: Range<u64>) -> Self {
        Self { turn: numbers.start, not_begun: numbers, ended: BTreeMap::new() }
    }

    /// What [`Self::begin`] would return.
    pub fn peek(&self) -> Option<u64> {
        self.not_begun.clone().next()
    }

    /// The number of the next run, unless all have been begun.
    pub fn begin(&mut self) -> Option<u64> {
        self.not_begun.next()
    }

    /// Begins no further run.
    pub const fn close(&mut self) {
        self.not_begun.end = self.not_begun.start;
    }

    pub fn end(&mut self, number: u64, outcome: T) {
        self.ended.insert(number, outcome);
    }

    /// The outcome whose turn it is to be counted, if its run has ended.
    pub fn take(&mut self) -> Option<T> {
        let outcome = self.ended.remove(&self.turn)?;
        self.turn += 1;
        Some(outcome)
    }

    /// The outcomes that still wait for an earlier one.
    pub fn take_waiting(&mut self) -> BTreeMap<u64, T> {
        std::mem::take(&mut self.ended)
    }
}

#[cfg(test)]
mod tests {
    use super::RunQueue;

    #[test]
    fn outcomes_wait_for_those_before_them() {
        let mut runs = RunQueue::new(5..7);
        assert_eq!([runs.begin(), runs.begin(), runs.begin()], [Some(5), Some(6), None]);
        runs.end(6, "six");
        assert_eq!(runs.take(), None);
        runs.end(5, "five");
        assert_eq!([runs.take(), runs.take(), runs.take()], [Some("five"), Some("six"), None]);
    }
}
