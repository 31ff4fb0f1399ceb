//! A set of numbers, kept as ranges.

use std::collections::BTreeMap;
use std::ops::Range;

/// Ranges that neither overlap nor touch: the end of each, by its start.
#[derive(Debug, Clone, Default)]
pub(crate) struct Ranges(BTreeMap<u64, u64>);

impl Ranges {
    pub(crate) fn insert(&mut self, mut range: Range<u64>) {
        if range.is_empty() {
            return;
        }
        for other in self.take_touching(&range) {
            range = range.start.min(other.start)..range.end.max(other.end);
        }
        self.0.insert(range.start, range.end);
    }

    pub(crate) fn remove(&mut self, range: Range<u64>) {
        if range.is_empty() {
            return;
        }
        for other in self.take_touching(&range) {
            self.insert(other.start..range.start);
            self.insert(range.end..other.end);
        }
    }

    pub(crate) fn contains(&self, number: u64) -> bool {
        self.0.range(..=number).next_back().is_some_and(|(_, end)| number < *end)
    }

    pub(crate) fn to_vec(&self) -> Vec<Range<u64>> {
        self.0.iter().map(|(start, end)| *start..*end).collect()
    }

    fn take_touching(&mut self, range: &Range<u64>) -> Vec<Range<u64>> {
        let earlier = self.0.range(..=range.end).rev().map(|(start, end)| *start..*end);
        let touching: Vec<Range<u64>> = earlier.take_while(|other| range.start <= other.end).collect();
        for other in &touching {
            self.0.remove(&other.start);
        }
        touching
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_merged_and_split() {
        let mut ranges = Ranges::default();
        for range in [10..20, 0..2, 20..25, 5..12] {
            ranges.insert(range);
        }
        assert_eq!(ranges.to_vec(), [0..2, 5..25]);
        ranges.remove(8..9);
        ranges.remove(2..5);
        assert_eq!(ranges.to_vec(), [0..2, 5..8, 9..25]);
        assert!(ranges.contains(7) && !ranges.contains(8));
    }
}
