//! The sizes of quorums.

/// How many of `members` may fail while the others continue: f of 2f + 1.
pub const fn missing_max(members: usize) -> usize {
    members.saturating_sub(1) / 2
}

/// The smallest number of `members` of which any two sets have a member in common.
pub const fn majority(members: usize) -> usize {
    members / 2 + 1
}

/// The largest value that at least `count` of `values` reach; `None` if there are fewer.
pub fn reached_by<T: Ord>(count: usize, values: impl IntoIterator<Item = T>) -> Option<T> {
    let mut values: Vec<T> = values.into_iter().collect();
    values.sort_unstable_by(|one, other| other.cmp(one));
    values.into_iter().nth(count.checked_sub(1)?)
}

#[cfg(test)]
mod tests {
    use super::{majority, missing_max, reached_by};

    #[test]
    fn two_majorities_overlap_and_one_remains_after_the_most_failures() {
        for members in 1..=9 {
            assert!(members < 2 * majority(members));
            assert!(majority(members) <= members - missing_max(members));
        }
    }

    #[test]
    fn the_value_is_the_largest_that_enough_of_them_reach() {
        assert_eq!(reached_by(2, [7, 3, 5]), Some(5));
        assert_eq!(reached_by(3, [7, 3, 5]), Some(3));
        assert_eq!(reached_by(4, [7, 3, 5]), None);
        assert_eq!(reached_by(0, [7, 3, 5]), None);
    }
}
