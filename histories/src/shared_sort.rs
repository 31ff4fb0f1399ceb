//! One sort for all places where speed does not matter, such as the few operations of a proof.
//!
//! Each call of `sort_by_key` compiles the whole algorithm again, which takes half a second. This sort is compiled
//! once, and compares through a function pointer.

use std::cmp::Ordering;

pub(crate) trait SharedSort<T> {
    /// A stable sort.
    fn shared_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K);
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        for (first, second) in
            sorting_swaps(self.len(), &|left, right| key(&self[left]).cmp(&key(&self[right])))
        {
            self.swap(first, second);
        }
    }
}

/// The swaps that sort `length` items, which `compare` knows by their indexes.
#[inline(never)]
fn sorting_swaps(length: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sources = Vec::from_iter(0..length);
    sources.sort_by(|left, right| compare(*left, *right));
    let mut swaps = Vec::new();
    for start in 0..length {
        // Follows one cycle of the permutation, and marks its positions as done.
        let mut position = start;
        while sources[position] != start {
            let source = std::mem::replace(&mut sources[position], position);
            swaps.push((position, source));
            position = source;
        }
        sources[position] = position;
    }
    swaps
}

#[cfg(test)]
mod tests {
    use super::SharedSort;

    #[test]
    fn it_sorts_as_the_stable_sort_does() {
        for length in 0..50_u64 {
            let mut items =
                Vec::from_iter((0..length).map(|index| ((index * 7 + length) * index % 11, index)));
            let mut expected = items.clone();
            expected.sort_by_key(|(key, _)| *key);
            items.shared_sort_by_key(|(key, _)| *key);
            assert_eq!(items, expected);
        }
    }
}
